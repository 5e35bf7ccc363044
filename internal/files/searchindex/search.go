package searchindex

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"

	"grange/internal/cluster/index/object"
	"grange/internal/lib/inverted"
	"grange/internal/store"
)

// This file finds the candidates for a query: first those of the journal's tail, then the documents, the newest first.

// Match is a way in which a file has the terms of a query.
type Match int

// The ways, from the best.
const (
	// InName: its name has all terms.
	InName Match = iota
	// InText: its text has those that its name lacks.
	InText
	// InPath: its name has some, and the names of its folders have the rest.
	InPath
)

const (
	// tailPosition is above the Position of all documents. An entry of the tail has one for each name in its path.
	tailPosition = 1 << 32
	depthBits    = 11
	// windowDocuments is how many neighbouring documents are decoded at a time.
	windowDocuments = 512
)

// EachMatch visits the candidates whose Position is below before.
func (v *View) EachMatch(ctx context.Context, q Query, how Match, before uint64, visit func(Hit) error) (err error) {
	defer func() { err = v.index.noteDamage(ctx, err) }()
	find, skipped := q.inText, map[object.NodeID]bool{} // a text stays valid when its file is moved
	switch how {
	case InName:
		find = q.inName
		skipped, err = v.eachInTail(ctx, q.IsIn, before, visit)
	case InPath:
		if find, err = v.planInPath(ctx, q); find == nil {
			return err
		}
		skipped, err = v.eachInTail(ctx, q.IsPartlyIn, before, visit)
	case InText:
	}
	for i := len(v.index.Segments) - 1; i >= 0 && err == nil; i-- {
		if r := &v.index.Segments[i]; uint64(r.First) < before {
			err = v.eachInSegment(ctx, r, find, before, func(h Hit) error {
				if skipped[h.Node] {
					return nil
				}
				return visit(h)
			})
		}
	}
	return err
}

// eachInTail visits the files and folders of the tail whose names match. It returns the nodes that it has dealt with.
func (v *View) eachInTail(
	ctx context.Context, matches func(name string) bool, before uint64, visit func(Hit) error,
) (map[object.NodeID]bool, error) {
	done, folders := map[object.NodeID]bool{}, map[string]bool{"": true}
	for i := range v.tail {
		e := &v.tail[i]
		for key := e.Path; e.Kind != object.Deleted && !folders[key]; key = parentOf(key) {
			h := Hit{Node: e.Node, IsFolder: strings.HasSuffix(key, "/")}
			h.Position = tailPosition + e.Number<<depthBits + uint64(len(key))
			if h.IsFolder {
				folders[key] = true
			}
			if !matches(nameOf(key)) {
				continue
			}
			if h.IsFolder && (key != e.Path || !e.IsFolder) { // the journal has no entry for a folder that a file makes
				folder, err := v.index.partition.Store.Folder(ctx, v.bucket, key)
				if err != nil && !errors.Is(err, store.ErrNoObject) {
					return nil, fmt.Errorf("find a folder: %w", err)
				}
				h.Node = folder.ID
			}
			if h.Node != 0 && !done[h.Node] && h.Position < before {
				if err := visit(h); err != nil {
					return nil, err
				}
			}
			done[h.Node] = true
		}
	}
	maps.Copy(done, v.changed)
	return done, nil
}

// finder returns the candidates in a segment.
type finder func(*inverted.Segment) (inverted.Set, error)

func (v *View) eachInSegment(
	ctx context.Context, r *segmentRecord, find finder, before uint64, visit func(Hit) error,
) error {
	segment, err := v.index.open(ctx, r)
	if err != nil {
		return err
	}
	found, err := find(segment)
	if err != nil {
		return err
	}
	var window *documentWindow
	for document := range found.Descending() {
		if uint64(document) >= before || r.isDead(document) {
			continue
		}
		if window == nil || document < window.first {
			if window, err = v.index.readWindow(ctx, r, document-document%windowDocuments); err != nil {
				return err
			}
		}
		i := document - window.first
		if window.nodes[i] == 0 {
			return inverted.ErrDamaged
		}
		if err := visit(Hit{Node: window.nodes[i], IsFolder: window.folders.Has(i), Position: uint64(document)}); err != nil {
			return err
		}
	}
	return nil
}

