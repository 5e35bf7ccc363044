// Package audit is the cluster's audit log: who granted, revoked or changed what. An entry changes only when
// somebody whom it concerns is erased ([Log.Redact]), and ends only by the retention ([Log.Expire]).
//
// An entry is first written as a catalog setting, "secret/journal/ID", so that it can commit in the same command as the
// change that it records ([Entry.Pending]). [Log.Flush] later moves such pending entries to items of the partition
// "journal", keyed by the catalog revision at which they were written. Readers see both as one log.
package audit

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/lru"
	"grange/internal/store"
	"grange/internal/store/db"
)

const (
	// SettingPrefix begins the names of the catalog settings that hold pending entries.
	SettingPrefix = "secret/journal/"
	partitionKey  = "journal"
	// maxAccesses bounds the memory of RecordAccess. Beyond it, entries only come more often.
	maxAccesses = 4096
)

var (
	pendingSetting = db.Setting[Entry]{Prefix: SettingPrefix} // by id
	flushedTable   db.Table[Entry]                            // by orderKey
)

// Actor is who made a change.
type Actor struct {
	Person  string `json:"person,omitempty"`  // id; empty: an operator with the admin token, or the cluster itself
	Name    string `json:"name,omitempty"`    // of the person then, or what else it was
	Address string `json:"address,omitempty"` // from where
}

// Entry is one line of the audit log. Writers leave ID, Time, By and Key empty.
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
	// Key is the entry's place in the order, if that is pinned: see [Log.Pin].
	Key string `json:"key,omitempty"`
}

// Pending returns the write that adds the entry to the log, for the catalog command that makes the change. position
// orders the entries of one command, from 0.
func (e Entry) Pending(by Actor, now time.Time, position int) catalog.SettingChange {
	e.ID = fmt.Sprintf("%03d%s", position, strings.ToLower(rand.Text()))
	e.Time = now.UTC().Truncate(time.Second)
	e.By = by
	return pendingSetting.Overwrite(e.ID, &e)
}

// Options are the parts of a Log. All but ErasedName are needed.
type Options struct {
	Store   *store.Store
	Catalog *catalog.Client
	// Bucket names the system bucket that holds flushed entries.
	Bucket string
	Now    func() time.Time
	// ErasedName returns the login name of an erased person, and "" for any other id.
	ErasedName func(personID string) string
}

// Log reads and writes the audit log. It is safe for concurrent use.
type Log struct {
	o        Options
	accesses lru.Cache[Entry, time.Time] // when RecordAccess last wrote each
}

// NewLog returns the audit log of a cluster.
func NewLog(o Options) *Log {
	if o.ErasedName == nil {
		o.ErasedName = func(string) string { return "" }
	}
	return &Log{o: o, accesses: lru.Cache[Entry, time.Time]{MaxCost: maxAccesses}}
}

// Record adds an entry in a command of its own. A change to the catalog should carry [Entry.Pending] instead, so that
// it is never there without its entry.
func (l *Log) Record(ctx context.Context, by Actor, entry Entry) error {
	if err := db.WriteSetting(ctx, l.o.Catalog, entry.Pending(by, l.o.Now(), 0)); err != nil {
		return fmt.Errorf("record %q in the audit log: %w", entry.Action, err)
	}
	return nil
}

// RecordAccess is Record for something that takes many requests, such as reading a bucket. Each node writes the same
// entry of the same actor once an hour.
func (l *Log) RecordAccess(ctx context.Context, by Actor, entry Entry) error {
	entry.By = Actor{Person: by.Person, Name: by.Name}
	if last, ok := l.accesses.Get(entry); ok && time.Since(last) < time.Hour {
		return nil
	}
	if err := l.Record(ctx, by, entry); err != nil {
		return err
	}
	l.accesses.Put(entry, time.Now())
	return nil
}

// pendingEntries returns the entries that are still in the catalog, by their order keys.
func pendingEntries(v catalog.View) (map[string]db.Row[Entry], error) {
	offset, err := readOffset(v)
	if err != nil {
		return nil, err
	}
	pending := make(map[string]db.Row[Entry])
	err = pendingSetting.Scan(v, "", func(row db.Row[Entry]) error {
		pending[row.Value.orderKey(offset, row.Revision)] = row
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("list pending entries: %w", err)
	}
	return pending, nil
}

// orderKey is the key of a pending entry whose setting has a revision. Keys sort in the order of the catalog's log.
func (e *Entry) orderKey(offset, revision uint64) string {
	if e.Key != "" {
		return e.Key
	}
	return fmt.Sprintf("%020d-%s", offset+revision, e.ID)
}

// Flush moves the pending entries out of the catalog, if there are at least minEntries. Several nodes may do so at
// once.
func (l *Log) Flush(ctx context.Context, minEntries int) error {
	return l.flush(ctx, minEntries, func(e *Entry) { e.redactPeople(l.o.ErasedName) })
}

func (l *Log) flush(ctx context.Context, minEntries int, edit func(*Entry)) error {
	v := l.o.Catalog.View()
	pending, err := pendingSetting.List(v)
	if err != nil || len(pending) < max(minEntries, 1) {
		return err
	}
	offset, err := readOffset(v)
	if err != nil {
		return err
	}
	flushed, err := db.SystemPartition(ctx, l.o.Store, l.o.Bucket, partitionKey)
	if err != nil {
		return err
	}
	return pendingSetting.Drain(ctx, l.o.Catalog, v, func(row db.Row[Entry]) error {
		key := row.Value.orderKey(offset, row.Revision)
		row.Value.Key = "" // the item's key has it
		edit(row.Value)
		if err := flushedTable.Create(ctx, flushed, key, row.Value); err != nil && !errors.Is(err, db.ErrExists) {
			return fmt.Errorf("store entry %s: %w", row.Key, err)
		}
		return nil
	})
}

// Page is a part of the audit log.
type Page struct {
	Entries []Entry // the latest first
	Next    string  // where the next page begins; empty: there is none
}

// Read returns up to limit entries, from the latest on or from where a page ended. With a personID it returns only
// those that are about that person or were made by her.
func (l *Log) Read(ctx context.Context, from, personID string, limit int) (page Page, err error) {
	// The catalog is read first, so that an entry that is flushed meanwhile is found in one place or the other.
	v, err := l.o.Catalog.Read(ctx)
	if err != nil {
		return page, fmt.Errorf("read the catalog: %w", err)
	}
	pending, err := pendingEntries(v)
	if err != nil {
		return page, err
	}
	flushed, err := db.SystemPartition(ctx, l.o.Store, l.o.Bucket, partitionKey)
	if err != nil {
		return page, err
	}
	isWanted := func(e *Entry) bool { return personID == "" || e.Person == personID || e.By.Person == personID }
	found := make(map[string]*Entry)
	for key, p := range pending {
		if isWanted(p.Value) && (from == "" || key < from) {
			p.Value.redactPeople(l.o.ErasedName)
			found[key] = p.Value
		}
	}
	seen := 0
	err = flushedTable.ScanRows(ctx, flushed, db.Query{After: from, Reverse: true}, func(row db.Row[Entry]) error {
		if isWanted(row.Value) {
			found[row.Key] = row.Value
			seen++
		}
		if seen > limit {
			return db.StopScan
		}
		return nil
	})
	if err != nil {
		return page, fmt.Errorf("list flushed entries: %w", err)
	}
	keys := slices.Sorted(maps.Keys(found))
	slices.Reverse(keys)
	for i, key := range keys {
		if i == limit {
			page.Next = keys[i-1]
			break
		}
		page.Entries = append(page.Entries, *found[key])
	}
	return page, nil
}
