package bootstrap

import (
	"context"
	"log/slog"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/id"
	"grange/internal/store/access"
	"grange/internal/store/db"
)

// BucketDefaults is one node's say in whether new buckets are open or closed.
type BucketDefaults struct {
	Self    id.Node
	Catalog *catalog.Client
	// Setting is the node's s3.new_buckets.
	Setting access.NewBuckets
	Logger  *slog.Logger
}

// Publish enters what this node's settings say of new buckets into the catalog, where all nodes read it: so all
// of them go by the same, also while their files differ.
func (d BucketDefaults) Publish(ctx context.Context) error {
	v, err := d.Catalog.Read(ctx)
	if err != nil {
		return err
	}
	name, said := access.NewBucketsOfNode(d.Self), d.Setting
	told, err := access.ToldNewBuckets(v, name)
	if err != nil || told == said {
		return err
	}
	var value *[]byte
	if said != "" {
		value = new([]byte(said))
	}
	if err := db.RawSetting(name).Set(ctx, d.Catalog, "", value); err != nil || said != access.OpenBuckets {
		return err
	}
	nodes, err := v.Nodes()
	if err != nil {
		return err
	}
	for i := range nodes {
		if other, err := access.ToldNewBuckets(v, access.NewBucketsOfNode(nodes[i].ID)); err == nil &&
			other == access.ClosedBuckets && nodes[i].ID != d.Self {
			d.Logger.LogAttrs(ctx, slog.LevelWarn,
				`new buckets stay closed: this node's settings say s3.new_buckets = "open", those of another say "closed"`,
				slog.String("node", nodes[i].ID.String()))
		}
	}
	return nil
}

// openFirstBucket makes the bucket of the environment as new buckets are made.
func (d BucketDefaults) openFirstBucket(ctx context.Context, name string) error {
	if err := d.Publish(ctx); err != nil {
		return err
	}
	v, err := d.Catalog.Read(ctx)
	if err != nil {
		return err
	}
	b, err := v.BucketByName(name)
	if err != nil {
		return err
	}
	if made, err := access.NewBucketsFor(v, b.Account); err != nil || made != access.OpenBuckets {
		return err
	}
	for document, content := range access.OpenDocuments() {
		if _, err := d.Catalog.SetDocument(ctx, catalog.DocumentChange{
			Bucket: b.ID, Name: document,
			Content: content,
		}); err != nil {
			return err
		}
	}
	return nil
}
