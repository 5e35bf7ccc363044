package index

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"grange/internal/cluster/block"
	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/object"
	"grange/internal/lib/id"
)

// queriesOf are questions of every kind about a state that the source made, for what is there and for what is not.
func queriesOf(t testing.TB, v *View) (all []Query) {
	t.Helper()
	for _, b := range []id.Bucket{5, 6, 99} {
		all = append(all, BucketQuery{b}, object.NotificationQuery{Bucket: b},
			object.UploadQuery{Bucket: b, Key: "none", Upload: id.Upload{1}},
			object.PartsQuery{Bucket: b, Key: "none", Upload: id.Upload{1}, After: 0, Limit: 5},
			object.ExportQuery{Bucket: b, Limit: 4}, object.ExportQuery{Bucket: b, Limit: 1000, Content: true, Hold: true})
		for _, delimiter := range []string{"", "/"} {
			all = append(all,
				object.ListQuery{Bucket: b, Delimiter: delimiter, Max: 3}, object.ListQuery{Bucket: b, Prefix: "zzzz", Max: 3},
				object.VersionsQuery{Bucket: b, Delimiter: delimiter, Max: 3}, object.VersionsQuery{Bucket: b, Max: 1000},
				object.UploadsQuery{Bucket: b, Delimiter: delimiter, Max: 1}, object.UploadsQuery{Bucket: b, Max: 1000})
		}
		versions, err := v.ListVersions(object.VersionsQuery{Bucket: b, Max: 1000})
		if err != nil {
			t.Fatal(err)
		}
		for _, e := range versions.Entries {
			for _, content := range []int{0, 60, 1 << 20} {
				all = append(all, object.VersionQuery{Bucket: b, Key: e.Key, ID: nil, Content: content},
					object.VersionQuery{Bucket: b, Key: e.Key, ID: &e.ID, Content: content})
			}
			all = append(all, object.VersionQuery{Bucket: b, Key: e.Key, ID: &id.Version{1}, Content: 0}, object.VersionsQuery{
				Bucket: b, KeyMarker: e.Key,
				VersionMarker: &e.ID, Max: 2,
			})
			if found, err := v.ByID(b, e.Key, e.ID); err == nil {
				all = append(all, contentOf(t, v, found)...)
			}
		}
		uploads, err := v.Uploads(object.UploadsQuery{Bucket: b, Max: 1000})
		if err != nil {
			t.Fatal(err)
		}
		for _, u := range uploads.Entries {
			all = append(all, object.UploadQuery{Bucket: b, Key: u.Key, Upload: u.ID}, object.PartsQuery{
				Bucket: b, Key: u.Key, Upload: u.ID,
				After: 0, Limit: 2,
			}, object.PartsQuery{Bucket: b, Key: u.Key, Upload: u.ID, After: 1, Limit: 100},
				object.UploadsQuery{Bucket: b, KeyMarker: u.Key, UploadMarker: &u.ID, Max: 1})
		}
	}
	known := KnownQuery{Blocks: []block.Address{addressOf(5, "never")}}
	err := v.EachReferenced(id.Hash{}, func(r engine.Referenced) bool {
		known.Blocks = append(known.Blocks, r.Address)
		return true
	})
	if err != nil {
		t.Fatal(err)
	}
	return append(all, EpochQuery{}, known)
}

func contentOf(t testing.TB, v *View, of object.Version) []Query {
	t.Helper()
	p, err := v.Payload(of)
	if err != nil {
		t.Fatal(err)
	}
	all := []Query{object.PayloadQuery{Bucket: of.Bucket, Key: of.Key, Seq: of.Seq}, object.PayloadQuery{
		Bucket: of.Bucket, Key: of.Key,
		Seq: of.Seq + 1000,
	}}
	for _, ref := range p.Parts {
		all = append(all, object.PartPayloadQuery{
			Bucket: of.Bucket, Key: of.Key, Upload: of.Upload, Number: ref.Number,
			Seq: ref.Seq,
		})
	}
	return all
}

// busyWorld is a state with something of everything.
func busyWorld(t testing.TB) *world {
	w := newWorld(t)
	for _, c := range oneOfEach() {
		w.apply(c)
	}
	s := &source{rand.New(rand.NewPCG(7, 0)), w.view()}
	for range 300 {
		w.apply(s.command())
	}
	up := object.Upload{Bucket: 5, Key: "film", ID: id.Upload{9}}
	w.mustOK(object.CreateUpload{Upload: up})
	complete := object.CompleteUpload{Upload: up.ID, Version: object.Version{
		Bucket: 5, Key: "film", Size: 30, ETag: "x-3",
		Parts: 3,
	}}
	for n := 1; n <= 3; n++ {
		part := object.PutPart{
			Bucket: 5, Key: "film", Upload: up.ID, Part: object.Part{Number: n, Size: 10},
			Payload: object.Payload{Extents: extentsOf("film")},
		}
		r := w.mustOK(object.PutPart{
			Bucket: part.Bucket, Key: part.Key, Upload: part.Upload, Part: part.Part, Payload: part.Payload,
			Epoch: ^block.Epoch(0), Copied: false,
			Limits: engine.Limits{},
			Layout: ^uint64(0),
		})
		complete.Parts = append(complete.Parts, object.PartRef{
			Number: n, Seq: r.Part.Seq, Size: 10,
			Offset: int64(10 * (n - 1)),
		})
	}
	w.mustOK(complete)
	return w
}

