package node

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"grange/internal/node/datadir"
)

func TestAnUnusedStoreIsSetAsideWholeAlsoAfterACrash(t *testing.T) {
	dir := t.TempDir()
	l := settings(t, dir)
	r := start(t, l)
	before, err := r.client(t, l).Status(t.Context())
	must(t, errors.Join(err, r.stop()))
	folder := filepath.Join(dir, datadir.ReplacedPrefix+"test")
	must(t, os.WriteFile(filepath.Join(dir, datadir.ReplaceMarkName), []byte(filepath.Base(folder)), 0o600))
	must(t, os.Mkdir(folder, 0o700))
	must(t, os.Rename(filepath.Join(dir, datadir.MetaName), filepath.Join(folder, datadir.MetaName)))
	// Here the power failed.

	after, err := start(t, l).client(t, l).Status(t.Context())
	if err != nil || after.Cluster == before.Cluster || after.Node == before.Node {
		t.Errorf("the new store: %+v, %v", after, err)
	}
	l = settings(t, folder)
	if old, err := start(t, l).client(t, l).Status(t.Context()); err != nil || old.Cluster != before.Cluster {
		t.Errorf("the old store: %+v, %v", old, err)
	}
}

func TestAStoreIsSetAsideWithItsFilesAndWithoutTheOperators(t *testing.T) {
	dir := t.TempDir()
	l := settings(t, dir)
	must(t, start(t, l).stop())
	const folder, notes = datadir.ReplacedPrefix + "test", "notes.txt"
	for name, content := range map[string]string{
		datadir.ReachabilityName: `{"version": 1}`, notes: "the router is in the cellar", datadir.ReplaceMarkName: folder,
	} {
		must(t, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600))
	}

	start(t, l)
	for _, name := range []string{notes, filepath.Join(folder, datadir.ReachabilityName)} {
		if _, err := os.Stat(filepath.Join(dir, name)); err != nil {
			t.Error(err)
		}
	}
}
