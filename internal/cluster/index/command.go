package index

import (
	"fmt"

	"grange/internal/cluster/block"
	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/indexpb"
	"grange/internal/cluster/index/object"
	"grange/internal/lib/format"
	"grange/internal/lib/id"
)

// Command is a change of a group's state, most of them of one bucket. Each is applied as a whole or not at all. The
// commands are in package object and package engine, besides those here and Sequence.
type Command interface {
	// ToPB writes the command into the message that is sent.
	ToPB(m *indexpb.Command)
}

// SealBucket ends a bucket that holds no version and no item; its uploads are dropped. A sealed bucket stays sealed.
type SealBucket struct{ Bucket id.Bucket }

// ModelCommand is a command of another data model than the objects.
type ModelCommand struct {
	Model  uint32 // its number in models
	Bucket id.Bucket
	Body   []byte // in the model's own form
	Needs  uint32 // the format that the cluster must have, at least format.Two
}

// ToPB writes the command into the message that is sent.
func (c SealBucket) ToPB(m *indexpb.Command) {
	m.Kind = &indexpb.Command_SealBucket{SealBucket: &indexpb.SealBucket{Bucket: uint64(c.Bucket)}}
}

// ToPB writes the command into the message that is sent.
func (c ModelCommand) ToPB(m *indexpb.Command) {
	m.Kind = &indexpb.Command_Model{Model: &indexpb.ModelCommand{Model: c.Model, Bucket: uint64(c.Bucket), Body: c.Body}}
}

// NeedsFormat is the format that the cluster needs for what stands in the command.
func (c ModelCommand) NeedsFormat() uint32 { return c.Needs }

// Encode is the form of a command that is proposed to the group and that Machine.Apply reads.
func Encode(c Command) []byte {
	raw, _ := EncodeFrom(engine.Origin{}, 0, c)
	return raw
}

// EncodeFrom is Encode with what events tell of where the command comes from, and with the revision of the catalog by
// which it was allowed, if that may be old; 0: it is not. It also tells which format the cluster must have before the
// command may be proposed: see package format.
func EncodeFrom(o engine.Origin, basis uint64, c Command) (raw []byte, needed uint32) {
	m := &indexpb.Command{Origin: engine.OriginToPB(o), Basis: basis}
	c.ToPB(m)
	needed = since.Needs(m.ProtoReflect(), "kind")
	if c, ok := c.(interface{ NeedsFormat() uint32 }); ok {
		needed = max(needed, c.NeedsFormat())
	}
	return engine.Encode(m), needed
}

// since says which format of the cluster each command needs; see package format. Where a newer field or value of an
// older command decides what is done, its method NeedsFormat says so.
var since = format.Table{
	"put":              format.One,
	"delete":           format.One,
	"delete_many":      format.One,
	"create_upload":    format.One,
	"put_part":         format.One,
	"complete_upload":  format.One,
	"abort_upload":     format.One,
	"seal_bucket":      format.One,
	"release":          format.One,
	"condemn":          format.One,
	"deleted":          format.One,
	"set_versioning":   format.One,
	"set_lock_rule":    format.One,
	"set_tags":         format.One,
	"set_retention":    format.One,
	"set_hold":         format.One,
	"set_acl":          format.One,
	"expire":           format.One,
	"set_notification": format.One,
	"delivered":        format.One,
	"begin_import":     format.Two,
	"import":           format.Two,
	"change_many":      format.Two,
	"fence":            format.One,
	"require_layout":   format.Two,
	"model":            format.Two,
	"lock_file":        format.Four,
	"unlock_files":     format.Four,
	"set_properties":   format.Four,
	"rewrap":           format.Five,
	"convert_to_tree":  format.Six,
	"move":             format.Six,
	"delete_folder":    format.Six,
	"undelete":         format.Six,
	"import_folders":   format.Six,
	"sequence":         SequenceNeeds,
}

// Result is what a command returns. Its versions come without Bucket, Key, Lock and Meta: the caller has them, and
// results are remembered for a while to answer retries.
type Result struct {
	Code engine.Code
	// what was written; for Delete the marker or the version that was removed, zero when there was none
	Version   object.Version
	Part      object.Part     // for PutPart
	Epoch     block.Epoch     // the group's epoch now
	Missing   []id.Hash       // for EpochTooOld
	Condemned []block.Address // for Condemn: those that no record names and that are to be deleted from the disks
	Results   []Result        // for a command of several steps, one each
	Body      []byte          // for a ModelCommand: what the model answers
	Converted bool            // for ConvertToTree: the bucket is a tree now
}

// DecodeResult reads what Machine.Apply returned.
func DecodeResult(raw []byte) (Result, error) {
	var p indexpb.Result
	if err := engine.Decode(raw, &p); err != nil {
		return Result{}, fmt.Errorf("decode result: %w", err)
	}
	r, err := resultFromPB(&p)
	if err != nil {
		return Result{}, fmt.Errorf("decode result: %w", err)
	}
	return r, nil
}

func resultFromPB(p *indexpb.Result) (r Result, err error) {
	r = Result{
		Code: engine.Code(p.GetCode()), Epoch: block.Epoch(p.GetEpoch()), Body: p.GetBody(), Converted: p.GetConverted(),
	}
	if r.Version, r.Part, err = object.ResultFromPB(p); err != nil {
		return Result{}, err
	}
	for _, h := range p.GetMissing() {
		var hash id.Hash
		if err := engine.Fill(hash[:], h); err != nil {
			return Result{}, err
		}
		r.Missing = append(r.Missing, hash)
	}
	if r.Condemned, err = engine.AddressesFromPB(p.GetCondemned()); err != nil {
		return Result{}, err
	}
	for _, step := range p.GetResults() {
		one, err := resultFromPB(step)
		if err != nil {
			return Result{}, err
		}
		r.Results = append(r.Results, one)
	}
	return r, nil
}
