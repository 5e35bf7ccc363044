package index

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/object"
	"grange/internal/lib/id"
)

const treeBucket = id.Bucket(1)

// treeWorld is a world with one versioned tree. A version's content is its ETag.
type treeWorld struct{ *world }

func newTreeWorld(t testing.TB, keys ...string) treeWorld {
	w := treeWorld{newWorld(t)}
	w.mustOK(object.SetVersioning{Bucket: treeBucket, Mode: engine.Enabled})
	w.mustOK(object.ConvertToTree{Bucket: treeBucket})
	for _, key := range keys {
		w.put(key, key)
	}
	t.Cleanup(func() { checkState(t, w.db) })
	return w
}

func textPut(key, text string) object.Put {
	return object.Put{
		Version: object.Version{Bucket: treeBucket, Key: key, Size: int64(len(text)), ETag: text},
		Payload: object.Payload{Inline: []byte(text)},
	}
}

func (w treeWorld) put(key, text string) object.Version { return w.mustOK(textPut(key, text)).Version }

func (w treeWorld) delete(key string) uint64 {
	return w.mustOK(object.Delete{Bucket: treeBucket, Key: key}).Version.Seq
}

func (w treeWorld) deleteFolder(path string) uint64 {
	return w.mustOK(object.DeleteFolder{Bucket: treeBucket, Path: path}).Version.Seq
}

func moveOf(from, to string) object.Move { return object.Move{Bucket: treeBucket, From: from, To: to} }

func undeleteOf(deletion uint64, from, to string) object.Undelete {
	return object.Undelete{Bucket: treeBucket, Deletion: deletion, From: from, To: to}
}

func (w treeWorld) wantCode(want engine.Code, c Command) {
	w.t.Helper()
	before := dump(w.t, w.db)
	if got := w.apply(c).Code; got != want || !slices.Equal(before, dump(w.t, w.db)) {
		w.t.Errorf("%+v: got %s, want %s and no change", c, got, want)
	}
}

func (w treeWorld) versions() []object.ListEntry {
	return listAllVersions(w.t.(*testing.T), w.view(), object.VersionsQuery{Bucket: treeBucket, Max: 2})
}

// wantVersions compares the listing of versions: "KEY=TEXT" for the latest, with "~" for others, "-" for a marker.
func (w treeWorld) wantVersions(want string) {
	w.t.Helper()
	var got []string
	for _, e := range w.versions() {
		sign, text := "~", e.ETag
		if e.Latest {
			sign = "="
		}
		if e.DeleteMarker {
			text = "-"
		}
		got = append(got, e.Key+sign+text)
	}
	if strings.Join(got, " ") != want {
		w.t.Errorf("versions: got %q, want %q", strings.Join(got, " "), want)
	}
}

func (w treeWorld) trash() (all []object.Node) {
	for after := uint64(0); ; after = all[len(all)-1].Deleted.Seq {
		page, err := w.view().Trash(object.TrashQuery{Bucket: treeBucket, After: after, Max: 2})
		if err != nil {
			w.t.Fatal(err)
		}
		if len(page) == 0 {
			return all
		}
		all = append(all, page...)
	}
}

func (w treeWorld) wantTrash(want ...string) {
	w.t.Helper()
	var got []string
	for _, n := range w.trash() {
		got = append(got, n.Path)
	}
	if !slices.Equal(got, want) {
		w.t.Errorf("trash: got %q, want %q", got, want)
	}
}

func (w treeWorld) folder(path string) object.Node {
	found, err := w.view().Folder(treeBucket, path)
	if err != nil {
		w.t.Fatal(err)
	}
	return append(found, object.Node{})[0]
}

// where is the path of a node, with "deleted " before it if it is in the trash, or "gone".
func (w treeWorld) where(node object.NodeID) string {
	switch found, err := w.view().Nodes(treeBucket, []object.NodeID{node}); {
	case err != nil:
		return err.Error()
	case len(found) == 0:
		return "gone"
	case found[0].Deleted != nil:
		return "deleted " + found[0].Path
	case !found[0].IsPresent(time.Time{}):
		return "empty"
	default:
		return found[0].Path
	}
}

func (w treeWorld) wantAt(node object.NodeID, want string) {
	w.t.Helper()
	if got := w.where(node); got != want {
		w.t.Errorf("node %d: got %q, want %q", node, got, want)
	}
}

func TestMovedFileKeepsItsIDAndVersionsAndANamesakeInheritsNothing(t *testing.T) {
	w := newTreeWorld(t)
	file := w.put("draft", "1").Tree.FileID
	w.put("draft", "2")
	earlier := w.put("a/final", "x").Tree.FileID
	w.delete("a/final")
	w.mustOK(moveOf("draft", "a/final"))
	namesake := w.put("draft", "3").Tree.FileID
	w.wantVersions("a/final=2 a/final~1 a/final~- a/final~x draft=3")
	w.wantAt(file, "a/final")
	w.wantAt(namesake, "draft")
	w.wantAt(earlier, "deleted a/final")
	w.wantTrash("a/final")
}

