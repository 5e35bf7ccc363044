package mailbox

import (
	"context"
	"encoding/json"
	"slices"
)

const subscriptionsDocument = "subscriptions"

// Subscriptions say which folders a person's programs show (RFC 9051, 6.3.7). A folder is shown unless it was hidden,
// so that one that a rule or the webmail has made is not overlooked.
type Subscriptions struct {
	Version int `json:"version"`
	// Names were subscribed by IMAP. They stay when their folders go.
	Names []string `json:"names,omitempty"`
	// Hidden are folders by the id of their group; "" is her own mailbox.
	Hidden map[string][]FolderID `json:"hidden,omitempty"`
}

func decodeSubscriptions(raw []byte) (*Subscriptions, error) {
	s := &Subscriptions{Version: 1, Hidden: map[string][]FolderID{}}
	if len(raw) > 0 && (json.Unmarshal(raw, s) != nil || s.Version != 1) {
		return nil, errFormat
	}
	return s, nil
}

// Shows tells whether a folder is not hidden.
func (s *Subscriptions) Shows(o Owner, id FolderID) bool {
	return !slices.Contains(s.Hidden[o.Group], id)
}

// Show shows or hides a folder, and forgets those that a view of its mailbox knows to be gone.
func (s *Subscriptions) Show(o Owner, v *View, id FolderID, shown bool) {
	s.Hidden[o.Group] = slices.DeleteFunc(s.Hidden[o.Group], func(old FolderID) bool {
		return old == id || old <= v.index.LastFolder && v.index.folders[old] == nil
	})
	if !shown {
		s.Hidden[o.Group] = append(s.Hidden[o.Group], id)
	}
}

// SetName adds or removes one of the Names.
func (s *Subscriptions) SetName(name string, subscribed bool) {
	if s.Names = slices.DeleteFunc(s.Names, func(old string) bool { return old == name }); subscribed {
		s.Names = append(s.Names, name)
	}
}

// Subscriptions reads those of a person from her own mailbox.
func (m *Mailbox) Subscriptions(ctx context.Context) (*Subscriptions, error) {
	raw, err := m.Document(ctx, subscriptionsDocument)
	if err != nil {
		return nil, err
	}
	return decodeSubscriptions(raw)
}

// ChangeSubscriptions changes them in one step; edit may be called several times. Then it raises the modification
// sequence, to wake those who Wait.
func (m *Mailbox) ChangeSubscriptions(ctx context.Context, edit func(*Subscriptions)) error {
	err := m.ChangeDocument(ctx, subscriptionsDocument, func(raw []byte) ([]byte, error) {
		s, err := decodeSubscriptions(raw)
		if err != nil {
			return nil, err
		}
		if edit(s); len(s.Names) > 2*FoldersMax {
			return nil, ErrLimit
		}
		return json.Marshal(s)
	})
	if err == nil {
		_, err = changeMailbox(ctx, m, func(t *tx) (uint64, error) {
			t.ModSeq++
			return t.ModSeq, nil
		})
	}
	return err
}
