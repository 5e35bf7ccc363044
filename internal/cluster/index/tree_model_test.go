package index

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/object"
)

// modelFile is a file with the texts of its versions, the newest first.
type modelFile struct {
	ID    object.NodeID
	Texts []string
}

// modelDeletion is what a deletion took, by the paths below the deleted one.
type modelDeletion map[string]modelFile

// treeModel is the obvious form of a tree: files by their paths, and copies in the trash.
type treeModel struct {
	treeWorld
	*rand.Rand
	files map[string]modelFile
	trash map[uint64]modelDeletion
	step  int
	done  map[string]int // commands that succeeded, by kind
}

func (m *treeModel) folderPath() (path string) {
	for range 1 + m.IntN(3) {
		path += []string{"a/", "a/", "b/", "/"}[m.IntN(4)]
	}
	return path
}

func (m *treeModel) filePath() string {
	name := []string{"a", "a0", "a."}[m.IntN(3)]
	if m.IntN(4) == 0 {
		return name
	}
	return m.folderPath() + name
}

func (m *treeModel) pathLike(other string) string {
	if strings.HasSuffix(other, "/") {
		return m.folderPath()
	}
	return m.filePath()
}

func isAtOrBelow(key, path string) bool {
	return key == path || strings.HasSuffix(path, "/") && strings.HasPrefix(key, path)
}

func (m *treeModel) at(path string) modelDeletion {
	found := modelDeletion{}
	for key, f := range m.files {
		if isAtOrBelow(key, path) {
			found[key[len(path):]] = f
		}
	}
	return found
}

func (m *treeModel) take(path string) modelDeletion {
	found := m.at(path)
	maps.DeleteFunc(m.files, func(key string, _ modelFile) bool { return isAtOrBelow(key, path) })
	return found
}

func (m *treeModel) place(path string, files modelDeletion) {
	for below, f := range files {
		m.files[path+below] = f
	}
}

func (m *treeModel) expect(kind string, want engine.Code, c Command) (Result, bool) {
	r := m.apply(c)
	if r.Code != want {
		m.t.Fatalf("step %d, %+v: got %s, want %s", m.step, c, r.Code, want)
	}
	if want == engine.OK {
		m.done[kind]++
	}
	return r, want == engine.OK
}

func (m *treeModel) change() {
	switch n := m.IntN(20); {
	case n < 8:
		key, text := m.filePath(), fmt.Sprint(m.step)
		made, was := m.put(key, text).Tree.FileID, m.files[key]
		if was.ID != 0 && made != was.ID {
			m.t.Fatalf("step %d: a new version of %q changed its id", m.step, key)
		}
		m.files[key] = modelFile{made, append([]string{text}, was.Texts...)}
	case n < 10:
		key := m.filePath()
		if seq := m.delete(key); len(m.at(key)) > 0 {
			m.trash[seq] = m.take(key)
		}
	case n < 11:
		path, want := m.folderPath(), engine.OK
		if len(m.at(path)) == 0 {
			want = engine.NotFound
		}
		if r, ok := m.expect("delete folder", want, object.DeleteFolder{Bucket: treeBucket, Path: path}); ok {
			m.trash[r.Version.Seq] = m.take(path)
		}
	case n < 14:
		m.move("move file", m.filePath())
	case n < 18:
		m.move("move folder", m.folderPath())
	default:
		m.undelete()
	}
}

func (m *treeModel) move(kind, from string) {
	to, want := m.pathLike(from), engine.OK
	switch {
	case isAtOrBelow(to, from) || isAtOrBelow(from, to):
		want = engine.Invalid
	case len(m.at(from)) == 0:
		want = engine.NotFound
	case len(m.at(to)) > 0:
		want = engine.PreconditionFailed
	}
	if _, ok := m.expect(kind, want, moveOf(from, to)); ok {
		m.place(to, m.take(from))
	}
}

func (m *treeModel) undelete() {
	all := m.treeWorld.trash()
	if len(all) == 0 {
		return
	}
	n := all[m.IntN(len(all))]
	to, want := []string{n.Path, m.pathLike(n.Path)}[m.IntN(2)], engine.OK
	if len(m.at(to)) > 0 {
		want = engine.PreconditionFailed
	}
	if _, ok := m.expect(fmt.Sprint("undelete, folder ", n.IsFolder), want, undeleteOf(n.Deleted.Seq, n.Path, to)); ok {
		m.place(to, m.trash[n.Deleted.Seq])
		delete(m.trash, n.Deleted.Seq)
	}
}

