package calendar

// A migration copies collections from another server, and is repeated to catch up. It marks each collection and object
// with what it last copied, so that it can tell a change at the source from one that was made here.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"grange/internal/identity/audit"
	"grange/internal/identity/people"
	"grange/internal/lib/format"
	"grange/internal/lib/id"
	"grange/internal/lib/phrase"
)

// Operator is who migrates or exports. The caller has checked that she may.
type Operator struct {
	people.Actor
	// RecoveryKey is the private half of the association's recovery key, or nil.
	RecoveryKey []byte
}

// CollectionSpec is a collection without its objects, as it moves between servers.
type CollectionSpec struct {
	Kind       Kind        `json:"kind"`
	Name       string      `json:"name"`
	Properties Properties  `json:"properties"`
	Shares     []ShareSpec `json:"shares,omitempty"`
	Public     bool        `json:"public,omitempty"`
	Room       bool        `json:"room,omitempty"`
	// FeedURL makes it a subscription, whose objects the cluster fetches.
	FeedURL string `json:"feed_url,omitempty"`
}

// ShareSpec is the right of a person or a group, by a present or an old name.
type ShareSpec struct {
	With  string `json:"with"`
	Group bool   `json:"group,omitempty"`
	Write bool   `json:"write,omitempty"`
}

// NamedObject is an event or a contact with its resource name.
type NamedObject struct {
	Name string `json:"name"`
	Data []byte `json:"data"`
}

// MigrationBatch is one request of a collection's migration. A small collection needs only one.
type MigrationBatch struct {
	// Owner is a present or an old name of a person or a group.
	Owner      string         `json:"owner"`
	Collection CollectionSpec `json:"collection"`
	// Origin identifies the source. Only objects that came from the same one are removed.
	Origin string `json:"origin"`
	// DryRun reports what would be done, and changes nothing.
	DryRun bool `json:"dry_run,omitempty"`
	// Prune first removes the unchanged objects of earlier runs that AllNames lacks.
	Prune    bool          `json:"prune,omitempty"`
	AllNames []string      `json:"all_names,omitempty"`
	Objects  []NamedObject `json:"objects,omitempty"`
	// Finish applies the properties and the sharing after the objects.
	Finish bool `json:"finish,omitempty"`
}

// MigrationOutcome is what a migration did with an item, or would do.
type MigrationOutcome string

// The outcomes.
const (
	Created   MigrationOutcome = "created"
	Updated   MigrationOutcome = "updated"
	Removed   MigrationOutcome = "removed"
	Unchanged MigrationOutcome = "unchanged"
	// ChangedHere is an item that somebody changed or deleted here, while the source is as it was.
	ChangedHere MigrationOutcome = "changed_here"
	Conflicting MigrationOutcome = "conflict"
	Refused     MigrationOutcome = "refused"
	// NoGrantee is a share with somebody who is not here. The result's Name is hers.
	NoGrantee MigrationOutcome = "no_grantee"
)

// MigrationResult is the outcome for one object or setting.
type MigrationResult struct {
	Name    string           `json:"name"`
	Outcome MigrationOutcome `json:"outcome"`
	Reason  string           `json:"reason,omitempty"`
}

// MigrationReport answers a MigrationBatch. Unless Collection is Created or Unchanged, nothing else was looked at.
type MigrationReport struct {
	Collection MigrationResult   `json:"collection"`
	Objects    []MigrationResult `json:"objects,omitempty"`
	// Settings has the properties and shares that are not Unchanged.
	Settings []MigrationResult `json:"settings,omitempty"`
}

// collectionMark is what a migration last copied of a collection. It outlives the collection, so that a later run does
// not bring back what the owner has deleted.
type collectionMark struct {
	ID string `json:"id"`
	// Made says that the migration created the collection.
	Made       bool             `json:"made,omitempty"`
	Properties Properties       `json:"properties"`
	Rights     map[string]Right `json:"rights,omitempty"` // by the id of a person or a group
	Public     bool             `json:"public,omitempty"`
}

// collectionMigration is one call of Migrate.
type collectionMigration struct {
	*MigrationBatch
	s      *Service
	by     Operator
	owner  Owner
	keys   [][]byte
	stored *account // as it was last read; nil: the owner has no collections yet
	head   *head
	mark   *collectionMark // nil in a dry run of a new collection
}

func (spec *CollectionSpec) markKey() string { return markKeys + string(spec.Kind) + "/" + spec.Name }

