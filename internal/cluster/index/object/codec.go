package object

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/indexpb"
	"grange/internal/lib/checksum"
	"grange/internal/lib/id"
)

func checksumToPB(v checksum.Value) *indexpb.Checksum {
	if v.IsZero() {
		return nil
	}
	return &indexpb.Checksum{Algorithm: uint32(v.Algorithm), Type: uint32(v.Type), Sum: v.Sum, Parts: uint32(v.Parts)}
}

func checksumFromPB(p *indexpb.Checksum) checksum.Value {
	algorithm := checksum.Algorithm(p.GetAlgorithm())
	if algorithm == checksum.None {
		return checksum.Value{}
	}
	return checksum.Value{
		Algorithm: algorithm,
		Type:      checksum.Type(p.GetType()),
		Sum:       p.GetSum(),
		Parts:     int(p.GetParts()),
	}
}

// encodeMeta is the nested form of what a listing does not show of a Meta; nil when there is nothing.
func encodeMeta(m *Meta) []byte {
	p := &indexpb.Meta{
		Headers:           pairs(m.Headers),
		User:              pairs(m.User),
		Properties:        pairs(m.Properties),
		ChecksumAlgorithm: uint32(m.ChecksumAlgorithm),
		ChecksumType:      uint32(m.ChecksumType),
		Acl:               m.ACL,
		Envelope:          m.Envelope,
	}
	p.Tags = tagsToPB(m.Tags)
	return metaRow(p)
}

// metaRow is the nested form of a Meta message; nil when it says nothing.
func metaRow(p *indexpb.Meta) []byte {
	if proto.Size(p) == 0 {
		return nil
	}
	return engine.Encode(p)
}

func tagsToPB(tags []Tag) (out []*indexpb.Pair) {
	for _, tag := range tags {
		out = append(out, &indexpb.Pair{Name: []byte(tag.Key), Value: []byte(tag.Value)})
	}
	return out
}

func lockToPB(l Lock) *indexpb.Lock {
	if l == (Lock{}) {
		return nil
	}
	return &indexpb.Lock{Mode: uint32(l.Mode), Until: engine.Millis(l.Until), Hold: uint32(l.Hold)}
}

func lockFromPB(p *indexpb.Lock) Lock {
	return Lock{Mode: engine.LockMode(p.GetMode()), Until: engine.FromMillis(p.GetUntil()), Hold: Hold(p.GetHold())}
}

func pairs(m map[string]string) (out []*indexpb.Pair) {
	for _, name := range slices.Sorted(maps.Keys(m)) {
		out = append(out, &indexpb.Pair{Name: []byte(name), Value: []byte(m[name])})
	}
	return out
}

// decodeMeta fills in what encodeMeta wrote.
func decodeMeta(raw []byte, m *Meta) error {
	if len(raw) == 0 {
		return nil
	}
	var p indexpb.Meta
	if err := engine.Decode(raw, &p); err != nil {
		return err
	}
	m.Headers, m.User = fromPairs(p.GetHeaders()), fromPairs(p.GetUser())
	m.Properties = fromPairs(p.GetProperties())
	for _, tag := range p.GetTags() {
		m.Tags = append(m.Tags, Tag{string(tag.GetName()), string(tag.GetValue())})
	}
	m.ACL, m.Envelope = p.GetAcl(), p.GetEnvelope()
	m.ChecksumAlgorithm = checksum.Algorithm(p.GetChecksumAlgorithm())
	m.ChecksumType = checksum.Type(p.GetChecksumType())
	return nil
}

func fromPairs(ps []*indexpb.Pair) map[string]string {
	if len(ps) == 0 {
		return nil
	}
	m := make(map[string]string, len(ps))
	for _, p := range ps {
		m[string(p.GetName())] = string(p.GetValue())
	}
	return m
}

// recordToPB is the stored form of a version; the bucket, the key and whether it is the latest are in the row's place.
func recordToPB(v *Version) *indexpb.Record {
	return &indexpb.Record{
		Seq:          v.Seq,
		Null:         v.ID.IsNull(),
		Random:       binary.BigEndian.Uint64(v.ID[8:]),
		DeleteMarker: v.DeleteMarker,
		Size:         v.Size,
		Etag:         []byte(v.ETag),
		Modified:     engine.Millis(v.Modified),
		Checksum:     checksumToPB(v.Checksum),
		Parts:        uint32(v.Parts),
		Upload:       engine.OrNil(v.Upload[:]),
		Owner:        engine.OrNil(v.Meta.Owner[:]),
		StorageClass: []byte(v.Meta.StorageClass),
		Meta:         encodeMeta(&v.Meta),
		Lock:         lockToPB(v.Lock),
		ImportedAt:   engine.Millis(v.ImportedAt),

		File:       uint64(v.Tree.FileID),
		Author:     []byte(v.Tree.Author),
		ContentKey: []byte(v.Tree.ContentKey),
		ContentSeq: v.Tree.ContentSeq,
		MovedAt:    engine.Millis(v.Tree.MovedAt),
		Folder:     v.Tree.Folder,
		Virtual:    v.Tree.Virtual,
	}
}

// recordID is the version id of a record.
func recordID(p *indexpb.Record) id.Version {
	if p.GetNull() {
		return id.Version{}
	}
	return id.NewVersion(p.GetSeq(), randomBytes(p.GetRandom()))
}