func TestAnswersAreTheSameAfterTheyWereSent(t *testing.T) {
	w := busyWorld(t)
	v := w.view()
	kinds, whole := map[error]int{}, 0
	for _, q := range queriesOf(t, v) {
		question := Question{Group: 3, Session: 9, Closed: []uint64{1, 2}, Basis: 7, Told: 8, Query: q}
		asked, err := DecodeQuestion(EncodeQuestion(question))
		if err != nil {
			t.Fatalf("question %#v: %v", q, err)
		}
		if diff := cmp.Diff(question, asked, cmpopts.EquateEmpty()); diff != "" {
			t.Fatalf("question %#v changed on its way:\n%s", q, diff)
		}
		want, err := v.Ask(q)
		if err != nil {
			t.Fatalf("ask %#v: %v", q, err)
		}
		got, err := DecodeAnswer(q, EncodeAnswer(&want))
		if err != nil {
			t.Fatalf("answer to %#v: %v", q, err)
		}
		if want.Err != nil { // what was not found has no content
			if !errors.Is(want.Err, got.Err) {
				t.Errorf("%#v: got %v, want %v", q, got.Err, want.Err)
			}
			want.Err, got.Err, want.Payload, want.Upload = nil, nil, nil, nil
			kinds[want.Err]++
		} else if want.Whole() && len(want.PartPayloads) == 3 {
			whole++
		}
		if diff := cmp.Diff(want, got, cmpopts.EquateEmpty()); diff != "" {
			t.Errorf("answer to %#v changed on its way:\n%s", q, diff)
		}
	}
	if len(kinds) == 0 || whole == 0 {
		t.Errorf("the state held nothing that is missing (%d) or in parts (%d): it shows nothing", len(kinds), whole)
	}
}

func TestAnswersCarryContentThatFits(t *testing.T) {
	v := busyWorld(t).view()
	for name, c := range map[string]struct {
		content, parts int
		payload, whole bool
	}{
		"nothing was asked for":   {0, 0, false, false},
		"no part fits":            {3*96 + 1, 0, true, false},
		"two parts fit":           {3*96 + 2*48, 2, true, false},
		"all parts fit":           {3*96 + 3*48, 3, true, true},
		"there is room for more":  {1 << 20, 3, true, true},
		"not even the parts' row": {95, 0, false, false},
	} {
		t.Run(name, func(t *testing.T) {
			a, err := v.Ask(object.VersionQuery{Bucket: 5, Key: "film", ID: nil, Content: c.content})
			if err != nil {
				t.Fatal(err)
			}
			if (a.Payload != nil) != c.payload || len(a.PartPayloads) != c.parts || a.Whole() != c.whole {
				t.Errorf("got payload %v, %d parts, whole %v", a.Payload != nil, len(a.PartPayloads), a.Whole())
			}
		})
	}
}

func FuzzDecodeQuestion(f *testing.F) {
	w := busyWorld(f)
	for _, q := range queriesOf(f, w.view())[:60] {
		f.Add(EncodeQuestion(Question{Group: 3, Query: q}))
	}
	f.Add([]byte{2})
	f.Fuzz(func(t *testing.T, raw []byte) {
		q, err := DecodeQuestion(raw)
		if err != nil {
			if !errors.Is(err, engine.ErrCorrupt) && !errors.Is(err, engine.ErrFormat) {
				t.Errorf("unexpected error: %v", err)
			}
			return
		}
		again := EncodeQuestion(q)
		second, err := DecodeQuestion(again)
		if err != nil || !bytes.Equal(EncodeQuestion(second), again) {
			t.Errorf("%#v is not read as it was written: %#v, %v", q, second, err)
		}
		if a, err := w.view().Ask(q.Query); err == nil {
			if _, err := DecodeAnswer(q.Query, EncodeAnswer(&a)); err != nil {
				t.Errorf("answer to %#v: %v", q, err)
			}
		}
	})
}

func FuzzDecodeAnswer(f *testing.F) {
	v := busyWorld(f).view()
	queries := queriesOf(f, v)[:60]
	for i, q := range queries {
		a, err := v.Ask(q)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(i, EncodeAnswer(&a))
	}
	f.Fuzz(func(t *testing.T, i int, raw []byte) {
		q := queries[(i%len(queries)+len(queries))%len(queries)]
		a, err := DecodeAnswer(q, raw)
		if err != nil {
			if !errors.Is(err, engine.ErrCorrupt) && !errors.Is(err, engine.ErrFormat) {
				t.Errorf("unexpected error: %v", err)
			}
			return
		}
		again := EncodeAnswer(&a)
		second, err := DecodeAnswer(q, again)
		if err != nil || !bytes.Equal(EncodeAnswer(&second), again) {
			t.Errorf("%#v is not read as it was written: %#v, %v", a, second, err)
		}
	})
}
