package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/format"
	"grange/internal/lib/phrase"
	"grange/internal/netx/route"
	"grange/internal/store"
	"grange/internal/store/access"
	"grange/internal/store/db"
)

// Service manages the clusters. Each change can be repeated after it was interrupted.
type Service struct {
	Store   *store.Store
	Catalog *catalog.Client
	// LocalSite describes this node, or says why Patroni cannot use it.
	LocalSite func(context.Context) (LocalSite, error)
	// FailingUpstreams returns the upstreams of TCP routes that do not pass their health checks now.
	FailingUpstreams func(context.Context, []*route.TCP) []RouteUpstream
	// ReloadRoutes makes this node serve changed routes.
	ReloadRoutes func(context.Context)
	// NodeZones returns the zone of each node that is in the cluster, by its id.
	NodeZones func(catalog.View) (map[string]string, error)
	Logger    *slog.Logger

	mu struct {
		sync.Mutex
		backlogs map[string]archiveBacklog // by cluster
	}
}

// LocalSite is a node, as Patroni and pgBackRest on its machine need to know it.
type LocalSite struct {
	Node string `json:"node"`
	Zone string `json:"zone"`
	// StoreAddress is the host and port of the node's etcd listener, which also serves S3 to this machine.
	StoreAddress string `json:"store_address"`
	// StoreCA is the PEM certificate that verifies that listener.
	StoreCA string `json:"store_ca"`
	Region  string `json:"region"`
}

// CreateOptions describe a new cluster.
type CreateOptions struct {
	Name string `json:"name"`
	// Port is where each node offers the primary on 127.0.0.1. The default is the first free one of 5440, 5460, …
	Port int `json:"port,omitempty"`
	// RetentionDays is how far back a restore can go at least. The default is 14.
	RetentionDays int `json:"retention_days,omitempty"`
	// From names a cluster, which may have been removed, whose backups the new one starts from.
	From string `json:"from,omitempty"`
	// Time is the moment to restore. The default is the end of the WAL archive.
	Time *time.Time `json:"time,omitempty"`
}

// SiteSettings are all that one machine needs to run a member, secrets included.
type SiteSettings struct {
	Cluster string    `json:"cluster"`
	Member  string    `json:"member"`
	Site    LocalSite `json:"site"`
	// PrimaryPort, ServerRoutePort and APIRoutePort are those of the routes to the primary and to this member.
	PrimaryPort     int `json:"primary_port"`
	ServerRoutePort int `json:"server_route_port"`
	APIRoutePort    int `json:"api_route_port"`
	// ServerPort and APIPort are where PostgreSQL and Patroni listen.
	ServerPort      int            `json:"server_port"`
	APIPort         int            `json:"api_port"`
	Bucket          string         `json:"bucket"`
	AccessKeyID     string         `json:"access_key_id"`
	SecretAccessKey string         `json:"secret_access_key"`
	Passwords       Passwords      `json:"passwords"`
	RetentionDays   int            `json:"retention_days"`
	Source          *RestoreSource `json:"source,omitempty"`
	// Data is set if the machine's data directory is from before a reset.
	Data DataVerdict `json:"data,omitempty"`
}

// find reads a cluster's record behind a barrier.
func (s *Service) find(ctx context.Context, name string) (catalog.View, *clusterRecord, error) {
	v, err := s.Catalog.Read(ctx)
	if err != nil {
		return v, nil, fmt.Errorf("read the catalog: %w", err)
	}
	c, err := findIn(v, name)
	return v, c, err
}

func findIn(v catalog.View, name string) (*clusterRecord, error) {
	if err := ValidName(name); err != nil {
		return nil, err
	}
	c, err := clusters.Get(v, name)
	if errors.Is(err, db.ErrNotFound) {
		return nil, refusal(phrase.NotFound, "there is no PostgreSQL cluster %q", name)
	}
	return c, err
}

// update changes a cluster that is in service.
func (s *Service) update(ctx context.Context, name string, change func(*clusterRecord) error) (*clusterRecord, error) {
	if _, _, err := s.find(ctx, name); err != nil {
		return nil, err
	}
	return clusters.Update(ctx, s.Catalog, name, func(c *clusterRecord) error {
		switch {
		case c.Removed:
			return refusal(phrase.InUse, "%s was removed; only its backups are left", name)
		case c.Bucket == 0:
			return refusal(phrase.InUse, "the creation of %s was interrupted: run \"grange postgres create\" again", name)
		}
		return change(c)
	})
}

// Create makes a cluster without members, or finishes one whose creation was interrupted.
func (s *Service) Create(ctx context.Context, o CreateOptions) error {
	if err := s.Catalog.Allow(ctx, format.Five); err != nil {
		return err
	}
	v, c, err := s.find(ctx, o.Name)
	if refused, ok := errors.AsType[*phrase.Error](err); ok && refused.Kind == phrase.NotFound {
		c, err = s.newRecord(ctx, v, o)
		if err == nil {
			err = clusters.Create(ctx, s.Catalog, o.Name, c)
		}
	} else if err == nil && c.Bucket == 0 && !c.Removed && !c.matches(o) {
		return refusal(phrase.Exists, "the creation of %s was begun with other options: remove it first", o.Name)
	}
	switch {
	case errors.Is(err, db.ErrExists):
		return refusal(phrase.Exists, "somebody else is creating %s", o.Name)
	case err != nil:
		return err
	case c.Removed:
		return refusal(phrase.Exists, "the backups of a removed cluster have the name %s: choose another name", o.Name)
	case c.Bucket != 0:
		return refusal(phrase.Exists, "there is a PostgreSQL cluster %s already", o.Name)
	}
	return s.provision(ctx, c)
}

