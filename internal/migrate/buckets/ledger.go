package buckets

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"grange/internal/admin"
	"grange/internal/admin/adminclient"
	"grange/internal/migrate"
)

// The partitions of the ledger that hold a ledgerRecord for each thing.
const (
	accountRecords = "accounts"
	userRecords    = "users"
	keyRecords     = "keys"
	bucketRecords  = "buckets"
)

// maxLedgerBatch is how many entries one write of the ledger has.
const maxLedgerBatch = 1000

// ledgerRecord is what earlier runs did about an account, a user, a key or a bucket.
type ledgerRecord struct {
	// Source is the name of the plan entry that wrote the record last.
	Source string `json:"source"`
	// Pending says that a run was about to make the thing. If it exists, nothing about it is anybody else's choice yet.
	Pending bool `json:"pending,omitempty"`
	// Name and Created identify a bucket here: a later one of the same name is not ours.
	Name    string               `json:"name,omitempty"`
	Created time.Time            `json:"created,omitzero"`
	Facts   map[string]factState `json:"facts,omitempty"`
}

// factState holds the digests of one fact after the last run. They differ where the cluster rewrites a document.
type factState struct {
	Source string `json:"source"`
	// Target is empty while a run is writing the fact.
	Target string `json:"target,omitempty"`
}

func digest(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:12])
}

// loadRecords reads one partition of records.
func loadRecords(ctx context.Context, target *migrate.Target, table string) (map[string]*ledgerRecord, error) {
	records := map[string]*ledgerRecord{}
	items := clusterItems(ctx, target, admin.ImportLedger, table)
	err := mergeKeys(func(key string) error {
		records[key] = new(ledgerRecord)
		return json.Unmarshal([]byte(ledgerValue(items.take(key))), records[key])
	}, items)
	if err != nil {
		return nil, fmt.Errorf("read the ledger of %s: %w", table, err)
	}
	return records, nil
}

func (s *syncer) saveRecord(ctx context.Context, table, id string, record *ledgerRecord) error {
	record.Source = s.source.name
	text, err := json.Marshal(record)
	if err != nil {
		return fmt.Errorf("encode the ledger's record: %w", err)
	}
	return s.writeLedger(ctx, table, []admin.Item{ledgerEntry(id, string(text))})
}

// ledgerEntry is the write that records a value under a key. An empty value deletes the key.
func ledgerEntry(key, value string) admin.Item {
	if value == "" {
		return admin.Item{Key: key}
	}
	return admin.Item{Key: key, Values: [][]byte{[]byte(value)}}
}

// ledgerValue is what an entry of the ledger records. It is empty for nil.
func ledgerValue(entry *admin.Item) string {
	if entry == nil || len(entry.Values) == 0 {
		return ""
	}
	return string(entry.Values[0])
}

// writeLedger does nothing unless the run applies.
func (s *syncer) writeLedger(ctx context.Context, partition string, entries []admin.Item) error {
	if s.run.Mode != migrate.Apply {
		return nil
	}
	for batch := range slices.Chunk(entries, maxLedgerBatch) {
		err := s.run.Target.Do(ctx, func(c *adminclient.Client) error {
			writes := admin.ItemWrites{Partition: partition, Items: batch, Force: true}
			_, err := c.ImportItems(ctx, admin.ImportLedger, writes)
			return err
		})
		if err != nil {
			return fmt.Errorf("write the ledger: %w", err)
		}
	}
	return nil
}