func (m *treeModel) compare() {
	t := m.t.(*testing.T)
	got := map[string]modelFile{}
	for _, e := range listAll(t, m.view(), object.ListQuery{Bucket: treeBucket, Max: 3}) {
		got[e.Key] = modelFile{ID: e.FileID}
		m.wantAt(e.FileID, e.Key)
	}
	for _, e := range checkVersionReads(m.treeWorld) {
		if f := got[e.Key]; !e.DeleteMarker && e.FileID == f.ID {
			got[e.Key] = modelFile{f.ID, append(f.Texts, e.ETag)}
		}
	}
	if diff := cmp.Diff(m.files, got); diff != "" {
		t.Errorf("files (-model +tree):\n%s", diff)
	}
	var deletions []uint64
	for _, n := range m.treeWorld.trash() {
		deletions = append(deletions, n.Deleted.Seq)
		if want := len(m.trash[n.Deleted.Seq]); n.IsFolder && n.Objects != int64(want) {
			t.Errorf("the trash has %+v, want %d files", n, want)
		}
	}
	slices.Reverse(deletions)
	if want := slices.Sorted(maps.Keys(m.trash)); !slices.Equal(deletions, want) {
		t.Errorf("deletions: got %v, want %v", deletions, want)
	}
	checkState(t, m.db)
}

// checkVersionReads lists all versions, and compares each with what is read by its id and as the latest.
func checkVersionReads(w treeWorld) []object.ListEntry {
	all := w.versions()
	var current int64
	for i, e := range all {
		if e.Latest != (i == 0 || all[i-1].Key < e.Key) {
			w.t.Errorf("entry %d, %+v, follows %+v", i, e, all[max(0, i-1)])
		}
		v, err := w.view().ByID(treeBucket, e.Key, e.ID)
		if v.ETag != e.ETag || v.Latest != e.Latest || v.DeleteMarker != e.DeleteMarker {
			w.t.Errorf("listed %+v, read %+v, %v", e, v, err)
		}
		if p, err := w.view().Payload(v); !v.DeleteMarker && string(p.Inline) != v.ETag {
			w.t.Errorf("%+v has the content %q, %v", v, p.Inline, err)
		}
		if v, err := w.view().Latest(treeBucket, e.Key); e.Latest && (v.ETag != e.ETag || (err != nil) != e.DeleteMarker) {
			w.t.Errorf("listed %+v, the latest is %+v, %v", e, v, err)
		}
		if e.Latest && !e.DeleteMarker {
			current++
		}
	}
	if stats, _ := w.view().Stats(treeBucket); stats.Objects != current || w.folder("").Objects != current {
		w.t.Errorf("%d current versions are listed; the counts are %+v and %+v", current, stats, w.folder(""))
	}
	return all
}

func newTreeModel(t *testing.T, seed uint64) *treeModel {
	return &treeModel{
		treeWorld: newTreeWorld(t), Rand: rand.New(rand.NewPCG(seed, 0)), files: map[string]modelFile{},
		trash: map[uint64]modelDeletion{}, done: map[string]int{},
	}
}

func eachTreeSeed(t *testing.T, run func(*testing.T, *treeModel)) {
	seeds := []uint64{1, 2, 3}
	if *modelSeed != 0 {
		seeds = []uint64{*modelSeed}
	}
	for _, seed := range seeds {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			run(t, newTreeModel(t, seed))
		})
	}
}

func TestTreeBehavesLikeItsModel(t *testing.T) {
	eachTreeSeed(t, func(t *testing.T, m *treeModel) {
		for ; m.step < *modelSteps && !t.Failed(); m.step++ {
			m.change()
			if m.step%50 == 0 {
				m.compare()
			}
		}
		m.compare()
		if len(m.done) != 5 {
			t.Errorf("only these commands succeeded: %v", m.done)
		}
		checkBackup(m.treeWorld)
		checkPurge(m.treeWorld)
	})
}

// The model has no answer to these commands. What must hold is that the tree stays consistent, and can be emptied.
func TestTreeStaysConsistentUnderAllOfS3(t *testing.T) {
	eachTreeSeed(t, func(t *testing.T, m *treeModel) {
		for ; m.step < *modelSteps && !t.Failed(); m.step++ {
			before := dump(t, m.db)
			c := m.anyCommand()
			if r := m.apply(c); r.Code != engine.OK && !slices.Equal(before, dump(t, m.db)) {
				t.Fatalf("step %d: %+v was refused with %s, and changed rows", m.step, c, r.Code)
			}
			if m.step%20 == 0 {
				checkState(t, m.db)
				checkVersionReads(m.treeWorld)
			}
		}
		checkBackup(m.treeWorld)
		checkPurge(m.treeWorld)
	})
}

