package node

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"grange/internal/cluster/block/disk"
	"grange/internal/node/datadir"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// editIdentity changes identity.json of a node that is down.
func editIdentity(t *testing.T, dir string, change func(*datadir.Identity)) {
	t.Helper()
	path := filepath.Join(dir, datadir.IdentityName)
	raw, err := os.ReadFile(path)
	must(t, err)
	var i datadir.Identity
	must(t, json.Unmarshal(raw, &i))
	change(&i)
	raw, err = json.Marshal(i)
	must(t, err)
	must(t, os.WriteFile(path, raw, 0o600))
}

// Each of these is a mount that failed, a restore that mixed two nodes up, or a downgrade. To begin anew in such a
// directory would bury what is left of the data.
func TestADirectoryThatIsNotThisNodesIsRefused(t *testing.T) {
	t.Parallel()
	cases := map[string]struct {
		spoil func(t *testing.T, dir, other string)
		want  string // part of the one line
	}{
		"a newer format": {func(t *testing.T, dir, _ string) {
			editIdentity(t, dir, func(i *datadir.Identity) { i.Format = 99 })
		}, "start it with the newer grange"},
		"a damaged identity": {func(t *testing.T, dir, _ string) {
			must(t, os.WriteFile(filepath.Join(dir, datadir.IdentityName), []byte("{"), 0o600))
		}, "damaged identity.json"},
		"no identity but data": {func(t *testing.T, dir, _ string) {
			must(t, os.Remove(filepath.Join(dir, datadir.IdentityName)))
		}, "holds data but no identity.json"},
		"somebody else's files": {func(t *testing.T, dir, _ string) {
			must(t, os.RemoveAll(dir))
			must(t, os.MkdirAll(dir, 0o700))
			must(t, os.WriteFile(filepath.Join(dir, "thesis.doc"), nil, 0o600))
		}, "thesis.doc"},
		"the key of another node": {func(t *testing.T, dir, other string) {
			must(t, os.Rename(filepath.Join(other, datadir.KeyName), filepath.Join(dir, datadir.KeyName)))
		}, "restore the key"},
		"no key": {func(t *testing.T, dir, _ string) {
			must(t, os.Remove(filepath.Join(dir, datadir.KeyName)))
		}, "no readable node-key"},
		"no metadata": {func(t *testing.T, dir, _ string) {
			must(t, os.RemoveAll(filepath.Join(dir, datadir.MetaName)))
		}, "lost its metadata"},
		"empty metadata": {func(t *testing.T, dir, _ string) {
			must(t, os.RemoveAll(filepath.Join(dir, datadir.MetaName)))
			must(t, os.Mkdir(filepath.Join(dir, datadir.MetaName), 0o700))
		}, "mount the disk that holds it"},
		"the metadata of another node": {func(t *testing.T, dir, other string) {
			must(t, os.RemoveAll(filepath.Join(dir, datadir.MetaName)))
			must(t, os.Rename(filepath.Join(other, datadir.MetaName), filepath.Join(dir, datadir.MetaName)))
		}, "mount the right disk"},
		"another cluster": {func(t *testing.T, dir, _ string) {
			editIdentity(t, dir, func(i *datadir.Identity) { i.Cluster = strings.Repeat("1", 32) })
		}, "belongs to cluster"},
		"no blocks": {func(t *testing.T, dir, _ string) {
			must(t, os.RemoveAll(filepath.Join(dir, datadir.BlocksName)))
		}, "mount it"},
		"empty blocks": {func(t *testing.T, dir, _ string) {
			must(t, os.RemoveAll(filepath.Join(dir, datadir.BlocksName)))
			must(t, os.Mkdir(filepath.Join(dir, datadir.BlocksName), 0o700))
		}, "mount it"},
		"the blocks of another node": {func(t *testing.T, dir, other string) {
			must(t, os.RemoveAll(filepath.Join(dir, datadir.BlocksName)))
			must(t, os.Rename(filepath.Join(other, datadir.BlocksName), filepath.Join(dir, datadir.BlocksName)))
		}, "belongs to node"},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			l, other := settings(t, t.TempDir()), settings(t, t.TempDir())
			must(t, start(t, l).stop())
			must(t, start(t, other).stop())
			tc.spoil(t, l.DataDir, other.DataDir)
			err := refused(t, l)
			if !strings.Contains(err.Error(), tc.want) {
				t.Errorf("got %v, want %q in it", err, tc.want)
			}
			again := refused(t, l)
			if again.Error() != err.Error() {
				t.Errorf("the refusal changed something: then %v, now %v", err, again)
			}
		})
	}
}

