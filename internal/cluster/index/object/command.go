package object

import (
	"encoding/binary"

	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/indexpb"
	"grange/internal/lib/checksum"
	"grange/internal/lib/format"
	"grange/internal/lib/id"
)

// ToPB writes the command into the message that is sent.
func (c Put) ToPB(m *indexpb.Command) {
	p := putToPB(&c)
	p.Bucket, p.Epoch, p.Copied = uint64(c.Version.Bucket), uint64(c.Epoch), c.Copied
	p.Limits, p.Layout = engine.LimitsToPB(c.Limits), c.Layout
	m.Kind = &indexpb.Command_Put{Put: p}
}

// putToPB is what stands in every put, also in one of many.
func putToPB(c *Put) *indexpb.Put {
	rec := recordToPB(&c.Version)
	if c.ChargeProperties {
		rec.PropertyBytes = PropertyBytes(c.Version.Meta.Properties)
	}
	return &indexpb.Put{
		Key:       []byte(c.Version.Key),
		Record:    rec,
		Payload:   payloadToPB(&c.Payload),
		Random:    binary.BigEndian.Uint64(c.Random[:]),
		Condition: conditionToPB(c.Condition),
	}
}

// ToPB writes the command into the message that is sent.
func (c Delete) ToPB(m *indexpb.Command) {
	m.Kind = &indexpb.Command_Delete{Delete: deleteToPB(&c)}
}

// ToPB writes the command into the message that is sent.
func (c DeleteMany) ToPB(m *indexpb.Command) {
	many := &indexpb.DeleteMany{Bucket: uint64(c.Bucket)}
	for i := range c.Deletes {
		d := deleteToPB(&c.Deletes[i])
		d.Bucket = 0
		many.Deletes = append(many.Deletes, d)
	}
	m.Kind = &indexpb.Command_DeleteMany{DeleteMany: many}
}

// ToPB writes the command into the message that is sent.
func (c ChangeMany) ToPB(m *indexpb.Command) {
	many := &indexpb.ChangeMany{
		Bucket: uint64(c.Bucket), Epoch: uint64(c.Epoch), Copied: c.Copied, Limits: engine.LimitsToPB(c.Limits),
		Layout: c.Layout,
	}
	for i := range c.Puts {
		many.Puts = append(many.Puts, putToPB(&c.Puts[i]))
	}
	for i := range c.Deletes {
		d := deleteToPB(&c.Deletes[i])
		d.Bucket = 0
		many.Deletes = append(many.Deletes, d)
	}
	m.Kind = &indexpb.Command_ChangeMany{ChangeMany: many}
}

// ToPB writes the command into the message that is sent.
func (c CreateUpload) ToPB(m *indexpb.Command) {
	m.Kind = &indexpb.Command_CreateUpload{CreateUpload: &indexpb.CreateUpload{
		Bucket: uint64(c.Upload.Bucket), Key: []byte(c.Upload.Key), Id: c.Upload.ID[:], Upload: uploadToPB(&c.Upload),
	}}
}

// ToPB writes the command into the message that is sent.
func (c PutPart) ToPB(m *indexpb.Command) {
	m.Kind = &indexpb.Command_PutPart{PutPart: &indexpb.PutPart{
		Bucket:  uint64(c.Bucket),
		Key:     []byte(c.Key),
		Upload:  c.Upload[:],
		Number:  uint32(c.Part.Number),
		Part:    partToPB(&c.Part),
		Payload: payloadToPB(&c.Payload),
		Epoch:   uint64(c.Epoch),
		Copied:  c.Copied,
		Limits:  engine.LimitsToPB(c.Limits),
		Layout:  c.Layout,
	}}
}

// ToPB writes the command into the message that is sent.
func (c CompleteUpload) ToPB(m *indexpb.Command) {
	m.Kind = &indexpb.Command_CompleteUpload{CompleteUpload: &indexpb.CompleteUpload{
		Bucket:    uint64(c.Version.Bucket),
		Key:       []byte(c.Version.Key),
		Upload:    c.Upload[:],
		Record:    recordToPB(&c.Version),
		Parts:     partRefsToPB(c.Parts),
		Random:    binary.BigEndian.Uint64(c.Random[:]),
		Condition: conditionToPB(c.Condition),
		Limits:    engine.LimitsToPB(c.Limits),

		ReplaceMeta: c.ReplaceMeta,
	}}
}

