package audit

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"grange/internal/store/db"
)

// redacted stands where a name was removed.
const redacted = "…"

var (
	// publicDetails have a detail that tells a right, and nothing private. All other details about an erased person go,
	// so a new action is redacted unless it is listed.
	publicDetails = []Action{
		GroupJoined, GroupLeft, OfficeGiven, OfficeTaken, CredentialsReset, Administered, HandedOver, HandOverFailed,
	}
	// shareActions are about the recipient. Their detail begins with the name of the bucket.
	shareActions = []Action{FilesShared, ShareRevoked, ShareLeft}
	// invitationActions have a note about the invitee, who has no id yet.
	invitationActions = []Action{InvitationCreated, InvitationRevoked, RequestApproved}
)

// Erasure identifies the entries that concern erased people without carrying their ids.
type Erasure struct {
	// Buckets names those that erased people still have. Redact adds the deleted ones that the log attributes to them.
	Buckets map[string]bool
	// BucketExists reports that a name is in use.
	BucketExists func(name string) bool
	// Invitations are those that erased people have used.
	Invitations []UsedInvitation
}

// UsedInvitation is what is still known of an invitation.
type UsedInvitation struct {
	Invitee string // her id
	// From and To bound when it was made.
	From, To time.Time
	// Note is nil if it is no longer known. Then all notes of the inviter between From and To are removed.
	Note *string

	inviter string // by name, from the log
}

func (i *UsedInvitation) matches(e *Entry) bool {
	switch {
	case e.Time.Before(i.From) || e.Time.After(i.To):
		return false
	case i.Note != nil:
		return strings.HasPrefix(*i.Note, e.Detail)
	}
	return i.inviter != "" && e.By.Name == i.inviter
}

// Redact removes the private details of all erased people: client addresses, mail addresses, names of devices, folders
// and calendars, and free text. Time, action and login name stay. It reads the whole log, and may be repeated.
func (l *Log) Redact(ctx context.Context, erasure Erasure) error {
	if err := l.flush(ctx, 1, func(*Entry) {}); err != nil { // their details still have to identify other entries
		return fmt.Errorf("flush the audit log: %w", err)
	}
	flushed, err := db.SystemPartition(ctx, l.o.Store, l.o.Bucket, partitionKey)
	if err != nil {
		return err
	}
	inviters := map[string]string{} // by invitee
	err = flushedTable.Scan(ctx, flushed, "", func(_ string, e *Entry) error {
		if e.Action == PersonCreated {
			inviters[e.Person] = strings.TrimPrefix(e.Detail, "invited by ")
		}
		bucket, owner := e.bucket()
		if bucket != "" && l.o.ErasedName(owner) != "" && !erasure.BucketExists(bucket) {
			erasure.Buckets[bucket] = true
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("read the audit log: %w", err)
	}
	for i, used := range erasure.Invitations {
		erasure.Invitations[i].inviter = inviters[used.Invitee]
	}
	return flushedTable.Scan(ctx, flushed, "", func(key string, e *Entry) error {
		before := *e
		erasure.redact(e)
		e.redactPeople(l.o.ErasedName)
		if *e == before {
			return nil
		}
		_, err := flushedTable.Update(ctx, flushed, key, func(stored *Entry) error {
			erasure.redact(stored)
			stored.redactPeople(l.o.ErasedName)
			return nil
		})
		if err != nil && !errors.Is(err, db.ErrNotFound) {
			return fmt.Errorf("redact entry %s of the audit log: %w", key, err)
		}
		return nil
	})
}

func (e *Entry) namesBucket() bool { return strings.HasPrefix(string(e.Action), "bucket ") }

// bucket returns the bucket that an entry names, and the id of the person who had it, as far as the entry tells.
func (e *Entry) bucket() (name, owner string) {
	name, _, _ = strings.Cut(e.Detail, ":")
	switch {
	case e.namesBucket() && strings.HasPrefix(e.Detail, "site "):
		return e.Name, e.By.Person
	case e.namesBucket():
		return e.Name, e.Person
	case e.Action == FilesImported:
		return name, e.Person
	case e.Action == FilesShared:
		return name, e.By.Person
	case slices.Contains(shareActions, e.Action):
		return name, ""
	}
	return "", ""
}

func (erasure *Erasure) redact(e *Entry) {
	if bucket, _ := e.bucket(); erasure.Buckets[bucket] {
		e.Detail = ""
		if e.namesBucket() {
			e.Name = redacted
		}
	}
	if slices.Contains(invitationActions, e.Action) &&
		slices.ContainsFunc(erasure.Invitations, func(i UsedInvitation) bool { return i.matches(e) }) {
		e.Detail = ""
	}
}

// redactPeople removes the details of the entry's subject and actor, if they are erased. What she did to others as an
// administrator keeps its detail.
func (e *Entry) redactPeople(erasedName func(personID string) string) {
	if name := erasedName(e.Person); name != "" {
		e.Name = name
		if e.namesBucket() {
			e.Name = redacted
		}
		if !slices.Contains(publicDetails, e.Action) {
			e.Detail = ""
		}
		if e.By.Name == "mail" { // she asked for a reset link
			e.By.Address = ""
		}
	}
	if name := erasedName(e.By.Person); name != "" {
		e.By = Actor{Person: e.By.Person, Name: name}
		if slices.Contains(shareActions, e.Action) || slices.Contains(invitationActions, e.Action) {
			e.Detail = ""
		}
		if e.Action == MailTested {
			e.Name = redacted
		}
	}
}
