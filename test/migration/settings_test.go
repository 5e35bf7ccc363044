//go:build migration

package migration

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestAnExportCarriesTheStateOfPeople(t *testing.T) {
	old, dir := startNode(t), newDirectory(t)
	run := func(commands ...string) {
		for _, command := range commands {
			old.grange(strings.Fields(command)...)
		}
	}
	read := func(export, name string) string {
		content, err := os.ReadFile(filepath.Join(dir, export, name))
		must(t, err)
		return string(content)
	}
	run("mail domain add example.org", "person create lea", "person create sam", "person create tim", "person create eve",
		"list create garden@example.org", "list subscribe garden@example.org sam@example.org")
	must(t, os.MkdirAll(filepath.Join(dir, "lea", "Maildir", "cur"), 0o700))
	writeFile(t, filepath.Join(dir, "lea", "sieve", "mine.sieve"), "keep;")
	old.grange("migrate", "run", writePlan(t,
		"[[mail]]\nmaildir = '"+dir+"/{login}/Maildir'\nsieve = '"+dir+"/{login}/sieve'"))
	run("person suspend sam --reason unpaid", "person close lea", "person close eve", "person erase eve --yes",
		"person update tim --name tom", "mail stop tom", "mail allow add example.net", "person rules --quota 5GB")
	old.grange("export", filepath.Join(dir, "first"))

	// Only a member can set up 2FA, so the file gets a secret and an allow list beside the line about tom.
	settings := read("first", "settings.jsonl")
	last := settings[strings.LastIndex(settings, `{"owner":"person tom"`):]
	tom, _, _ := strings.Cut(last, `"setting"`)
	settings = strings.TrimSuffix(settings, last) +
		tom + `"setting":"allow-list","value":[{"kind":"domain","value":"example.com"}]}` + "\n" + last +
		tom + `"setting":"totp","value":{"secret":"JBSWY3DPEHPK3PXP","created":"2020-01-01T00:00:00Z"}}` + "\n"
	writeFile(t, filepath.Join(dir, "first", "settings.jsonl"), settings)

	next, plan := startNode(t), filepath.Join(dir, "first", "plan.toml")
	for _, step := range []string{"plan", "run", "run", "verify"} {
		next.grange("migrate", step, plan)
	}
	next.grange("export", filepath.Join(dir, "second"))
	if again := read("second", "settings.jsonl"); again != settings {
		t.Errorf("the second export has\n%s\nwant\n%s", again, settings)
	}
	suspended := next.grange("person", "show", "sam")
	next.grange("person", "reinstate", "sam")
	for want, got := range map[string]string{
		"unpaid":      suspended,
		"leaving":     next.grange("person", "show", "lea"),
		"sam@":        next.grange("list", "subscribers", "garden@example.org"),
		"tom":         next.grange("mail", "limits"),
		"4.7 GiB":     next.grange("person", "rules"),
		"example.net": settings,
		"keep;":       read("second", "mail/people/lea/sieve/mine.sieve"),
		"Share links": read("second", "left-out.txt"),
	} {
		if !strings.Contains(got, want) {
			t.Errorf("want %q in %s", want, got)
		}
	}
	for _, name := range []string{"tim", "eve"} {
		if _, err := next.try("person", "create", name); err == nil {
			t.Errorf("the name %s was given to somebody else", name)
		}
	}
	writeFile(t, filepath.Join(dir, "first", "settings.jsonl"), "{\n"+tom+`"setting":"totp","value":7}`)
	next.incomplete([]string{"migrate", "run", plan}, "line 1", "person tom: totp")
}
