package searchindex

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"grange/internal/cluster/index/object"
	"grange/internal/files/thumbnail"
	"grange/internal/lib/inverted"
	"grange/internal/lib/words"
	"grange/internal/store"
)

// This file makes the documents of one step.

// A step ends after the file with which it reaches one of these limits.
const (
	maxBatchTime    = 5 * time.Second
	maxBuilderBytes = 6 << 20
	maxTextsBytes   = 2 << 20
	// maxTextWrites leaves room in a commit for commitBytes of chunks.
	maxTextWrites = 900
)

// batch is what a step has not stored yet.
type batch struct {
	began     time.Time
	postings  inverted.Builder
	documents int
	writes    []rowWrite
	textBytes int
	visited   map[object.NodeID]bool
	folders   map[string]bool // the keys of the visited folders
}

func newBatch() batch {
	return batch{began: time.Now(), visited: map[object.NodeID]bool{}, folders: map[string]bool{"": true}}
}

func (b *batch) isFull() bool {
	return len(b.visited) > 0 && time.Since(b.began) > maxBatchTime || b.postings.Bytes() > maxBuilderBytes ||
		b.textBytes > maxTextsBytes || len(b.writes) >= maxTextWrites
}

// commit stores the new documents, the texts and the manifest, which take effect together.
func (u *update) commit(ctx context.Context) error {
	if u.documents > 0 {
		r := segmentRecord{First: u.LastDocument - uint32(u.documents) + 1, Last: u.LastDocument, Documents: u.documents}
		rest, err := u.writeSegment(ctx, &r, u.postings.Write)
		if err != nil {
			return err
		}
		u.writes = append(u.writes, rest...)
		u.Segments = append(u.Segments, r)
	}
	return u.save(ctx, u.writes...)
}

// storedDocument is the live document of a node. The zero value is none.
type storedDocument struct {
	segment     *segmentRecord
	number      uint32
	fingerprint digest
	hasText     bool
}

func (u *update) findDocument(ctx context.Context, node object.NodeID) (d storedDocument, _ error) {
	for i := range u.Segments {
		r := &u.Segments[i]
		segment, err := u.open(ctx, r)
		if err != nil {
			return d, err
		}
		c := segment.Scan(nodeKeyPrefix(node), nil)
		for c.Next() {
			fingerprint, hasText, ok := parseNodeKey(c.Key())
			if !ok {
				return d, inverted.ErrDamaged
			}
			if number, err := liveDocument(r, c); number != 0 || err != nil {
				return storedDocument{r, number, fingerprint, hasText}, err
			}
		}
		if c.Err() != nil {
			return d, c.Err()
		}
	}
	return d, nil
}

func (u *update) markDead(d storedDocument) {
	r := d.segment
	if r == nil {
		return
	}
	if len(r.Dead) == 0 {
		r.DeadSince = u.now.Unix()
	}
	i, _ := slices.BinarySearch(r.Dead, d.number)
	r.Dead = slices.Insert(r.Dead, i, d.number)
}

// remove takes a node out of the index.
func (u *update) remove(ctx context.Context, node object.NodeID) error {
	if u.visited[node] {
		return nil
	}
	old, err := u.findDocument(ctx, node)
	if err != nil {
		return err
	}
	u.visited[node] = true
	u.markDead(old)
	if old.hasText {
		u.writes = append(u.writes, writeText(node, nil))
	}
	return nil
}

// indexPath brings the documents of a node and of the folders above it up to date. The object of a folder counts as
// that folder.
func (u *update) indexPath(ctx context.Context, node object.NodeID, key string) error {
	if strings.HasSuffix(key, "/") {
		return u.indexFolder(ctx, key)
	}
	if err := u.indexFolder(ctx, parentOf(key)); err != nil || u.visited[node] {
		return err
	}
	o, err := u.store.Head(ctx, u.bucket, key, nil)
	if errors.Is(err, store.ErrNoObject) {
		return errMoved
	}
	if err != nil {
		return fmt.Errorf("open a file: %w", err)
	}
	defer o.Close()
	if o.Tree.FileID != node {
		return errMoved
	}
	return u.indexFile(ctx, o)
}

