package index

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/object"
	"grange/internal/lib/id"
)

// exportAll reads all versions of a bucket in small pages.
func exportAll(t testing.TB, v *View, b id.Bucket, content bool) (all []object.Exported) {
	t.Helper()
	q := object.ExportQuery{Bucket: b, Limit: 3, Content: content}
	for {
		page, err := v.Export(q)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, page.Versions...)
		if !page.More {
			return all
		}
		last := &all[len(all)-1]
		q.Key, q.Seq = last.Key, last.Seq
	}
}

// imported makes what an Import takes of an exported version, with its parts as an upload of the world's.
func imported(t testing.TB, from *View, w *world, b id.Bucket, e *object.Exported, upload id.Upload) object.Imported {
	t.Helper()
	v, err := e.Version(b)
	if err != nil {
		t.Fatal(err)
	}
	one := object.Imported{Version: v}
	if v.DeleteMarker {
		return one
	}
	if one.Payload, err = object.DecodePayload(e.Payload); err != nil {
		t.Fatal(err)
	}
	if v.Parts == 0 {
		return one
	}
	one.Upload = upload
	w.mustOK(object.CreateUpload{Upload: object.Upload{Bucket: b, Key: v.Key, ID: upload}})
	for i := range one.Payload.Parts {
		ref := &one.Payload.Parts[i]
		content, err := from.PartPayload(b, v.Key, v.Upload, *ref)
		if err != nil {
			t.Fatal(err)
		}
		r := w.mustOK(object.PutPart{
			Bucket: b, Key: v.Key, Upload: upload, Payload: content, Epoch: 1 << 40,
			Part: object.Part{
				Number: ref.Number, Size: ref.Size, ETag: ref.ETag, Checksum: ref.Checksum,
			},
		})
		ref.Seq = r.Part.Seq
	}
	return one
}

func TestAnImportedBucketIsWhatWasExported(t *testing.T) {
	for seed := range uint64(6) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			from, to := newWorld(t), newWorld(t)
			s := &source{rand.New(rand.NewPCG(seed, 1)), from.view()}
			from.apply(object.SetLockRule{Bucket: 3, Fresh: true})
			for range 700 {
				if c := s.command(); c != nil {
					from.apply(c)
				}
			}
			versions := 0
			for b := id.Bucket(1); b <= 3; b++ {
				all := exportAll(t, from.view(), b, true)
				versions += len(all)
				rules, err := from.view().Rules(b)
				if err != nil {
					t.Fatal(err)
				}
				last := uint64(0)
				for i := range all {
					last = max(last, all[i].Seq)
				}
				to.mustOK(object.BeginImport{Bucket: b, LastSeq: last, Rules: rules})
				to.mustOK(object.BeginImport{Bucket: b, LastSeq: last, Rules: rules})
				s.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
				for i := range all {
					c := object.Import{
						Bucket: b, Epoch: 1 << 40,
						Versions: []object.Imported{imported(t, from.view(), to, b, &all[i], id.Upload{byte(b), byte(i), 1})},
					}
					for range 2 { // the second is a repetition, which changes nothing
						if r := to.mustOK(c); r.Results[0].Code != engine.OK {
							t.Fatalf("import %+v: got %s", c.Versions[0], r.Results[0].Code)
						}
					}
				}
				compareBuckets(t, from.view(), to.view(), b)
			}
			to.drain()
			checkState(t, to.db)
			if versions < 20 {
				t.Errorf("only %d versions were compared", versions)
			}
		})
	}
}

