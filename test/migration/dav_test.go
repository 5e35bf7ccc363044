//go:build migration

package migration

import (
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// oldDAV is Radicale with everybody's calendar and address book, and rclone's WebDAV server with their files.
type oldDAV struct {
	members                       []member
	radicaleURL, filesURL         string
	storage, filesDir, secretFile string
}

const (
	davAdmin         = "migration"
	davAdminPassword = "reads-everything"
	// davRights is the rights file of docs/migrate/radicale.md, with Radicale's rules for owners.
	davRights = "[migration]\nuser: migration\ncollection: .*\npermissions: Rr\n" +
		"[root]\nuser: .+\ncollection:\npermissions: R\n" +
		"[principal]\nuser: .+\ncollection: {user}\npermissions: RW\n" +
		"[collections]\nuser: .+\ncollection: {user}/[^/]+\npermissions: rw\n"
)

var davFileDate = time.Date(2014, 7, 14, 12, 0, 0, 0, time.UTC)

func davEvent(uid, title string) string {
	return "BEGIN:VCALENDAR\r\nVERSION:2.0\r\nPRODID:old\r\nBEGIN:VEVENT\r\nUID:" + uid +
		"\r\nDTSTAMP:20250101T000000Z\r\n" +
		"DTSTART:20900601T090000Z\r\nSUMMARY:" + title + "\r\nEND:VEVENT\r\nEND:VCALENDAR\r\n"
}

// davPhoto is larger than an item for the first member.
func davPhoto(index int) string {
	size := 300
	if index == 0 {
		size = 750_000
	}
	return base64.StdEncoding.EncodeToString([]byte(strings.Repeat("jpg", size/3)))
}

func startOldDAV(t *testing.T, members []member) *oldDAV {
	dir, host := newDirectory(t), newHost()
	old := &oldDAV{
		members: members, radicaleURL: "http://" + host + ":5232", filesURL: "http://" + host + ":8080",
		storage: filepath.Join(dir, "collections"), filesDir: filepath.Join(dir, "files"),
		secretFile: writeFile(t, filepath.Join(dir, "password"), davAdminPassword),
	}
	users := davAdmin + ":" + davAdminPassword + "\n"
	for i, m := range members {
		users += m.Login + ":" + m.Password + "\n"
		old.fill(t, i, m)
	}
	config := fmt.Sprintf("[server]\nhosts = %s:5232\n[auth]\ntype = htpasswd\nhtpasswd_filename = %s\n"+
		"htpasswd_encryption = plain\n[rights]\ntype = from_file\nfile = %s\n[storage]\nfilesystem_folder = %s\n", host,
		writeFile(t, filepath.Join(dir, "users"), users), writeFile(t, filepath.Join(dir, "rights"), davRights), old.storage)
	radicale := exec.CommandContext(t.Context(), "/usr/bin/radicale", "--config", writeFile(t, dir+"/config", config))
	startServer(t, radicale, host+":5232")
	rclone := exec.CommandContext(t.Context(), "rclone", "serve", "webdav", old.filesDir, "--addr", host+":8080",
		"--user", davAdmin, "--pass", davAdminPassword, "--read-only", "--dir-cache-time", "0", "--config", "/dev/null")
	startServer(t, rclone, host+":8080")
	return old
}

func (old *oldDAV) fill(t *testing.T, index int, m member) {
	home := filepath.Join(old.storage, "collection-root", m.Login)
	writeFile(t, home+"/6f1c-agenda/.Radicale.props", `{"tag": "VCALENDAR", "D:displayname": "Répétitions", `+
		`"ICAL:calendar-color": "#2a6fb0ff", "C:supported-calendar-component-set": "VEVENT"}`)
	for i := range 3 {
		uid := fmt.Sprint(m.Login, "-", i)
		writeFile(t, home+"/6f1c-agenda/"+uid+"@phone.ics", davEvent(uid, "Rendez-vous de "+m.FullName))
	}
	writeFile(t, home+"/friends/.Radicale.props", `{"tag": "VADDRESSBOOK", "D:displayname": "Amis"}`)
	writeFile(t, home+"/friends/max.vcf", "BEGIN:VCARD\r\nVERSION:3.0\r\nUID:max\r\nFN:Max\r\nN:;Max;;;\r\n"+
		"PHOTO;ENCODING=b;TYPE=JPEG:"+davPhoto(index)+"\r\nEND:VCARD\r\n")
	file := writeFile(t, filepath.Join(old.filesDir, m.Login, "Été 2014", "50% & more.txt"), davFileText(m))
	must(t, os.Chtimes(file, davFileDate, davFileDate))
	must(t, os.Mkdir(filepath.Join(old.filesDir, m.Login, "empty"), 0o755))
}

func davFileText(m member) string { return strings.Repeat(m.FullName+"\n", 2000) }

func (old *oldDAV) planEntry() string {
	login := fmt.Sprintf("user = %q\npassword_file = %q\n", davAdmin, old.secretFile)
	return fmt.Sprintf("[[calendars]]\ntype = \"radicale\"\nurl = %q\n%s\n[[files]]\ntype = \"webdav\"\nurl = %q\n%s",
		old.radicaleURL, login, old.filesURL+"/{user}/", login)
}

// davRequest sends a request as a member's device does, and checks that the answer has each of the texts.
func davRequest(t *testing.T, m member, method, url, body string, texts ...string) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	must(t, err)
	req.SetBasicAuth(m.Login, m.Password)
	req.Header.Set("Depth", "1")
	resp, err := http.DefaultClient.Do(req)
	must(t, err)
	defer resp.Body.Close()
	answer, err := io.ReadAll(resp.Body)
	must(t, err)
	unfolded := strings.ReplaceAll(string(answer), "\r\n ", "")
	if resp.StatusCode >= 300 {
		t.Fatalf("%s %s: %s: %.300s", method, url, resp.Status, answer)
	}
	for _, text := range texts {
		if !strings.Contains(unfolded, text) {
			t.Errorf("%s %s: want %.100q in %.2000s", method, url, text, unfolded)
		}
	}
}

