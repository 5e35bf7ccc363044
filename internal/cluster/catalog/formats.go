package catalog

import (
	"grange/internal/cluster/catalog/catalogpb"
	"grange/internal/lib/format"
)

// since says which format of the cluster each command needs; see package format.
var since = format.Table{
	"init":           format.One,
	"raise_format":   format.One,
	"put_node":       format.One,
	"update_node":    format.One,
	"remove_node":    format.One,
	"create_group":   format.One,
	"add_member":     format.One,
	"promote_member": format.One,
	"remove_member":  format.One,
	"set_layout":     format.One,
	"retire_layouts": format.One,
	"prove_layout":   format.Two,
	"stage_copies":   format.Two,
	"recover":        format.One, // all nodes that are left were asked before, by a call that only newer programs know
	"name_node":      format.Two,

	"create_account": format.One,
	"update_account": format.One,
	"delete_account": format.One,

	"create_key":      format.One,
	"update_key":      format.One,
	"delete_key":      format.One,
	"create_user":     format.One,
	"delete_user":     format.One,
	"set_user_policy": format.One,

	"create_bucket": format.One,
	"grant":         format.One,
	"revoke":        format.One,
	"set_document":  format.One,
	"set_limits":    format.One,
	"delete_bucket": format.One,
	"rename_bucket": format.Two,
	"choose_copies": format.Two,
	"add_alias":     format.Five,
	"remove_alias":  format.Five,

	"transfer_bucket":  format.Six,
	"raise_generation": format.Six,

	"ensure":      format.One,
	"set_setting": format.One,
	"batch":       format.Three,

	"announce": format.One,
	"withdraw": format.One,
}

// needs is the format that a command needs. Where a newer field of an older command decides what is done, it says so
// here.
func needs(cmd *catalogpb.Command) uint32 {
	switch u, a := cmd.GetUpdateKey(), cmd.GetUpdateAccount(); {
	case cmd.GetCreateBucket().GetId() != 0:
		return format.Six
	case u != nil && u.ExpectedSecret != nil:
		return format.Two
	case cmd.GetCreateAccount().GetLimitBytes() != 0,
		a != nil && (a.Closed != nil || a.LimitBytes != nil),
		cmd.GetCreateBucket().GetSystem(),
		isSystemBucket(cmd.GetRenameBucket().GetName()):
		return format.Three
	}
	return since.Needs(cmd.ProtoReflect(), "change")
}

// requireFormat refuses a command that the cluster may not have in its log yet. No client proposes one: see package
// format.
func (t *tx) requireFormat(cmd *catalogpb.Command) error {
	if needs(cmd) <= format.One {
		return nil // without a look at the record
	}
	cluster, err := t.cluster()
	if err == nil && format.Check(cluster.Format, needs(cmd)) != nil {
		err = refuse(format.ErrNotYet, "the cluster has format %d, the command needs %d", cluster.Format, needs(cmd))
	}
	return err
}

// Format is the format of the cluster: what may be written by now.
func (v View) Format() (uint32, error) {
	f, err := cached(v, 'f', "", func() (*uint32, int, error) {
		c, err := v.cluster()
		return &c.Format, 0, err
	})
	if err != nil {
		return 0, err
	}
	return *f, nil
}
