// Package bootstrap deals with a new store: it makes what the environment asks for at the first start, publishes the
// default for new buckets, and sets an unused store aside so that its node can join another cluster.
package bootstrap

import (
	"context"
	"fmt"
	"log/slog"

	"grange/internal/cluster/catalog"
	"grange/internal/identity/people"
	"grange/internal/node/config"
)

// Options are those of [Run].
type Options struct {
	Wanted config.FirstStart
	// NewStore says that this node has just made the cluster.
	NewStore bool
	Catalog  *catalog.Client
	People   *people.People
	Buckets  BucketDefaults
	Logger   *slog.Logger
}

// Run makes the access key, the bucket and the administrator of the environment. It is for a node's first start, and
// may be repeated if that does not come to its end.
func Run(ctx context.Context, o Options) error {
	f := o.Wanted
	if f.AccessKey != "" {
		first := catalog.FirstStart{KeyID: f.AccessKey, Secret: f.SecretKey, Bucket: f.Bucket}
		before, err := o.Catalog.EnsureKeyAndBucket(ctx, first)
		if err == nil && f.Bucket != "" && (o.NewStore || !before) { // else its account may have closed it since
			err = o.Buckets.openFirstBucket(ctx, f.Bucket)
		}
		if err != nil {
			return fmt.Errorf("make the key and the bucket of GRANGE_ACCESS_KEY and GRANGE_BUCKET: %w", err)
		}
		o.Logger.LogAttrs(ctx, slog.LevelInfo, "first start: made the key and the bucket of the environment",
			slog.String("access_key", f.AccessKey), slog.String("bucket", f.Bucket))
	}
	if f.AdminPerson != "" {
		made, err := o.People.EnsureAdministrator(ctx, f.AdminPerson, f.AdminPassword)
		if err != nil {
			return fmt.Errorf("make the person of GRANGE_ADMIN_PERSON: %w", err)
		}
		if made {
			o.Logger.LogAttrs(ctx, slog.LevelInfo, "first start: made the first administrator",
				slog.String("person", f.AdminPerson))
		}
	}
	return nil
}