// checkMoved asks for Radicale's paths, as the members' phones go on doing.
func (old *oldDAV) checkMoved(t *testing.T, n *node) {
	for i, m := range old.members {
		home := n.url("dav") + "/" + m.Login + "/"
		davRequest(t, m, "PROPFIND", home, "", ">/"+m.Login+"/6f1c-agenda/<", "Répétitions", "#2a6fb0ff", "Amis")
		davRequest(t, m, "GET", home+"6f1c-agenda/"+m.Login+"-2@phone.ics", "", "UID:"+m.Login+"-2", m.FullName)
		davRequest(t, m, "GET", home+"friends/max.vcf", "", davPhoto(i))
		files := n.url("dav") + "/files/" + m.Login + "-files/"
		davRequest(t, m, "PROPFIND", files, "", "/empty/<")
		davRequest(t, m, "PROPFIND", files+"%C3%89t%C3%A9%202014/", "", davFileDate.Format(http.TimeFormat))
		davRequest(t, m, "GET", n.url("dav")+"/remote.php/webdav/%C3%89t%C3%A9%202014/50%25%20&%20more.txt", "",
			davFileText(m))
	}
}

func TestRadicaleAndWebDAVMoveAndCatchUp(t *testing.T) {
	t.Parallel()
	members := makeMembers(2)
	for i := range members {
		members[i].Password += "-long-enough"
	}
	old, n := startOldDAV(t, members), startNode(t)
	for _, m := range members {
		n.grange("person", "create", m.Login, "--password-file",
			writeFile(t, filepath.Join(newDirectory(t), "p"), m.Password))
	}
	plan := writePlan(t, old.planEntry())
	n.grange("migrate", "plan", plan)
	n.incomplete([]string{"migrate", "verify", plan}, "member000: calendar 6f1c-agenda", "50% & more.txt")
	n.grange("migrate", "run", plan)
	n.grange("migrate", "verify", plan)
	old.checkMoved(t, n)

	m, calendar := members[1], "/member001/6f1c-agenda/"
	davRequest(t, m, "PUT", old.radicaleURL+calendar+"late.ics", davEvent("late", "Added at the old server"))
	davRequest(t, m, "DELETE", n.url("dav")+calendar+"member001-0@phone.ics", "")
	writeFile(t, filepath.Join(old.filesDir, m.Login, "late.txt"), "late")
	n.grange("migrate", "run", plan)
	davRequest(t, m, "GET", n.url("dav")+calendar+"late.ics", "", "Added at the old server")
	davRequest(t, m, "GET", n.url("dav")+"/files/member001-files/late.txt", "", "late")
	n.incomplete([]string{"migrate", "verify", plan}, "member001-0@phone.ics", "it was deleted here")
}