// ToPB writes the command into the message that is sent.
func (c AbortUpload) ToPB(m *indexpb.Command) {
	m.Kind = &indexpb.Command_AbortUpload{AbortUpload: &indexpb.AbortUpload{
		Bucket: uint64(c.Bucket), Key: []byte(c.Key), Upload: c.Upload[:],
	}}
}

// ToPB writes the command into the message that is sent.
func (c SetVersioning) ToPB(m *indexpb.Command) {
	m.Kind = &indexpb.Command_SetVersioning{SetVersioning: &indexpb.SetVersioning{
		Bucket: uint64(c.Bucket),
		Mode:   uint32(c.Mode),
	}}
}

// ToPB writes the command into the message that is sent.
func (c SetLockRule) ToPB(m *indexpb.Command) {
	c.Rule.Enabled = true
	m.Kind = &indexpb.Command_SetLockRule{SetLockRule: &indexpb.SetLockRule{
		Bucket: uint64(c.Bucket), Rule: engine.LockRuleToPB(c.Rule), Fresh: c.Fresh,
	}}
}

// ToPB writes the command into the message that is sent.
func (c SetTags) ToPB(m *indexpb.Command) {
	m.Kind = &indexpb.Command_SetTags{SetTags: &indexpb.SetTags{
		Bucket: uint64(c.Bucket), Key: []byte(c.Key), VersionId: versionIDToPB(c.VersionID), Tags: tagsToPB(c.Tags),
	}}
}

// ToPB writes the command into the message that is sent.
func (c SetACL) ToPB(m *indexpb.Command) {
	m.Kind = &indexpb.Command_SetAcl{SetAcl: &indexpb.SetACL{
		Bucket: uint64(c.Bucket), Key: []byte(c.Key), VersionId: versionIDToPB(c.VersionID), Acl: c.ACL,
	}}
}

// ToPB writes the command into the message that is sent.
func (c SetRetention) ToPB(m *indexpb.Command) {
	m.Kind = &indexpb.Command_SetRetention{SetRetention: &indexpb.SetRetention{
		Bucket: uint64(c.Bucket), Key: []byte(c.Key), VersionId: versionIDToPB(c.VersionID),
		Mode: uint32(c.Mode), Until: engine.Millis(c.Until), Now: engine.Millis(c.Now), Bypass: c.Bypass,
	}}
}

// ToPB writes the command into the message that is sent.
func (c SetHold) ToPB(m *indexpb.Command) {
	m.Kind = &indexpb.Command_SetHold{SetHold: &indexpb.SetHold{
		Bucket: uint64(c.Bucket), Key: []byte(c.Key), VersionId: versionIDToPB(c.VersionID), On: c.On,
	}}
}

// ToPB writes the command into the message that is sent.
func (c Expire) ToPB(m *indexpb.Command) {
	expire := &indexpb.Expire{Bucket: uint64(c.Bucket), Now: engine.Millis(c.Now), Owner: engine.OrNil(c.Owner[:])}
	for i := range c.Expiries {
		e := &c.Expiries[i]
		expire.Expiries = append(expire.Expiries, &indexpb.Expiry{
			Key: []byte(e.Key), Seq: e.Seq, Kind: uint32(e.Kind), Newest: e.Newest, Keep: uint32(max(0, e.Keep)),
			Tags: tagsToPB(e.Tags), Random: binary.BigEndian.Uint64(e.Random[:]), Upload: engine.OrNil(e.Upload[:]),
		})
	}
	m.Kind = &indexpb.Command_Expire{Expire: expire}
}

// ToPB writes the command into the message that is sent.
func (c SetNotification) ToPB(m *indexpb.Command) {
	m.Kind = &indexpb.Command_SetNotification{SetNotification: &indexpb.SetNotification{
		Bucket: uint64(c.Bucket), Notification: notificationToPB(&c.Notification),
	}}
}

// ToPB writes the command into the message that is sent.
func (c BeginImport) ToPB(m *indexpb.Command) {
	m.Kind = &indexpb.Command_BeginImport{BeginImport: &indexpb.BeginImport{
		Bucket: uint64(c.Bucket), LastSeq: c.LastSeq, Versioning: uint32(c.Rules.Versioning),
		Lock: engine.LockRuleToPB(c.Rules.Lock), LastNumber: c.LastNumber,
	}}
}

