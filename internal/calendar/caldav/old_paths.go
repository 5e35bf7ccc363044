package caldav

// Devices keep the addresses that they had at the old server. Those paths are served in place, not redirected: many
// clients drop the body or the password after a redirect, and all expect hrefs below the path that they asked for. A
// request is signed in before its path is looked at, so no answer tells a stranger what exists.

import (
	"context"
	"errors"
	"strings"

	"grange/internal/calendar"
	"grange/internal/files/dav"
)

// pathLayout is where a server has somebody's things. In each path but root, "*" stands for a login name.
type pathLayout struct {
	root, principal, calendars, addressBooks string
	// sharedName is what the server calls another's collection in a home; nil: it does not list those.
	sharedName func(owner, name string) string
}

var (
	nativeLayout = pathLayout{
		root: Root, principal: principalsPath + "*/", calendars: Root + "calendars/*/",
		addressBooks: Root + "addressbooks/*/",
	}

	// oldLayouts are tried in order, since Radicale's take any first segment for a name.
	oldLayouts = []pathLayout{
		{"/SOGo/dav/", "*/", "*/Calendar/", "*/Contacts/", sogoSharedName},
		{"/remote.php/dav/", "principals/users/*/", "calendars/*/", "addressbooks/users/*/", nextcloudSharedName},
		{"/remote.php/caldav/", "principals/*/", "calendars/*/", "addressbooks/*/", nextcloudSharedName},
		{"/remote.php/carddav/", "principals/*/", "calendars/*/", "addressbooks/*/", nextcloudSharedName},
		{"/radicale/", "*/", "*/", "*/", nil},
		{"/", "*/", "*/", "*/", nil},
	}

	sogoEscapes = strings.NewReplacer("_", "_U_", ".", "_D_", "@", "_A_", "+", "_P_", " ", "_SP_", "'", "_SQ_")
)

func sogoSharedName(owner, name string) string {
	if owner[0] >= '0' && owner[0] <= '9' {
		return "_" + sogoEscapes.Replace(owner) + "_" + name
	}
	return sogoEscapes.Replace(owner) + "_" + name
}

func nextcloudSharedName(owner, name string) string { return name + "_shared_by_" + owner }

// oldLayoutOf returns the layout of an old server that a path belongs to, with whole paths.
func oldLayoutOf(path string) (l pathLayout, ok bool) {
	if path == "/" || strings.HasPrefix(path+"/", Root) {
		return l, false
	}
	folder := ""
	if strings.HasPrefix(path, dav.NextcloudFolder+"/remote.php/") {
		folder = dav.NextcloudFolder
	}
	for _, l := range oldLayouts {
		l.root = folder + l.root
		if strings.HasPrefix(path+"/", l.root) {
			l.principal, l.calendars, l.addressBooks = l.root+l.principal, l.root+l.calendars, l.root+l.addressBooks
			return l, true
		}
	}
	return l, false
}

// matchLogin matches the beginning of a path with a pattern of a layout. rest has no slash at its end.
func matchLogin(pattern, path string) (login, rest string, ok bool) {
	before, after, _ := strings.Cut(pattern, "*")
	below, ok := strings.CutPrefix(strings.TrimSuffix(path, "/")+"/", before)
	if !ok {
		return "", "", false
	}
	login, _, _ = strings.Cut(below, "/")
	rest, ok = strings.CutPrefix(below[len(login):], after)
	return login, strings.TrimSuffix(rest, "/"), ok && login != ""
}

// useLayout makes the answer's hrefs those of the server whose path was asked for.
func (c *call) useLayout() {
	c.layout, c.login = nativeLayout, c.Person.Name
	l, ok := oldLayoutOf(c.URL.Path)
	if !ok {
		return
	}
	c.layout, c.login = l, c.Person.ExternalName()
	for _, pattern := range []string{l.principal, l.calendars, l.addressBooks} {
		if login, _, ok := matchLogin(pattern, c.URL.Path); ok && c.home.IsCalled(login) {
			c.login = login
		}
	}
}

// resolveOld is resolve for a path of an old server. Another's collection is found by her name if it is shared with
// who asks. All else of hers is not found, just as what does not exist.
func (c *call) resolveOld(ctx context.Context, l pathLayout, path string) (*resource, error) {
	r := &resource{dir: strings.TrimSuffix(path, "/") + "/", layout: &l}
	if r.dir == l.root {
		return r, nil
	}
	if login, rest, ok := matchLogin(l.principal, path); ok && rest == "" {
		if !c.home.IsCalled(login) {
			return r, dav.ErrNotFound
		}
		var err error
		r.level = atPrincipal
		r.principal, err = c.principalNamed(ctx, login)
		return r, err
	}
	r.kind = calendar.Calendar
	pattern := l.calendars
	if _, _, ok := matchLogin(pattern, path); !ok {
		r.kind, pattern = calendar.AddressBook, l.addressBooks
	}
	login, rest, ok := matchLogin(pattern, path)
	own := ok && c.home.IsCalled(login)
	if !ok || !own && rest == "" {
		return r, dav.ErrNotFound
	}
	if rest == "" {
		r.level = atHome
		return r, nil
	}
	name, entry, inside := strings.Cut(rest, "/")
	r.level, r.name, r.dir = atCollection, name, strings.Replace(pattern, "*", login, 1)+name+"/"
	if own && r.kind == calendar.Calendar && rest == outboxName {
		r.level = atOutbox
		return r, nil
	}
	err := c.openOld(ctx, r, login, own)
	if err != nil && (!own || !errors.Is(err, calendar.ErrNotFound)) {
		return r, err
	}
	if inside {
		return r.member(entry, nil), nil
	}
	return r, nil
}

// openOld finds the collection of a resource, and with it the resource's kind.
func (c *call) openOld(ctx context.Context, r *resource, login string, own bool) (err error) {
	kinds := []calendar.Kind{r.kind}
	if r.layout.hasOneHome() {
		kinds = append(kinds, calendar.AddressBook)
	}
	if own && r.kind == calendar.Calendar && r.name == calendar.InboxName {
		kinds = []calendar.Kind{calendar.Inbox}
	}
	for _, kind := range kinds {
		if own {
			r.collection, err = c.openInOldHome(ctx, r.layout, kind, r.name)
		} else {
			r.collection, err = c.home.OpenOf(ctx, login, kind, r.name)
		}
		if !errors.Is(err, calendar.ErrNotFound) {
			r.kind = kind
			break
		}
	}
	return err
}

func (c *call) openInOldHome(
	ctx context.Context, l *pathLayout, kind calendar.Kind, name string,
) (*calendar.Collection, error) {
	found, err := c.home.Open(ctx, kind, name)
	if !errors.Is(err, calendar.ErrNotFound) || l.sharedName == nil {
		return found, err
	}
	all, err := c.home.Collections(ctx, kind)
	if err != nil {
		return nil, err
	}
	for _, one := range all {
		if l.nameInHome(one) == name {
			return one, nil
		}
	}
	return nil, calendar.ErrNotFound
}

// hasOneHome reports whether the principal holds calendars and address books side by side, as in Radicale.
func (l *pathLayout) hasOneHome() bool { return l != nil && l.calendars == l.addressBooks }

// nameInHome is the name under which a home lists a collection. l is nil for our own paths.
func (l *pathLayout) nameInHome(one *calendar.Collection) string {
	if l == nil || l.sharedName == nil || one.Name == one.OwnName {
		return one.Name
	}
	return l.sharedName(one.Owner.OldName(), one.OwnName)
}
