package nextcloud

// This file serves the OCS share API. Package files decides who may share what.

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"grange/internal/files"
	"grange/internal/files/dav"
	"grange/internal/identity/people"
	"grange/internal/lib/phrase"
)

const sharingPath = "/apps/files_sharing/api/v1"

var (
	errNoShare    = phrase.NewError(phrase.NotFound, "app-share.gone", "")
	errNotManaged = phrase.NewError(phrase.Denied, "app-share.not-managed", "")
	errShareType  = phrase.NewError(phrase.Invalid, "app-share.type", "")
	errSameID     = phrase.NewError(phrase.InUse, "app-share.ambiguous", "")
)

// shareCall is one request of the share API.
type shareCall struct {
	*server
	request    *dav.Request
	parameters url.Values
	view       *files.SyncView
	// knowsDisplaced says that view.FindDisplaced was called.
	knowsDisplaced bool
}

// mountedShare is a share or a link in a mount. With neither, it is the mount itself, which the person has received.
type mountedShare struct {
	files.SyncShare
	mount files.SyncMount
	tree  *files.Tree
}

func (s mountedShare) isReceived() bool { return s.Share == nil && s.Link == nil }

// shareEndpoint opens the person's files for a handler, and sends its data or its refusal.
func (s *server) shareEndpoint(
	handle func(*shareCall, context.Context) (any, error),
) func(context.Context, *dav.Request) error {
	return func(ctx context.Context, q *dav.Request) (err error) {
		// A browser that remembers the password would send it with another site's form, but never this header.
		if q.Method == http.MethodPost && q.Header.Get("OCS-APIRequest") == "" {
			return sendOCSFailure(q, http.StatusForbidden, "The header OCS-APIRequest is missing.")
		}
		c := &shareCall{server: s, request: q}
		if c.parameters, err = readParameters(q); err != nil {
			return err
		}
		if c.view, err = s.Files.OpenSyncView(ctx, q.Person, q.FilesRequest(s.Region)); err != nil {
			return files.WithoutNames(err)
		}
		defer c.view.Close()
		data, err := handle(c, ctx)
		if refusal, ok := errors.AsType[*phrase.Error](err); ok {
			return c.sendRefusal(refusal)
		}
		if err != nil {
			return files.WithoutNames(err)
		}
		return sendOCS(q, data)
	}
}

// sendRefusal chooses the status with which the Android app shows the message: 400 for a change, else 403.
func (c *shareCall) sendRefusal(refusal *phrase.Error) error {
	status := http.StatusForbidden
	switch {
	case refusal.Kind == phrase.NotFound:
		status = http.StatusNotFound
	case c.request.Method == http.MethodPut:
		status = http.StatusBadRequest
	}
	language, ok := c.Language(c.request.Person.Language)
	if !ok {
		language = phrase.English()
	}
	return sendOCSFailure(c.request, status, refusal.In(language))
}

func (c *shareCall) actor() people.Actor {
	p := c.request.Person
	return people.Actor{Person: p.ID, Name: p.Name, Address: c.request.Client.String()}
}

// findPath returns a place without a share, for the parameter "path".
func (c *shareCall) findPath(ctx context.Context) (at mountedShare, err error) {
	var path string
	if at.mount, path, err = c.view.Resolve(ctx, strings.Trim(c.parameters.Get("path"), "/")); err != nil {
		return at, err
	}
	if at.tree, err = c.view.Open(ctx, at.mount); err != nil || path == "" {
		return at, err
	}
	found, err := at.tree.StatForSync(ctx, path)
	if found == nil {
		return at, cmp.Or(err, files.ErrNotFound)
	}
	at.Path = found.Path
	return at, nil
}

// sharesIn lists what the person has shared in a mount, or the mount if it was shared with her. Shares of the whole
// home folder are left out: the apps cannot show a share of their root.
func (c *shareCall) sharesIn(ctx context.Context, m files.SyncMount) (all []mountedShare, _ error) {
	if !m.Folder.IsManaged() && !m.Folder.IsShare() {
		return nil, nil
	}
	tree, err := c.view.Open(ctx, m)
	if err != nil {
		return nil, err
	}
	if m.Folder.IsShare() {
		return []mountedShare{{files.SyncShare{ID: m.Folder.ReceivedShareID()}, m, tree}}, nil
	}
	shares, err := tree.SyncShares(ctx)
	for _, s := range shares {
		if m.Prefix+s.Path != "" {
			all = append(all, mountedShare{s, m, tree})
		}
	}
	return all, err
}

func (c *shareCall) allShares(ctx context.Context) (all []mountedShare, _ error) {
	mounts, err := c.view.Mounts(ctx)
	if err != nil {
		return nil, err
	}
	for _, m := range append([]files.SyncMount{c.view.Home()}, mounts...) {
		shares, err := c.sharesIn(ctx, m)
		if err != nil {
			return nil, err
		}
		all = append(all, shares...)
	}
	return all, nil
}

// findShare returns the share that the request's path names. It never guesses between two with the same ID.
func (c *shareCall) findShare(ctx context.Context) (mountedShare, error) {
	all, err := c.allShares(ctx)
	all = slices.DeleteFunc(all, func(s mountedShare) bool {
		return strconv.Itoa(int(s.ID)) != c.request.PathValue("below")
	})
	switch len(all) {
	case 0:
		return mountedShare{}, cmp.Or(err, errNoShare)
	case 1:
		return all[0], nil
	}
	return mountedShare{}, errSameID
}

