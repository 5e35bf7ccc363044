package webdav

import (
	"strings"
	"testing"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/engine"
	"grange/internal/files"
	"grange/internal/store/access"
)

// fill stores files such as "a/f=1" in "adas", without objects for their folders.
func (c *client) fill(all string) {
	for one := range strings.FieldsSeq(all) {
		path, text, _ := strings.Cut(one, "=")
		c.Must(c.Tree().Put(c.Context(), files.Source{Path: path, Size: int64(len(text))}, strings.NewReader(text)))
	}
}

// withoutTrash has "adas" keep nothing that is replaced or deleted from now on.
func (c *client) withoutTrash() {
	c.Must(c.Parts.SetVersioning(c.Context(), c.Tree().Bucket, engine.Suspended))
}

func (c *client) limit(l catalog.Limits) {
	c.Must(c.Parts.Catalog.SetLimits(c.Context(), c.Tree().Bucket.ID, l))
}

func (c *client) deny(action, keys string) {
	c.Must(c.Parts.SetDocument(c.Context(), c.Tree().Bucket, access.PolicyDocument, []byte(`{"Version":"2012-10-17",
		"Statement":[{"Effect":"Deny","Principal":"*","Action":"`+action+`","Resource":"arn:aws:s3:::adas/`+keys+`"}]}`)))
}

func TestOverwriteThatFailsLeavesTheDestination(t *testing.T) {
	for why, one := range map[string]struct {
		status  int
		methods []string
		prepare func(*client)
	}{
		// A move within a bucket needs no room.
		"there is no room":          {507, []string{"COPY"}, func(c *client) { c.limit(catalog.Limits{Bytes: 10}) }},
		"the source cannot be read": {403, []string{"COPY", "MOVE"}, func(c *client) { c.deny("s3:GetObject", "new*") }},
	} {
		t.Run(why, func(t *testing.T) {
			c := newClient(t)
			c.withoutTrash()
			c.fill("file=1 folder/f=2 new/g=0123456789 newer=0123456789")
			one.prepare(c)
			for _, method := range one.methods {
				for from, over := range map[string][]string{"new": {"file", "folder"}, "newer": {"folder"}} {
					for _, name := range over {
						c.do(one.status, method+" adas/"+from, "", to("adas/"+name))
						c.has(c.do(200, "GET adas/file", ""), "] 1")
						c.has(c.do(200, "GET adas/folder/f", ""), "] 2")
					}
				}
			}
		})
	}
}

func TestOverwriteLeavesNothingOfTheDestination(t *testing.T) {
	for name, one := range map[string]struct{ before, request, depth, after string }{
		"copy of a folder":  {"a/f=1 a/x=2 b/= b/f=3 b/g=4 b/x/y=5", "COPY", "infinity", "a/f=1 a/x=2 b/f=1 b/x=2"},
		"move of a folder":  {"a/f=1 a/x/y=2 b/f=1 b/g=4 b/x=5", "MOVE", "infinity", "b/= b/f=1 b/x/y=2"},
		"folder alone":      {"a/f=1 b/= b/g=2", "COPY", "0", "a/f=1 b/="},
		"folder for a file": {"a/f=1 b=2 bc=3", "MOVE", "infinity", "b/f=1 bc=3"},
		"file for a folder": {"a=1 b/= b/f=2", "MOVE", "infinity", "b=1"},
	} {
		t.Run(name, func(t *testing.T) {
			c := newClient(t)
			c.withoutTrash()
			c.fill(one.before)
			c.do(204, one.request+" adas/a", "", to("adas/b"), "Depth: "+one.depth)
			c.Stores(one.after)
		})
	}
}

func TestRepeatedMoveFinishesAnOverwrite(t *testing.T) {
	c := newClient(t)
	c.fill("b/old=0")
	c.do(201, "MKCOL more/a", "")
	c.do(201, "PUT more/a/f", "1")
	c.limit(catalog.Limits{Objects: 2})
	c.do(507, "MOVE more/a", "", to("adas/b"))
	c.Stores("b/f=1 b/old=0")
	c.limit(catalog.Limits{})
	c.fill("b/later=2")
	c.do(204, "MOVE more/a", "", to("adas/b"))
	c.Stores("b/= b/f=1 b/later=2 [b/old=0]")
}

func TestBrokenOverwriteByFinderLeavesAFile(t *testing.T) {
	c := newClient(t)
	c.agent = "WebDAVFS/3.0.0"
	overwrite := func(name string) {
		c.do(201, "PUT adas/"+name, "old")
		c.do(204, "PUT adas/"+name, "")
		c.stream(400, "PUT adas/"+name, broken("half"), "X-Expected-Entity-Length: 8")
	}
	overwrite("kept")
	c.withoutTrash()
	overwrite("lost") // to the empty file, which was acknowledged
	c.do(201, "PUT adas/new", "")
	c.do(204, "PUT adas/new", "")
	c.stream(400, "PUT adas/new", broken("half"), "X-Expected-Entity-Length: 8")
	c.Stores("kept=old lost=")
}
