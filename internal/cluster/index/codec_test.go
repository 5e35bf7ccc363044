package index

import (
	"bytes"
	"encoding/hex"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"grange/internal/cluster/block"
	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/indexpb"
	"grange/internal/cluster/index/object"
	"grange/internal/lib/checksum"
	"grange/internal/lib/id"
	"grange/internal/lib/kv/mem"
	"grange/internal/raft/raftgroup"
)

// oneOfEach is a command of every kind with every field set.
func oneOfEach() []Command {
	when := time.UnixMilli(1_700_000_000_123).UTC()
	meta := object.Meta{
		Headers:      map[string]string{"content-type": "text/plain", "cache-control": "no-store"},
		User:         map[string]string{"b": "2", "a": "\xff"},
		StorageClass: "GLACIER", Owner: id.Account{1, 2}, Tags: []object.Tag{{Key: "z", Value: "1"}, {Key: "a", Value: ""}},
		ChecksumAlgorithm: checksum.CRC32, ChecksumType: checksum.Composite,
	}
	sum := checksum.Value{Algorithm: checksum.SHA256, Type: checksum.Composite, Sum: bytes.Repeat([]byte{7}, 32), Parts: 3}
	version := object.Version{
		Bucket: 5, Key: "a/\xff\x00", Size: 30, ETag: "tag", Modified: when, Checksum: sum,
		Meta: meta,
	}
	kept := version
	kept.Lock = object.Lock{Mode: engine.Compliance, Until: when.AddDate(0, 0, 1), Hold: object.HoldOn}
	random := [8]byte{8, 7, 6, 5, 4, 3, 2, 1}
	condition := object.Condition{IfMatch: []string{"x", "*"}, IfNoneMatch: []string{"W/y"}}
	payload := object.Payload{Extents: []engine.Extent{
		{Hash: hashOf("A"), Size: 20, Offset: 0, Length: 20},
		{Hash: hashOf("B"), Size: 20, Offset: 5, Length: 10},
	}}
	null := id.Version{}
	remove := object.Delete{
		Bucket: 5, Key: "k", VersionID: &null, Condition: condition, Modified: when, Random: random,
		Owner: id.Account{9}, Now: when, Bypass: true,
	}
	lock := object.Lock{Mode: engine.Governance, Until: when.AddDate(1, 0, 0), Hold: object.HoldOff}
	return []Command{
		object.SetLockRule{Bucket: 5, Rule: engine.LockRule{Mode: engine.Governance, Days: 30}, Fresh: true},
		object.Put{
			Version: kept, Payload: payload, Random: random, Condition: condition, Epoch: 4, Copied: false,
			Limits: engine.Limits{Bytes: 1 << 40, Objects: 1000}, Layout: 0,
		},
		object.Put{
			Version: object.Version{Bucket: 5, Key: "small", Size: 3, ETag: "t"},
			Payload: object.Payload{Inline: []byte("abc")},
		},
		object.Put{
			Version: object.Version{Bucket: 5, Key: "sealed", Size: 1, Meta: object.Meta{Envelope: []byte{1, 2}}},
			Payload: object.Payload{Inline: []byte("abc"), Runs: []object.Run{{Salt: [32]byte{9, 31: 1}, Size: 1, Stored: 3}}},
		},
		remove,
		object.Delete{Bucket: 5, Key: "k"},
		object.DeleteMany{Bucket: 5, Deletes: []object.Delete{remove, {Key: "other"}}},
		object.ChangeMany{
			Bucket: 5, Epoch: 4, Copied: true, Limits: engine.Limits{Bytes: 9}, Layout: 3,
			Puts:    []object.Put{{Version: version, Payload: payload, Random: random, Condition: condition}},
			Deletes: []object.Delete{{Key: "other", Condition: condition, Modified: when, Random: random}},
		},
		object.CreateUpload{Upload: object.Upload{
			Bucket: 5, Key: "u", ID: id.Upload{1}, Initiated: when, Initiator: id.Account{3},
			Lock: lock, Meta: meta, Principal: "",
		}},
		object.PutPart{Bucket: 5, Key: "u", Upload: id.Upload{1}, Part: object.Part{
			Number: 2, Seq: 0, Size: 30, ETag: "part",
			Modified: when, Checksum: sum,
		}, Payload: payload, Epoch: 9, Copied: true, Limits: engine.Limits{}, Layout: 0},
		object.CompleteUpload{
			Upload: id.Upload{1}, Version: version,
			Parts: []object.PartRef{{Number: 2, Seq: 7, Size: 30, Offset: 0, ETag: "part", Checksum: sum}}, Random: random,
			Condition: condition, Limits: engine.Limits{Bytes: 7},
		},
		object.AbortUpload{Bucket: 5, Key: "u", Upload: id.Upload{1}},
		object.SetVersioning{Bucket: 5, Mode: engine.Enabled},
		object.SetLockRule{Bucket: 5, Rule: engine.LockRule{Mode: engine.Compliance, Years: 2}, Fresh: false},
		object.SetTags{Bucket: 5, Key: "k", VersionID: &null, Tags: meta.Tags},
		object.SetRetention{
			Bucket: 5, Key: "k", VersionID: &null, Mode: engine.Governance, Until: lock.Until, Now: when,
			Bypass: true,
		},
		object.SetHold{Bucket: 5, Key: "k", VersionID: nil, On: true},
		SealBucket{5},
		engine.Release{Max: 100, Time: when},
		engine.Condemn{Blocks: []block.Address{addressOf(5, "A")}, KeepEpochs: 12},
		engine.Deleted{Blocks: []block.Address{addressOf(5, "A")}, Epoch: 11},
		engine.Fence{Revision: 12},
		object.SetACL{Bucket: 5, Key: "k", VersionID: &null, ACL: []byte("list")},
		object.Put{Version: object.Version{Bucket: 5, Key: "k", Meta: object.Meta{ACL: []byte("list")}}},
		object.Expire{Bucket: 5, Now: when, Owner: id.Account{4}, Expiries: []object.Expiry{
			{
				Key: "k", Kind: object.ExpireNoncurrent, Seq: 7, Newest: 9, Keep: 3, Tags: meta.Tags, Random: random,
				Upload: id.Upload{},
			},
			{Key: "u", Kind: object.ExpireUpload, Upload: id.Upload{1}},
		}},
		object.SetNotification{Bucket: 5, Notification: object.Notification{
			BucketName: "photos", Owner: id.Account{3}, Keep: 100,
			Rules: []object.NotificationRule{
				{
					ID: "rule", ARN: "arn:aws:sqs:::there", Target: "there", Events: []string{object.EventPut, "s3:ObjectRemoved:*"},
					Prefix: "a/", Suffix: ".jpg",
				},
				{Target: "else", Events: []string{"s3:*"}},
			},
		}},
		object.Put{
			Version: object.Version{Bucket: 5, Key: "k2", Size: 3, ETag: "t"},
			Payload: object.Payload{Inline: []byte("abc")},
		},
		engine.Delivered{Bucket: 5, Target: "there", Through: 7, Lost: true},
		object.PutPart{
			Bucket: 5, Key: "u", Upload: id.Upload{1}, Part: object.Part{Number: 2},
			Limits: engine.Limits{Bytes: 1 << 40, Objects: 1000},
		},
		engine.RequireLayout{Layout: 7},
		object.Put{Version: object.Version{Bucket: 5, Key: "k3"}, Payload: payload, Epoch: 9, Layout: 7},
		object.PutPart{
			Bucket: 5, Key: "u", Upload: id.Upload{1}, Part: object.Part{Number: 2}, Payload: payload, Epoch: 9,
			Layout: 7,
		},
	}
}