// listShares lists all shares, those of a path, or with "subfiles" those of a folder's entries.
func (c *shareCall) listShares(ctx context.Context) (any, error) {
	var all []mountedShare
	var at mountedShare
	var err error
	hasPath := c.parameters.Get("path") != ""
	if hasPath {
		if at, err = c.findPath(ctx); err != nil {
			return nil, err
		}
	}
	if at.mount.Prefix+at.Path == "" {
		all, err = c.allShares(ctx)
	} else {
		all, err = c.sharesIn(ctx, at.mount)
	}
	if err != nil {
		return nil, err
	}
	return c.describeShares(ctx, slices.DeleteFunc(all, func(s mountedShare) bool {
		path := s.mount.Prefix + s.Path
		if isTrue(c.parameters.Get("subfiles")) {
			path, _ = files.Split(strings.TrimSuffix(path, "/"))
		}
		return hasPath && path != at.mount.Prefix+at.Path || s.isReceived() != isTrue(c.parameters.Get("shared_with_me"))
	}))
}

func (c *shareCall) getShare(ctx context.Context) (any, error) {
	s, err := c.findShare(ctx)
	if err != nil {
		return nil, err
	}
	return c.describeShares(ctx, []mountedShare{s})
}

func (c *shareCall) createShare(ctx context.Context) (any, error) {
	s, err := c.findPath(ctx)
	switch {
	case err != nil:
		return nil, err
	case s.mount.Prefix+s.Path == "":
		return nil, files.ErrPath
	case !s.tree.Manages():
		return nil, errNotManaged
	}
	switch shareType := c.parameters.Get("shareType"); shareType {
	case strconv.Itoa(dav.LinkShare):
		return c.createLink(ctx, s)
	case strconv.Itoa(dav.PersonShare), strconv.Itoa(dav.GroupShare):
		level, err := parseAccess(c.parameters, s.Path, files.ReadAccess)
		if err != nil {
			return nil, err
		}
		to, err := c.findRecipient(ctx, shareType == strconv.Itoa(dav.GroupShare), c.parameters.Get("shareWith"))
		if err != nil {
			return nil, err
		}
		return c.shareWith(ctx, s, to, level)
	}
	return nil, errShareType
}

func (c *shareCall) shareWith(
	ctx context.Context, s mountedShare, to files.Recipient, level files.Access,
) (any, error) {
	if _, err := s.tree.ShareWith(ctx, c.actor(), s.Path, []files.Recipient{to}, level); err != nil {
		return nil, err
	}
	// The tree has the shares as they were when it was opened.
	tree, err := c.Files.Open(ctx, c.request.Person, s.mount.Folder.ID, c.request.FilesRequest(c.Region))
	if err != nil {
		return nil, err
	}
	defer tree.Close()
	shares, err := tree.SyncShares(ctx)
	i := slices.IndexFunc(shares, func(other files.SyncShare) bool {
		return other.Path == s.Path && other.Share != nil && other.Share.ID() == to.ID()
	})
	if i < 0 {
		return nil, cmp.Or(err, errNoShare)
	}
	s.SyncShare = shares[i]
	return c.describeShare(ctx, s)
}

func (c *shareCall) createLink(ctx context.Context, s mountedShare) (any, error) {
	if c.ConsoleURL() == "" {
		return nil, errShareType
	}
	now := c.Now()
	wanted, err := parseLinkChange(c.parameters, &files.Link{Path: s.Path}, now)
	if err != nil {
		return nil, err
	}
	ends := cmp.Or(wanted.Ends, now.AddDate(0, 0, files.DefaultLinkDays))
	link, err := s.tree.Share(ctx, files.NewLink{
		Path: s.Path, Lasts: ends.Sub(now), Password: c.parameters.Get("password"), UploadMax: wanted.UploadMax,
	})
	if err != nil {
		return nil, err
	}
	s.SyncShare = link.AsSyncShare()
	return c.describeShare(ctx, s)
}

func (c *shareCall) changeShare(ctx context.Context) (any, error) {
	s, err := c.findShare(ctx)
	switch {
	case err != nil:
		return nil, err
	case s.isReceived():
		return nil, errNotManaged
	case s.Share != nil:
		level, err := parseAccess(c.parameters, s.Path, s.Share.Access)
		if err != nil {
			return nil, err
		}
		if level == s.Share.Access {
			return c.describeShare(ctx, s)
		}
		return c.shareWith(ctx, s, s.Share.Recipient, level)
	}
	change, err := parseLinkChange(c.parameters, s.Link, c.Now())
	if err != nil {
		return nil, err
	}
	if s.Link, err = s.tree.ChangeLink(ctx, s.Link.Code, change); err != nil {
		return nil, err
	}
	return c.describeShare(ctx, s)
}

func (c *shareCall) deleteShare(ctx context.Context) (any, error) {
	s, err := c.findShare(ctx)
	switch {
	case err != nil:
	case s.isReceived():
		err = s.tree.LeaveShare(ctx, c.actor())
	case s.Share != nil:
		err = s.tree.Unshare(ctx, c.actor(), s.Path, s.Share.ID())
	default:
		err = s.tree.Revoke(ctx, func(l *files.Link) bool { return l.Code == s.Link.Code })
	}
	return []string{}, err
}