func (spec *CollectionSpec) newHead() *head {
	h := &head{Kind: spec.Kind, Name: spec.Name, Properties: spec.Properties}
	if spec.Room {
		h.Room = spec.Name
	}
	if spec.FeedURL != "" {
		h.Feed = &Feed{URL: spec.FeedURL}
	}
	return h
}

// Check tells why no collection can be made of the spec.
func (spec *CollectionSpec) Check() error {
	isFeed := spec.FeedURL != ""
	switch {
	case spec.Kind != Calendar && (spec.Kind != AddressBook || spec.Room || isFeed || spec.Public), spec.Room && isFeed:
		return errors.New("there is no such kind of collection")
	case checkName(spec.Name) != nil, strings.ContainsAny(spec.Name, foreignMark+"/"), spec.Name == InboxName,
		spec.Name == "outbox", spec.Room && !isRoomName(spec.Name):
		return errors.New("a collection cannot have this name here: rename it at the source")
	case isFeed && !strings.HasPrefix(spec.FeedURL, "http"), len(spec.FeedURL) > 2000:
		return errors.New("the address of the subscription is not an HTTP URL")
	case spec.Properties.check() != nil:
		return errors.New("its properties are too long, or its time zone is unknown")
	}
	return nil
}

// CheckObject tells why a collection would refuse an object, or else a key that is equal for objects of one UID.
func (spec *CollectionSpec) CheckObject(o NamedObject) (uidKey string, err error) {
	d, err := newDraft(spec.newHead(), o.Name, o.Data)
	if err != nil {
		return "", errors.New(explainRefusal(o.Data, err))
	}
	return d.UID, nil
}

// explainRefusal names an entry and tells an operator why it was refused.
func explainRefusal(data []byte, err error) string {
	reason := strings.TrimPrefix(refusalReason(err).String(), "Left out: ")
	return fmt.Sprintf("%q: %s", describePiece(data), strings.TrimSuffix(reason, "."))
}

// ErrNoOwner reports that no person or group has the name that a migration or an export gave.
var ErrNoOwner = phrase.NewError(phrase.NotFound, "error.none", "no person or group has this name")

// ownerForOperator finds an owner as of now.
func (s *Service) ownerForOperator(ctx context.Context, name string) (Owner, error) {
	if _, err := s.o.Catalog.Read(ctx); err != nil {
		return Owner{}, fmt.Errorf("read the catalog: %w", err)
	}
	o, err := s.ownerByLogin(name)
	if errors.Is(err, ErrNotFound) {
		return Owner{}, ErrNoOwner
	}
	return o, err
}

// operatorKeys are the owner's private keys from escrow or by the recovery key; nil: neither opens them.
func (s *Service) operatorKeys(ctx context.Context, by Operator, o *Owner) ([][]byte, error) {
	if o.IsGroup() {
		return nil, nil
	}
	program, err := s.o.People.OpenPrivateKey(ctx, by.Actor, o.ID, by.RecoveryKey)
	if errors.Is(err, people.ErrKeyClosed) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("open the key of %s: %w", o.Name, err)
	}
	*o = personOwner(program.Person) // she may have got her first key
	return program.Person.PrivateKeys(program.Private), nil
}

// Migrate copies a batch. It sends no invitations, and may be repeated. It overwrites and removes only what an earlier
// call wrote and nobody has changed since. Objects for a collection whose key is closed wait for the owner's next
// request, sealed to her.
func (s *Service) Migrate(ctx context.Context, by Operator, batch *MigrationBatch) (MigrationReport, error) {
	var report MigrationReport
	if err := s.o.Catalog.Allow(ctx, format.Five); err != nil {
		return report, err
	}
	owner, err := s.ownerForOperator(ctx, batch.Owner)
	if err != nil {
		return report, err
	}
	memory := &parseShare{service: s}
	defer memory.release()
	m := &collectionMigration{MigrationBatch: batch, s: s, by: by, owner: owner}
	if report.Collection, err = m.open(ctx, memory); err != nil || m.head == nil {
		return report, err
	}
	if report.Objects, err = m.copyObjects(ctx); err != nil {
		return report, fmt.Errorf("copy the objects: %w", err)
	}
	if batch.Finish {
		if report.Settings, err = m.copySettings(ctx); err != nil {
			return report, fmt.Errorf("copy the properties and shares: %w", err)
		}
	}
	return report, nil
}