// compareBuckets compares all that clients can see of a bucket.
func compareBuckets(t testing.TB, from, to *View, b id.Bucket) {
	t.Helper()
	wantRules, _ := from.Rules(b)
	if rules, err := to.Rules(b); err != nil || rules != wantRules {
		t.Errorf("rules of bucket %d: got %+v, want %+v, %v", b, rules, wantRules, err)
	}
	for _, q := range []Query{object.VersionsQuery{Bucket: b, Max: 1000}, object.ListQuery{Bucket: b, Max: 1000}} {
		want, _ := from.Ask(q)
		got, err := to.Ask(q)
		if diff := cmp.Diff(want, got, cmpopts.IgnoreFields(Answer{}, "Bucket")); err != nil || diff != "" {
			t.Errorf("bucket %d (-exported +imported): %v\n%s", b, err, diff)
		}
	}
	want, got := exportAll(t, from, b, false), exportAll(t, to, b, false)
	if len(want) != len(got) {
		t.Fatalf("bucket %d: got %d versions, want %d", b, len(got), len(want))
	}
	for i := range want {
		a, err := want[i].Version(b)
		if err != nil {
			t.Fatal(err)
		}
		b, err := got[i].Version(b)
		a.Upload, b.Upload = id.Upload{}, id.Upload{}
		if diff := cmp.Diff(a, b); err != nil || diff != "" {
			t.Errorf("version (-exported +imported): %v\n%s", err, diff)
		}
	}
}

func TestWhatIsWrittenAfterAnImportIsNewer(t *testing.T) {
	w := newWorld(t)
	w.mustOK(object.BeginImport{Bucket: 1, LastSeq: 90, Rules: engine.BucketRules{Versioning: engine.Enabled}})
	old := object.Imported{
		Version: object.Version{Key: "k", Seq: 80, ID: id.NewVersion(80, [8]byte{7}), ETag: "old", Size: 3},
		Payload: object.Payload{Inline: []byte("old")},
	}
	newer := w.mustOK(object.Put{Version: object.Version{Bucket: 1, Key: "k", ETag: "new"}})
	if r := w.mustOK(object.Import{Bucket: 1, Versions: []object.Imported{old}}); r.Results[0].Code != engine.OK {
		t.Fatal(r.Results[0].Code)
	}
	latest, err := w.view().Latest(1, "k")
	if err != nil || latest.ETag != "new" || newer.Version.Seq != 91 {
		t.Errorf("got %+v, %v", latest, err)
	}
	if found, err := w.view().ByID(1, "k", old.Version.ID); err != nil || found.Latest || found.ETag != "old" {
		t.Errorf("got %+v, %v", found, err)
	}
	checkState(t, w.db)
}

func TestAnImportIsRefusedWhereItDoesNotFit(t *testing.T) {
	w := newWorld(t)
	w.mustOK(object.Put{Version: object.Version{Bucket: 1, Key: "k"}})
	if r := w.apply(object.BeginImport{
		Bucket: 1, LastSeq: 90,
		Rules: engine.BucketRules{Versioning: engine.Enabled},
	}); r.Code != engine.StateConflict {
		t.Errorf("into a bucket in use: got %s", r.Code)
	}
	w.mustOK(object.BeginImport{Bucket: 2, LastSeq: 90, Rules: engine.BucketRules{}})
	inline := func(seq uint64, text string) object.Imported {
		return object.Imported{
			Version: object.Version{Key: "k", Seq: seq, Size: 3},
			Payload: object.Payload{Inline: []byte(text)},
		}
	}
	locked := inline(4, "abc")
	locked.Version.Lock.Hold = object.HoldOn
	for _, c := range []struct {
		what string
		one  object.Imported
		want engine.Code
	}{
		{"without a place", inline(0, "abc"), engine.Invalid},
		{"above all others", inline(91, "abc"), engine.Invalid},
		{"of another size", inline(4, "abcd"), engine.Invalid},
		{"locked, in a bucket without locks", locked, engine.NoObjectLock},
		{"of an upload that is not there", object.Imported{
			Version: object.Version{Key: "k", Seq: 4}, Upload: id.Upload{1},
			Payload: object.Payload{Parts: []object.PartRef{{Number: 1, Seq: 1}}},
		}, engine.NoSuchUpload},
	} {
		if r := w.mustOK(object.Import{Bucket: 2, Versions: []object.Imported{c.one}}); r.Results[0].Code != c.want {
			t.Errorf("%s: got %s, want %s", c.what, r.Results[0].Code, c.want)
		}
	}
	if left := exportAll(t, w.view(), 2, false); len(left) > 0 {
		t.Errorf("refused versions are there: %+v", left)
	}
	checkState(t, w.db)
}
