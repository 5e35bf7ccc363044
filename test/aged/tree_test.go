//go:build aged

package aged

import (
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/pkg/sftp"
)

// modelFile is a file for life, wherever it is.
type modelFile struct {
	contents []string // of its versions, the oldest first
	syncID   string
	link     string
}

// modelDeletion is a file or a folder in the trash, with its files by the rest of their paths.
type modelDeletion struct {
	path  string
	files map[string]*modelFile
}

// mixedTree is the steward's home folder, which five protocols change in turn.
type mixedTree struct {
	*Association
	bucket, drive string
	sftp          *sftp.Client
	files         map[string]*modelFile
	linked        []*modelFile
	lastDeletion  *modelDeletion
}

var protocols = []string{"console", "WebDAV", "sync", "SFTP", "S3"}

func (m *mixedTree) console(page, at string, fields ...string) Reply {
	return m.Browser(steward).Post("/files/"+m.bucket+page+"&path="+url.QueryEscape(at), fields...)
}

func (m *mixedTree) davRoot(protocol string) string {
	if protocol == "sync" {
		return syncRoot
	}
	return driveRoot + url.PathEscape(m.drive) + "/"
}

func (m *mixedTree) sftpPath(at string) string { return path.Join("/", m.drive, at) }

func (m *mixedTree) exists(at string) bool {
	return m.DAV(steward, "PROPFIND", syncRoot+at, "").Status != http.StatusNotFound
}

func (m *mixedTree) makeParents(at string) {
	if parent := path.Dir(strings.TrimSuffix(at, "/")); parent != "." && !m.exists(parent) {
		m.makeParents(parent)
		m.OK(m.DAV(steward, "MKCOL", syncRoot+parent, ""))
	}
}

func (m *mixedTree) anyFolder() string {
	return pick(m.Association, []string{"a/", "b/", "c/"}) + pick(m.Association, []string{"", "a/", "b/"})
}

func (m *mixedTree) anyName() string { return m.anyFolder() + pick(m.Association, []string{"x", "y"}) }

// anyEntry is a file, or a folder above one.
func (m *mixedTree) anyEntry() string {
	at := pick(m.Association, slices.Sorted(maps.Keys(m.files)))
	for strings.Contains(strings.TrimSuffix(at, "/"), "/") && m.random.IntN(2) == 0 {
		at = path.Dir(strings.TrimSuffix(at, "/")) + "/"
	}
	return at
}

func (m *mixedTree) take(at string) map[string]*modelFile {
	taken := map[string]*modelFile{}
	for name, file := range m.files {
		if rest, ok := strings.CutPrefix(name, at); ok {
			taken[rest] = file
			delete(m.files, name)
		}
	}
	return taken
}

func (m *mixedTree) place(files map[string]*modelFile, at string) {
	for rest, file := range files {
		m.files[at+rest] = file
	}
}

func (m *mixedTree) write(protocol string) string {
	at, content := m.anyName(), m.unique("marker")
	if protocol != "S3" {
		m.makeParents(at)
	}
	switch protocol {
	case "console":
		query := fmt.Sprintf("?do=put&path=%s/&file=%s&size=%d&modified=0", path.Dir(at), path.Base(at), len(content))
		m.Browser(steward).send(http.MethodPost, "/files/"+m.bucket+query, "application/octet-stream", content)
	case "S3":
		m.signed("s3", http.MethodPut, "/"+m.bucket+"/"+at, content)
	case "SFTP":
		file, err := m.sftp.Create(m.sftpPath(at))
		m.Must(err)
		_, err = file.Write([]byte(content))
		m.Must(err)
		m.Must(file.Close())
	default:
		m.OK(m.DAV(steward, http.MethodPut, m.davRoot(protocol)+at, content))
	}
	if m.files[at] == nil {
		m.files[at] = &modelFile{}
	}
	m.files[at].contents = append(m.files[at].contents, content)
	return "write " + at
}

func (m *mixedTree) move(protocol string) string {
	from, to := m.anyEntry(), m.anyName()
	if strings.HasSuffix(from, "/") {
		to = m.anyFolder()
		if m.exists(to) {
			to = to[:2] + m.unique("folder") + "/"
		}
	}
	if protocol == "S3" || strings.HasPrefix(to, from) || m.exists(to) {
		return ""
	}
	m.makeParents(to)
	switch protocol {
	case "console":
		folder, name := path.Split(strings.TrimSuffix(to, "/"))
		m.console("/change?do=move", from, "folder", folder, "name", name)
	case "SFTP":
		m.Must(m.sftp.Rename(m.sftpPath(from), m.sftpPath(to)))
	default:
		m.OK(m.DAV(steward, "MOVE", m.davRoot(protocol)+from, "", "Destination", m.davRoot(protocol)+to))
	}
	m.place(m.take(from), to)
	m.lastDeletion = nil // it may have moved along
	return "move " + from + " to " + to
}

