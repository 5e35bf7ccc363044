package sim

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"grange/internal/cluster/index"
	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/object"
	"grange/internal/raft/raftgroup/core"
	"grange/test/cluster/history"
)

// objectOp begins an entry of the history.
func (c *client) objectOp(n *node, kind history.Kind, key int) history.Op {
	return history.Op{Client: c.n, Node: n.n, Space: c.seen.space, Kind: kind, Key: key, Call: c.w.now}
}

func objectKey(space string, key int) string { return space + "/" + strconv.Itoa(key) }

// newObjectWrite makes a put or a deletion of an object, mostly on a condition. The content is unique in the world.
func (c *client) newObjectWrite(n *node, op uint64, content string) *indexWrite {
	w := c.w
	key := w.rng.IntN(history.Keys)
	o := c.objectOp(n, history.Put, key)
	o.Tag = content
	put := object.Put{Version: object.Version{
		Bucket: bucket, Key: objectKey(o.Space, key), ETag: o.Tag, Size: int64(len(o.Tag)),
	}, Payload: object.Payload{Inline: []byte(o.Tag)}}
	var command index.Command
	switch tag := c.seen.tags[key]; {
	case tag != "" && w.chance(0.5):
		o.Kind, o.Match, put.Condition.IfMatch = history.PutMatch, tag, []string{tag}
	case w.chance(0.4):
		o.Kind, put.Condition.IfNoneMatch = history.PutNew, []string{"*"}
	case w.chance(0.4):
		o.Kind, command = history.Delete, object.Delete{Bucket: bucket, Key: put.Version.Key}
	}
	if command == nil {
		command = put
	}
	return &indexWrite{op: op, command: command, settle: func(at time.Duration, r index.Result) error {
		o.Return = at
		switch r.Code {
		case engine.OK:
		case engine.PreconditionFailed, engine.NotFound:
			o.Outcome = history.Refused
		default:
			return fmt.Errorf("%v: answered with %v", o, r.Code)
		}
		w.check.index.objects = append(w.check.index.objects, o)
		return nil
	}}
}

// readObjects reads one object, or lists all of the space.
func (c *client) readObjects(n *node, op uint64) {
	key, called := c.w.rng.IntN(2*history.Keys), c.w.now
	c.mayRead(n, func(d core.Done) {
		c.end(op, func() {
			switch {
			case d.Err != nil:
			case key < history.Keys:
				c.get(n, called, key)
			default:
				c.list(n, called)
			}
		})
	})
}

// get reads an object of a node's state as it is now.
func (c *client) get(n *node, called time.Duration, key int) {
	o := c.objectOp(n, history.Get, key)
	a := c.w.check.ask(n.disk.db, object.VersionQuery{Bucket: bucket, Key: objectKey(o.Space, key), Content: 1 << 10})
	if a.Err == nil && string(a.Payload.Inline) != a.Version.ETag {
		n.fail("object %s of tag %s holds %q", a.Version.Key, a.Version.ETag, a.Payload.Inline)
	}
	o.Seen[key] = a.Version.ETag
	c.noteObjects(n, called, o)
}

// list lists the objects of the space in a node's state as it is now.
func (c *client) list(n *node, called time.Duration) {
	o := c.objectOp(n, history.List, 0)
	a := c.w.check.ask(n.disk.db, object.ListQuery{Bucket: bucket, Prefix: o.Space + "/", Max: 2 * history.Keys})
	for _, e := range a.Objects.Entries {
		key, _ := strconv.Atoi(strings.TrimPrefix(e.Key, o.Space+"/")) // clients write no others
		o.Seen[key] = e.ETag
	}
	c.noteObjects(n, called, o)
}

// noteObjects takes what a client has just read into the history, and into what the client knows.
func (c *client) noteObjects(n *node, called time.Duration, o history.Op) {
	c.w.check.read(n)
	c.w.ops++
	o.Call, o.Return = called, c.w.now
	for key, tag := range o.Seen {
		if o.Kind == history.List || o.Key == key {
			c.seen.tags[key] = tag
		}
	}
	c.w.check.index.objects = append(c.w.check.index.objects, o)
}
