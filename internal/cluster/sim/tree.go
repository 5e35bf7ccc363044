package sim

import (
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"grange/internal/cluster/index"
	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/object"
	"grange/internal/lib/id"
	"grange/internal/lib/kv"
	"grange/internal/raft/raftgroup/core"
)

const (
	treeBucket = id.Bucket(8)
	// maxTreeListing is more files than a world writes.
	maxTreeListing = 1000
)

var treeNames = []string{"a/", "b/", "c/"}

// treeFile is a current file. Its id is 0 until it is first seen in the converted tree.
type treeFile struct {
	etag string
	id   object.NodeID
}

// treeHistory is the model of the tree, which follows the log.
type treeHistory struct {
	files map[string]treeFile
	// trash has the files of each deleted folder, by their paths in it, under the deletion's seq.
	trash  map[uint64]map[string]treeFile
	isTree bool
	// states has the listing before the first command, and after each. known is the latest that a client has seen.
	states []string
	known  int
	// crossed counts the moves that were refused because another one had taken their folder away.
	crossed, undeleted int
}

// useTree begins an operation on the tree. Clients choose by what their node has, which may be out of date.
func (c *client) useTree(n *node, op uint64) (giveUp func()) {
	if c.w.chance(0.3) {
		c.readTree(n, op)
	} else {
		c.write(n, &indexWrite{op: op, command: c.newTreeCommand(n, op)})
	}
	return func() { c.end(op, func() {}) }
}

func (c *client) newTreeCommand(n *node, op uint64) index.Command {
	w := c.w
	var stamp object.Stamp
	binary.BigEndian.PutUint64(stamp.Random[:], w.rng.Uint64())
	name := func() string { return treeNames[w.rng.IntN(len(treeNames))] }
	folder := func() string { return name() + []string{"", name()}[w.rng.IntN(2)] }
	state := w.check.ask(n.disk.db, index.BucketQuery{Bucket: treeBucket}).Bucket
	switch kind := w.rng.IntN(10); {
	case state.Versioning != engine.Enabled:
		return object.SetVersioning{Bucket: treeBucket, Mode: engine.Enabled}
	case kind < 3:
		content := strconv.FormatUint(op, 10)
		return object.Put{
			Version: object.Version{Bucket: treeBucket, Key: folder() + "file", ETag: content, Size: int64(len(content))},
			Payload: object.Payload{Inline: []byte(content)}, Random: stamp.Random,
		}
	case state.Tree.Stage != engine.Tree:
		return object.ConvertToTree{Bucket: treeBucket, Max: 1, Random: stamp.Random}
	case kind < 6: // "a/" into "b/", while another client moves "b/" into "a/"
		from := name()
		return object.Move{Bucket: treeBucket, From: from, To: name() + from, Stamp: stamp}
	case kind < 7:
		return object.Move{Bucket: treeBucket, From: folder(), To: name(), Stamp: stamp}
	case kind < 8:
		return object.Move{Bucket: treeBucket, From: folder() + "file", To: folder() + "file", Stamp: stamp}
	case kind < 9:
		if trash := w.check.ask(n.disk.db, object.TrashQuery{Bucket: treeBucket, Max: 3}).Nodes; len(trash) > 0 {
			deleted := trash[w.rng.IntN(len(trash))]
			return object.Undelete{
				Bucket: treeBucket, Deletion: deleted.Deleted.Seq, From: deleted.Path, To: folder(), Stamp: stamp,
			}
		}
	}
	return object.DeleteFolder{Bucket: treeBucket, Path: folder(), Stamp: stamp}
}

// readTree lists the whole tree. That must be a state of the model which is not older than any that a client has seen.
func (c *client) readTree(n *node, op uint64) {
	h := &c.w.check.index.tree
	oldest := h.known
	c.mayRead(n, func(d core.Done) {
		c.end(op, func() {
			if d.Err != nil || len(h.states) == 0 {
				return
			}
			c.w.check.read(n)
			c.w.ops++
			got := describeTree(c.w.check.listTree(n.disk.db))
			i := slices.Index(h.states[oldest:], got)
			if i < 0 {
				n.fail("a client lists %q, which the tree has not been since %q", got, h.states[oldest])
			}
			h.known = max(h.known, oldest+i)
		})
	})
}

