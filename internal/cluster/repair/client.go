package repair

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"grange/internal/cluster/block"
	"grange/internal/cluster/catalog"
	"grange/internal/cluster/repair/repairpb"
	"grange/internal/lib/id"
	"grange/internal/raft/transport"
)

// Client speaks to the Repair of other nodes.
type Client struct{ Caller transport.Caller }

// Report asks a node how it stands. Errors are those of transport.Caller.
func (c Client) Report(ctx context.Context, n id.Node) (Report, error) {
	answer, err := c.Caller.Call(ctx, n, methodReport, encode(&repairpb.ReportRequest{Version: wireVersion}))
	if err != nil {
		return Report{}, err
	}
	report, err := decodeReport(answer)
	if err != nil {
		return Report{}, fmt.Errorf("report of node %s: %w", n.Short(), err)
	}
	report.retell(time.Now())
	return report, nil
}

// Suspect tells a node that its copies of the blocks were found bad or missing.
func (c Client) Suspect(ctx context.Context, n id.Node, blocks []block.Address) error {
	for part := range slices.Chunk(blocks, checkMax) {
		if _, err := c.Caller.Call(ctx, n, methodSuspect, encodeSuspectRequest(part)); err != nil {
			return err
		}
	}
	return nil
}

// CatalogDirectory is the Directory that the catalog is.
type CatalogDirectory struct{ Catalog *catalog.Client }

var _ Directory = CatalogDirectory{}

// Groups implements Directory.
func (d CatalogDirectory) Groups(ctx context.Context) (groups []id.Group, err error) {
	v, err := d.Catalog.Read(ctx)
	if err != nil {
		return nil, err
	}
	all, err := v.Groups()
	for _, g := range all {
		if g.ID >= id.FirstIndexGroup {
			groups = append(groups, g.ID)
		}
	}
	return groups, err
}

// GroupsOf implements Directory.
func (d CatalogDirectory) GroupsOf(b id.Bucket) (groups []id.Group, err error) {
	bucket, err := d.Catalog.View().Bucket(b)
	if err != nil {
		if errors.Is(err, catalog.ErrNotFound) {
			return nil, nil
		}
		return nil, err
	}
	for _, r := range bucket.Ranges {
		if !slices.Contains(groups, r.Group) {
			groups = append(groups, r.Group)
		}
	}
	return groups, nil
}
