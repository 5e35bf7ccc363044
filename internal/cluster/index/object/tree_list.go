package object

import (
	"cmp"
	"errors"
	"strings"

	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/indexpb"
	"grange/internal/lib/id"
	"grange/internal/lib/kv"
)

// This file lists the keys of a tree by the same rules as those of a flat bucket.

// firstKey is the lowest key that a listing after a key or a common prefix can show; ok is false if there is none.
func (r rollup) firstKey(after string) (key string, ok bool) {
	if after < r.prefix || after == "" {
		return r.prefix, true
	}
	if group, grouped := r.group(after); grouped {
		end := kv.PrefixEnd([]byte(group))
		return string(end), len(end) > 0
	}
	return after + "\x00", true
}

// eachKey visits the keys with the prefix behind after, and of a common prefix only the first.
func (w *keyWalk) eachKey(r rollup, after string, visit func(key string) (more bool, err error)) (err error) {
	defer func() { err = errors.Join(err, w.close()) }()
	for from, ok := r.firstKey(after); ok; {
		key, err := w.seek(from)
		if err != nil || key == "" || !strings.HasPrefix(key, r.prefix) {
			return err
		}
		if more, err := visit(key); err != nil || !more {
			return err
		}
		from, ok = r.firstKey(key)
	}
	return nil
}

func (v *View) listTree(q ListQuery, limit int, page *ListPage) error {
	r := rollup{v.keys(), q.Bucket, q.Prefix, q.Delimiter}
	w := &keyWalk{rows: v.rows, bucket: q.Bucket}
	return w.eachKey(r, q.After, func(key string) (bool, error) {
		if len(page.Entries) == limit {
			page.Truncated = true
			page.Next = page.Entries[limit-1].Key
			return false, nil
		}
		group, grouped := r.group(key)
		entry := ListEntry{Key: group, CommonPrefix: true}
		var err error
		if !grouped || q.Meta && group == key {
			entry, err = w.headEntry(key, q.Meta)
		}
		if number := w.folderAt(group); err == nil && grouped && q.Meta && number != noFolder {
			entry.Folder, err = v.describeFolder(q.Bucket, number, group)
		}
		page.Entries = append(page.Entries, entry)
		return true, err
	})
}

func (w *keyWalk) headEntry(key string, withMeta bool) (ListEntry, error) {
	var rec indexpb.Record
	if err := w.readHead(&rec); err != nil {
		return ListEntry{}, err
	}
	entry, err := entryOf(key, &rec)
	entry.Latest = true
	if err == nil && withMeta {
		err = entry.readMeta(&rec)
	}
	return entry, err
}

func (v *View) listTreeVersions(tree engine.TreeState, q VersionsQuery, limit int, page *VersionsPage) error {
	r := rollup{v.keys(), q.Bucket, q.Prefix, q.Delimiter}
	l := &versionLister{rows: v.rows, page: page, limit: limit}
	_, grouped := r.group(q.KeyMarker)
	if q.VersionMarker != nil && !grouped && q.KeyMarker != "" && strings.HasPrefix(q.KeyMarker, q.Prefix) &&
		tree.Holds(q.KeyMarker) {
		chains, err := v.addresses(q.Bucket, tree, q.KeyMarker)
		if err != nil {
			return err
		}
		if more, err := l.addBehind(chains, *q.VersionMarker); err != nil || !more {
			return err
		}
	}
	w := &keyWalk{rows: v.rows, bucket: q.Bucket, withHistory: true}
	return w.eachKey(r, q.KeyMarker, func(key string) (bool, error) {
		if group, grouped := r.group(key); grouped {
			return page.add(ListEntry{Key: group, CommonPrefix: true}, limit), nil
		}
		return l.addAll(addressesIn(q.Bucket, w.innermost().branches, key))
	})
}

// versionLister fills a page with the versions of keys. Its methods report whether the page takes more.
type versionLister struct {
	rows
	page  *VersionsPage
	limit int
	// latest is the seq of the newest version of the key that is being listed; 0: that of the next one added.
	latest uint64
}

func (l *versionLister) addAll(chains []address) (bool, error) {
	l.latest = 0
	return l.eachVersion(chains, aboveAllSeqs, l.add)
}

// addBehind adds what follows a version. If that is gone, the deleted folders are listed from their beginning: rather
// twice than not at all.
func (l *versionLister) addBehind(chains []address, marker id.Version) (bool, error) {
	newest, err := l.newest(chains)
	if err != nil {
		return false, err
	}
	candidates := chains
	if marker.IsNull() {
		candidates = chains[:1]
	}
	i, found, err := l.findByID(candidates, marker)
	if err != nil {
		return false, err
	}
	l.latest = newest.GetSeq()
	return l.eachVersion(chains[i:], cmp.Or(found.GetSeq(), marker.Seq(), aboveAllSeqs), l.add)
}

func (l *versionLister) add(at address, rec *indexpb.Record) (bool, error) {
	entry, err := entryOf(at.key, rec)
	if err != nil {
		return false, err
	}
	l.latest = cmp.Or(l.latest, rec.Seq)
	entry.Latest = rec.Seq == l.latest
	if rec.Null && at.deletion != nil {
		entry.ID = aliasID(rec)
	}
	return l.page.add(entry, l.limit), nil
}

// historyStart says where a walk over the versions with a prefix begins: behind the version of key with seq, or with
// seq 0 behind all of key.
type historyStart struct {
	prefix, key string
	seq         uint64
}

// walkHistory visits the versions that a bucket has in its tree, by key and the newest first. It reports whether flat
// keys may follow.
func (v *View) walkHistory(b id.Bucket, start historyStart, visit versionVisitor) (hasFlatKeys bool, _ error) {
	state, err := v.State(b)
	if err != nil || state.Tree.Stage == engine.Flat {
		return true, err
	}
	hasFlatKeys = state.Tree.Stage == engine.Converting
	if start.key != "" && start.seq > 0 && strings.HasPrefix(start.key, start.prefix) && state.Tree.Holds(start.key) {
		chains, err := v.addresses(b, state.Tree, start.key)
		if err != nil {
			return false, err
		}
		i, _, err := v.findBySeq(chains, start.seq)
		if err != nil {
			return false, err
		}
		if more, err := v.eachVersion(chains[i:], start.seq, visit); err != nil || !more {
			return hasFlatKeys, err
		}
	}
	w := &keyWalk{rows: v.rows, bucket: b, withHistory: true}
	return hasFlatKeys, w.eachKey(rollup{prefix: start.prefix}, start.key, func(key string) (bool, error) {
		return v.eachVersion(addressesIn(b, w.innermost().branches, key), aboveAllSeqs, visit)
	})
}
