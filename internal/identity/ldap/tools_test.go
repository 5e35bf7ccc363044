//go:build accept

package ldap_test

import (
	"crypto/tls"
	"encoding/pem"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"grange/internal/identity/ldap"
)

// tools are those of OpenLDAP, speaking with a server.
type tools struct {
	t   *testing.T
	uri string
	env []string
}

// run gives what a tool prints, and its exit code, which is that of the result.
func (o *tools) run(name string, args ...string) (string, int) {
	o.t.Helper()
	c := exec.CommandContext(o.t.Context(), name, append([]string{"-x", "-H", o.uri}, args...)...)
	c.Env = append(os.Environ(), o.env...)
	out, err := c.CombinedOutput()
	if c.ProcessState == nil {
		o.t.Fatalf("%v; run scripts/test-deps", err)
	}
	return string(out), c.ProcessState.ExitCode()
}

// as are the arguments to sign in with.
func as(person, password string) []string { return []string{"-D", dnOf(person), "-w", password} }

func trusted(t *testing.T, c *tls.Config) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "ca.pem")
	text := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Certificates[0].Certificate[0]})
	if err := os.WriteFile(file, text, 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

func TestToolsOfOpenLDAP(t *testing.T) {
	own, _ := certificate(t)
	d := large(250, 10)
	env := []string{"LDAPTLS_CACERT=" + trusted(t, own), "LDAPCONF=/dev/null"}
	plain := &tools{t, "ldap://" + serve(t, ldap.Options{Directory: d, TLS: own}, nil).address, env}
	secure := &tools{t, "ldaps://" + serve(t, ldap.Options{Directory: d}, own).address, env}
	reader, ada := as("nextcloud", "reads"), as("ada", "lovelace")
	board := "cn=board,ou=groups," + base
	search := func(who []string, args ...string) []string {
		return append(append(slices.Clip(who), "-LLL", "-o", "ldif-wrap=no", "-b", base), args...)
	}
	for name, test := range map[string]struct {
		with *tools
		tool string
		args []string
		code int
		want []string
	}{
		"root": {plain, "ldapsearch", []string{"-LLL", "-b", "", "-s", "base", "+"}, 0, []string{"namingContexts: " + base}},
		"schema": {
			plain, "ldapsearch",
			[]string{"-LLL", "-o", "ldif-wrap=no", "-b", "cn=subschema", "-s", "base", "attributeTypes"},
			0,
			[]string{"NAME ( 'uid' 'userid' ) EQUALITY caseIgnoreMatch"},
		},
		"login": {
			plain, "ldapsearch", search(reader, "(&(objectClass=inetOrgPerson)(uid=ada))", "mail"), 0,
			[]string{"dn: " + dnOf("ada"), "mail: ada@example.org"},
		},
		"StartTLS": {
			plain, "ldapsearch", search(append(reader[:4:4], "-ZZ"), "(mail=ada@example.org)", "cn"), 0,
			[]string{"cn: Ada Lovelace"},
		},
		"LDAPS":     {secure, "ldapwhoami", ada, 0, []string{"dn:" + dnOf("ada")}},
		"who":       {plain, "ldapwhoami", ada, 0, []string{"dn:" + dnOf("ada")}},
		"nobody":    {plain, "ldapwhoami", nil, 0, []string{"anonymous"}},
		"password":  {plain, "ldapwhoami", as("ada", "byron"), 49, []string{"The name or the password is wrong."}},
		"anonymous": {plain, "ldapsearch", search(nil, "(uid=ada)"), 50, []string{"bind first"}},
		"member":    {plain, "ldapcompare", append(reader[:4:4], board, "member:"+dnOf("ada")), 6, []string{"TRUE"}},
		"no member": {plain, "ldapcompare", append(reader[:4:4], board, "member:"+dnOf("bob")), 5, []string{"FALSE"}},
		"size":      {plain, "ldapsearch", search(reader, "-z", "5", "(uid=*)", "1.1"), 4, []string{"Size limit exceeded"}},
		"delete":    {plain, "ldapdelete", append(ada[:4:4], dnOf("ada")), 53, []string{"cannot be changed through LDAP"}},
		"passwd":    {plain, "ldappasswd", append(ada[:4:4], "-s", "byron"), 1, []string{"cannot be changed through LDAP"}},
	} {
		out, code := test.with.run(test.tool, test.args...)
		if code != test.code {
			t.Errorf("%s: exit code %d, want %d:\n%s", name, code, test.code, out)
		}
		for _, want := range test.want {
			if !strings.Contains(out, want) {
				t.Errorf("%s: %q is missing in:\n%s", name, want, out)
			}
		}
	}
	for _, page := range []int{1, 100, 253, 1000} {
		out, code := plain.run("ldapsearch", search(reader, "-E", fmt.Sprintf("pr=%d/noprompt", page), "(uid=*)", "1.1")...)
		if n := strings.Count(out, "dn: uid="); code != 0 || n != 253 {
			t.Errorf("pages of %d give %d people, exit code %d", page, n, code)
		}
	}
}
