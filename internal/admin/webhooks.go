package admin

// Webhook is a target that buckets can have told of their events.
type Webhook struct {
	Name string `json:"name"`
	URL  string `json:"url"`
	ARN  string `json:"arn"`    // by which buckets name it
	Sign bool   `json:"signed"` // it has a secret
	// Accounts are those whose buckets may have the webhook told, by name; "*" is all. None: only buckets that had it
	// told before there was a choice.
	Accounts []string `json:"accounts"`
	// Secret is what messages are signed with; only in the answer to the request that set it.
	Secret string `json:"secret,omitempty"`
}

// WebhookList is all webhooks, by name.
type WebhookList struct {
	Webhooks []Webhook `json:"webhooks"`
}

// NewWebhook sets up a webhook, or replaces the one of its name.
type NewWebhook struct {
	URL string `json:"url"`
	// Secret, in the form of Standard Webhooks, is what messages are signed with; "new": one is drawn; empty: they are
	// not signed.
	Secret string `json:"secret,omitempty"`
	// Accounts are those whose buckets may have the webhook told, by name or id; "*" is all. Empty: as it was, and all
	// for a new webhook.
	Accounts []string `json:"accounts,omitempty"`
}