func TestADirectoryInUseIsRefused(t *testing.T) {
	l := settings(t, t.TempDir())
	start(t, l)
	err := refused(t, l)
	if e, ok := errors.AsType[*datadir.Error](err); !ok || !strings.Contains(e.Reason, "in use") {
		t.Errorf("got %v", err)
	}
	if _, err := datadir.OpenOffline(l.DataDir); !strings.Contains(err.Error(), "in use") {
		t.Errorf("inspect: got %v", err)
	}
}

// A power cut can come between any two files of the first start.
func TestAFirstStartThatWasCutShortIsTakenUpAgain(t *testing.T) {
	t.Parallel()
	cases := map[string]func(t *testing.T, dir string){
		"after the key": func(t *testing.T, dir string) {
			for _, name := range []string{datadir.IdentityName, datadir.MetaName, datadir.BlocksName} {
				must(t, os.RemoveAll(filepath.Join(dir, name)))
			}
		},
		"after the identity": func(t *testing.T, dir string) {
			editIdentity(t, dir, func(i *datadir.Identity) { i.Ready, i.Cluster, i.Disks = false, "", nil })
			must(t, os.RemoveAll(filepath.Join(dir, datadir.MetaName)))
			must(t, os.RemoveAll(filepath.Join(dir, datadir.BlocksName)))
		},
		"after the cluster was made": func(t *testing.T, dir string) {
			editIdentity(t, dir, func(i *datadir.Identity) { i.Ready, i.Cluster, i.Disks = false, "", nil })
			must(t, os.RemoveAll(filepath.Join(dir, datadir.BlocksName)))
		},
		"at the very end": func(t *testing.T, dir string) {
			editIdentity(t, dir, func(i *datadir.Identity) { i.Ready, i.Disks = false, nil })
		},
		"while a file was written": func(t *testing.T, dir string) {
			must(t, os.WriteFile(filepath.Join(dir, ".new-"+datadir.IdentityName+"-1"), []byte("{"), 0o600))
		},
	}
	for name, spoil := range cases {
		t.Run(name, func(t *testing.T) {
			l := settings(t, t.TempDir())
			must(t, start(t, l).stop())
			key, err := os.ReadFile(filepath.Join(l.DataDir, datadir.KeyName))
			must(t, err)
			spoil(t, l.DataDir)
			r := start(t, l)
			if buckets, err := r.client(t, l).Buckets(t.Context(), ""); err != nil || len(buckets) != 1 {
				t.Errorf("buckets: got %v, %v", buckets, err)
			}
			if again, err := os.ReadFile(filepath.Join(l.DataDir, datadir.KeyName)); err != nil || string(again) != string(key) {
				t.Errorf("the node has another key (%v)", err)
			}
			must(t, r.stop())
			must(t, start(t, l).stop())
		})
	}
}

func TestSeveralBlockDirectoriesAreAllMissed(t *testing.T) {
	dir := t.TempDir()
	one, two := filepath.Join(dir, "one"), filepath.Join(dir, "two")
	l := settings(t, filepath.Join(dir, "data"), "GRANGE_BLOCK_DIRS="+one+"=1GB,"+two)
	must(t, start(t, l).stop())
	must(t, os.Rename(two, two+".gone"))
	if err := refused(t, l); !isDiskError(err) || !strings.Contains(err.Error(), two) {
		t.Errorf("got %v", err)
	}
	must(t, os.RemoveAll(two))
	must(t, os.Rename(two+".gone", two))
	must(t, start(t, l).stop())
}

func isDiskError(err error) bool {
	_, ok := errors.AsType[*disk.DirError](err)
	return ok
}
