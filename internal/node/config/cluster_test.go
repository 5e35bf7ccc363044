package config

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"
)

// nodeWith makes the sources of a node that has a settings file and a copy of the cluster's values.
func nodeWith(t *testing.T, file string, values map[string]string, environ ...string) Sources {
	t.Helper()
	data, path := t.TempDir(), filepath.Join(t.TempDir(), "grange.toml")
	for name, content := range map[string][]byte{
		path: []byte(file), filepath.Join(data, ClusterCopyName): ClusterCopy{Values: values}.Encode(),
	} {
		if err := os.WriteFile(name, content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return Sources{File: path, Environ: append(environ, "GRANGE_DATA_DIR="+data), UID: 1}
}

func TestOwnSettingsGoBeforeTheClusters(t *testing.T) {
	s := nodeWith(t, "[console]\nname = \"file\"\n[web]\ncontact = \"file\"\ndomain = \"same.example\"\n",
		map[string]string{
			"console.name": "cluster", "web.contact": "cluster", "s3.region": "cluster", "web.domain": "same.example",
			"s3.root_domains": "a.example,b.example", "zone": "ignored", "of.a_newer_program": "ignored",
		}, "GRANGE_WEB_CONTACT=environment", "GRANGE_REGION=environment")
	s.Flags = pflag.NewFlagSet("", pflag.ContinueOnError)
	AddFlags(s.Flags)
	if err := s.Flags.Parse([]string{"--region", "flag"}); err != nil {
		t.Fatal(err)
	}
	l, err := Load(s)
	if err != nil {
		t.Fatal(err)
	}
	for path, want := range map[string][2]string{
		"console.name": {"file", "file"}, "web.contact": {"environment", "environment"}, "s3.region": {"flag", "flag"},
		"s3.root_domains": {"a.example,b.example", "cluster"}, "zone": {"home", "default"},
	} {
		setting, err := Lookup(path)
		if got := [2]string{l.Text(setting), string(l.Origin(path))}; err != nil || got != want {
			t.Errorf("%s: got %q, %v, want %q", path, got, err, want)
		}
	}
	var overridden []string
	for _, setting := range l.Overridden() {
		overridden = append(overridden, setting.Path)
	}
	if want := []string{"s3.region", "console.name", "web.contact"}; !slices.Equal(overridden, want) {
		t.Errorf("overridden: got %v, want %v", overridden, want)
	}
	const shown = "# from the file; the cluster has \"cluster\"\nname = \"file\"\n"
	if got := string(l.WriteTOMLWithOrigins()); !strings.Contains(got, shown) {
		t.Errorf("%q is not in\n%s", shown, got)
	}
}

func TestAValueThatTheClusterDropsIsTheDefaultAgain(t *testing.T) {
	l, err := Load(nodeWith(t, "", map[string]string{"web.listen": ":80", "cluster.share_key": "true"}))
	if err != nil {
		t.Fatal(err)
	}
	next, err := l.Reload(&ClusterCopy{})
	if err != nil || next.WebListen != Off || next.ShareKey || l.WebListen != ":80" {
		t.Fatalf("got %+v, %v", next, err)
	}
	if got := l.RestartNeeded(&next.Config); !slices.Equal(got, []string{"web.listen"}) {
		t.Errorf("a restart is needed for %v", got)
	}
}

func TestAGatewayTakesOnlyTheServicesThatItCanOffer(t *testing.T) {
	values := map[string]string{
		"web.listen": ":80", "web.tls_listen": ":443", "mail.smtp_listen": ":25", "sftp.listen": ":2222",
		"console.listen": ":3905", "dav.listen": ":3906", "dav.domain": "dav.example.org",
	}
	l, err := Load(nodeWith(t, "gateway = true\n", values))
	if err != nil || l.HasMail() || l.HasDAV() || l.WebTLSListen != ":443" {
		t.Errorf("got %+v, %v", l, err)
	}
}

func TestAConflictWithTheClustersValueSaysWhereThatComesFrom(t *testing.T) {
	values := map[string]string{"web.tls_listen": ":443", "console.domain": "example.org"}
	_, err := Load(nodeWith(t, "[web]\ntls_listen = \"off\"\n", values))
	if err == nil || !strings.Contains(err.Error(), "console.domain") || !strings.Contains(err.Error(), "the cluster's") {
		t.Errorf("got %v", err)
	}
}

func TestADamagedCopyIsRefusedByName(t *testing.T) {
	for _, content := range []string{"", "{", `{"version": 2}`, `{"version": 1, "values": {"alert.delay": "soon"}}`} {
		data := t.TempDir()
		if err := os.WriteFile(filepath.Join(data, ClusterCopyName), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		s := nodeWith(t, "", nil)
		s.Environ = []string{"GRANGE_DATA_DIR=" + data}
		_, err := Load(s)
		if err == nil || !strings.Contains(err.Error(), ClusterCopyName) && !strings.Contains(err.Error(), "alert.delay") {
			t.Errorf("%q: got %v", content, err)
		}
	}
}

func TestClusterWideSettingsExistAndSurviveTheirTextForm(t *testing.T) {
	defaults := Default(func(string) string { return "" }, 0)
	for _, path := range slices.Concat(clusterWide, withoutRestart) {
		s, err := Lookup(path)
		if err != nil || s.Path != path || strings.HasSuffix(path, "_file") {
			t.Errorf("%s cannot be cluster-wide: %v", path, err)
			continue
		}
		if got, err := s.Canonical(defaults.Text(s)); err != nil || got != defaults.Text(s) {
			t.Errorf("%s: got %q, %v, want %q", path, got, err, defaults.Text(s))
		}
	}
}

func TestAmendSetsAndRemovesSettingsWithAndWithoutASection(t *testing.T) {
	got, err := Amend([]byte("# ours\nzone = \"a\"\n[web]\nlisten = \":80\"\n[s3]\nlisten = \":1\"\n"), []Change{
		{"zone", `"b"`}, {"join", `"/token"`}, {"s3.listen", ""}, {"dav.domain", ""},
	})
	if want := "join = \"/token\"\n# ours\nzone = \"b\"\n[web]\nlisten = \":80\"\n[s3]\n"; err != nil || string(got) != want {
		t.Errorf("got %q, %v, want %q", got, err, want)
	}
}