func (m *treeModel) anyCommand() Command {
	path := []string{m.filePath(), m.filePath(), m.folderPath()}[m.IntN(3)]
	page, _ := m.view().ListVersions(object.VersionsQuery{Bucket: treeBucket, KeyMarker: path, Max: 3})
	deleted, _ := m.view().Trash(object.TrashQuery{Bucket: treeBucket, Max: 20})
	switch n := m.IntN(40); {
	case n < 1:
		mode := []engine.Versioning{engine.Enabled, engine.Enabled, engine.Suspended}[m.IntN(3)]
		return object.SetVersioning{Bucket: treeBucket, Mode: mode}
	case n < 8 && len(page.Entries) > 0:
		e := page.Entries[m.IntN(len(page.Entries))]
		return object.Delete{Bucket: treeBucket, Key: e.Key, VersionID: &e.ID}
	case n < 11 && len(deleted) > 0:
		d := deleted[m.IntN(len(deleted))]
		return undeleteOf(d.Deleted.Seq, d.Path, []string{d.Path, m.pathLike(d.Path)}[m.IntN(2)])
	case n < 15:
		return object.Delete{Bucket: treeBucket, Key: path, SetAside: m.IntN(2) == 0}
	case n < 17:
		return object.DeleteFolder{Bucket: treeBucket, Path: m.folderPath()}
	case n < 28:
		return object.Move{Bucket: treeBucket, From: path, To: m.pathLike(path), Replace: m.IntN(2) == 0}
	default:
		return textPut(path, fmt.Sprint(m.step))
	}
}

// checkBackup exports a tree, imports it twice into another replica, and compares what can be read.
func checkBackup(from treeWorld) {
	t, to := from.t, treeWorld{newWorld(from.t)}
	state, _ := from.view().State(treeBucket)
	to.mustOK(object.BeginImport{
		Bucket: treeBucket, LastSeq: state.Seq, Rules: state.BucketRules, LastNumber: state.Tree.LastNumber,
	})
	folders, _ := from.view().ExportFolders(object.FolderExportQuery{Bucket: treeBucket, Max: object.ListMax})
	importFolders := object.ImportFolders{Bucket: treeBucket}
	for _, f := range folders {
		importFolders.Rows = append(importFolders.Rows, f.Row)
	}
	lacksParent := func(r Result) bool { return r.Code == engine.NotFound }
	for round := 0; slices.ContainsFunc(to.mustOK(importFolders).Results, lacksParent); round++ {
		if round > len(folders) {
			t.Fatal("some folders never get their parents")
		}
	}
	for q := (object.ExportQuery{Bucket: treeBucket, Limit: 3, Content: true}); ; {
		page, err := from.view().Export(q)
		if err != nil {
			t.Fatal(err)
		}
		all := object.Import{Bucket: treeBucket}
		for _, e := range page.Versions {
			v, _ := e.Version(treeBucket)
			payload, _ := object.DecodePayload(e.Payload)
			all.Versions = append(all.Versions, object.Imported{Version: v, Payload: payload})
			q.Key, q.Seq = e.Key, e.Seq
		}
		to.mustOK(all)
		to.mustOK(all)
		if !page.More {
			break
		}
	}
	checkState(t, to.db)
	if diff := cmp.Diff(from.versions(), checkVersionReads(to)); diff != "" {
		t.Errorf("versions (-backed up +restored):\n%s", diff)
	}
	nodes := func(w treeWorld) map[object.NodeID]string {
		all := map[object.NodeID]string{}
		for _, n := range w.trash() {
			all[n.ID] = "deleted " + n.Path
		}
		for _, e := range w.versions() {
			folder := w.folder(e.Key[:strings.LastIndexByte(e.Key, '/')+1])
			all[folder.ID] = folder.Path
		}
		return all
	}
	if diff := cmp.Diff(nodes(from), nodes(to)); diff != "" {
		t.Errorf("folders and trash (-backed up +restored):\n%s", diff)
	}
}

// checkPurge deletes each page of versions as it is listed, as S3 clients empty a bucket. One pass must be enough.
func checkPurge(w treeWorld) {
	for q := (object.VersionsQuery{Bucket: treeBucket, Max: 3}); ; {
		page, err := w.view().ListVersions(q)
		if err != nil {
			w.t.Fatal(err)
		}
		all := object.DeleteMany{Bucket: treeBucket}
		for _, e := range page.Entries {
			all.Deletes = append(all.Deletes, object.Delete{Key: e.Key, VersionID: &e.ID})
		}
		w.mustOK(all)
		if !page.Truncated {
			break
		}
		q.KeyMarker, q.VersionMarker = page.NextKey, page.NextVersion
	}
	w.wantVersions("")
	checkState(w.t, w.db)
	w.mustOK(SealBucket{treeBucket})
	for _, table := range "HVNDFT" {
		if rows := tableRows(w.t, w.db, byte(table)); len(rows) > 0 {
			w.t.Errorf("table %c keeps %d rows", table, len(rows))
		}
	}
}
