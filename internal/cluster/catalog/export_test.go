package catalog

import (
	"context"

	"grange/internal/cluster/catalog/catalogpb"
)

// ResultError is the refusal that a result of Machine.Apply holds, for tests.
func ResultError(result []byte) error {
	_, err := decodeResult(result)
	return err
}

// Since is the table of the formats that commands need.
var Since = since

// KeptLayouts are the layouts as they are stored, oldest first.
func KeptLayouts(c *Client) ([]Layout, error) { return c.view.layouts() }

// RetireLayouts is what programs ask for that know of no former holders.
func RetireLayouts(ctx context.Context, c *Client, before uint64) error {
	return c.do(ctx,
		&catalogpb.Command{Change: &catalogpb.Command_RetireLayouts{RetireLayouts: &catalogpb.RetireLayouts{Before: before}}})
}

// Served are the commands that every node may send.
var Served = served
