package membership

import (
	"context"
	"encoding/json"
	"errors"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/format"
	"grange/internal/lib/id"
)

// Inviter is what the node that made an invitation tells the node that uses it.
type Inviter struct {
	Settings *SharedSettings
	// ClusterValues reads the cluster-wide settings.
	ClusterValues func(catalog.View) (map[string]string, error)
	// SharesKeys reports whether the operator lets accepted nodes have the encryption keys.
	SharesKeys func(catalog.View) bool
	// ReleaseKeys returns the text of the key file. ErrWaiting has the applicant ask again.
	ReleaseKeys func(ctx context.Context, to id.Node, a Applicant) ([]byte, error)
}

// offersKeys reports whether an applicant gets the keys once it is accepted.
func (in Inviter) offersKeys(v catalog.View, a Applicant) bool {
	f, err := v.Format()
	return err == nil && f >= format.Five && in.isAskedForKeys(a) && in.SharesKeys(v)
}

func (in Inviter) isAskedForKeys(a Applicant) bool { return a.WantsKeys && len(in.Settings.Keys) > 0 }

// keysFor is the one place that decides who is sent the encryption keys. The caller has found from to be a member that
// is not expelled. It returns nil if the node asks for none.
//
// A member's identity alone is not enough, since a stolen disk may hold it. The node must also know the secret of the
// invitation that it used, and must never have run in the cluster: a node names itself when it first does.
func (in Inviter) keysFor(ctx context.Context, c *catalog.Client, from id.Node, r joinRequest) ([]byte, error) {
	if !in.isAskedForKeys(r.Applicant) {
		return nil, nil
	}
	v, err := c.Read(ctx)
	if err != nil {
		return nil, err
	}
	member, err := v.Node(from)
	if err != nil {
		return nil, err
	}
	if !in.offersKeys(v, r.Applicant) || member.Name != "" || !usedBy(v, r.Secret, from) {
		return nil, errNeedsKeyFile
	}
	if err := r.check(); err != nil {
		return nil, err
	}
	return in.ReleaseKeys(ctx, from, r.Applicant)
}

var errNeedsKeyFile = errors.New("the cluster is encrypted: give the new node a copy of its encryption_key_file, and " +
	"start it again with the same invitation. Nodes are sent the keys only when they first join, with " +
	"cluster.share_key on, and if they have a place to store them")

// usedBy reports whether a secret is that of the invitation which a node has used.
func usedBy(v catalog.View, secret []byte, node id.Node) bool {
	if len(secret) != secretSize {
		return false
	}
	s, err := v.Setting(invitationName([secretSize]byte(secret)))
	var i invitation
	return err == nil && json.Unmarshal(s.Value, &i) == nil && i.UsedBy == node.String()
}

// isStillNeeded reports whether the node that used an invitation has yet to run in the cluster: see keysFor.
func (i invitation) isStillNeeded(v catalog.View) bool {
	node, err := id.ParseNode(i.UsedBy)
	if err != nil {
		return false
	}
	if _, err := v.Setting(applicantPrefix + i.UsedBy); err == nil {
		return true
	}
	member, err := v.Node(node)
	return err == nil && member.Name == ""
}
