//go:build migration

package migration

import (
	"crypto/sha1"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/smtp"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/go-ldap/ldap/v3"
)

const (
	oldDirectoryBase   = "dc=example,dc=org"
	oldDirectoryRoot   = "cn=admin," + oldDirectoryBase
	oldDirectoryReader = "cn=wiki,ou=services," + oldDirectoryBase
	oldDirectoryBoard  = "cn=Conseil d'administration,ou=Group," + oldDirectoryBase
	oldDirectorySecret = "secret"
)

// oldDirectory is slapd with the members below ou=users, two groups, and the account of a connected program.
type oldDirectory struct {
	url, passwordFile string
	members           []member
	process           *process
}

func oldDirectoryDN(login string) string { return "uid=" + login + ",ou=users," + oldDirectoryBase }

func oldDirectoryUUID(i int) string { return fmt.Sprintf("5f0c7e1a-0000-1000-8000-%012d", i) }

func oldDirectoryHash(password string) string {
	sum := sha1.Sum([]byte(password + "salt"))
	return "{SSHA}" + base64.StdEncoding.EncodeToString(append(sum[:], "salt"...))
}

// startOldDirectory starts the server. moreEntries are in LDIF.
func startOldDirectory(t *testing.T, members []member, moreEntries ...string) *oldDirectory {
	var ldif strings.Builder
	fmt.Fprintf(&ldif, "dn: %s\nobjectClass: dcObject\nobjectClass: organization\ndc: example\no: x\n\n",
		oldDirectoryBase)
	for _, unit := range []string{"users", "Group", "services"} {
		fmt.Fprintf(&ldif, "dn: ou=%s,%s\nobjectClass: organizationalUnit\nou: %[1]s\n\n", unit, oldDirectoryBase)
	}
	everybody := "dn: cn=everybody,ou=Group," + oldDirectoryBase + "\nobjectClass: posixGroup\ncn: everybody\n" +
		"gidNumber: 2000\n"
	for i, m := range members {
		fmt.Fprintf(&ldif, "dn: %s\nobjectClass: inetOrgPerson\nobjectClass: posixAccount\nuid: %s\ncn:: %s\nsn: Nom\n"+
			"mail: %s\nuidNumber: %d\ngidNumber: 2000\nhomeDirectory: /srv/%[2]s\nentryUUID: %[6]s\nuserPassword: %s\n\n",
			oldDirectoryDN(m.Login), m.Login, base64.StdEncoding.EncodeToString([]byte(m.FullName)), m.address(), 10000+i,
			oldDirectoryUUID(i), oldDirectoryHash(m.Password))
		everybody += "memberUid: " + m.Login + "\n"
	}
	fmt.Fprintf(&ldif, "%s\ndn: %s\nobjectClass: groupOfNames\ncn: Conseil d'administration\nmember: %s\n\n",
		everybody, oldDirectoryBoard, oldDirectoryDN(members[0].Login))
	fmt.Fprintf(&ldif, "dn: %s\nobjectClass: organizationalRole\nobjectClass: simpleSecurityObject\ncn: wiki\n"+
		"userPassword: %s\n\n%s", oldDirectoryReader, oldDirectoryHash(oldDirectorySecret), strings.Join(moreEntries, "\n"))
	d := startSlapd(t, writeFile(t, filepath.Join(newDirectory(t), "content.ldif"), ldif.String()))
	d.members = members
	return d
}

// startSlapd loads an LDIF file. Only the rootdn can read passwords.
func startSlapd(t *testing.T, ldifPath string) *oldDirectory {
	dir, host := newDirectory(t), newHost()
	var config strings.Builder
	for _, schema := range []string{"core", "cosine", "inetorgperson", "nis", "misc"} {
		fmt.Fprintf(&config, "include %s/etc/ldap/schema/%s.schema\n", *oldServers, schema)
	}
	fmt.Fprintf(&config, "modulepath /usr/lib/ldap\nmoduleload back_mdb\nmoduleload argon2\ndatabase mdb\ndbnosync\n"+
		"suffix %q\nrootdn %q\nrootpw %s\ndirectory %s\naccess to attrs=userPassword by anonymous auth\n"+
		"access to * by users read\n", oldDirectoryBase, oldDirectoryRoot, oldDirectorySecret, dir)
	configPath := writeFile(t, filepath.Join(dir, "slapd.conf"), config.String())
	out, err := exec.CommandContext(t.Context(), "/usr/sbin/slapadd", "-f", configPath, "-l", ldifPath).CombinedOutput()
	if err != nil {
		t.Fatalf("slapadd: %v\n%s", err, out)
	}
	d := &oldDirectory{url: "ldap://" + host}
	d.passwordFile = writeFile(t, filepath.Join(dir, "secret"), oldDirectorySecret)
	server := exec.CommandContext(t.Context(), "/usr/sbin/slapd", "-d", "0", "-f", configPath, "-h", d.url)
	d.process = startServer(t, server, host+":389")
	return d
}