func (m *mixedTree) delete(protocol string) string {
	at := m.anyEntry()
	switch {
	case protocol == "console":
		m.console("?do=delete", "", "chosen", at)
	case protocol == "WebDAV", protocol == "sync":
		m.OK(m.DAV(steward, http.MethodDelete, m.davRoot(protocol)+at, ""))
	case strings.HasSuffix(at, "/"):
		return ""
	case protocol == "S3":
		m.signed("s3", http.MethodDelete, "/"+m.bucket+"/"+at, "")
	default:
		m.Must(m.sftp.Remove(m.sftpPath(at)))
	}
	m.lastDeletion = &modelDeletion{at, m.take(at)}
	return "delete " + at
}

func (m *mixedTree) restore(string) string {
	d := m.lastDeletion
	if d == nil || m.exists(d.path) {
		return ""
	}
	m.console("/trash?do=undelete", "", "chosen", d.path)
	m.place(d.files, d.path)
	m.lastDeletion = nil
	return "restore " + d.path
}

func (m *mixedTree) publish(string) string {
	at := m.anyEntry()
	file := m.files[at]
	if file == nil || file.link != "" {
		return ""
	}
	file.link = m.Find(`/s/[\w-]+`, m.console("/links?", at, "days", "30").Body)
	m.linked = append(m.linked, file)
	return "link " + at
}

var (
	listedKey     = regexp.MustCompile(`<Key>([^<]*[^/<])</Key>`)
	listedVersion = regexp.MustCompile(`/versions/\d+/[^<]+</`)
)

// list returns the files as a protocol shows them.
func (m *mixedTree) list(protocol string) (all []string) {
	switch protocol {
	case "S3", "console":
		for _, match := range listedKey.FindAllStringSubmatch(m.signed("s3", http.MethodGet, "/"+m.bucket, ""), -1) {
			all = append(all, match[1])
		}
	case "SFTP":
		for walker := m.sftp.Walk(m.sftpPath("")); walker.Step(); {
			if m.Must(walker.Err()); !walker.Stat().IsDir() {
				all = append(all, strings.TrimPrefix(walker.Path(), m.sftpPath("")+"/"))
			}
		}
	default:
		for left := []string{m.davRoot(protocol)}; len(left) > 0; left = left[1:] {
			for _, entry := range m.listDAV(steward, left[0]) {
				if strings.HasSuffix(entry, "/") {
					left = append(left, entry)
				} else {
					all = append(all, strings.TrimPrefix(entry, m.davRoot(protocol)))
				}
			}
		}
	}
	slices.Sort(all)
	return all
}

func (m *mixedTree) check(protocol string) {
	paths := slices.Sorted(maps.Keys(m.files))
	m.expect(steward, "the files by "+protocol, m.list(protocol), paths)
	current := map[*modelFile]string{}
	for _, at := range paths {
		file := m.files[at]
		current[file] = at
		syncID := m.Find(`fileid[^>]*>(\d+)`, m.DAV(steward, "PROPFIND", syncRoot+at, fileIDQuery).Body)
		if file.syncID != "" && file.syncID != syncID {
			m.Errorf("the id of %s went from %s to %s", at, file.syncID, syncID)
		}
		file.syncID = syncID
		versions := m.OK(m.DAV(steward, "PROPFIND", "/remote.php/dav/versions/"+steward+"/versions/"+syncID, ""))
		if got := len(listedVersion.FindAllString(versions, -1)); got != len(file.contents)-1 {
			m.Errorf("%s has %d earlier versions, want %d", at, got, len(file.contents)-1)
		}
		if got := m.signed("s3", http.MethodGet, "/"+m.bucket+"/"+at, ""); got != file.contents[len(file.contents)-1] {
			m.Errorf("%s holds %s, want the last of %v", at, got, file.contents)
		}
	}
	for _, file := range m.linked {
		reply, at := m.Request("console", http.MethodGet, file.link, ""), current[file]
		if at == "" && reply.Status != http.StatusNotFound || at != "" && !strings.Contains(m.OK(reply), path.Base(at)) {
			m.Errorf("the link to %v, which is at %q, answers %d", file.contents, at, reply.Status)
		}
	}
}

// A file keeps its id, its versions and its link whatever moves, deletes or restores it, and a later file of the same
// name gets none of them.
func TestAllProtocolsShareOneTree(t *testing.T) {
	t.Parallel()
	a := newAssociation(NewCluster(t, *current), *seed)
	a.addMember(steward)
	a.Run("key import --account", steward, "--id", accessKey, "--secret", secretKey)
	m := &mixedTree{Association: a, files: map[string]*modelFile{}}
	m.bucket = path.Base(a.Browser(steward).Post("/files?do=home").Path)
	drive, err := url.PathUnescape(path.Base(a.listDAV(steward, driveRoot)[0]))
	a.Must(err)
	m.drive = drive
	steps := []func(string) string{m.write, m.write, m.write, m.move, m.move, m.move, m.delete, m.restore, m.publish}
	for range *rounds * 4 {
		a.SFTP(steward, func(client *sftp.Client) { // a connection has a deadline
			m.sftp = client
			for done := 0; done < 25 && !t.Failed(); {
				step, protocol := pick(a, steps), pick(a, protocols)
				if len(m.files) == 0 {
					step = m.write
				}
				if what := step(protocol); what != "" {
					t.Log(protocol, what)
					m.check(pick(a, protocols))
					done++
				}
			}
		})
	}
}
