package adminserver

import (
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"grange/internal/admin"
	"grange/internal/cluster/catalog"
	"grange/internal/lib/format"
	"grange/internal/lib/id"
	"grange/internal/store/notify"
)

// drawSecret as a secret lets one be drawn.
const drawSecret = "new"

func toWebhook(v catalog.View, t *notify.Target) (admin.Webhook, error) {
	w := admin.Webhook{Name: t.Name, URL: t.URL, ARN: t.ARN(notify.Queue), Sign: t.Secret != "", Accounts: []string{}}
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

func (s *Server) listWebhooks(r *http.Request) (admin.WebhookList, error) {
	v, err := s.o.Catalog.Read(r.Context())
	if err != nil {
		return admin.WebhookList{}, err
	}
	l := admin.WebhookList{Webhooks: []admin.Webhook{}}
	for p := (catalog.Page{After: notify.SettingsFrom}); ; {
		settings, next, err := v.Settings(p)
		if err != nil {
			return admin.WebhookList{}, err
		}
		for _, x := range settings {
			name, ok := notify.IsSetting(x.Name)
			if !ok {
				return l, nil
			}
			t, err := notify.Decode(name, x.Value)
			if err != nil {
				return admin.WebhookList{}, err
			}
			w, err := toWebhook(v, t)
			if err != nil {
				return admin.WebhookList{}, err
			}
			l.Webhooks = append(l.Webhooks, w)
		}
		if p.After = next; next == "" {
			return l, nil
		}
	}
}

func (s *Server) setWebhook(r *http.Request, n admin.NewWebhook) (admin.Webhook, error) {
	t := &notify.Target{Name: r.PathValue("webhook"), URL: n.URL, Secret: n.Secret}
	if n.Secret == drawSecret {
		random := make([]byte, 32)
		_, _ = rand.Read(random) // never fails
		t.Secret = notify.NewSecret(random)
	}
	if err := t.Check(); err != nil {
		return admin.Webhook{}, invalid("%s", strings.TrimPrefix(err.Error(), notify.ErrInvalid.Error()+": "))
	}
	v, err := s.o.Catalog.Read(r.Context())
	if err != nil {
		return admin.Webhook{}, err
	}
	if t.Accounts, err = webhookAccounts(v, t.Name, n.Accounts); err != nil {
		return admin.Webhook{}, err
	}
	if len(t.Accounts) > 0 && !slices.Contains(t.Accounts, notify.AllAccounts) { // the first release serves all accounts
		if err := s.o.Catalog.Allow(r.Context(), format.Four); err != nil {
			return admin.Webhook{}, fmt.Errorf("limit a webhook to some accounts: %w", err)
		}
	}
	if err := webhookSettings.Set(r.Context(), s.o.Catalog, t.Name, new(t.Encode())); err != nil {
		return admin.Webhook{}, err
	}
	out, err := toWebhook(v, t)
	out.Secret = t.Secret
	return out, err
}

func (s *Server) deleteWebhook(r *http.Request) error {
	name := r.PathValue("webhook")
	v, err := s.o.Catalog.Read(r.Context())
	if err != nil {
		return err
	}
	if _, err := v.Setting(notify.Setting(name)); errors.Is(err, catalog.ErrNotFound) {
		return &admin.Error{Code: admin.NotFound, Message: "there is no webhook " + name}
	}
	return webhookSettings.Set(r.Context(), s.o.Catalog, name, nil)
}
