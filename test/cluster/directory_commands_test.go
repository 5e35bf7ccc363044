//go:build cluster

package cluster

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"grange/test/cluster/fleet"
	"grange/test/geonet/wan"
)

// startSingleSite starts one node, for what needs no failover.
func startSingleSite(t *testing.T) *appSite {
	c := &appCluster{t: t, dir: publicTempDir(t)}
	c.Fleet = start(t, fleet.Config{Network: wan.Config{Hosts: 1}})
	s := &appSite{Node: c.Nodes[0], cluster: c, dir: c.dir}
	c.sites = []*appSite{s}
	t.Cleanup(s.kill)
	return s
}

// inDirectory runs a shell script under "grange run NAME --dir data".
func (s *appSite) inDirectory(name, script string) (string, error) {
	return s.run(nil, directoryCommand(s, name, nil, "sh", "-ec", script)...)
}

func wantOutput(t *testing.T, want string) func(string, error) {
	return func(output string, err error) {
		t.Helper()
		if got := fmt.Sprint(output, err); !strings.Contains(got, want) {
			t.Fatalf("got %q, want %q", got, want)
		}
	}
}

// Follows docs/apps/directories.md.
func TestDirectoryIsImportedExportedAndRestored(t *testing.T) {
	sideBySide(t, lightLoad)
	s := startSingleSite(t)
	_, err := s.run(nil, "sh", "-ec", `mkdir -p data/sub out; seq 900000 >data/sub/large; echo one >data/note
		ln -s note data/link; chown -hR nobody: data out; echo passphrase-for-a-test >passphrase`)
	must(t, err)
	data := filepath.Join(s.dir, "data")
	wantOutput(t, fmt.Sprintf(`"grange run pad --user nobody --dir %s -- cp -a %[1]s.old/. %[1]s"`, data))(
		s.inDirectory("pad", "true"))
	must(t, os.Rename(data, data+".old"))
	wantOutput(t, "imported<nil>")(s.inDirectory("pad", `cp -a data.old/. "$GRANGE_RUN_DIR"; echo imported`))

	target, passphrase := filepath.Join(s.dir, "backup"), "--passphrase-file="+filepath.Join(s.dir, "passphrase")
	s.grange("backup", "init", target, passphrase)
	s.grange("backup", target, passphrase)
	wantOutput(t, "two<nil>")(s.inDirectory("pad", `rm -r data/sub; echo two >data/note; cat data/link`))

	s.grange("account", "create", "app:pad-old")
	s.grange("restore", target, "--bucket", "app-pad", "--as", "app-pad-old", "--account", "app:pad-old", passphrase)
	wantOutput(t, "same<nil>")(s.inDirectory("pad-old", `cp -a data/. out; diff -r data.old out; echo same`))
	wantOutput(t, "same<nil>")(s.inDirectory("pad",
		`find data -mindepth 1 -delete; cp -a out/. data; diff -r data.old data; echo same`))

	s.grange("lease", "snapshot", "create", "pad", "whole")
	wantOutput(t, "gone<nil>")(s.inDirectory("pad", `rm -r data/sub; echo gone`))
	s.grange("lease", "snapshot", "revert", "pad", "whole")
	wantOutput(t, "same<nil>")(s.inDirectory("pad", `diff -r data.old data; echo same`))
	wantOutput(t, "before-revert-")(s.Grange(t.Context(), "lease", "snapshot", "list", "pad"))
	wantOutput(t, "add --dir")(s.run(nil, binary, "run", "pad", "--", "true"))

	s.grange("bucket", "quota", "app-pad-old", "--size", "1MiB")
	wantOutput(t, "No space left")(s.inDirectory("pad-old", `head -c 1000 /dev/zero 2>&1 >>data/note || true`))
	wantOutput(t, "three<nil>")(s.inDirectory("pad-old", `rm -r data/sub; echo three >data/note; cat data/link`))
	s.grange("lease", "remove", "pad-old", "--delete-data")

	wantOutput(t, "gone<nil>")(s.inDirectory("pad", `rm -r data/sub; echo gone`))
	s.grange("lease", "remove", "pad", "--delete-data")
	s.grange("restore", target, "--bucket", "app-pad", passphrase)
	wantOutput(t, "same<nil>")(s.inDirectory("pad", `diff -r data.old data; echo same`))
}