func (u *update) indexFolder(ctx context.Context, key string) error {
	if u.folders[key] {
		return nil
	}
	if err := u.indexFolder(ctx, parentOf(key)); err != nil {
		return err
	}
	folder, err := u.store.Folder(ctx, u.bucket, key)
	if errors.Is(err, store.ErrNoObject) {
		return errMoved
	}
	if err != nil {
		return fmt.Errorf("find a folder: %w", err)
	}
	old, err := u.findDocument(ctx, folder.ID)
	if err != nil {
		return err
	}
	if fingerprint := digestOf(nameOf(key)); old.fingerprint != fingerprint && !u.visited[folder.ID] {
		u.markDead(old)
		u.addDocument(folder.ID, key)
		u.addKey([]byte(folderKey))
		u.addKey(nodeKey(folder.ID, fingerprint, false))
	}
	u.visited[folder.ID] = true
	u.folders[key] = true
	return nil
}

func (u *update) indexFile(ctx context.Context, o *store.Object) error {
	node := o.Tree.FileID
	old, err := u.findDocument(ctx, node)
	if err != nil {
		return err
	}
	modified, mediaType := u.indexer.o.Describe(&o.Version)
	fingerprint := digestOf(nameOf(o.Key), contentID(&o.Version), modified.Unix(), mediaType, mayDerive(o))
	if old.fingerprint == fingerprint {
		u.visited[node] = true
		return nil
	}
	content, err := u.readContent(ctx, o, old.hasText)
	if err != nil && (!u.isLenient || ctx.Err() != nil) {
		return err
	}
	if err != nil {
		fingerprint = digest{}
		u.planRescan()
	}
	u.visited[node] = true
	u.markDead(old)
	u.addDocument(node, o.Key)
	u.addKey(nodeKey(node, fingerprint, content.text != ""))
	u.addDates(o, modified, content.taken, mediaType)
	u.addWords(content.text)
	switch {
	case content.isStored:
	case content.text != "":
		id := contentID(&o.Version)
		u.writes = append(u.writes, writeText(node, append(id[:], content.text...)))
		u.textBytes += len(content.text)
	case old.hasText:
		u.writes = append(u.writes, writeText(node, nil))
	}
	return nil
}

// addDocument begins the document to which addKey adds.
func (u *update) addDocument(node object.NodeID, key string) {
	u.LastDocument++
	u.documents++
	u.addKey(documentKey(u.LastDocument, node, strings.HasSuffix(key, "/")))
	name := words.Fold(nameOf(key))
	for i := range len(name) {
		u.addKey(gramKey(name[i:]))
	}
}

func (u *update) addKey(key []byte) { u.postings.Add(key, u.LastDocument) }

func (u *update) addWords(text string) {
	var key []byte
	for w := range words.Split(text) {
		key = append(append(key[:0], w.Folded...), 0)
		u.addKey(key)
	}
}

func (u *update) addDates(o *store.Object, modified, taken time.Time, mediaType string) {
	add := func(order Order, at time.Time) { u.addKey(orderKey(order, at.Unix(), o.ETag, o.Tree.FileID)) }
	add(AllByModified, modified)
	if kind, _, _ := strings.Cut(strings.ToLower(mediaType), "/"); kind == "image" || kind == "video" {
		add(MediaByModified, modified)
	}
	switch {
	case !taken.IsZero():
		add(PhotosByTaken, taken)
		u.addKey(monthKey(MonthOf(taken.Unix())))
	case thumbnail.IsPhotograph(o.Key):
		add(PhotosByModified, modified)
		u.addKey(monthKey(MonthOf(modified.Unix())))
	}
}
