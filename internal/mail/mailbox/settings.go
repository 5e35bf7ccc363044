package mailbox

import (
	"context"

	"grange/internal/lib/format"
	"grange/internal/lib/id"
	"grange/internal/store/db"
)

// StoredSettings is Settings for the mailbox of an account whatever the state of its owner. It makes no mailbox: the
// error is ErrNoMailbox. The caller has just read the catalog.
func (s *Service) StoredSettings(ctx context.Context, account id.Account) (db.Partition, error) {
	if account == (id.Account{}) || !s.o.Store.HasServiceBucket(bucketName(account)) {
		return db.Partition{}, ErrNoMailbox
	}
	b, err := s.o.Store.ServiceBucket(ctx, bucketName(account), account)
	if err != nil {
		return db.Partition{}, err
	}
	return s.handleOf(b).settings(), nil
}

// Issuer is the person id to store with a forward that this login sets up. It is "" in a person's own mailbox, and
// before format 5.
func (m *Mailbox) Issuer() string {
	if m.Owner.Group == "" || !m.login.s.o.People.HasFormat(format.Five) {
		return ""
	}
	return m.login.Person.ID
}
