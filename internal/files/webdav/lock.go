package webdav

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"grange/internal/files"
	"grange/internal/files/dav"
	"grange/internal/netx/content"
)

// ownerMax is how many bytes a program can say about who takes a lock.
const ownerMax = 1024

// lock takes a lock, or refreshes one (RFC 4918 §9.10).
func (c *call) lock(ctx context.Context) error {
	asked, err := c.ReadXML()
	if err != nil {
		return err
	}
	if asked == nil {
		l, err := c.tree.Refresh(ctx, c.path, c.timeout())
		if errors.Is(err, files.ErrNotFound) {
			return noSuchLock(http.StatusPreconditionFailed)
		} else if err != nil {
			return err
		}
		return c.sendLock(http.StatusOK, l)
	}
	depth, err := c.Depth(dav.Infinity)
	l := &files.Lock{
		Key: c.path, Deep: depth == dav.Infinity, Note: string(asked.Child(dav.NS, "owner").Marshal()),
		Shared: asked.Child(dav.NS, "lockscope").Child(dav.NS, "shared") != nil,
	}
	if err != nil || depth == 1 || !asked.Is(dav.NS, "lockinfo") || len(l.Note) > ownerMax {
		return dav.Refuse(http.StatusBadRequest, "A lock needs lockinfo with a short owner, and Depth 0 or infinity.")
	}
	status := http.StatusOK
	if c.shown() == nil {
		status, err = http.StatusCreated, c.tree.MayMake(ctx, c.path)
	}
	if err == nil {
		err = c.tree.Lock(ctx, l, c.timeout())
	}
	if err != nil {
		return err
	}
	c.W.Header().Set("Lock-Token", "<"+l.Token+">")
	return c.sendLock(status, l)
}

func (c *call) sendLock(status int, l *files.Lock) error {
	return c.SendXML(status, dav.D("prop", dav.D("lockdiscovery", c.activeLock(l))))
}

// timeout is how long the client wants a lock (§10.7), as far as it can have it.
func (c *call) timeout() time.Duration {
	first, _, _ := strings.Cut(c.Header.Get("Timeout"), ",")
	seconds, ok := content.ParseDigits(strings.TrimPrefix(strings.TrimSpace(first), "Second-"))
	if !ok || seconds == 0 || seconds > int64(files.LockLastsMax.Seconds()) {
		return files.LockLastsMax
	}
	return time.Duration(seconds) * time.Second
}

func noSuchLock(status int) error {
	return &dav.Error{
		Status: status, Condition: dav.D("lock-token-matches-request-uri"), Message: "There is no such lock here any more.",
	}
}

// unlock ends a lock of the person (§9.11). Those of others are broken in the console, by somebody who means to.
func (c *call) unlock(ctx context.Context) error {
	token := strings.Trim(c.Header.Get("Lock-Token"), "<> ")
	switch i := slices.IndexFunc(c.locks, func(l files.Lock) bool { return l.Token == token && l.Covers(c.path) }); {
	case token == "":
		return dav.Refuse(http.StatusBadRequest, "The header Lock-Token is missing.")
	case i < 0:
		return noSuchLock(http.StatusConflict)
	case c.locks[i].Person != c.Person.ID:
		return dav.ErrDenied
	}
	return c.answer(http.StatusNoContent, c.tree.Unlock(ctx, func(l *files.Lock) bool { return l.Token == token }))
}

// activeLock describes a lock (§14.1).
func (r *resource) activeLock(l *files.Lock) *dav.Element {
	scope, depth := "exclusive", "0"
	if l.Shared {
		scope = "shared"
	}
	if l.Deep {
		depth = "infinity"
	}
	owner, _ := dav.ParseXML([]byte(l.Note)) // nil if there is none
	return dav.D("activelock",
		dav.D("locktype", dav.D("write")), dav.D("lockscope", dav.D(scope)), dav.D("depth").WithText(depth), owner,
		dav.D("timeout").WithText(fmt.Sprintf("Second-%.0f", max(1, r.tree.Left(l).Seconds()))),
		dav.D("locktoken", dav.D("href").WithText(l.Token)), dav.D("lockroot", dav.Href(r.url(l.Key))),
	)
}