// open finds the collection or makes it. It leaves m.head nil if objects cannot go there.
func (m *collectionMigration) open(ctx context.Context, memory *parseShare) (MigrationResult, error) {
	spec := &m.Collection
	result := func(outcome MigrationOutcome, reason string) (MigrationResult, error) {
		return MigrationResult{Name: spec.Name, Outcome: outcome, Reason: reason}, nil
	}
	if err := spec.Check(); err != nil {
		return result(Refused, err.Error())
	}
	if m.owner.account == (id.Account{}) {
		return result(Refused, "the group has no account to hold collections")
	}
	if err := m.load(ctx, memory); err != nil {
		return MigrationResult{}, err
	}
	outcome := Unchanged
	switch h := m.head; {
	case m.mark != nil && !h.live():
		m.head = nil
		return result(ChangedHere, "it was deleted here")
	case h != nil && (h.Room != "") != spec.Room, h != nil && (h.Feed != nil) != (spec.FeedURL != ""):
		m.head = nil
		return result(Conflicting, "a collection of another sort has this name here")
	case h == nil:
		outcome = Created
	}
	if !m.DryRun || m.head != nil && m.head.Private && m.stored.Counts[m.head.ID].Objects > 0 {
		var err error
		if m.keys, err = m.s.operatorKeys(ctx, m.by, &m.owner); err != nil {
			return MigrationResult{}, err
		}
	}
	switch {
	case m.DryRun && m.head == nil:
		m.head, m.stored = spec.newHead(), nil
	case m.DryRun:
		m.stored.keys = m.keys
	case m.mark == nil:
		if err := m.create(ctx); isRefusal(err) {
			m.head = nil
			return result(Refused, "the owner has too many collections")
		} else if err != nil {
			return MigrationResult{}, fmt.Errorf("create the collection: %w", err)
		}
	}
	return result(outcome, "")
}

func (m *collectionMigration) load(ctx context.Context, memory *parseShare) (err error) {
	if !m.s.o.Store.HasServiceBucket(bucketName(m.owner.account)) {
		return nil
	}
	if m.stored, err = m.s.load(ctx, m.s.o.Store, m.owner, nil, memory); err != nil {
		return err
	}
	m.head, m.mark, err = m.find(ctx, m.stored)
	return err
}

// find returns the collection that an earlier run wrote into, or else the one that has the name.
func (m *collectionMigration) find(ctx context.Context, a *account) (*head, *collectionMark, error) {
	mark, _, err := read[collectionMark](ctx, a, m.Collection.markKey())
	if mark != nil {
		return a.byID(mark.ID), mark, nil
	}
	return a.byName(m.Collection.Kind, m.Collection.Name), nil, err
}

// create makes the collection, or marks the one that has its name.
func (m *collectionMigration) create(ctx context.Context) error {
	spec := &m.Collection
	// The entry comes first, so that no failure leaves a write without one.
	if err := m.s.o.People.AuditLog().Record(ctx, m.by.Actor, m.auditEntry(audit.CollectionImported, "")); err != nil {
		return fmt.Errorf("write the audit log: %w", err)
	}
	return m.s.change(ctx, m.owner, m.keys, func(t *step) (err error) {
		if m.head, m.mark, err = m.find(ctx, t.account); err != nil || m.mark != nil {
			return err
		}
		t.grows = true
		if m.head != nil {
			m.mark = adoptedMark(t.account, m.head)
		} else {
			m.head = spec.newHead()
			shared := len(spec.Shares) > 0 || spec.Public
			if err := cmp.Or(t.roomForCollection(), t.addWithPrivacy(m.head, !shared)); err != nil {
				return err
			}
			m.mark = &collectionMark{ID: m.head.ID, Made: true, Properties: spec.Properties}
		}
		t.set(spec.markKey(), frame(m.mark, nil))
		return nil
	})
}

// adoptedMark is the mark for a collection that was here before. A title that nobody chose yields to the source's.
func adoptedMark(a *account, h *head) *collectionMark {
	mark := &collectionMark{ID: h.ID}
	if !a.owner.IsGroup() && h.Properties.DisplayName == a.firstTitle(h.Kind) {
		mark.Properties.DisplayName = h.Properties.DisplayName
	}
	return mark
}

// change is a step on the collection, unless it was deleted meanwhile.
func (m *collectionMigration) change(ctx context.Context, f func(*step, *head) error) error {
	return m.s.change(ctx, m.owner, m.keys, func(t *step) error {
		h := t.byID(m.head.ID)
		if !h.live() {
			return ErrNotFound
		}
		return f(t, h)
	})
}

func (m *collectionMigration) auditEntry(did audit.Action, more string) audit.Entry {
	return (&Collection{Owner: m.owner, OwnName: m.Collection.Name}).journal(did, more)
}
