package webdav

import (
	"context"
	"errors"
	"net/http"
	"strings"

	"grange/internal/files"
	"grange/internal/files/dav"
)

// answer sends a status without a body, unless there is an error.
func (c *call) answer(status int, err error) error {
	if err == nil {
		c.W.WriteHeader(status)
	}
	return err
}

func (r *resource) createdOrReplaced() int {
	if r.info == nil {
		return http.StatusCreated
	}
	return http.StatusNoContent
}

// mkcol makes a folder (RFC 4918 §9.3).
func (c *call) mkcol(ctx context.Context) error {
	if _, err := c.ReadBody(0); err != nil {
		return dav.Refuse(http.StatusUnsupportedMediaType, "MKCOL takes no body here.")
	}
	if c.shown() != nil {
		return files.ErrExists
	}
	return c.answer(http.StatusCreated, c.tree.MakeFolder(ctx, c.path))
}

// delete deletes a file, or a folder with all that is in it (§9.6).
func (c *call) delete(ctx context.Context) error {
	switch depth, _ := c.Depth(dav.Infinity); {
	case c.shown() == nil, strings.HasSuffix(c.URL.Path, "/") && !files.IsFolder(c.path):
		return dav.ErrNotFound
	case c.path == "":
		return errTop
	case files.IsFolder(c.path) && depth != dav.Infinity:
		return errDepth
	}
	return c.answer(http.StatusNoContent, c.tree.Unlink(ctx, c.path, c.condition()))
}

var errDepth = dav.Refuse(http.StatusBadRequest, "This Depth is not possible for a folder.")

// transfer is COPY (§9.8) and MOVE (§9.9).
func (c *call) transfer(ctx context.Context) error {
	destination, overwrite, err := c.Destination()
	if err != nil {
		return err
	}
	x := &files.Transfer{From: c.path, Move: c.Method == "MOVE"}
	depth, err := c.Depth(dav.Infinity)
	if err != nil || files.IsFolder(c.path) && (depth == 1 || depth == 0 && x.Move) {
		return errDepth
	}
	to, err := c.find(ctx, destination)
	if err == nil && x.Move && to.tree == c.tree && to.path == c.path && to.typed != c.typed { // it changes the spelling
		folder, _ := files.Split(c.path)
		_, name := files.Split(to.typed)
		to.path, to.info = folder+name, nil
	}
	switch {
	case errors.Is(err, files.ErrFormerMount):
		return errFormerMount
	case errors.Is(err, files.ErrNotFound), err == nil && to.path == "":
		return errTop
	case err != nil:
		return err
	case c.shown() == nil:
		return dav.ErrNotFound
	case to.shown() != nil && !overwrite:
		return dav.ErrPrecondition
	}
	x.Into, x.To, x.Replace, x.Shallow = to.tree, strings.TrimSuffix(to.path, "/"), to.info, depth == 0
	if files.IsFolder(c.path) {
		x.To += "/"
	}
	if len(c.lists) > 0 && !files.IsFolder(to.path) {
		x.Condition = to.info.Unchanged()
	}
	if tags := c.condition().IfMatch; len(tags) > 0 {
		x.ETag = tags[0]
	}
	if err := c.storeReserved(ctx); err != nil {
		return err
	}
	if err = c.tree.Transfer(ctx, x); errors.Is(err, files.ErrExists) {
		return dav.ErrPrecondition
	}
	return c.answer(to.createdOrReplaced(), err)
}

// storeReserved makes the empty file that a lock stands for, since the client does something with it.
func (c *call) storeReserved(ctx context.Context) (err error) {
	if c.info != nil {
		return nil
	}
	_, err = c.tree.Save(ctx, &files.Saving{Source: files.Source{Path: c.path}, Condition: c.info.Unchanged()}, nil)
	if err == nil {
		c.info, err = c.tree.Stat(ctx, c.path)
	}
	return err
}
