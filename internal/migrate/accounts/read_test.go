package accounts

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"grange/internal/identity/password"
	"grange/internal/migrate"
)

// describe reads a source, and returns a line for each finding and each person.
func describe(t *testing.T, c Config) (lines []string, _ error) {
	t.Helper()
	built, err := New(c, "")
	if err != nil {
		return nil, err
	}
	s := built.(*source)
	report := migrate.NewReport(func(f migrate.Finding) { lines = append(lines, fmt.Sprint(f.Severity, ": ", f.Item)) })
	d, err := s.read(t.Context(), report)
	if err != nil {
		return nil, err
	}
	s.assignNames(d, report)
	for _, a := range d.accounts {
		scheme, _ := password.SplitScheme(a.PasswordHash)
		lines = append(lines, fmt.Sprintf("%s %q %v %v %s locked=%t", a.Name, a.Title, a.addresses, groupNames(a.groups),
			scheme, a.Locked))
	}
	return lines, nil
}

func tempFile(t *testing.T, content string) string {
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestSourcesAreRead(t *testing.T) {
	bottin := "dn: cn=ada,ou=users,dc=example\nobjectclass: inetOrgPerson\ndisplayname: Ada L\n" +
		"userpassword: {ssha}qUqP5cyxm6YcTAhz05Hph5gvu9NzYWx0\n\n" +
		"dn: cn=Some Supplier,ou=contacts,dc=example\r\nobjectclass: inetOrgPerson\r\n"
	former := tempFile(t, "login;name\nada;Ada L\n\nAnciens membres;\nbob;Bob B\n")
	for name, c := range map[string]struct {
		config Config
		want   []string
	}{
		"YunoHost, with groups in a circle": {Config{LDIF: "testdata/yunohost.ldif"}, []string{
			"omitted: cn=mail.main,ou=permission,dc=yunohost,dc=org", "omitted: attribute telephoneNumber",
			"notice: person 4bob", "notice: group Équipe web",
			`ada "Ada Léonie" [ada@example.org countess@example.org] [all_users equipe-web] CRYPT locked=false`,
			`u4bob "Bob" [] [all_users equipe-web] CRYPT locked=true`,
		}},
		"the plan settles all findings": {Config{
			LDIF: "testdata/yunohost.ldif", Exclude: []string{"ou=Permission,dc=yunohost,dc=org", "ada", "all_users"},
			IgnoreAttributes: []string{"telephonenumber"}, Rename: map[string]string{"4bob": "bob", "équipe web": "web"},
		}, []string{`bob "Bob" [] [web] CRYPT locked=true`}},
		"login names in cn": {Config{LDIF: tempFile(t, bottin)}, []string{
			"omitted: cn=Some Supplier,ou=contacts,dc=example", `ada "Ada L" [] [] SSHA locked=false`,
		}},
		"a table": {Config{CSV: "testdata/people.csv"}, []string{
			`ada "Ada Lovelace" [ada@example.org] [bureau chorale] SHA locked=false`,
			`zoe.m "Zoé Martin" [zoe@far.example] [chorale]  locked=false`,
			`bob "Robert Noël" [bob@example.org] [] PBKDF2-SHA256 locked=true`,
		}},
		"former members get no account": {Config{CSV: former}, []string{
			"notice: line 4", "omitted: line 5", `ada "Ada L" [] []  locked=false`,
		}},
	} {
		got, err := describe(t, c.config)
		if diff := cmp.Diff(c.want, got); err != nil || diff != "" {
			t.Errorf("%s: %v (-want +got):\n%s", name, err, diff)
		}
	}
}

func TestUnusableLDIFIsRefusedWithoutQuotingIt(t *testing.T) {
	const ada = "dn: uid=ada,dc=example\nobjectClass: person\n"
	for content, cause := range map[string]string{
		"":                                       "no people",
		ada:                                      "nobody has a userPassword",
		ada + "hunter2\n":                        "line 3: this is not LDIF",
		ada + "userPassword:: hunter2\n":         "line 3: the value of userPassword is not base64",
		ada + "userPassword:< file:///hunter2\n": "in another file",
		ada + "cn: Zo\xe9\n":                     "line 3: not UTF-8",
		ada + ada:                                "line 3: an empty line is missing",
		ada + "changetype: delete\n":             "changes to a directory",
		ada + "\nresult: 4 Size limit exceeded":  "ended early",
	} {
		_, err := describe(t, Config{LDIF: tempFile(t, content)})
		if err == nil || !strings.Contains(err.Error(), cause) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%q: got %v, want %q", content, err, cause)
		}
	}
}

func TestStoredPasswordsKeepTheirMeaning(t *testing.T) {
	const md5crypt = "$1$abcdefgh$AD43upXT.cWhfQElxOSVK1"
	hasher := password.NewHasher(0)
	for value, want := range map[string]struct {
		password       string // that logs in
		locked, failed bool
	}{
		"!bang":                            {password: "!bang"},
		"{PLAIN}secret":                    {password: "secret"},
		md5crypt:                           {password: "été1"},
		"!{CRYPT}" + md5crypt:              {password: "été1", locked: true},
		lockedHash("{CRYPT}" + md5crypt):   {password: "été1", locked: true},
		"{CRYPT}*":                         {},
		"{CRYPT}!":                         {locked: true},
		"{SASL}ada@EXAMPLE.ORG":            {failed: true},
		"{SSHA}damaged":                    {failed: true},
		"$9$salt$AD43upXT.cWhfQElxOSVK1AA": {failed: true},
	} {
		got, err := readPassword(value, "ada", true)
		if (err != nil) != want.failed || got.locked != want.locked || (got.hash == "") != (want.password == "") {
			t.Errorf("%s: got %+v, %v; want %+v", value, got, err, want)
		}
		if hash, err := password.ParseHash(got.hash); err == nil {
			if ok, err := hasher.VerifyImported(t.Context(), hash, want.password); !ok || got.hash[0] != '{' {
				t.Errorf("%s became %s, which does not accept %q: %v", value, got.hash, want.password, err)
			}
		}
	}
}

func FuzzLDIF(f *testing.F) {
	sample, err := os.ReadFile("testdata/yunohost.ldif")
	if err != nil {
		f.Fatal(err)
	}
	f.Add(sample)
	f.Add([]byte(" <a value: that needs base64\n"))
	f.Fuzz(func(t *testing.T, raw []byte) {
		if entries, err := parseLDIF(raw, attributeFilter{}); err == nil {
			s, report := new(source), migrate.NewReport(func(migrate.Finding) {})
			s.assignNames(s.interpret(entries, report), report)
		}
		var w ldifWriter
		w.begin("cn=x")
		w.add("description", string(raw))
		entries, err := parseLDIF(w.Bytes(), attributeFilter{})
		if err != nil || len(entries) != 1 || strings.Join(entries[0].values["description"], "") != string(raw) {
			t.Errorf("%q does not read back: %v", raw, err)
		}
	})
}