var rewriteFormats = flag.Bool("rewrite-formats", false, "write testdata/format1.hex anew; only before its release")

// TestCommandsOfFormat1AreWrittenAsEver compares with the bytes that were kept: a difference would be read wrongly by
// the replicas of another release, or by this one from its own log.
func TestCommandsOfFormat1AreWrittenAsEver(t *testing.T) {
	const path = "testdata/format1.hex"
	var got strings.Builder
	for _, c := range oneOfEach() {
		_, name, _ := strings.Cut(fmt.Sprintf("%T", c), ".")
		fmt.Fprintf(&got, "index.%s %x\n", name, Encode(c))
	}
	if *rewriteFormats {
		if err := os.WriteFile(path, []byte(got.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(want), got.String()); diff != "" {
		t.Errorf("commands (-kept +now):\n%s", diff)
	}
	w := newWorld(t)
	for line := range strings.Lines(string(want)) {
		_, text, _ := strings.Cut(strings.TrimSpace(line), " ")
		raw, err := hex.DecodeString(text)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := w.applyRaw(raw); err != nil {
			t.Errorf("%s: %v", line, err)
		}
	}
}

func TestNewerFormatIsRefused(t *testing.T) {
	w := newWorld(t)
	cases := map[string]struct {
		command []byte
		want    error
	}{
		"a command of format 2":         {append([]byte{2}, Encode(SealBucket{1})[1:]...), engine.ErrFormat},
		"a command of an unknown kind":  {[]byte{1, 0xa2, 0x06, 0}, engine.ErrFormat},
		"a command of no bytes":         {nil, engine.ErrCorrupt},
		"a command that is cut off":     {Encode(oneOfEach()[1])[:20], engine.ErrCorrupt},
		"a command of a byte and a lie": {[]byte{1, 0x0a, 0xff}, engine.ErrCorrupt},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			if _, err := w.applyRaw(c.command); !errors.Is(err, c.want) {
				t.Errorf("got %v, want %v", err, c.want)
			}
			if rows := dump(t, w.db); len(rows) > 0 {
				t.Errorf("it left %v", rows)
			}
		})
	}
	b := w.db.NewBatch()
	if err := b.Set(w.view().OfText(tableHead, 1, "k"), []byte{2, 0}); err != nil {
		t.Fatal(err)
	}
	if err := b.Commit(false); err != nil {
		t.Fatal(err)
	}
	if _, err := w.view().Latest(1, "k"); !errors.Is(err, engine.ErrFormat) {
		t.Errorf("record of format 2: got %v, want %v", err, engine.ErrFormat)
	}
}

