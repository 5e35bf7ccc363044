package index

import (
	"slices"
	"testing"

	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/object"
	"grange/internal/lib/id"
)

// TestRunsOfEncryptedContentAddUp puts content that is stored in more bytes than it has.
func TestRunsOfEncryptedContentAddUp(t *testing.T) {
	run := func(size, stored int64) object.Run {
		return object.Run{Salt: [32]byte{byte(size), 1}, Size: size, Stored: stored}
	}
	for name, c := range map[string]struct {
		size int64
		runs []object.Run
		want engine.Code
	}{
		"one run":                              {14, []object.Run{run(14, 30)}, engine.OK},
		"three runs":                           {9, []object.Run{run(2, 10), run(3, 10), run(4, 10)}, engine.OK},
		"content of no bytes":                  {0, []object.Run{run(0, 30)}, engine.OK},
		"no runs, and the size does not match": {14, nil, engine.Invalid},
		"too little content":                   {15, []object.Run{run(14, 30)}, engine.Invalid},
		"too much content":                     {13, []object.Run{run(14, 30)}, engine.Invalid},
		"too little stored":                    {14, []object.Run{run(14, 29)}, engine.Invalid},
		"too much stored":                      {14, []object.Run{run(14, 31)}, engine.Invalid},
		"more content than is stored":          {31, []object.Run{run(31, 30)}, engine.Invalid},
		"a run below zero":                     {14, []object.Run{run(20, 36), run(-6, -6)}, engine.Invalid},
		"too many runs": {
			0, slices.Repeat([]object.Run{run(0, 0)}, object.PartNumberMax+1),
			engine.Invalid,
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			put := putOf(1, "k", "A", "B", "C")
			put.Version.Size, put.Payload.Runs, put.Version.Meta.Envelope = c.size, c.runs, []byte("envelope")
			if r := w.apply(put); r.Code != c.want {
				t.Fatalf("got %s, want %s", r.Code, c.want)
			}
			checkState(t, w.db)
			if c.want != engine.OK {
				return
			}
			v, err := w.view().Latest(1, "k")
			if err != nil || string(v.Meta.Envelope) != "envelope" || v.Size != c.size {
				t.Fatalf("got %+v, %v", v, err)
			}
			p, err := w.view().Payload(v)
			if err != nil || !slices.Equal(p.Runs, c.runs) {
				t.Fatalf("got %+v, %v", p, err)
			}
		})
	}
}

// TestUploadGivesItsEnvelopeToTheVersion completes an upload of encrypted parts.
func TestUploadGivesItsEnvelopeToTheVersion(t *testing.T) {
	w := newWorld(t)
	u := id.Upload{1}
	w.mustOK(object.CreateUpload{Upload: object.Upload{
		Bucket: 1, Key: "k", ID: u,
		Meta: object.Meta{Envelope: []byte("envelope")},
	}})
	part := object.PutPart{
		Bucket: 1, Key: "k", Upload: u, Part: object.Part{Number: 1, Size: 4},
		Payload: object.Payload{Extents: extentsOf("A"), Runs: []object.Run{{Size: 4, Stored: 10}}},
	}
	r := w.mustOK(part)
	w.mustOK(object.CompleteUpload{
		Upload: u, Version: object.Version{Bucket: 1, Key: "k", Size: 4},
		Parts: []object.PartRef{{Number: 1, Seq: r.Part.Seq}},
	})
	v, err := w.view().Latest(1, "k")
	if err != nil || string(v.Meta.Envelope) != "envelope" {
		t.Fatalf("got %+v, %v", v.Meta, err)
	}
	p, err := w.view().PartPayload(1, "k", u, object.PartRef{Number: 1, Seq: r.Part.Seq})
	if err != nil || !slices.Equal(p.Runs, part.Payload.Runs) {
		t.Fatalf("got %+v, %v", p, err)
	}
	w.mustOK(object.SetTags{Bucket: 1, Key: "k", Tags: []object.Tag{{Key: "a", Value: "b"}}})
	if v, err = w.view().Latest(1, "k"); err != nil || string(v.Meta.Envelope) != "envelope" || len(v.Meta.Tags) != 1 {
		t.Fatalf("after tags were set: %+v, %v", v.Meta, err)
	}
}
