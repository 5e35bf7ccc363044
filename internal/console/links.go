package console

import (
	"errors"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"grange/internal/files"
)

// What people can choose for a link: how long it holds, and how many bytes it takes.
var (
	linkDays  = []int{1, 7, 30, 365}
	linkSizes = []int64{100e6, 1e9, 10e9, 100e9}
)

func showLinks(c *call, at *location) error {
	all, err := at.tree.Links(c.ctx)
	if err != nil {
		return err
	}
	all = slices.DeleteFunc(all, func(l *files.Link) bool {
		return l.Path != at.Path && (!at.IsFolder() || !strings.HasPrefix(l.Path, at.Path))
	})
	return c.show("share", struct {
		*location
		Links  []*files.Link
		Prefix string // of their addresses
		Days   []int
		Sizes  []int64
	}{at, all, c.server.o.URL + "/s/", linkDays, linkSizes})
}

func createLink(c *call, at *location) error {
	days, _ := strconv.Atoi(c.field("days"))
	if !slices.Contains(linkDays, days) {
		return errForm
	}
	n := files.NewLink{Path: at.Path, Lasts: time.Duration(days) * 24 * time.Hour, Password: c.field("password")}
	if c.field("kind") == "upload" {
		if n.UploadMax, _ = strconv.ParseInt(c.field("size"), 10, 64); !slices.Contains(linkSizes, n.UploadMax) {
			return errForm
		}
	}
	if _, err := at.tree.Share(c.ctx, n); err != nil {
		return err
	}
	return c.done("shared", at.URL("/links", at.Path))
}

func revokeLink(c *call, at *location) error {
	if err := at.tree.Revoke(c.ctx, func(l *files.Link) bool { return l.Code == c.field("code") }); err != nil {
		return err
	}
	return c.done("unshared", at.URL("/links", at.Path))
}

// passCookie has a visitor's pass. It is sent to the pages of its link only.
const passCookie = "grange-pass"

// admit has the browser keep a pass for a link.
func (c *call) admit(l *files.Link, password string) (string, error) {
	pass, err := c.server.o.Files.Admit(c.ctx, l, password, c.server.o.Browsers.Attempt(c.r).Client)
	if err == nil {
		http.SetCookie(c.w, &http.Cookie{
			Name: passCookie, Value: pass, Path: "/s/" + l.Code, MaxAge: seconds(files.PassLasts), HttpOnly: true,
			Secure: c.server.o.Browsers.Secure, SameSite: http.SameSiteLaxMode,
		})
	}
	return pass, err
}

func admitVisitor(c *call) error {
	l, err := c.server.o.Files.Link(c.ctx, c.r.PathValue("code"))
	if err == nil {
		_, err = c.admit(l, c.field("password"))
	}
	if err != nil {
		return err
	}
	return c.leadTo("/s/" + l.Code)
}

// visited is a page for whoever has a link. It asks for the password first, if there is one.
func visited(handle func(*call, *location) error) func(*call) error {
	return func(c *call) error {
		c.w.Header().Set("X-Robots-Tag", "noindex")
		l, err := c.server.o.Files.Link(c.ctx, c.r.PathValue("code"))
		if err != nil {
			return err
		}
		at := &location{Base: "/s/" + l.Code, Path: c.param("path"), Link: l}
		if cookie, err := c.r.Cookie(passCookie); err == nil {
			at.pass = cookie.Value
		}
		err = c.visit(at)
		if errors.Is(err, files.ErrNoPass) && !c.fromScript() {
			if l.Password != "" {
				return c.show("share-password", at)
			}
			if at.pass, err = c.admit(l, ""); err == nil {
				err = c.visit(at)
			}
		}
		if err != nil {
			return err
		}
		defer at.tree.Close()
		if !files.IsFolder(l.Path) {
			at.Path = at.Top
		}
		return handle(c, at)
	}
}

// visit opens the tree of a location that has a link and a pass.
func (c *call) visit(at *location) error {
	tree, maker, err := c.server.o.Files.Visit(c.ctx, at.Link, at.pass, c.filesRequest())
	if err != nil {
		return err
	}
	c.share.Permit(c.r.Context())
	at.tree, at.Maker, at.Top = tree, maker.Label(), tree.Bucket.Name
	at.Top = at.NameOf(at.Link.Path)
	return nil
}

func showShared(c *call, at *location) error {
	if at.Link.UploadMax > 0 {
		return c.show("share-upload", at)
	}
	return showPath(c, at)
}