func TestFileThatReplacesAnotherBecomesItsNextVersion(t *testing.T) {
	w := newTreeWorld(t)
	document, temporary := w.put("doc", "old").Tree.FileID, w.put("tmp", "new").Tree.FileID
	move := moveOf("tmp", "doc")
	w.wantCode(engine.PreconditionFailed, move)
	move.Replace = true
	w.mustOK(move)
	w.wantVersions("doc=new doc~old")
	w.wantAt(document, "doc")
	w.wantAt(temporary, "gone")
}

func TestFileThatAnEditorSetsAsideGoesOnInWhatItSaves(t *testing.T) {
	w, began := newTreeWorld(t), time.UnixMilli(1e12)
	file := w.put("doc", "1").Tree.FileID
	setAside := object.Delete{Bucket: treeBucket, Key: "doc", Modified: began, SetAside: true}
	put, move := textPut("doc", "2"), moveOf("tmp", "doc")
	put.Version.Modified, move.Stamp.Time = began.Add(time.Minute), began.Add(time.Minute)
	for _, save := range []Command{put, move} {
		w.put("tmp", "3")
		w.mustOK(setAside)
		w.mustOK(save)
		w.wantAt(file, "doc")
	}
	w.mustOK(setAside)
	put.Version.Modified = began.Add(object.SetAsideLasts)
	w.mustOK(put)
	w.wantAt(file, "deleted doc")
}

func TestRestoredFolderIsAsItWasDeleted(t *testing.T) {
	w := newTreeWorld(t, "p/passport", "p/route")
	folder := w.folder("p/").ID
	passport := w.delete("p/passport")
	deletion := w.deleteFolder("p/")
	w.wantAt(folder, "deleted p/")
	w.put("p/route", "later")
	w.wantVersions("p/passport=- p/passport~p/passport p/route=later p/route~- p/route~p/route")
	w.wantTrash("p/", "p/passport")
	w.wantCode(engine.PreconditionFailed, undeleteOf(deletion, "p/", "p/"))
	w.wantCode(engine.NotFound, undeleteOf(deletion, "x/", "q/"))
	w.mustOK(undeleteOf(deletion, "p/", "q/"))
	w.wantVersions("p/route=later q/passport=- q/passport~p/passport q/route=p/route")
	w.wantAt(folder, "q/")
	w.mustOK(undeleteOf(passport, "q/passport", "q/passport"))
	w.wantVersions("p/route=later q/passport=p/passport q/route=p/route")
	w.wantTrash()
}

func TestFolderThatIsEmptiedAndFilledAgainIsAnother(t *testing.T) {
	w := newTreeWorld(t, "a/one")
	folder := w.folder("a/").ID
	w.mustOK(undeleteOf(w.delete("a/one"), "a/one", "a/one"))
	w.mustOK(moveOf("a/one", "a/two"))
	w.wantAt(folder, "a/")
	w.delete("a/two")
	w.put("a/two", "new")
	w.wantAt(folder, "gone")
}

func TestS3UndeletesOneFileOfADeletedFolder(t *testing.T) {
	w := newTreeWorld(t, "a/one", "a/two")
	before := w.versions()
	w.deleteFolder("a/")
	w.mustOK(object.Delete{Bucket: treeBucket, Key: "a/one", VersionID: &w.versions()[0].ID})
	w.wantVersions("a/one=a/one a/two=- a/two~a/two")
	if got := w.versions()[0]; got.ID != before[0].ID || got.FileID != before[0].FileID {
		t.Errorf("got %+v, want the ids of %+v", got, before[0])
	}
}

func TestLifecycleRulesEmptyADeletedFolder(t *testing.T) {
	w := newTreeWorld(t, "a/early", "a/late")
	early := w.delete("a/early")
	w.deleteFolder("a/")
	w.put("a/early", "new")
	lives, _ := w.view().Lives(object.LivesQuery{Bucket: treeBucket, Limit: 10})
	newest := map[string]uint64{}
	expire := object.Expire{Bucket: treeBucket}
	for _, l := range lives.Lives {
		if newest[l.Key] == 0 {
			newest[l.Key] = l.Seq
			continue
		}
		expire.Expiries = append(expire.Expiries,
			object.Expiry{Key: l.Key, Seq: l.Seq, Kind: object.ExpireNoncurrent, Newest: newest[l.Key]})
	}
	if r := w.mustOK(expire); expire.Expiries[0].Seq != early || r.Results[0].Code != engine.PreconditionFailed {
		t.Errorf("the marker of a file that still has a version: %s", r.Results[0].Code)
	}
	w.mustOK(expire)
	w.wantVersions("a/early=new")
	w.wantTrash()
}