// matches reports whether a repeated request asks for the same cluster.
func (c *clusterRecord) matches(o CreateOptions) bool {
	source := cmp.Or(c.Source, &RestoreSource{})
	sameTime := source.Time == o.Time || source.Time != nil && o.Time != nil && source.Time.Equal(*o.Time)
	return cmp.Or(o.Port, c.Port) == c.Port && cmp.Or(o.RetentionDays, c.RetentionDays) == c.RetentionDays &&
		o.From == source.Cluster && sameTime
}

func (s *Service) newRecord(ctx context.Context, v catalog.View, o CreateOptions) (*clusterRecord, error) {
	c := &clusterRecord{
		Name: o.Name, RetentionDays: cmp.Or(o.RetentionDays, defaultRetentionDays), Created: time.Now().UTC(),
		Passwords: newPasswords(),
	}
	c.AccessKeyID, _ = catalog.DrawKey()
	if err := checkRetention(c.RetentionDays); err != nil {
		return nil, err
	}
	others, err := clusters.List(v)
	if err != nil {
		return nil, err
	}
	if len(others) >= maxClusters {
		return nil, refusal(phrase.Invalid, "there are %d PostgreSQL clusters, removed ones included, which is the limit; "+
			"one cluster can hold many databases", maxClusters)
	}
	if _, err := v.BucketByName(c.bucketName()); err == nil {
		return nil, refusal(phrase.Exists, "there is a bucket %s already: choose another name", c.bucketName())
	}
	if _, err := v.AccountByName(c.accountName()); err == nil {
		return nil, refusal(phrase.Exists, "there is an account %q already: choose another name", c.accountName())
	}
	if c.Port, err = choosePort(v, others, c, o.Port); err != nil {
		return nil, err
	}
	if o.From == "" && o.Time != nil {
		return nil, refusal(phrase.Invalid, "a time to restore needs a cluster to restore from")
	}
	if o.From != "" {
		err = s.setSource(ctx, v, c, o)
	}
	return c, err
}

func checkRetention(days int) error {
	if days < 1 || days > maxRetentionDays {
		return refusal(phrase.Invalid, "the retention must be 1 to %d days", maxRetentionDays)
	}
	return nil
}

// setSource makes c a restored copy of another cluster, whose backups must cover the time that is asked for.
func (s *Service) setSource(ctx context.Context, v catalog.View, c *clusterRecord, o CreateOptions) error {
	source, err := findIn(v, o.From)
	if err != nil {
		return err
	}
	bucket, err := source.findBucket(v)
	if errors.Is(err, catalog.ErrNotFound) {
		return refusal(phrase.InUse, "%s has no backups", o.From)
	}
	if err != nil {
		return err
	}
	repo, err := s.readRepository(ctx, bucket, source.Name)
	switch {
	case err != nil:
		return err
	case len(repo.backups) == 0 || repo.lastWAL == nil:
		return refusal(phrase.InUse, "%s has no backups", o.From)
	case o.Time != nil && (!o.Time.After(repo.restorableFrom()) || o.Time.After(repo.lastWAL.Archived)):
		return refusal(phrase.Invalid, "the backups of %s reach from %s to %s; give no time to restore all that is "+
			"archived", o.From, repo.restorableFrom().Format(time.RFC3339), repo.lastWAL.Archived.Format(time.RFC3339))
	}
	c.Version = source.Version
	c.Source = &RestoreSource{Cluster: source.Name, Bucket: bucket.Name, Time: o.Time}
	return nil
}

// createAccessKey makes the record's key and its account, unless they exist.
func (s *Service) createAccessKey(ctx context.Context, c *clusterRecord) error {
	_, secret := catalog.DrawKey()
	_, _, err := s.Catalog.ImportKey(ctx, c.AccessKeyID, secret,
		catalog.KeyOptions{Name: c.accountName(), Account: c.accountName()})
	if err != nil && !errors.Is(err, catalog.ErrExists) {
		return fmt.Errorf("create the access key: %w", err)
	}
	return nil
}

// deleteAccessKeys deletes those of the keys that exist.
func (s *Service) deleteAccessKeys(ctx context.Context, keyIDs ...string) error {
	for _, keyID := range keyIDs {
		if keyID == "" {
			continue
		}
		if err := s.Catalog.DeleteKey(ctx, keyID); err != nil && !errors.Is(err, catalog.ErrNotFound) {
			return fmt.Errorf("delete the access key %s: %w", keyID, err)
		}
	}
	return nil
}