func (d *oldDirectory) planEntry() string { return d.planEntryAs(oldDirectoryRoot) }

func (d *oldDirectory) planEntryAs(bindDN string) string {
	return fmt.Sprintf("[[people]]\nurl = %q\nbind_dn = %q\npassword_file = %q\nbase = %q\nmail_domains = [%q]\n"+
		"readers = [{dn = %q}]\n", d.url, bindDN, d.passwordFile, oldDirectoryBase, mailDomain, oldDirectoryReader)
}

func directoryBind(t *testing.T, url, dn, password string) (*ldap.Conn, error) {
	t.Helper()
	conn, err := ldap.DialURL(url)
	must(t, err)
	t.Cleanup(func() { conn.Close() })
	return conn, conn.Bind(dn, password)
}

// checkMoved logs everybody in as a connected program does that keeps its old settings.
func (d *oldDirectory) checkMoved(t *testing.T, n *node) {
	url := "ldap://" + n.address("ldap")
	program, err := directoryBind(t, url, oldDirectoryReader, oldDirectorySecret)
	must(t, err)
	search := func(filter string) []*ldap.Entry {
		found, err := program.Search(&ldap.SearchRequest{
			BaseDN: "ou=users," + oldDirectoryBase, Scope: ldap.ScopeSingleLevel, Filter: filter,
			Attributes: []string{"*", "+"},
		})
		must(t, err)
		return found.Entries
	}
	for i, m := range d.members {
		found := search("(uid=" + m.Login + ")")
		if len(found) != 1 {
			t.Fatalf("%d entries for %s", len(found), m.Login)
		}
		got := []string{found[0].DN}
		for _, attribute := range []string{"entryUUID", "uid", "uidNumber", "gidNumber", "homeDirectory", "cn", "mail"} {
			got = append(got, found[0].GetAttributeValue(attribute))
		}
		want := []string{
			oldDirectoryDN(m.Login), oldDirectoryUUID(i), m.Login, fmt.Sprint(10000 + i), "2000", "/srv/" + m.Login,
			m.FullName, strings.ToLower(m.address()),
		}
		if !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
		conn, err := directoryBind(t, url, found[0].DN, m.Password)
		if err != nil {
			t.Errorf("%s binds with the old password: %v", m.Login, err)
		}
		conn.Close()
	}
	if board := search("(memberOf=" + oldDirectoryBoard + ")"); len(board) != 1 {
		t.Errorf("a filter by the old DN of a group finds %d people, want 1", len(board))
	}
}

func peopleDAVStatus(t *testing.T, n *node, login, password string) int {
	request, err := http.NewRequestWithContext(t.Context(), "PROPFIND", n.url("dav")+"/dav/", nil)
	must(t, err)
	request.SetBasicAuth(login, password)
	request.Header.Set("Depth", "0")
	response, err := http.DefaultClient.Do(request)
	must(t, err)
	response.Body.Close()
	return response.StatusCode
}

