package catalog

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"grange/internal/cluster/catalog/catalogpb"
	"grange/internal/lib/id"
)

// ErrNotHere reports a change of the cluster itself that came from a node which only serves clients.
var ErrNotHere = errors.New("catalog: this changes the cluster itself, which a gateway cannot: " +
	"say it on a node that stores blocks or votes")

// clusterSettings begin the names of settings that only the nodes that decide may change: who is a member, what all of
// them write, where everything is copied to, which programs in the homes can be reached from outside, who the
// people are, and what DNS says.
var clusterSettings = []string{
	"expelled/", "applicant/", "invitation/", "cluster/", "backup/schedule", RouteSettings, PeopleSettings,
	"secret/journal/", "secret/oidc/", "secret/sftp/", AlertSettings,
	"secret/dns/", "dns/records/", "dns/status/", "dns/node/",
	DNSProviderSettings, LeaseSettings, PostgresSettings, ApplicationSettings,
}

// served are the commands that every node may send, since clients and their keys need them. All others change the
// cluster itself.
var served = map[protoreflect.Name]bool{
	"create_account": true, "update_account": true, "delete_account": true,
	"create_key": true, "update_key": true, "delete_key": true,
	"create_user": true, "delete_user": true, "set_user_policy": true,
	"create_bucket": true, "rename_bucket": true, "grant": true, "revoke": true, "set_document": true, "set_limits": true,
	"delete_bucket": true, "add_alias": true, "remove_alias": true,
	"ensure": true, "announce": true, "withdraw": true,
}

// OnlyServes is ErrNotHere for a command that a node may not send which only serves clients. What concerns itself it
// may say: where it is, which program it runs, and what it would like to be called.
func OnlyServes(by id.Node, command []byte) error {
	cmd := new(catalogpb.Command)
	if err := proto.Unmarshal(command, cmd); err != nil {
		return fmt.Errorf("%w: %w", ErrCorrupt, err)
	}
	itself := func(n []byte) bool { return string(n) == string(by[:]) }
	var allowed bool
	switch m := cmd.GetChange().(type) {
	case *catalogpb.Command_UpdateNode:
		u := m.UpdateNode
		allowed = itself(u.GetId()) && u.Zone == nil && u.Capacity == nil && u.Witness == nil && u.GetProposed() == nil &&
			!u.GetDropProposed()
	case *catalogpb.Command_NameNode:
		allowed = itself(m.NameNode.GetId())
	case *catalogpb.Command_UpdateAccount:
		allowed = m.UpdateAccount.Closed == nil // that is about people, too
	case *catalogpb.Command_SetSetting:
		allowed = !slices.ContainsFunc(clusterSettings,
			func(s string) bool { return strings.HasPrefix(m.SetSetting.GetName(), s) })
	default:
		r := cmd.ProtoReflect()
		kind := r.WhichOneof(r.Descriptor().Oneofs().ByName("change"))
		allowed = kind != nil && served[kind.Name()]
	}
	if !allowed {
		return ErrNotHere
	}
	return nil
}
