package people

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/store"
	"grange/internal/store/record"
)

// Action is what was done, in the journal.
type Action string

// The actions.
const (
	PersonCreated       Action = "person created"
	PersonRenamed       Action = "person renamed"
	PersonSuspended     Action = "person suspended"
	PersonReinstated    Action = "person reinstated"
	PersonLeft          Action = "person left"
	PersonErased        Action = "person erased"
	PersonConfirmed     Action = "person confirmed"
	GrantsRevoked       Action = "grants revoked"
	GroupCreated        Action = "group created"
	GroupDeleted        Action = "group deleted"
	GroupJoined         Action = "joined group"
	GroupLeft           Action = "left group"
	PasswordChanged     Action = "password changed"
	CredentialsReset    Action = "credentials reset"
	RecoveryCodeNew     Action = "new recovery code"
	CodesOn             Action = "codes switched on"
	CodesOff            Action = "codes switched off"
	PasskeyCreated      Action = "passkey created"
	PasskeyDeleted      Action = "passkey deleted"
	AppPasswordCreated  Action = "app password created"
	AppPasswordDeleted  Action = "app password deleted"
	SSHKeyAdded         Action = "ssh key added"
	SSHKeyDeleted       Action = "ssh key deleted"
	KeyReopened         Action = "earlier key opened again"
	SessionsEnded       Action = "logged out everywhere"
	InvitationCreated   Action = "invitation created"
	InvitationRevoked   Action = "invitation revoked"
	RequestApproved     Action = "request approved"
	RequestDismissed    Action = "request dismissed"
	RecoveryLink        Action = "recovery link created"
	ResetAddressChanged Action = "reset address changed"
	EmailConfirmed      Action = "email confirmed"
	RecoveryKeyAllowed  Action = "recovery key allowed"
	RecoveryKeyRefused  Action = "recovery key refused"
	RecoveryKeyUsed     Action = "recovery key used"
	RecoveryKeySet      Action = "recovery key of the association set"
	RulesChanged        Action = "rules changed"
	ClientCreated       Action = "client created"
	ClientChanged       Action = "client changed"
	ClientDeleted       Action = "client deleted"
	AccessKeyCreated    Action = "access key created"
	AccessKeyChanged    Action = "access key changed"
	AccessKeyRotated    Action = "access key has a new secret"
	AccessKeyDeleted    Action = "access key deleted"
	BucketGranted       Action = "rights on bucket granted"
	BucketRevoked       Action = "rights on bucket revoked"
	UserCreated         Action = "user created"
	UserDeleted         Action = "user deleted"
	UserPolicySet       Action = "policy of user set"
	UserPolicyDeleted   Action = "policy of user deleted"
)

// Entry is one line of the journal: who gave what to whom, or took it away. Entries are only ever added.
type Entry struct {
	ID     string    `json:"id"`
	Time   time.Time `json:"time"` // by the clock of the node where it was done
	By     Actor     `json:"by"`
	Action Action    `json:"action"`
	// Person and Group are the ids of those it is about, and Name is how the first of them was called.
	Person string `json:"person,omitempty"`
	Group  string `json:"group,omitempty"`
	Name   string `json:"name,omitempty"`
	Detail string `json:"detail,omitempty"`
	// Key is the entry's place in the order, if that is pinned: see PinJournal.
	Key string `json:"key,omitempty"`
}

// note adds an entry in the same step as what it tells of. Its id begins with its place among those of the step. It
// waits in the catalog until Tidy moves it to the others.
func (e *edit) note(entry Entry) {
	entry.ID, entry.Time, entry.By = fmt.Sprintf("%03d%s", e.noted, newID()), e.now, e.by
	e.noted++
	e.set(journalSetting+entry.ID, record.Encode(&entry), 0)
}

// journalKey puts entries in the order of the catalog's log.
func journalKey(revision uint64, entryID string) string {
	return fmt.Sprintf("%020d-%s", revision, entryID)
}

// waiting lists the entries that are still in the catalog, by their keys.
func waiting(v catalog.View) (map[string]*Entry, map[string]catalog.Setting, error) {
	entries, settings := make(map[string]*Entry), make(map[string]catalog.Setting)
	offset, err := readJournalOffset(v)
	if err != nil {
		return nil, nil, err
	}
	err = v.EachSetting(journalSetting, func(s catalog.Setting) error {
		one, err := record.Decode[Entry](s.Value, s.Name)
		if err == nil {
			key := one.waitingKey(offset, s.Revision)
			entries[key], settings[key] = one, s
		}
		return err
	})
	return entries, settings, err
}

// Tidy moves entries of the journal out of the catalog, forgets old invitations and requests, and erases those who left
// long ago. One node does it from time to time; two do no harm.
func (s *People) Tidy(ctx context.Context) error {
	return errors.Join(
		s.eraseLate(ctx), s.moveJournal(ctx), s.forgetInvitations(ctx), s.forgetTickets(ctx), s.forgetRequests(ctx),
	)
}

func (s *People) moveJournal(ctx context.Context) error {
	entries, settings, err := waiting(s.o.Catalog.View())
	if err != nil || len(entries) == 0 {
		return err
	}
	_, err = s.o.Catalog.View().Setting(changedSetting)
	if errors.Is(err, catalog.ErrNotFound) && len(entries) < journalPage {
		return nil // a store with a few keys and no people needs no bucket for them
	}
	journal, err := s.items(ctx, journalPartition)
	if err != nil {
		return err
	}
	for key, one := range entries {
		one.Key = "" // the item's key has it
		err := journal.Change(ctx, record.Put(key, one, record.AsRead(0)))
		if err != nil && !errors.Is(err, store.ErrPrecondition) {
			return err
		}
		setting := settings[key]
		_, err = s.o.Catalog.SetSetting(ctx, catalog.SettingChange{Name: setting.Name, Expected: &setting.Revision})
		if err != nil && !errors.Is(err, catalog.ErrConflict) {
			return err
		}
	}
	return nil
}

// journalPage is how many entries are read at a time.
const journalPage = 200

// JournalPage is a part of the journal.
type JournalPage struct {
	Entries []Entry // the latest first
	Next    string  // where the next page begins; empty: there is none
}

// Journal reads the journal from the latest entry on, or from where a page ended. With a person it is what is about
// her, or was done by her.
func (s *People) Journal(ctx context.Context, from, personID string, limit int) (page JournalPage, err error) {
	// What is moved while this reads is found in one place or the other: the catalog is read first.
	v, err := s.o.Catalog.Read(ctx)
	if err != nil {
		return page, err
	}
	entries, _, err := waiting(v)
	if err != nil {
		return page, err
	}
	journal, err := s.items(ctx, journalPartition)
	if err != nil {
		return page, err
	}
	wanted := func(one *Entry) bool { return personID == "" || one.Person == personID || one.By.Person == personID }
	keys := make([]string, 0, len(entries))
	for key, one := range entries {
		if wanted(one) && (from == "" || key < from) {
			keys = append(keys, key)
		}
	}
	for before := from; len(keys) <= limit; {
		moved, records, next, err := record.Latest[Entry](ctx, journal, before, journalPage)
		if err != nil {
			return page, err
		}
		for i, key := range moved {
			if entries[key] == nil && wanted(records[i]) {
				entries[key], keys = records[i], append(keys, key)
			}
		}
		if before = next; next == "" {
			break
		}
	}
	slices.SortFunc(keys, func(a, b string) int { return strings.Compare(b, a) })
	for i, key := range keys {
		if i == limit {
			page.Next = keys[i-1]
			break
		}
		page.Entries = append(page.Entries, *entries[key])
	}
	return page, nil
}
