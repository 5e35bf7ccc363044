package postgres

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"grange/internal/apps/keyspace"
	"grange/internal/cluster/catalog"
)

// Grange's own keys lie beside Patroni's, so that one transaction can change both. docs/formats/apps.md describes them.
const (
	accessKeyKey = "/grange/access-key"
	founderKey   = "/grange/founder"
	noBackupKey  = "/grange/no-backup"
	setAsideKeys = "/grange/set-aside/"
	stalledKey   = "/grange/stalled"
	lastMoveKey  = "/grange/last-move"
)

// clusterKeys are the keys in a cluster's bucket, and the changes that are to be made. Patroni's keys go by their names
// below its prefix, such as "leader"; all others begin with a slash.
type clusterKeys struct {
	prefix  string
	values  map[string][]byte
	leases  map[string]int64
	changes keyspace.Changes
}

func newClusterKeys(cluster string, entries []keyspace.KeyValue) *clusterKeys {
	k := &clusterKeys{
		prefix: "/service/" + cluster + "/", values: map[string][]byte{}, leases: map[string]int64{},
		changes: keyspace.Changes{Put: map[string]string{}, Leases: map[string]int64{}},
	}
	for _, entry := range entries {
		name := strings.TrimPrefix(string(entry.Key), k.prefix)
		k.values[name] = entry.Value
		k.leases[name] = entry.Lease
	}
	return k
}

func (k *clusterKeys) fullName(name string) string {
	if strings.HasPrefix(name, "/") {
		return name
	}
	return k.prefix + name
}

func (k *clusterKeys) get(name string) string { return string(k.values[name]) }

// put writes a key, unless it has the value.
func (k *clusterKeys) put(name, value string) {
	if k.get(name) != value {
		k.changes.Put[k.fullName(name)] = value
	}
}

func (k *clusterKeys) putJSON(name string, fields map[string]any) {
	value, _ := json.Marshal(fields) // they are plain, or were decoded from JSON
	k.put(name, string(value))
}

func (k *clusterKeys) remove(name string) {
	if _, exists := k.values[name]; exists {
		k.changes.Delete = append(k.changes.Delete, k.fullName(name))
	}
}

// isInitialized reports whether the cluster has a database. The key is empty while the first member makes it.
func (k *clusterKeys) isInitialized() bool { return k.get("initialize") != "" }

func (s *Service) readKeys(ctx context.Context, b *catalog.Bucket, cluster string) (*clusterKeys, error) {
	entries, err := keyspace.List(ctx, s.Store, b, "/")
	if err != nil {
		return nil, fmt.Errorf("read Patroni's keys: %w", err)
	}
	return newClusterKeys(cluster, entries), nil
}

// editKeys reads and changes a cluster's keys atomically. edit may be called several times.
func (s *Service) editKeys(ctx context.Context, c *clusterRecord, edit func(*clusterKeys)) error {
	bucket, err := c.findBucket(s.Catalog.View())
	if err != nil {
		return fmt.Errorf("find the bucket of %s: %w", c.Name, err)
	}
	return keyspace.Edit(ctx, s.Store, bucket, "/", func(entries []keyspace.KeyValue) keyspace.Changes {
		k := newClusterKeys(c.Name, entries)
		edit(k)
		return k.changes
	})
}