// TestMalformedCommandsAreInvalid sends what no caller should: each is refused, and nothing changes.
func TestMalformedCommandsAreInvalid(t *testing.T) {
	put := func(change func(*object.Put)) object.Put {
		p := putOf(1, "k", "A")
		change(&p)
		return p
	}
	part := object.PutPart{
		Bucket: 1, Key: "k", Upload: id.Upload{1}, Part: object.Part{Number: 1, Size: 10},
		Payload: object.Payload{Extents: extentsOf("A")},
	}
	partOf := func(number int) object.PutPart {
		p := part
		p.Part.Number = number
		return p
	}
	complete := func(refs ...object.PartRef) object.CompleteUpload {
		return object.CompleteUpload{Upload: id.Upload{1}, Version: object.Version{Bucket: 1, Key: "k"}, Parts: refs}
	}
	cases := map[string]Command{
		"an empty key":                     put(func(p *object.Put) { p.Version.Key = "" }),
		"a key that is too long":           put(func(p *object.Put) { p.Version.Key = strings.Repeat("k", object.KeyMax+1) }),
		"a size that is not the content's": put(func(p *object.Put) { p.Version.Size = 11 }),
		"an extent of nothing":             put(func(p *object.Put) { p.Payload.Extents[0].Length, p.Version.Size = 0, 0 }),
		"an extent beyond its block":       put(func(p *object.Put) { p.Payload.Extents[0].Offset = 1 }),
		"inline and extents":               put(func(p *object.Put) { p.Payload.Inline, p.Version.Size = []byte("x"), 11 }),
		"too much inline": put(func(p *object.Put) {
			p.Payload = object.Payload{Inline: make([]byte, object.InlineMax+1)}
			p.Version.Size = object.InlineMax + 1
		}),
		"parts in a put":        put(func(p *object.Put) { p.Payload.Parts = []object.PartRef{{Number: 1}} }),
		"a put of a marker":     put(func(p *object.Put) { p.Version.DeleteMarker = true }),
		"no versioning again":   object.SetVersioning{Bucket: 1, Mode: engine.Unversioned},
		"a versioning of 3":     object.SetVersioning{Bucket: 1, Mode: 3},
		"a lock mode of 3":      put(func(p *object.Put) { p.Version.Lock = object.Lock{Mode: 3, Until: time.UnixMilli(9)} }),
		"a lock without end":    put(func(p *object.Put) { p.Version.Lock = object.Lock{Mode: engine.Compliance} }),
		"an end without a lock": put(func(p *object.Put) { p.Version.Lock = object.Lock{Until: time.UnixMilli(9)} }),
		"a hold of 3":           put(func(p *object.Put) { p.Version.Lock = object.Lock{Hold: 3} }),
		"a rule of both": object.SetLockRule{Bucket: 1, Rule: engine.LockRule{
			Mode: engine.Governance, Days: 1,
			Years: 1,
		}, Fresh: true},
		"a rule of neither":   object.SetLockRule{Bucket: 1, Rule: engine.LockRule{Mode: engine.Governance}, Fresh: true},
		"a rule without mode": object.SetLockRule{Bucket: 1, Rule: engine.LockRule{Days: 1}, Fresh: true},
		"a rule of 101 years": object.SetLockRule{
			Bucket: 1, Rule: engine.LockRule{Mode: engine.Compliance, Years: 101},
			Fresh: true,
		},
		"tags of no key":        object.SetTags{Bucket: 1},
		"an ACL of no key":      object.SetACL{Bucket: 1},
		"an ACL too long":       object.SetACL{Bucket: 1, Key: "k", ACL: make([]byte, object.ACLMax+1)},
		"a retention of 3":      object.SetRetention{Bucket: 1, Key: "k", Mode: 3, Until: time.UnixMilli(9)},
		"a delete of no key":    object.Delete{Bucket: 1},
		"an upload without id":  object.CreateUpload{Upload: object.Upload{Bucket: 1, Key: "k"}},
		"part 0":                partOf(0),
		"part 10001":            partOf(object.PartNumberMax + 1),
		"a complete of no part": complete(),
		"parts that descend":    complete(object.PartRef{Number: 2}, object.PartRef{Number: 1}),
		"a part twice":          complete(object.PartRef{Number: 1}, object.PartRef{Number: 1}),
		"an abort of no key":    object.AbortUpload{Bucket: 1, Upload: id.Upload{1}},

		"a notification of no target": object.SetNotification{
			Bucket:       1,
			Notification: object.Notification{Keep: 1, Rules: []object.NotificationRule{{Events: []string{object.EventPut}}}},
		},
		"a notification of no event": object.SetNotification{
			Bucket:       1,
			Notification: object.Notification{Keep: 1, Rules: []object.NotificationRule{{Target: "t"}}},
		},
		"a notification without room": object.SetNotification{
			Bucket: 1,
			Notification: object.Notification{Rules: []object.NotificationRule{{
				Target: "t",
				Events: []string{object.EventPut},
			}}},
		},
		"a notification that is too large": object.SetNotification{
			Bucket: 1,
			Notification: object.Notification{Keep: 1, Rules: []object.NotificationRule{
				{Target: "t", Events: []string{object.EventPut}, Prefix: strings.Repeat("p", object.NotificationMax)},
			}},
		},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.mustOK(object.CreateUpload{Upload: object.Upload{Bucket: 1, Key: "k", ID: id.Upload{1}}})
			before := dump(t, w.db)
			if r := w.apply(c); r.Code != engine.Invalid {
				t.Errorf("got %s, want %s", r.Code, engine.Invalid)
			}
			if diff := cmp.Diff(before, dump(t, w.db)); diff != "" {
				t.Errorf("it changed:\n%s", diff)
			}
		})
	}
}

