package association

import (
	"context"
	"crypto/rand"
	"errors"
	"log/slog"
	"slices"
	"strings"

	"grange/internal/identity/audit"
	"grange/internal/identity/people"
	"grange/internal/store/db"
)

// Who is a member is who votes, so each change that an officer makes goes into the audit log. The log is in another
// consensus group than the register, so a step writes its entry to an outbox beside the change.

type journalNote struct {
	By      people.Actor `json:"by"`
	Parties []string     `json:"parties"`
}

var journalTable = db.Table[journalNote]{Prefix: "journal/"}

// auditOutbox delivers to the audit log. After a crash an entry can be there twice.
func (s *Service) auditOutbox() db.Outbox[journalNote] {
	return db.Outbox[journalNote]{
		Table: journalTable,
		Deliver: func(ctx context.Context, _ string, n *journalNote) error {
			entry := audit.Entry{Action: audit.RegisterChanged, Detail: strings.Join(n.Parties, " ")}
			return s.People.AuditLog().Record(ctx, n.By, entry)
		},
	}
}

// Audit ends a step of Affairs by saying who has made it. If a name, login, vote or period has changed, that is one
// more write, and an entry in the audit log after the commit.
func (t *Step) Audit(ctx context.Context, by people.Actor) {
	if len(t.changed) == 0 {
		return
	}
	parties := slices.Compact(slices.Sorted(slices.Values(t.changed)))
	note := db.Row[journalNote]{Key: rand.Text(), Value: &journalNote{by, parties}}
	outbox := t.s.auditOutbox()
	outbox.Put(t.Txn, note.Key, note.Value)
	affairs := t.Partition()
	affairs.Store = t.s.Store // the transaction's request has ended by then
	t.AfterCommit(func(uint64) { t.s.logDeferred(ctx, outbox.Flush(ctx, affairs, note)) })
}

// logDeferred reports the failure, if any, of work that follows a committed step. Tidy will repeat that work.
func (s *Service) logDeferred(ctx context.Context, err error) {
	if err != nil {
		s.Logger.WarnContext(ctx, "the association's records will be tidied later", slog.Any("error", err))
	}
}

// Tidy finishes what a crash has left: it delivers entries to the audit log, and deletes documents to which nothing
// refers. One node calls it a few times a day.
func (s *Service) Tidy(ctx context.Context) error {
	if settings, err := s.Settings(); err != nil || !settings.On {
		return err
	}
	affairs, err := db.SystemPartition(ctx, s.Store, bucketName, Affairs)
	if err != nil {
		return err
	}
	return errors.Join(s.auditOutbox().Drain(ctx, affairs), s.sweepDocuments(ctx, affairs))
}
