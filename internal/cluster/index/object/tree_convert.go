package object

import (
	"cmp"
	"slices"
	"strings"

	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/indexpb"
	"grange/internal/lib/kv"
)

// This file converts a flat bucket into a tree, key by key in their order. Payloads and uploads stay where they are.

// maxConvertSteps bounds the versions and folders of one ConvertToTree, but for those of its last key.
const maxConvertSteps = 5000

func (c *change) convertToTree(p *indexpb.ConvertToTree) (*indexpb.Result, error) {
	c.salt = p.GetRandom()
	tree := &c.state.Tree
	for steps := 0; tree.Stage != engine.Tree && steps <= int(min(p.GetMax(), maxConvertSteps)); {
		key, err := c.nextFlatKey()
		if err != nil {
			return nil, err
		}
		if key == "" {
			*tree = engine.TreeState{Stage: engine.Tree, LastNumber: max(1, tree.LastNumber)}
			break
		}
		flat, err := c.chainAt(flatAddress(c.bucket, key))
		if err != nil {
			return nil, err
		}
		versions, err := flat.storedVersions()
		switch {
		case err != nil:
			return nil, err
		case len(versions) > MaxMovedVersions && steps == 0:
			return engine.Refuse(engine.NotAtomic), nil
		case len(versions) > MaxMovedVersions:
			return engine.Accept(), nil
		}
		tree.Stage = engine.Converting
		tree.Cursor = key + "\x00"
		if err := c.convertChain(flat, versions); err != nil {
			return nil, err
		}
		steps += len(versions) + strings.Count(key, "/")
	}
	return &indexpb.Result{Code: uint32(engine.OK), Converted: tree.Stage == engine.Tree}, nil
}

// nextFlatKey is the lowest key that is not converted; "": there is none.
func (c *change) nextFlatKey() (lowest string, _ error) {
	for _, table := range []byte{tableHead, tableVersion} {
		from := c.WithPrefix(table, c.bucket, c.state.Tree.Cursor)
		err := c.Walk(from, kv.PrefixEnd(c.InBucket(table, c.bucket)), func(row, _ []byte) (bool, error) {
			key, _, err := engine.CutText(c.Tail(row)[bucketLen:])
			if lowest == "" || key < lowest {
				lowest = key
			}
			return false, err
		})
		if err != nil {
			return "", err
		}
	}
	return lowest, nil
}

// convertChain moves the versions of a key, given the newest first. Each delete marker ends a file.
func (c *change) convertChain(flat *chain, versions []*indexpb.Record) error {
	ch, err := c.chain([]byte(flat.key))
	if err != nil {
		return err
	}
	var file uint64
	for _, rec := range slices.Backward(versions) {
		if err := flat.unlink(rec); err != nil {
			return err
		}
		rec.File = file
		if err := ch.adopt(rec); err != nil {
			return err
		}
		if err := ch.push(rec); err != nil {
			return err
		}
		file = rec.File
		if rec.DeleteMarker {
			file = 0
		}
	}
	return ch.settle(formerContent)
}

// adopt completes a version that comes from a flat bucket or from a backup, if the chain is in a tree.
func (ch *chain) adopt(rec *indexpb.Record) (err error) {
	rec.Folder = 0
	rec.Virtual = false
	if !ch.at.inTree || rec.DeleteMarker {
		return nil
	}
	rec.ContentKey = []byte(cmp.Or(string(rec.ContentKey), ch.key))
	if rec.File == 0 {
		rec.File, err = ch.newNodeID()
	}
	return err
}