// documentWindow has the nodes of the documents of one segment from first on, by their distance from it.
type documentWindow struct {
	first   uint32
	nodes   [windowDocuments]object.NodeID
	folders inverted.Set
}

func (s *storedIndex) readWindow(ctx context.Context, r *segmentRecord, first uint32) (*documentWindow, error) {
	key := chunkID{r.ID, int(first)}
	if w, ok := s.indexes.windows.Get(key); ok {
		return w, nil
	}
	hits, err := s.documentsFrom(ctx, r, first, windowDocuments)
	if err != nil {
		return nil, err
	}
	w := &documentWindow{first: first}
	for _, h := range hits {
		if i := uint32(h.Position) - first; i < windowDocuments {
			w.nodes[i] = h.Node
			if h.IsFolder {
				w.folders.Add(i)
			}
		}
	}
	s.indexes.windows.Put(key, w)
	return w, nil
}

// intersection returns what count sets have in common. It stops at the first that leaves nothing.
func intersection(count int, get func(i int) (inverted.Set, error)) (found inverted.Set, _ error) {
	for i := 0; i < count && (i == 0 || !found.IsEmpty()); i++ {
		next, err := get(i)
		if err != nil {
			return nil, err
		}
		if i > 0 {
			next.Intersect(found)
		}
		found = next
	}
	return found, nil
}

// inName returns the documents that have the grams which cover the term.
func (t term) inName(s *inverted.Segment) (inverted.Set, error) {
	last := max(0, len(t.part)-gramBytes)
	return intersection((len(t.part)+gramBytes-1)/gramBytes, func(i int) (inverted.Set, error) {
		return s.Find(gramKey(t.part[max(0, last-i*gramBytes):]), nil) // from the end, where names differ more
	})
}

func (t term) inText(s *inverted.Segment) (inverted.Set, error) {
	return intersection(len(t.words), func(i int) (inverted.Set, error) {
		if isPrefix(t.words[i]) {
			return s.Find([]byte(t.words[i]), nil)
		}
		return s.Find([]byte(t.words[i]+"\x00"), nil)
	})
}

func (q Query) inName(s *inverted.Segment) (inverted.Set, error) {
	return intersection(len(q), func(i int) (inverted.Set, error) { return q[i].inName(s) })
}

func (q Query) inText(s *inverted.Segment) (inverted.Set, error) {
	var withText inverted.Set
	found, err := intersection(len(q), func(i int) (inverted.Set, error) {
		found, err := q[i].inText(s)
		withText.Unite(found)
		if err != nil || len(q) == 1 {
			return found, err
		}
		named, err := q[i].inName(s)
		found.Unite(named)
		return found, err
	})
	found.Intersect(withText)
	return found, err
}

// planInPath asks of a name only the terms that no folder has. It is nil if no folder has any.
func (v *View) planInPath(ctx context.Context, q Query) (finder, error) {
	var required Query
	for _, t := range q {
		isInFolder, err := v.isInSomeFolder(ctx, t)
		if err != nil {
			return nil, err
		}
		if !isInFolder {
			required = append(required, t)
		}
	}
	switch len(required) {
	case len(q):
		return nil, nil
	case 0:
		return q.partlyInName, nil
	}
	return required.inName, nil
}

func (q Query) partlyInName(s *inverted.Segment) (all inverted.Set, _ error) {
	for _, t := range q {
		found, err := t.inName(s)
		if err != nil {
			return nil, err
		}
		all.Unite(found)
	}
	return all, nil
}

func (v *View) isInSomeFolder(ctx context.Context, t term) (bool, error) {
	for i := range v.tail {
		if path := v.tail[i].Path; (Query{t}).IsIn(path[:strings.LastIndexByte(path, '/')+1]) {
			return true, nil
		}
	}
	for i := range v.index.Segments {
		segment, err := v.index.open(ctx, &v.index.Segments[i])
		if err != nil {
			return false, err
		}
		folders, err := segment.Find([]byte(folderKey), nil)
		if err != nil {
			return false, err
		}
		named, err := t.inName(segment)
		named.Intersect(folders)
		if err != nil || !named.IsEmpty() {
			return true, err
		}
	}
	return false, nil
}
