package admin

import (
	"time"

	"grange/internal/mail/lists"
)

// MailingList is a mailing list. In a response, all of its settings are present.
type MailingList struct {
	Address string    `json:"address"`
	Created time.Time `json:"created,omitzero"`
	ListSettings
}

// ListSettings are those of lists.Settings. In a request, what is absent stays as it is, or gets its default.
type ListSettings struct {
	Title       *string `json:"title,omitempty"`
	Description *string `json:"description,omitempty"`
	Language    *string `json:"language,omitempty"`
	Listed      *bool   `json:"listed,omitempty"`
	// Owners, Moderators and Posters are names of people or groups, or mail addresses.
	Owners        *[]string                 `json:"owners,omitempty"`
	Moderators    *[]string                 `json:"moderators,omitempty"`
	Posters       *[]string                 `json:"posters,omitempty"`
	Posting       *lists.PostingPolicy      `json:"posting,omitempty"`
	Others        *lists.OthersPolicy       `json:"others,omitempty"`
	Subscription  *lists.SubscriptionPolicy `json:"subscription,omitempty"`
	Archive       *lists.ArchivePolicy      `json:"archive,omitempty"`
	ReplyTo       *lists.ReplyPolicy        `json:"reply_to,omitempty"`
	Digest        *lists.DigestPeriod       `json:"digest,omitempty"`
	SubjectPrefix *string                   `json:"subject_prefix,omitempty"`
	Footer        *string                   `json:"footer,omitempty"`
	RewriteFrom   *bool                     `json:"rewrite_from,omitempty"`
	MessageBytes  *int64                    `json:"message_bytes,omitempty"`
	// FollowGroup is the name of a group, or empty.
	FollowGroup   *string `json:"follow_group,omitempty"`
	FollowMembers *bool   `json:"follow_members,omitempty"`
	DailyLimit    *int    `json:"daily_limit,omitempty"`
	ArchiveBytes  *int64  `json:"archive_bytes,omitempty"`
}

// ListSubscriber is a subscriber of a mailing list.
type ListSubscriber struct {
	// Key names a subscriber who has no address.
	Key     string       `json:"key"`
	Address string       `json:"address"`
	Name    string       `json:"name,omitempty"`
	Status  lists.Status `json:"status"`
	Digest  bool         `json:"digest,omitempty"`
	// Alias is the address by which a member was subscribed, unless it is her main one.
	Alias string `json:"alias,omitempty"`
	// Follows says that the subscription comes from the list's group or from the register.
	Follows      bool      `json:"follows,omitempty"`
	Since        time.Time `json:"since,omitzero"`
	BounceScore  int       `json:"bounce_score,omitempty"`
	BounceReason string    `json:"bounce_reason,omitempty"`
}

// NewListSubscribers are added without confirmation.
type NewListSubscribers struct {
	Subscribers []lists.NewSubscriber `json:"subscribers"`
}

// NewListExclusions are carried over from another cluster.
type NewListExclusions struct {
	Exclusions []lists.Exclusion `json:"exclusions"`
}

// ListAddresses name subscribers by address or key.
type ListAddresses struct {
	Addresses []string `json:"addresses"`
}

// ListDecision is a moderator's.
type ListDecision struct {
	Decision lists.Decision `json:"decision"`
	// Reason is told to the author of a rejected message.
	Reason string `json:"reason,omitempty"`
}

// ListArchivePage is a part of a list's archive. Next is the "after" of the following page; absent: there is none.
type ListArchivePage struct {
	Messages []*lists.ArchivedMessage `json:"messages"`
	Next     string                   `json:"next,omitempty"`
}

// ListImportResult tells whether an imported message was new.
type ListImportResult struct {
	Added bool `json:"added"`
}

// MaxListMessageBytes is the size of the largest message that can be imported into a list's archive.
const MaxListMessageBytes = 64 << 20
