package people

import (
	"context"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/identity/audit"
	"grange/internal/store/db"
)

// Why something about mail is refused.
const (
	MailDomainInvalid  Code = "MailDomainInvalid"
	MailDomainTaken    Code = "MailDomainTaken"
	MailDomainUnproven Code = "MailDomainUnproven"
	MailDomainInUse    Code = "MailDomainInUse"
	MailAddressTaken   Code = "MailAddressTaken" // it is, or was, somebody else's
	MailNotAllowed     Code = "MailNotAllowed"   // only an administrator may
)

// Amendment is a change that another service makes to its own settings below [catalog.PeopleSettings].
type Amendment struct {
	catalog.View
	Now  time.Time
	edit *edit
}

// Set writes a setting that still has the revision, 0 for none. A nil value deletes it.
func (a *Amendment) Set(name string, value []byte, revision uint64) {
	stored := &value
	if value == nil {
		stored = nil
	}
	a.edit.write(db.RawSetting(name).Change("", stored, revision))
}

// Write adds the result of [db.Setting.Change] to the amendment.
func (a *Amendment) Write(change catalog.SettingChange) { a.edit.write(change) }

// Note adds an entry to the audit log.
func (a *Amendment) Note(entry audit.Entry) { a.edit.note(entry) }

// Amend writes what f sets and notes, together or not at all. f is called again when others came before.
func (s *People) Amend(ctx context.Context, by Actor, f func(*Amendment) error) error {
	return s.change(ctx, by, func(e *edit) error { return f(&Amendment{e.View, e.now, e}) })
}

// Snapshot reads people from a view that the caller has already, without another round trip.
type Snapshot struct{ View catalog.View }

// Person looks a person up by id.
func (s Snapshot) Person(personID string) (*Person, error) { return loadPerson(s.View, personID) }

// Group looks a group up by id.
func (s Snapshot) Group(groupID string) (*Group, error) { return loadGroup(s.View, groupID) }

// EachMember visits the ids of the members of a group.
func (s Snapshot) EachMember(groupID string, visit func(personID string) error) error {
	return eachMember(s.View, groupID, visit)
}

// Named gives the id of the person or the group that has, or had, a name.
func (s Snapshot) Named(name string) (string, error) {
	o, err := ownerOf(s.View, name)
	if err != nil {
		return "", err
	}
	return o.Person + o.Group, nil
}
