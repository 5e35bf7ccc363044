package node

import (
	"context"
	"log/slog"

	"grange/internal/cluster/catalog"
	"grange/internal/store/access"
)

// tellNewBuckets enters what this node's settings say of new buckets into the catalog, where all nodes read it: so all
// of them go by the same, also while their files differ.
func (n *node) tellNewBuckets(ctx context.Context) error {
	v, err := n.catalog.Read(ctx)
	if err != nil {
		return err
	}
	name, said := access.NewBucketsOfNode(n.dir.Node), access.NewBuckets(n.c.NewBuckets)
	told, err := access.ToldNewBuckets(v, name)
	if err != nil || told == said {
		return err
	}
	change := catalog.SettingChange{Name: name}
	if said != "" {
		change.Value = []byte(said)
	}
	if _, err := n.catalog.SetSetting(ctx, change); err != nil || said != access.OpenBuckets {
		return err
	}
	nodes, err := v.Nodes()
	if err != nil {
		return err
	}
	for i := range nodes {
		if other, err := access.ToldNewBuckets(v, access.NewBucketsOfNode(nodes[i].ID)); err == nil &&
			other == access.ClosedBuckets && nodes[i].ID != n.dir.Node {
			n.log.LogAttrs(ctx, slog.LevelWarn,
				`new buckets stay closed: this node's settings say s3.new_buckets = "open", those of another say "closed"`,
				slog.String("node", nodes[i].ID.String()))
		}
	}
	return nil
}

// openFirstBucket makes the bucket of the environment as new buckets are made.
func (n *node) openFirstBucket(ctx context.Context, name string) error {
	if err := n.tellNewBuckets(ctx); err != nil {
		return err
	}
	v, err := n.catalog.Read(ctx)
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
		if _, err := n.catalog.SetDocument(ctx, catalog.DocumentChange{
			Bucket: b.ID, Name: document,
			Content: content,
		}); err != nil {
			return err
		}
	}
	return nil
}
