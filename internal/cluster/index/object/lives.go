package object

import (
	"errors"
	"strings"
	"time"

	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/indexpb"
	"grange/internal/lib/id"
)

// Life is a version as lifecycle rules judge it.
type Life struct {
	Key          string
	Seq          uint64
	DeleteMarker bool
	Size         int64
	Modified     time.Time
	ImportedAt   time.Time // as in Version, or when it was moved onto older versions
	Tags         []Tag
}

// LivesPage is a part of the versions of a bucket, delete markers included: by key, and the newest of a key first.
type LivesPage struct {
	Lives []Life
	More  bool
}

// LivesQuery asks for versions of the keys with the prefix, at most Limit: those behind the one of Key and Seq; with
// Seq 0 those behind all of Key, and from the first on when that is empty.
type LivesQuery struct {
	Bucket id.Bucket
	Prefix string
	Key    string
	Seq    uint64
	Limit  int
}

// Lives returns versions as lifecycle rules judge them. A page that could not be completed is an error, never a short
// page.
func (v *View) Lives(q LivesQuery) (page LivesPage, err error) {
	start := historyStart{prefix: q.Prefix, key: q.Key, seq: q.Seq}
	hasFlatKeys, err := v.walkHistory(q.Bucket, start, func(at address, rec *indexpb.Record) (bool, error) {
		page.More = len(page.Lives) >= q.Limit
		if page.More {
			return false, nil
		}
		life, err := lifeOfRecord(at.key, rec)
		page.Lives = append(page.Lives, life)
		return true, err
	})
	if err != nil {
		return LivesPage{}, err
	}
	if !hasFlatKeys || page.More {
		return page, nil
	}
	w, err := v.openVersions(VersionsQuery{Bucket: q.Bucket, Prefix: q.Prefix, KeyMarker: q.Key})
	if err != nil {
		return LivesPage{}, err
	}
	defer func() { err = errors.Join(err, w.close()) }()
	if q.Key != "" && q.Seq > 0 && strings.HasPrefix(q.Key, q.Prefix) {
		w.others.SeekGE(w.keys.version(q.Bucket, q.Key, q.Seq-1)) // a head is newer than all others, so that it was seen
	}
	for {
		row, isHead := w.lowest()
		if err := errors.Join(w.heads.Error(), w.others.Error()); err != nil || row == nil {
			return page, err
		}
		if page.More = len(page.Lives) >= q.Limit; page.More {
			return page, nil
		}
		it := w.others
		if isHead {
			it = w.heads
		}
		life, err := lifeOf(row, it.Value())
		if err != nil {
			return LivesPage{}, err
		}
		page.Lives = append(page.Lives, life)
		it.Next()
	}
}

func lifeOf(row, value []byte) (Life, error) {
	key, _, err := engine.CutText(row[bucketLen:])
	if err != nil {
		return Life{}, err
	}
	var rec indexpb.Record
	if err := engine.Decode(value, &rec); err != nil {
		return Life{}, err
	}
	return lifeOfRecord(key, &rec)
}

func lifeOfRecord(key string, rec *indexpb.Record) (Life, error) {
	tags, err := tagsOf(rec)
	l := Life{
		Key: key, Seq: rec.Seq, DeleteMarker: rec.DeleteMarker, Size: rec.Size,
		Modified: engine.FromMillis(rec.Modified), ImportedAt: engine.FromMillis(max(rec.ImportedAt, rec.MovedAt)),
	}
	for _, t := range tags {
		l.Tags = append(l.Tags, Tag{Key: string(t.GetName()), Value: string(t.GetValue())})
	}
	return l, err
}
