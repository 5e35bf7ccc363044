//go:build linux

package aged

import (
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/pkg/sftp"
)

var (
	markerPattern = regexp.MustCompile(`marker-\d{4}`)
	hrefPattern   = regexp.MustCompile(`response><\w+:href>([^<]+)`)
)

func markersIn(texts ...string) []string {
	found := markerPattern.FindAllString(strings.Join(texts, " "), -1)
	slices.Sort(found)
	return slices.Compact(found)
}

// Check compares what each member and a visitor can read with the model, and ends the test at a difference.
func (a *Association) Check() {
	a.checkMembers()
	a.checkVisitor()
	if a.Failed() {
		a.FailNow()
	}
}

func (a *Association) expect(who, how string, got, want []string) {
	if !slices.Equal(got, want) {
		a.Errorf("%s reads %v by %s, want %v", who, got, how, want)
	}
}

func (a *Association) checkMembers() {
	for _, member := range a.model.membersIn(active) {
		login, folders := a.login(member), a.model.readable(member, "folder")
		for _, root := range []string{driveRoot, syncRoot} {
			found := a.readCollections(login, root)
			a.checkPaths(member, root, found)
			a.expect(member, root, markersOf(found), folders)
		}
		a.expect(member, "SFTP", a.readBySFTP(member), folders)
		a.expect(member, "IMAP", a.readMail(login), a.model.readable(member, "mail"))
		events := markersOf(a.readCollections(login, "/dav/calendars/"+login+"/"))
		a.expect(member, "CalDAV", events, a.model.readable(member, "event"))
		for marker, thing := range a.model.things {
			if thing.kind == "folder" && !slices.Contains(folders, marker) &&
				a.DAV(login, http.MethodGet, driveRoot+thing.bucket+"/"+marker, "").Status != http.StatusNotFound {
				a.Errorf("%s reaches %s by the name of its bucket", member, marker)
			}
		}
	}
}

// CheckDeparted tries the passwords of the members who have left. Each attempt counts towards the login throttle.
func (a *Association) CheckDeparted() {
	for _, member := range slices.Concat(a.model.membersIn(closed), a.model.membersIn(erased)) {
		if reply := a.DAV(a.login(member), "PROPFIND", driveRoot, ""); reply.Status/100 != 4 {
			a.Errorf("%s has left, and gets status %d", member, reply.Status)
		}
	}
}

func (a *Association) checkVisitor() {
	for _, link := range a.links {
		want := slices.DeleteFunc(a.model.available("folder"), func(m string) bool { return m != a.model.links[link] })
		a.expect("a visitor", link, markersIn(a.Request("console", http.MethodGet, link, "").Body), want)
	}
	for _, marker := range a.model.available("folder") {
		listing := a.Request("s3", http.MethodGet, "/"+a.model.things[marker].bucket, "")
		a.expect("a visitor", "S3", markersIn(listing.Body), nil)
	}
}

// listDAV returns the escaped paths of a collection's members.
func (c *Cluster) listDAV(login, collection string) (paths []string) {
	for i, match := range hrefPattern.FindAllStringSubmatch(c.DAV(login, "PROPFIND", collection, "").Body, -1) {
		if i > 0 {
			paths = append(paths, match[1])
		}
	}
	return paths
}

// readCollection downloads the members of a collection that are named by a marker, and returns the markers in them.
func (c *Cluster) readCollection(login, collection string) string {
	var contents []string
	for _, path := range c.listDAV(login, collection) {
		if markerPattern.MatchString(path) {
			contents = append(contents, c.OK(c.DAV(login, http.MethodGet, path, "")))
		}
	}
	return strings.Join(markersIn(contents...), " ")
}

func (c *Cluster) readCollections(login, root string) map[string]string {
	found := map[string]string{}
	for _, collection := range c.listDAV(login, root) {
		found[collection] = c.readCollection(login, collection)
	}
	return found
}

func markersOf(found map[string]string) []string {
	return markersIn(slices.Collect(maps.Values(found))...)
}

// checkPaths requires that each path which a member has ever seen leads to the same folder, or to none.
func (a *Association) checkPaths(member, root string, listed map[string]string) {
	for at, before := range a.model.seen {
		if at.first != member || !strings.HasPrefix(at.second, root) {
			continue
		}
		now, isListed := listed[at.second]
		if !isListed {
			now = a.readCollection(a.login(member), at.second)
		}
		if now != before && (isListed || now != "") {
			a.Errorf("%s had %s at %s, and now has %q", member, before, at.second, now)
		}
		if now != "" && !slices.Contains(a.model.readable(member, "folder"), now) {
			a.Errorf("%s still reads %s at %s", member, now, at.second)
		}
	}
	for path, marker := range listed {
		if marker != "" {
			a.model.seen[pair{member, path}] = marker
		}
	}
}

// readBySFTP also requires that each folder has the name that it has by WebDAV.
func (a *Association) readBySFTP(member string) []string {
	var paths []string
	a.SFTP(a.login(member), func(client *sftp.Client) {
		var err error
		paths, err = client.Glob("/*/marker-*")
		a.Must(err)
	})
	for _, path := range paths {
		folder, marker, _ := strings.Cut(path[1:], "/")
		byDAV := a.DAV(a.login(member), http.MethodGet, driveRoot+url.PathEscape(folder)+"/"+marker, "")
		if byDAV.Body != marker {
			a.Errorf("%s has %s by SFTP, and status %d by WebDAV", member, path, byDAV.Status)
		}
	}
	return markersIn(paths...)
}

func (a *Association) readMail(login string) []string {
	var commands []string
	for _, inbox := range regexp.MustCompile(`[\w/]*INBOX`).FindAllString(a.IMAP(login, `LIST "" *`), -1) {
		commands = append(commands, "EXAMINE "+inbox, "UID FETCH 1:* BODY.PEEK[]")
	}
	return markersIn(a.IMAP(login, commands...))
}