// FuzzApply gives the machine commands that nobody encoded, upon a state with something to break.
func FuzzApply(f *testing.F) {
	for _, c := range oneOfEach() {
		f.Add(Encode(c))
	}
	full := mem.New()
	w := &world{t: f, db: full, machine: NewMachine(testSpace)}
	s := &source{rand.New(rand.NewPCG(7, 0)), w.view()}
	for range 200 {
		w.apply(s.command())
	}
	f.Fuzz(func(t *testing.T, command []byte) {
		w := &world{t: t, db: full.Fork(), machine: NewMachine(testSpace), index: 1000}
		raw, err := w.applyRaw(command)
		if err != nil {
			if !errors.Is(err, engine.ErrCorrupt) && !errors.Is(err, engine.ErrFormat) {
				t.Errorf("unexpected error: %v", err)
			}
			return
		}
		if _, err := DecodeResult(raw); err != nil {
			t.Errorf("result: %v", err)
		}
		checkState(t, w.db)
		if _, err := w.view().ListVersions(object.VersionsQuery{Bucket: 5, Max: 100}); err != nil {
			t.Errorf("list: %v", err)
		}
	})
}

// FuzzDecodeResult checks that what can be read is written and read again as the same.
func FuzzDecodeResult(f *testing.F) {
	m, db := NewMachine(testSpace), mem.New()
	for i, c := range oneOfEach() {
		b := db.NewBatch()
		raw, err := m.Apply(b, raftgroup.Entry{Index: uint64(i + 1), Command: Encode(c)})
		if err != nil {
			f.Fatal(err)
		}
		if err := b.Commit(false); err != nil {
			f.Fatal(err)
		}
		f.Add(raw)
	}
	f.Add(engine.Encode(&indexpb.Result{
		Code: uint32(engine.EpochTooOld), Epoch: 3,
		Missing: [][]byte{bytes.Repeat([]byte{1}, 32)},
	}))
	f.Fuzz(func(t *testing.T, raw []byte) {
		first, err := DecodeResult(raw)
		if err != nil {
			return
		}
		var m indexpb.Result
		if err := engine.Decode(raw, &m); err != nil {
			t.Fatal(err)
		}
		second, err := DecodeResult(engine.Encode(&m))
		if diff := cmp.Diff(first, second, cmpopts.EquateNaNs()); diff != "" || err != nil {
			t.Errorf("%v:\n%s", err, diff)
		}
	})
}
