package people

import (
	"context"
	"errors"
	"fmt"

	"grange/internal/cluster/catalog"
	"grange/internal/identity/audit"
	"grange/internal/lib/id"
)

// AuditLog returns the cluster's audit log, which shares the bucket of people.
func (s *People) AuditLog() *audit.Log { return s.auditLog }

// note adds an entry to the audit log, in the same catalog command as the change that it records.
func (e *edit) note(entry audit.Entry) {
	change := entry.Pending(e.by, e.now, e.noted)
	change.Expected = new(uint64(0))
	e.write(change)
	e.noted++
}

// Tidy moves entries of the audit log out of the catalog, forgets old invitations and requests, erases those who left
// long ago, and gives keys to those who have none. One node does it from time to time; two do no harm.
func (s *People) Tidy(ctx context.Context) error {
	return errors.Join(s.redactEarlierErasures(ctx), s.deleteExpired(ctx), s.resumeGroupErasures(ctx),
		s.flushAuditLog(ctx), s.escrowMissingKeys(ctx))
}

func (s *People) flushAuditLog(ctx context.Context) error {
	minEntries := 1
	if _, err := s.o.Catalog.View().Setting(changedSetting); errors.Is(err, catalog.ErrNotFound) {
		minEntries = 200 // a store with a few keys and no people needs no bucket for them
	}
	if err := s.auditLog.Flush(ctx, minEntries); err != nil {
		return fmt.Errorf("flush the audit log: %w", err)
	}
	return nil
}

// AuditSubject returns an entry about the person or group that has an account. Both ids are empty if there is neither.
func (s *People) AuditSubject(ctx context.Context, account id.Account) (audit.Entry, error) {
	v, err := s.o.Catalog.Read(ctx)
	if err != nil {
		return audit.Entry{}, err
	}
	a, err := v.Account(account)
	if err != nil && !errors.Is(err, catalog.ErrNotFound) {
		return audit.Entry{}, err
	}
	whose, err := s.ownerOfAccount(ctx, v, a)
	return audit.Entry{Person: whose.Person, Group: whose.Group, Name: a.Name}, err
}