func TestPeopleMoveInFromSlapdAndOutAgain(t *testing.T) {
	t.Parallel()
	members := append(makeMembers(2), member{Login: "1st.Zoe", FullName: "Zoé", Password: "x"})
	locked := "dn: " + oldDirectoryDN("gone") + "\nobjectClass: account\nobjectClass: shadowAccount\nuid: gone\n" +
		"shadowExpire: 1\nuserPassword: " + oldDirectoryHash("gone") + "\n"
	old, n := startOldDirectory(t, members, locked), startNode(t, "--ldap-base", oldDirectoryBase)
	plan := writePlan(t, old.planEntry())
	n.grange("migrate", "plan", plan)
	n.incomplete([]string{"migrate", "verify", plan}, "person member000", "missing")
	n.grange("migrate", "run", plan)
	n.grange("migrate", "verify", plan)
	must(t, smtp.SendMail(n.address("smtp"), nil, "friend@far.example", []string{members[0].address()},
		[]byte("From: friend@far.example\r\nSubject: Before the first login\r\n\r\nHello\r\n")))

	root, err := directoryBind(t, old.url, oldDirectoryRoot, oldDirectorySecret)
	must(t, err)
	members[1].Password = "changed"
	change := ldap.NewModifyRequest(oldDirectoryDN(members[1].Login), nil)
	change.Replace("userPassword", []string{oldDirectoryHash(members[1].Password)})
	must(t, root.Modify(change))
	n.incomplete([]string{"migrate", "verify", plan}, "differs in: password")
	n.grange("migrate", "run", plan)
	for login, want := range map[string]int{"1ST.zoe": 207, "1st.zoe@" + mailDomain: 207, "gone": 401} {
		password := map[int]string{207: "x", 401: "gone"}[want]
		if got := peopleDAVStatus(t, n, login, password); got != want {
			t.Errorf("DAV as %s: %d, want %d", login, got, want)
		}
	}
	old.checkMoved(t, n)
	n.grange("migrate", "verify", plan)

	n.grange("mail", "address", "add", "info@"+mailDomain, "--forward", "office@far.example")
	exported := filepath.Join(newDirectory(t), "export")
	n.try("export", exported) // incomplete: the mail of those who have logged in is sealed
	elsewhere := startSlapd(t, filepath.Join(exported, "people.ldif"))
	if _, err := directoryBind(t, elsewhere.url, oldDirectoryDN(members[1].Login), members[1].Password); err != nil {
		t.Errorf("OpenLDAP refuses an exported password: %v", err)
	}
	if _, err := directoryBind(t, elsewhere.url, oldDirectoryDN("gone"), "gone"); err == nil {
		t.Error("OpenLDAP accepts the password of a suspended person")
	}
	second, again := startNode(t, "--ldap-base", oldDirectoryBase), filepath.Join(newDirectory(t), "export")
	second.grange("migrate", "run", filepath.Join(exported, "plan.toml"))
	second.grange("migrate", "verify", filepath.Join(exported, "plan.toml"))
	second.try("export", again)
	if first, next := peopleLDIFLines(t, exported), peopleLDIFLines(t, again); !slices.Equal(first, next) {
		t.Errorf("the second export differs:\n%s\n\n%s", strings.Join(first, "\n"), strings.Join(next, "\n"))
	}
	old.checkMoved(t, second)
}

// peopleLDIFLines leaves out the password of root1, who has one in each cluster.
func peopleLDIFLines(t *testing.T, exportDir string) (lines []string) {
	content, err := os.ReadFile(filepath.Join(exportDir, "people.ldif"))
	must(t, err)
	for entry := range strings.SplitSeq(string(content), "\n\n") {
		for line := range strings.SplitSeq(entry, "\n") {
			if !strings.HasPrefix(entry, "dn: uid=root1,") || !strings.HasPrefix(line, "userPassword") {
				lines = append(lines, line)
			}
		}
	}
	return lines
}

func TestPeopleWithoutReadableHashesBindToTheOldDirectoryOrGetALink(t *testing.T) {
	t.Parallel()
	members := makeMembers(2)
	old, n := startOldDirectory(t, members), startNode(t)
	entry := old.planEntryAs(oldDirectoryReader)
	n.incomplete([]string{"migrate", "run", writePlan(t, entry)}, "nobody has a userPassword")
	n.grange("migrate", "run", writePlan(t, entry, `missing_passwords = "bind"`))
	for _, password := range []string{"", "wrong", members[0].Password} {
		if got := peopleDAVStatus(t, n, members[0].Login, password); (got == 207) != (password == members[0].Password) {
			t.Errorf("the password %q: %d", password, got)
		}
	}
	old.process.kill()
	if _, err := directoryBind(t, "ldap://"+n.address("ldap"), oldDirectoryDN(members[0].Login),
		members[0].Password); err != nil {
		t.Errorf("a second login still needs the old directory: %v", err)
	}
	if got := peopleDAVStatus(t, n, members[1].Login, members[1].Password); got != 503 {
		t.Errorf("a first login while the old directory is down: %d, want 503", got)
	}

	list := writeFile(t, filepath.Join(newDirectory(t), "people.csv"),
		"login;email;groups\neve;eve@far.example;admins\nroot1;root@far.example;\nmute;;choir\n")
	plan := writePlan(t, fmt.Sprintf("[[people]]\ncsv = %q\nlink_days = 30\n", list))
	for range 2 {
		n.incomplete([]string{"migrate", "run", plan}, "group admins", "the name root1 is taken", "person mute: link")
	}
	if queue := n.grange("mail", "queue"); strings.Count(queue, "far.example") == 0 ||
		strings.Count(n.grange("journal"), "recovery link created") != 1 {
		t.Errorf("want one link, for eve; the queue has:\n%s", queue)
	}
	if strings.Contains(n.grange("group", "show", "admins"), "eve") {
		t.Error("a group of the source has made somebody an administrator unasked")
	}
}