func (k *checker) listTree(r kv.Reader) map[string]treeFile {
	files := map[string]treeFile{}
	for _, e := range k.ask(r, object.ListQuery{Bucket: treeBucket, Max: maxTreeListing}).Objects.Entries {
		files[e.Key] = treeFile{e.ETag, e.FileID}
	}
	return files
}

func describeTree(files map[string]treeFile) string {
	var text strings.Builder
	for _, path := range slices.Sorted(maps.Keys(files)) {
		fmt.Fprintf(&text, "%s=%s#%d ", path, files[path].etag, files[path].id)
	}
	return text.String()
}

// applyToTreeModel follows a command that a replica has just applied for the first time, and compares the outcomes.
func (k *checker) applyToTreeModel(x *indexWrite, result []byte, applied kv.Reader) {
	h := &k.index.tree
	if h.files == nil {
		h.files = map[string]treeFile{}
		h.trash = map[uint64]map[string]treeFile{}
		h.states = []string{""}
	}
	r, err := index.DecodeResult(result)
	if err != nil {
		k.fail("operation %d: %v", x.op, err)
		return
	}
	if want := h.apply(x.command, r); r.Code != want {
		k.fail("%T%+v is answered with %v, want %v", x.command, x.command, r.Code, want)
	}
	got := k.listTree(applied)
	for path, file := range h.files {
		if file.id == 0 {
			h.files[path] = treeFile{file.etag, got[path].id}
		}
	}
	state := describeTree(h.files)
	if describeTree(got) != state {
		k.fail("after %T%+v the tree is %q, want %q", x.command, x.command, describeTree(got), state)
	}
	x.state = len(h.states)
	h.states = append(h.states, state)
}

// apply changes the model, and returns the code that the index must give.
func (h *treeHistory) apply(command index.Command, r index.Result) engine.Code {
	if r.Code == engine.NotAtomic { // too many deleted folders have one name, which the model does not count
		return r.Code
	}
	switch c := command.(type) {
	case object.ConvertToTree:
		h.isTree = r.Converted
	case object.Put:
		h.files[c.Version.Key] = treeFile{c.Version.ETag, h.files[c.Version.Key].id}
	case object.Move:
		return h.move(c.From, c.To)
	case object.DeleteFolder:
		deleted := h.below(c.Path)
		if len(deleted) == 0 {
			return engine.NotFound
		}
		h.trash[r.Version.Seq] = deleted
		h.place(deleted, c.Path, "")
	case object.Undelete:
		if h.trash[c.Deletion] == nil || r.Code == engine.NotFound { // a folder above it may have moved
			return engine.NotFound
		}
		if len(h.below(c.To)) > 0 {
			return engine.PreconditionFailed
		}
		h.place(h.trash[c.Deletion], "", c.To)
		delete(h.trash, c.Deletion)
		h.undeleted++
	}
	return engine.OK
}

func (h *treeHistory) move(from, to string) engine.Code {
	moved := h.below(from)
	switch {
	case !h.isTree:
		return engine.StateConflict
	case strings.HasPrefix(from, to), strings.HasPrefix(to, from):
		return engine.Invalid
	case len(moved) == 0:
		if h.hasSubfolderNamed(from) {
			h.crossed++
		}
		return engine.NotFound
	case len(h.below(to)) > 0:
		return engine.PreconditionFailed
	}
	h.place(moved, from, to)
	return engine.OK
}

func (h *treeHistory) hasSubfolderNamed(name string) bool {
	return slices.ContainsFunc(slices.Collect(maps.Keys(h.files)), func(path string) bool {
		return strings.Contains(path, "/"+name)
	})
}

// below returns the files at or below a path, by the rest of their paths.
func (h *treeHistory) below(path string) map[string]treeFile {
	found := map[string]treeFile{}
	for key, file := range h.files {
		if rest, ok := strings.CutPrefix(key, path); ok {
			found[rest] = file
		}
	}
	return found
}

// place takes files away from one path and puts them at another. "" is the trash.
func (h *treeHistory) place(files map[string]treeFile, from, to string) {
	for rest, file := range files {
		if from != "" {
			delete(h.files, from+rest)
		}
		if to != "" {
			h.files[to+rest] = file
		}
	}
}
