package people

import (
	"context"
	"errors"
	"fmt"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/identity/audit"
)

// erasedName is audit.Options.ErasedName.
func (s *People) erasedName(personID string) string {
	if personID == "" {
		return ""
	}
	p, err := Snapshot{View: s.o.Catalog.View()}.Person(personID)
	if err != nil || p.State != Erased {
		return ""
	}
	return p.Name
}

// ErasureProgress is a number that rises when an erasure begins, has deleted the account, and is complete.
func (s *People) ErasureProgress() (steps int64, _ error) {
	v := s.o.Catalog.View()
	err := eachPerson(v, func(p *Person) error {
		if p.State != Erased {
			return nil
		}
		steps++
		if p.Purged {
			steps++
		}
		if _, err := v.Account(p.Account); !errors.Is(err, catalog.ErrNotFound) {
			return err
		}
		steps++
		return nil
	})
	return steps, err
}

// redactEarlierErasures covers the people whom an older release has erased, also on another node or before a restore.
func (s *People) redactEarlierErasures(ctx context.Context) error {
	progress, err := s.ErasureProgress()
	if err != nil || progress == s.redacted.Load() {
		return err
	}
	if err := s.redactAuditLog(ctx); err != nil {
		return err
	}
	s.redacted.Store(progress)
	return nil
}

// redactAuditLog removes the private details of all erased people from the audit log.
func (s *People) redactAuditLog(ctx context.Context) error {
	v, err := s.o.Catalog.Read(ctx)
	if err != nil {
		return err
	}
	used := map[string]*Invitation{}
	err = eachInvitation(v, func(i *Invitation) error {
		if i.Person == "" {
			used[i.UsedBy] = i
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("list invitations: %w", err)
	}
	erasure := audit.Erasure{Buckets: map[string]bool{}, BucketExists: func(name string) bool {
		_, err := v.ResolveBucket(name, "")
		return !errors.Is(err, catalog.ErrNotFound)
	}}
	err = eachPerson(v, func(p *Person) error {
		if p.State != Erased {
			return nil
		}
		invitation := audit.UsedInvitation{Invitee: p.ID, From: p.Created.Add(-invitationLastsMax), To: p.Created}
		if i := used[p.ID]; i != nil {
			invitation = audit.UsedInvitation{From: i.Created.Truncate(time.Second), To: i.Created, Note: &i.Note}
		}
		erasure.Invitations = append(erasure.Invitations, invitation)
		buckets, err := p.AsOwner(v).Buckets()
		for _, b := range buckets {
			erasure.Buckets[b.Name] = true
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("list erased people: %w", err)
	}
	return s.auditLog.Redact(ctx, erasure)
}