// provision makes the key, its account and the bucket, and then marks the record as complete.
func (s *Service) provision(ctx context.Context, c *clusterRecord) error {
	if err := s.createAccessKey(ctx, c); err != nil {
		return err
	}
	v, err := s.Catalog.Read(ctx)
	if err != nil {
		return fmt.Errorf("read the catalog: %w", err)
	}
	key, err := v.AccessKey(c.AccessKeyID)
	if err != nil {
		return fmt.Errorf("read the access key: %w", err)
	}
	owner := &access.Principal{Account: key.Account}
	bucket, err := s.Store.CreateBucket(ctx, store.BucketOptions{Name: c.bucketName(), Who: owner})
	if errors.Is(err, store.ErrBucketOwned) {
		bucket, err = s.Store.AnyBucket(ctx, c.bucketName())
	}
	if err != nil {
		return fmt.Errorf("create the bucket: %w", err)
	}
	if c.Source != nil {
		if err := s.grantSource(ctx, v, c); err != nil {
			return fmt.Errorf("grant access to the backups of %s: %w", c.Source.Cluster, err)
		}
	}
	_, err = clusters.Update(ctx, s.Catalog, c.Name, func(c *clusterRecord) error {
		c.Bucket = bucket.ID
		return nil
	})
	return err
}

func (s *Service) grantSource(ctx context.Context, v catalog.View, c *clusterRecord) error {
	source, err := findIn(v, c.Source.Cluster)
	if err != nil {
		return err
	}
	bucket, err := source.findBucket(v)
	if err != nil {
		return err
	}
	return s.Catalog.Grant(ctx, bucket.ID, c.AccessKeyID, catalog.Read)
}

// SetRetention changes how long backups are kept. A site applies it when it is configured again.
func (s *Service) SetRetention(ctx context.Context, name string, days int) error {
	if err := checkRetention(days); err != nil {
		return err
	}
	_, err := s.update(ctx, name, func(c *clusterRecord) error {
		c.RetentionDays = days
		return nil
	})
	return err
}

// UnitName is the name of the systemd unit that runs a cluster's member, without its suffix.
func UnitName(cluster string) string { return "grange-postgres-" + cluster }

// Remove takes a stopped cluster out of service: its routes, passwords and access key go. The bucket with the backups
// stays, and the record with it, unless deleteBackups is set.
func (s *Service) Remove(ctx context.Context, name string, deleteBackups bool) error {
	v, c, err := s.find(ctx, name)
	if err != nil {
		return err
	}
	if err := s.checkStopped(ctx, v, c, c.Members); err != nil {
		return err
	}
	if deleteBackups {
		if err := s.checkNoRestoreNeeds(ctx, v, name); err != nil {
			return err
		}
	}
	c, err = clusters.Update(ctx, s.Catalog, name, func(c *clusterRecord) error {
		c.Removed = true
		c.Members = nil
		c.Passwords = Passwords{}
		return nil
	})
	if err != nil {
		return err
	}
	if err := s.deleteAccessKeys(ctx, c.FormerAccessKeyID, c.AccessKeyID); err != nil {
		return err
	}
	if err := s.applyRoutes(ctx, name); err != nil {
		return err
	}
	if !deleteBackups && c.Bucket != 0 { // an interrupted creation has no backups
		return nil
	}
	if err := s.eraseBucket(ctx, v, c); err != nil {
		return fmt.Errorf("delete the bucket of %s: %w", name, err)
	}
	return clusters.Set(ctx, s.Catalog, name, nil)
}

// checkNoRestoreNeeds fails if a cluster that is restored from the named one has no backup of its own yet.
func (s *Service) checkNoRestoreNeeds(ctx context.Context, v catalog.View, name string) error {
	all, err := clusters.List(v)
	if err != nil {
		return err
	}
	for _, c := range all {
		if !c.Removed && c.Source != nil && c.Source.Cluster == name && s.report(ctx, v, c).LastBackup == nil {
			return refusal(phrase.InUse, "%s is restored from these backups, and has none of its own yet", c.Name)
		}
	}
	return nil
}

// eraseBucket deletes a cluster's bucket and account. A bucket of the same name in another account is left alone.
func (s *Service) eraseBucket(ctx context.Context, v catalog.View, c *clusterRecord) error {
	account, err := v.AccountByName(c.accountName())
	hasAccount := err == nil
	if err != nil && !errors.Is(err, catalog.ErrNotFound) {
		return err
	}
	bucket, err := c.findBucket(v)
	if c.Bucket == 0 {
		bucket, err = v.BucketByName(c.bucketName())
	}
	switch {
	case errors.Is(err, catalog.ErrNotFound):
		err = nil
	case err != nil:
	case c.Bucket != 0:
		err = s.Store.EraseBucket(ctx, bucket)
	case hasAccount && bucket.Account == account.ID:
		err = s.Store.DeleteBucket(ctx, bucket) // fails unless it is empty
	}
	if err != nil || !hasAccount {
		return err
	}
	if err := s.Catalog.DeleteAccount(ctx, account.ID); !errors.Is(err, catalog.ErrInUse) {
		return err
	}
	return nil // an operator has added something to the account
}