func randomBytes(n uint64) (b [8]byte) {
	binary.BigEndian.PutUint64(b[:], n)
	return b
}

// recordFromPB is the version that a record describes, without bucket, key and latest.
func recordFromPB(p *indexpb.Record) (Version, error) {
	v := Version{
		Seq:          p.GetSeq(),
		ID:           recordID(p),
		DeleteMarker: p.GetDeleteMarker(),
		Size:         p.GetSize(),
		ETag:         string(p.GetEtag()),
		Modified:     engine.FromMillis(p.GetModified()),
		Checksum:     checksumFromPB(p.GetChecksum()),
		Parts:        int(p.GetParts()),
		ImportedAt:   engine.FromMillis(p.GetImportedAt()),
		Lock:         lockFromPB(p.GetLock()),
		Meta:         Meta{StorageClass: string(p.GetStorageClass())},
		Tree: TreeInfo{
			FileID: NodeID(p.GetFile()), Author: string(p.GetAuthor()), ContentKey: string(p.GetContentKey()),
			ContentSeq: p.GetContentSeq(), MovedAt: engine.FromMillis(p.GetMovedAt()), Folder: p.GetFolder(),
			Virtual: p.GetVirtual(),
		},
	}
	err := cmp.Or(
		engine.Fill(v.Upload[:], p.GetUpload()),
		engine.Fill(v.Meta.Owner[:], p.GetOwner()),
		decodeMeta(p.GetMeta(), &v.Meta),
	)
	return v, err
}

func payloadToPB(p *Payload) *indexpb.Payload {
	out := &indexpb.Payload{Inline: p.Inline, Extents: engine.ExtentsToPB(p.Extents), Parts: partRefsToPB(p.Parts)}
	for i := range p.Runs {
		r := &p.Runs[i]
		out.Runs = append(out.Runs, &indexpb.Run{Salt: r.Salt[:], Size: r.Size, Stored: r.Stored})
	}
	return out
}

func payloadFromPB(p *indexpb.Payload) (Payload, error) {
	extents, err := engine.ExtentsFromPB(p.GetExtents())
	if err != nil {
		return Payload{}, err
	}
	out := Payload{Inline: p.GetInline(), Extents: extents, Parts: partRefsFromPB(p.GetParts())}
	for _, m := range p.GetRuns() {
		r := Run{Size: m.GetSize(), Stored: m.GetStored()}
		if len(m.GetSalt()) != len(r.Salt) {
			return Payload{}, fmt.Errorf("%w: salt of %d bytes", engine.ErrCorrupt, len(m.GetSalt()))
		}
		copy(r.Salt[:], m.GetSalt())
		out.Runs = append(out.Runs, r)
	}
	return out, nil
}

func partRefsToPB(refs []PartRef) (out []*indexpb.PartRef) {
	for i := range refs {
		r := &refs[i]
		out = append(out, &indexpb.PartRef{
			Number: uint32(r.Number), Seq: r.Seq, Size: r.Size, Offset: r.Offset,
			Etag: []byte(r.ETag), Checksum: checksumToPB(r.Checksum),
		})
	}
	return out
}

func partRefsFromPB(ps []*indexpb.PartRef) (out []PartRef) {
	for _, p := range ps {
		out = append(out, PartRef{
			Number: int(p.GetNumber()), Seq: p.GetSeq(), Size: p.GetSize(), Offset: p.GetOffset(),
			ETag: string(p.GetEtag()), Checksum: checksumFromPB(p.GetChecksum()),
		})
	}
	return out
}

func uploadToPB(u *Upload) *indexpb.Upload {
	return &indexpb.Upload{
		Initiated:    engine.Millis(u.Initiated),
		Initiator:    engine.OrNil(u.Initiator[:]),
		Owner:        engine.OrNil(u.Meta.Owner[:]),
		StorageClass: []byte(u.Meta.StorageClass),
		Meta:         encodeMeta(&u.Meta),
		Lock:         lockToPB(u.Lock),
		Principal:    []byte(u.Principal),
	}
}

func uploadFromPB(p *indexpb.Upload) (Upload, error) {
	u := Upload{
		Initiated: engine.FromMillis(p.GetInitiated()),
		Lock:      lockFromPB(p.GetLock()),
		Principal: string(p.GetPrincipal()),
		Meta:      Meta{StorageClass: string(p.GetStorageClass())},
	}
	err := cmp.Or(
		engine.Fill(u.Initiator[:], p.GetInitiator()),
		engine.Fill(u.Meta.Owner[:], p.GetOwner()),
		decodeMeta(p.GetMeta(), &u.Meta),
	)
	return u, err
}

func partToPB(part *Part) *indexpb.Part {
	return &indexpb.Part{
		Seq: part.Seq, Size: part.Size, Etag: []byte(part.ETag),
		Modified: engine.Millis(part.Modified), Checksum: checksumToPB(part.Checksum),
	}
}

func partFromPB(number int, p *indexpb.Part) Part {
	return Part{
		Number: number, Seq: p.GetSeq(), Size: p.GetSize(), ETag: string(p.GetEtag()),
		Modified: engine.FromMillis(p.GetModified()), Checksum: checksumFromPB(p.GetChecksum()),
	}
}