// ToPB writes the command into the message that is sent.
func (c Import) ToPB(m *indexpb.Command) {
	all := &indexpb.Import{Bucket: uint64(c.Bucket), Epoch: uint64(c.Epoch), Layout: c.Layout}
	for i := range c.Versions {
		v := &c.Versions[i]
		one := &indexpb.Imported{
			Key: []byte(v.Version.Key), Record: recordToPB(&v.Version),
			Upload: engine.OrNil(v.Upload[:]),
		}
		if !v.Version.DeleteMarker {
			one.Payload = payloadToPB(&v.Payload)
		}
		all.Versions = append(all.Versions, one)
	}
	m.Kind = &indexpb.Command_Import{Import: all}
}

func deleteToPB(c *Delete) *indexpb.Delete {
	d := &indexpb.Delete{
		Bucket:    uint64(c.Bucket),
		Key:       []byte(c.Key),
		Condition: conditionToPB(c.Condition),
		Modified:  engine.Millis(c.Modified),
		Random:    binary.BigEndian.Uint64(c.Random[:]),
		Owner:     engine.OrNil(c.Owner[:]),
		Now:       engine.Millis(c.Now),
		Bypass:    c.Bypass,
		SetAside:  c.SetAside,
	}
	d.VersionId = versionIDToPB(c.VersionID)
	return d
}

// versionIDToPB is nil for the object itself.
func versionIDToPB(v *id.Version) []byte {
	if v == nil {
		return nil
	}
	return v[:]
}

func conditionToPB(c Condition) *indexpb.Condition {
	if len(c.IfMatch)+len(c.IfNoneMatch)+len(c.LockTokens) == 0 && c.IfSeq == 0 {
		return nil
	}
	return &indexpb.Condition{
		IfMatch: bytesOf(c.IfMatch), IfNoneMatch: bytesOf(c.IfNoneMatch), LockTokens: bytesOf(c.LockTokens),
		IfSeq: c.IfSeq,
	}
}

func bytesOf(texts []string) (out [][]byte) {
	for _, t := range texts {
		out = append(out, []byte(t))
	}
	return out
}

// NeedsFormat is the format that the cluster needs for what stands in the command.
func (c Put) NeedsFormat() uint32 {
	if c.ChargeProperties {
		return format.Five
	}
	return versionNeeds(&c.Version)
}

// NeedsFormat is format.Five if a put is an import.
func (c ChangeMany) NeedsFormat() uint32 {
	for i := range c.Puts {
		if !c.Puts[i].Version.ImportedAt.IsZero() {
			return format.Five
		}
	}
	return format.One
}

// versionNeeds is the format that a command needs which writes the version.
func versionNeeds(v *Version) uint32 {
	if !v.ImportedAt.IsZero() {
		return format.Five // an older program would replace the date with the leader's clock
	}
	return ChecksumNeeds(v.Checksum.Algorithm)
}

// NeedsFormat is as that of Put.
func (c PutPart) NeedsFormat() uint32 { return ChecksumNeeds(c.Part.Checksum.Algorithm) }

// NeedsFormat is as that of Put.
func (c CompleteUpload) NeedsFormat() uint32 {
	if c.ReplaceMeta {
		return format.Six
	}
	return versionNeeds(&c.Version)
}

// NeedsFormat is as that of Put.
func (c CreateUpload) NeedsFormat() uint32 {
	if c.Upload.Principal != "" {
		return format.Two
	}
	return ChecksumNeeds(c.Upload.Meta.ChecksumAlgorithm)
}

// ChecksumNeeds is the format that records with a checksum of the algorithm need. Programs of the first one would show
// the newer ones under wrong names.
func ChecksumNeeds(a checksum.Algorithm) uint32 {
	if a > checksum.SHA256 {
		return format.Two
	}
	return format.One
}

// ResultFromPB reads what a result says of objects: the version and the part that were written, if any.
func ResultFromPB(p *indexpb.Result) (v Version, part Part, err error) {
	if p.GetVersion() != nil {
		v, err = recordFromPB(p.GetVersion())
		v.Latest, v.Versioned = p.GetLatest(), p.GetVersioned()
	}
	if p.GetPart() != nil {
		part = partFromPB(int(p.GetPartNumber()), p.GetPart())
	}
	return v, part, err
}