func TestChangeRaisesTheCountersAboveItAndNoOthers(t *testing.T) {
	w := newTreeWorld(t, "a/b/file", "a/c/file")
	for _, c := range []Command{
		textPut("a/b/file", "2"),
		object.SetProperties{Bucket: treeBucket, Key: "a/b/file", User: map[string]string{"mtime": "1"}},
		moveOf("a/b/file", "a/b/d/file"),
		moveOf("a/b/d/", "a/b/e/"),
		textPut("a/b/other", "3"),
		object.DeleteFolder{Bucket: treeBucket, Path: "a/b/e/"},
	} {
		before := map[string]uint64{}
		for _, path := range []string{"", "a/", "a/b/", "a/c/"} {
			before[path] = w.folder(path).Changed
		}
		w.mustOK(c)
		for path, was := range before {
			if now := w.folder(path).Changed; (now > was) != (path != "a/c/") {
				t.Errorf("%T: the counter of %q went from %d to %d", c, path, was, now)
			}
		}
	}
}

func TestNoMoveGetsRoundALockAnEventOrALimit(t *testing.T) {
	trash := object.DeleteFolder{Bucket: treeBucket, Path: "a/"}
	t.Run("file lock", func(t *testing.T) {
		w := newTreeWorld(t, "a/b/file", "other")
		w.mustOK(object.LockFile{Bucket: treeBucket, Lock: object.FileLock{Token: "t", Key: "a/b/file"}, Lasts: time.Hour})
		over := moveOf("other", "a/b/file")
		over.Replace = true
		for _, c := range []Command{moveOf("a/", "b/"), moveOf("a/b/file", "x"), over, trash} {
			w.wantCode(engine.FileLocked, c)
		}
		held := moveOf("a/", "b/")
		held.Source.LockTokens = []string{"t"}
		w.mustOK(held)
	})
	t.Run("Object Lock", func(t *testing.T) {
		w := newTreeWorld(t, "a/file")
		w.mustOK(object.SetLockRule{Bucket: treeBucket})
		w.mustOK(object.SetHold{Bucket: treeBucket, Key: "a/file", On: true})
		w.put("a/file", "not held")
		w.wantCode(engine.Locked, moveOf("a/file", "x"))
		w.wantCode(engine.NotAtomic, moveOf("a/", "b/"))
		w.wantCode(engine.NotAtomic, trash)
	})
	t.Run("events", func(t *testing.T) {
		w := newTreeWorld(t, "a/file")
		w.mustOK(object.SetNotification{Bucket: treeBucket, Notification: object.Notification{
			Keep: 10, Rules: []object.NotificationRule{{Target: "hook", Events: []string{"s3:*"}}},
		}})
		w.wantCode(engine.NotAtomic, moveOf("a/", "b/"))
		w.wantCode(engine.NotAtomic, trash)
		w.mustOK(moveOf("a/file", "x"))
		events, err := w.view().Events(treeBucket, "hook", 0, 10)
		if len(events) != 2 || events[0].Name+events[0].Key != object.EventDelete+"a/file" ||
			events[1].Name+events[1].Key != object.EventCopy+"x" {
			t.Errorf("got %+v, %v", events, err)
		}
	})
	t.Run("longest key", func(t *testing.T) {
		long := "a/b/" + strings.Repeat("n", object.KeyMax-4)
		w := newTreeWorld(t, "a/short", long)
		w.deleteFolder("a/b/")
		w.wantCode(engine.NotAtomic, moveOf("a/", "aa/"))
		w.mustOK(moveOf("a/", "b/"))
	})
	t.Run("into itself", func(t *testing.T) {
		w := newTreeWorld(t, "a/b/file")
		w.wantCode(engine.Invalid, moveOf("a/", "a/b/c/"))
	})
	t.Run("deleted namesakes", func(t *testing.T) {
		w := newTreeWorld(t)
		for range 32 {
			w.put("a/file", "x")
			w.deleteFolder("a/")
		}
		w.put("a/file", "x")
		w.wantCode(engine.NotAtomic, trash)
	})
}

func TestFolderCommandsWriteNoMoreRowsForMoreFiles(t *testing.T) {
	changedRows := func(files int) (counts []int) {
		w := newTreeWorld(t)
		for i := range files {
			w.put(fmt.Sprintf("a/%d/file", i), "x")
		}
		var deletion uint64
		for _, step := range []func(){
			func() { w.mustOK(moveOf("a/", "b/")) },
			func() { deletion = w.deleteFolder("b/") },
			func() { w.mustOK(undeleteOf(deletion, "b/", "b/")) },
		} {
			before := dump(t, w.db)
			step()
			counts = append(counts, len(slices.DeleteFunc(dump(t, w.db), func(row string) bool {
				return slices.Contains(before, row)
			})))
		}
		return counts
	}
	if few, many := changedRows(3), changedRows(100); !slices.Equal(few, many) {
		t.Errorf("rows written for 3 files: %v, for 100: %v", few, many)
	}
}
