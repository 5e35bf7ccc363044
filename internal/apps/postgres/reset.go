package postgres

import (
	"context"
	"fmt"
	"strings"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/phrase"
	"grange/internal/netx/route"
	"grange/internal/store"
	"grange/internal/store/db"
)

// A cluster is reset when it has lost all its members: by a full restore, because their nodes have left, or because the
// last one was removed. It gets a new access key, so that no former member can lead, follow or archive before it is
// configured again. Its database then comes from the first surviving data directory that is newer than the WAL archive,
// or else from the backups.

// DataDirectory describes the database that a joining machine has on its disk.
type DataDirectory struct {
	// AccessKeyID is that of the cluster when the machine was last configured; empty if that is unknown.
	AccessKeyID string `json:"access_key_id,omitempty"`
	SystemID    string `json:"system_id"`
	// LastSegment names the last segment in pg_wal that holds WAL.
	LastSegment string `json:"last_segment"`
}

// DataVerdict says what becomes of a data directory from before a reset.
type DataVerdict string

// The verdicts.
const (
	// KeepData makes the directory the cluster's database.
	KeepData DataVerdict = "keep"
	// SetDataAside has it renamed, since Patroni would rewind it to the database that the cluster has now.
	SetDataAside DataVerdict = "set-aside"
)

// beginReset changes the record. finishReset must follow.
func (c *clusterRecord) beginReset() {
	c.Members = nil
	c.FormerAccessKeyID = c.AccessKeyID
	c.AccessKeyID, _ = catalog.DrawKey()
}

func (c *clusterRecord) wasReset() bool { return c.FormerAccessKeyID != "" }

// finishReset replaces the access key, and then Patroni's state. It may be repeated, also by several nodes at once.
func (s *Service) finishReset(ctx context.Context, c *clusterRecord) error {
	if !c.wasReset() {
		return nil
	}
	bucket, err := c.findBucket(s.Catalog.View())
	if err != nil {
		return fmt.Errorf("find the bucket of %s: %w", c.Name, err)
	}
	keys, err := s.readKeys(ctx, bucket, c.Name)
	if err != nil || keys.get(accessKeyKey) == c.AccessKeyID {
		return err
	}
	if err := s.createAccessKey(ctx, c); err != nil {
		return err
	}
	if err := s.deleteAccessKeys(ctx, c.FormerAccessKeyID); err != nil {
		return err
	}
	repo, err := s.readRepository(ctx, bucket, c.Name)
	if err != nil {
		return err
	}
	if c.Source != nil && len(repo.backups) == 0 && !keys.isInitialized() {
		if err := s.grantSource(ctx, s.Catalog.View(), c); err != nil {
			return fmt.Errorf("grant access to the backups of %s: %w", c.Source.Cluster, err)
		}
	}
	if err := db.RawSetting(route.PrimarySettings).Set(ctx, s.Catalog, c.primaryRouteName(), nil); err != nil {
		return fmt.Errorf("forget the former primary: %w", err)
	}
	return s.editKeys(ctx, c, func(k *clusterKeys) { k.reset(c.AccessKeyID, len(repo.backups) > 0) })
}

// reset deletes all that Patroni knows of the former members, and keeps its configuration. Without the key
// "initialize" the next member bootstraps. So that key stays if there is no backup, and nobody makes an empty database.
func (k *clusterKeys) reset(accessKeyID string, hasBackup bool) {
	if k.get(accessKeyKey) == accessKeyID {
		return
	}
	k.put(accessKeyKey, accessKeyID)
	k.changes.RevokeLeases = true
	kept := map[string]bool{"config": true, accessKeyKey: true}
	if k.isInitialized() && !hasBackup {
		k.put(noBackupKey, "true")
		kept["initialize"] = true
		kept[noBackupKey] = true
	}
	for name := range k.values {
		if !kept[name] && (!strings.HasPrefix(name, "/") || strings.HasPrefix(name, "/grange/")) {
			k.remove(name)
		}
	}
	if config := jsonFields(k.values["config"]); isOn(config["pause"]) {
		delete(config, "pause")
		k.putJSON("config", config)
	}
}

// admitAfterReset tells a member of a cluster that was reset where the database comes from.
func (s *Service) admitAfterReset(
	ctx context.Context, c *clusterRecord, bucket *catalog.Bucket, o JoinOptions, settings *SiteSettings,
) error {
	repo, err := s.readRepository(ctx, bucket, c.Name)
	if err != nil {
		return err
	}
	if len(repo.backups) > 0 {
		settings.Source = &RestoreSource{Cluster: c.Name, Bucket: bucket.Name}
	}
	var isLost bool
	err = s.editKeys(ctx, c, func(k *clusterKeys) {
		settings.Data = ""
		if o.Data != nil && o.Data.AccessKeyID != c.AccessKeyID {
			settings.Data = k.judgeData(settings.Site.Node, o.Data, repo.lastWAL)
		}
		isLost = k.get(noBackupKey) != "" && settings.Data != KeepData
		if settings.Data == SetDataAside || o.HasDataSetAside {
			k.put(setAsideKeys+settings.Member, "true")
		} else {
			k.remove(setAsideKeys + settings.Member)
		}
	})
	if err == nil && isLost {
		return refusal(phrase.InUse, "%s has no base backup: first configure a machine that still has its data "+
			"directory, or remove the cluster and create it again", c.Name)
	}
	return err
}

// judgeData lets a data directory found the cluster if it has more WAL than the archive, and no other member has begun
// to. Taking the key "initialize" keeps the others from restoring the backups.
func (k *clusterKeys) judgeData(node string, data *DataDirectory, archived *ArchivedWAL) DataVerdict {
	if k.get(founderKey) == node {
		return KeepData
	}
	_, hasBegun := k.values["initialize"]
	isOnlyCopy := k.get(noBackupKey) != "" && k.get("initialize") == data.SystemID
	isNewer := data.SystemID != "" && (archived == nil || data.LastSegment > archived.Name)
	if !isOnlyCopy && (hasBegun || !isNewer) {
		return SetDataAside
	}
	k.put(founderKey, node)
	k.put("initialize", data.SystemID)
	k.remove(noBackupKey)
	k.remove("sync")
	return KeepData
}

// resetAfterRestore resets all clusters of a restored store, and tells the operator how to start them.
func resetAfterRestore(ctx context.Context, into *store.Store, client *catalog.Client) (notes []string, _ error) {
	s := &Service{Store: into, Catalog: client}
	v, err := client.Read(ctx)
	if err != nil {
		return nil, fmt.Errorf("read the catalog: %w", err)
	}
	all, err := clusters.List(v)
	if err != nil {
		return nil, err
	}
	for _, listed := range all {
		if listed.Removed || listed.Bucket == 0 {
			continue
		}
		c, err := s.update(ctx, listed.Name, func(c *clusterRecord) error {
			if len(c.Members) > 0 {
				c.beginReset()
			}
			return nil
		})
		if err != nil {
			return nil, fmt.Errorf("reset the PostgreSQL cluster %s: %w", listed.Name, err)
		}
		if err := s.finishReset(ctx, c); err != nil { // a damaged repository must not fail the whole restore
			notes = append(notes, fmt.Sprintf("the PostgreSQL cluster %s cannot be prepared: %v", c.Name, err))
		}
		notes = append(notes, fmt.Sprintf("to bring the PostgreSQL cluster %s back, restart the node, and run \"grange "+
			"postgres configure %[1]s\" and \"systemctl enable --now %s\"; if a machine still has its data directory, "+
			"begin there", c.Name, UnitName(c.Name)))
	}
	return notes, nil
}
