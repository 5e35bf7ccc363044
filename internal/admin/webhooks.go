package admin

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/format"
	"grange/internal/lib/id"
	"grange/internal/store/notify"
)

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

// drawSecret as a secret lets one be drawn.
const drawSecret = "new"

func toWebhook(v catalog.View, t *notify.Target) (Webhook, error) {
	w := Webhook{Name: t.Name, URL: t.URL, ARN: t.ARN(notify.Queue), Sign: t.Secret != "", Accounts: []string{}}
	for _, text := range t.Accounts {
		if a, err := id.ParseAccount(text); err == nil {
			if text, err = accountName(v, a); err != nil {
				return w, err
			}
		}
		w.Accounts = append(w.Accounts, text)
	}
	return w, nil
}

// webhookAccounts are the ids of those whose buckets may have the webhook told.
func webhookAccounts(v catalog.View, name string, wanted []string) (ids []string, err error) {
	if len(wanted) == 0 {
		setting, err := v.Setting(notify.Setting(name))
		if errors.Is(err, catalog.ErrNotFound) {
			return []string{notify.AllAccounts}, nil
		}
		if err != nil {
			return nil, err
		}
		old, err := notify.Decode(name, setting.Value)
		if err != nil {
			return nil, err
		}
		return old.Accounts, nil
	}
	for _, text := range wanted {
		if text != notify.AllAccounts {
			a, err := findAccount(v, text)
			if err != nil {
				return nil, err
			}
			text = a.ID.String()
		}
		ids = append(ids, text)
	}
	return ids, nil
}

func (s *Server) listWebhooks(r *http.Request) (any, error) {
	v, err := s.o.Catalog.Read(r.Context())
	if err != nil {
		return nil, err
	}
	l := WebhookList{Webhooks: []Webhook{}}
	for p := (catalog.Page{After: notify.SettingsFrom}); ; {
		settings, next, err := v.Settings(p)
		if err != nil {
			return nil, err
		}
		for _, x := range settings {
			name, ok := notify.IsSetting(x.Name)
			if !ok {
				return l, nil
			}
			t, err := notify.Decode(name, x.Value)
			if err != nil {
				return nil, err
			}
			w, err := toWebhook(v, t)
			if err != nil {
				return nil, err
			}
			l.Webhooks = append(l.Webhooks, w)
		}
		if p.After = next; next == "" {
			return l, nil
		}
	}
}

func (s *Server) setWebhook(r *http.Request) (any, error) {
	n, err := body[NewWebhook](r)
	if err != nil {
		return nil, err
	}
	t := &notify.Target{Name: r.PathValue("webhook"), URL: n.URL, Secret: n.Secret}
	if n.Secret == drawSecret {
		random := make([]byte, 32)
		_, _ = rand.Read(random) // never fails
		t.Secret = notify.NewSecret(random)
	}
	if err := t.Check(); err != nil {
		return nil, invalid("%s", strings.TrimPrefix(err.Error(), notify.ErrInvalid.Error()+": "))
	}
	v, err := s.o.Catalog.Read(r.Context())
	if err != nil {
		return nil, err
	}
	if t.Accounts, err = webhookAccounts(v, t.Name, n.Accounts); err != nil {
		return nil, err
	}
	if len(t.Accounts) > 0 && !slices.Contains(t.Accounts, notify.AllAccounts) { // the first release serves all accounts
		if err := s.o.Catalog.Allow(r.Context(), format.Four); err != nil {
			return nil, fmt.Errorf("limit a webhook to some accounts: %w", err)
		}
	}
	if _, err := s.o.Catalog.SetSetting(r.Context(), catalog.SettingChange{
		Name:  notify.Setting(t.Name),
		Value: t.Encode(),
	}); err != nil {
		return nil, err
	}
	out, err := toWebhook(v, t)
	out.Secret = t.Secret
	return out, err
}

func (s *Server) deleteWebhook(r *http.Request) (any, error) {
	name := r.PathValue("webhook")
	v, err := s.o.Catalog.Read(r.Context())
	if err != nil {
		return nil, err
	}
	if _, err := v.Setting(notify.Setting(name)); errors.Is(err, catalog.ErrNotFound) {
		return nil, &Error{Code: NotFound, Message: "there is no webhook " + name}
	}
	_, err = s.o.Catalog.SetSetting(r.Context(), catalog.SettingChange{Name: notify.Setting(name)})
	return nil, err
}

// Webhooks lists the webhooks.
func (c *Client) Webhooks(ctx context.Context) ([]Webhook, error) {
	var l WebhookList
	return l.Webhooks, c.call(ctx, http.MethodGet, "/v1/webhooks", nil, nil, &l)
}

// SetWebhook sets up a webhook, or replaces the one of that name.
func (c *Client) SetWebhook(ctx context.Context, name string, n NewWebhook) (w Webhook, err error) {
	return w, c.call(ctx, http.MethodPut, "/v1/webhooks/"+url.PathEscape(name), nil, n, &w)
}

// DeleteWebhook removes a webhook, with the events that wait for it.
func (c *Client) DeleteWebhook(ctx context.Context, name string) error {
	return c.call(ctx, http.MethodDelete, "/v1/webhooks/"+url.PathEscape(name), nil, nil, nil)
}
