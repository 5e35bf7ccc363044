package store

import (
	"context"
	"fmt"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index"
	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/object"
	"grange/internal/lib/format"
	"grange/internal/lib/id"
)

// DeleteObject removes an object or one version of it. Removing what does not exist succeeds, as in S3. A locked
// version is ErrLocked.
func (s *Store) DeleteObject(ctx context.Context, b *catalog.Bucket, o DeleteOptions) (DeleteResult, error) {
	if o.Condition.IfSeq != 0 && s.catalog.Allow(ctx, format.Four) != nil {
		o.Condition.IfSeq = 0 // some replicas would ignore it
	}
	if o.VersionID == nil && s.isFileSystem(o.Key) {
		version, err := s.versionToPurge(ctx, b, o.Key)
		if err != nil {
			return DeleteResult{}, err
		}
		o.VersionID = version
	}
	cmd := s.deletion(b, o)
	cmd.SetAside = o.SetAside
	r, err := s.propose(ctx, b.Group(o.Key), cmd)
	if err != nil {
		return DeleteResult{}, err
	}
	res := deleteResult(cmd, r)
	if r.Code == engine.BucketSealed {
		res.Err = s.refuse(ctx, b, r.Code)
	}
	return res, res.Err
}

// DeleteObjects removes many objects; each result answers for itself. The deletions of one index group are one command.
func (s *Store) DeleteObjects(ctx context.Context, b *catalog.Bucket, o []DeleteOptions) ([]DeleteResult, error) {
	byGroup := make(map[id.Group][]int)
	results := make([]DeleteResult, len(o))
	for i := range o {
		if err := s.checkDirectoryObject(b.ID, o[i].Key); err != nil {
			results[i] = DeleteResult{Key: o[i].Key, VersionID: o[i].VersionID, Err: err}
			continue
		}
		g := b.Group(o[i].Key)
		byGroup[g] = append(byGroup[g], i)
	}
	for g, places := range byGroup {
		cmd := object.DeleteMany{Bucket: b.ID, Deletes: make([]object.Delete, len(places))}
		for j, i := range places {
			cmd.Deletes[j] = s.deletion(b, o[i])
		}
		r, err := s.propose(ctx, g, cmd)
		if err != nil {
			return nil, err
		}
		if r.Code != engine.OK {
			return nil, s.refuse(ctx, b, r.Code)
		}
		if len(r.Results) != len(places) {
			return nil, fmt.Errorf("delete from %s: %d answers to %d deletions", b.Name, len(r.Results), len(places))
		}
		for j, i := range places {
			results[i] = deleteResult(cmd.Deletes[j], r.Results[j])
		}
	}
	return results, nil
}

func (s *Store) deletion(b *catalog.Bucket, o DeleteOptions) object.Delete {
	return object.Delete{
		Bucket:    b.ID,
		Key:       o.Key,
		VersionID: o.VersionID,
		Condition: o.Condition,
		Modified:  s.now(),
		Random:    random8(),
		Owner:     o.Owner,
		Now:       s.lockNow(),
		Bypass:    o.Bypass,
	}
}

func deleteResult(d object.Delete, r index.Result) DeleteResult {
	res := DeleteResult{Key: d.Key, VersionID: d.VersionID, DeleteMarker: r.Version.DeleteMarker}
	conditional := len(d.Condition.IfMatch) > 0 || len(d.Condition.IfNoneMatch) > 0
	if r.Code == engine.NotFound && !conditional {
		return res
	}
	if res.Err = refusal(r.Code); res.Err != nil {
		return res
	}
	if d.VersionID == nil && r.Version.DeleteMarker {
		res.VersionID = &r.Version.ID
	}
	return res
}
