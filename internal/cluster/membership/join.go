package membership

import (
	"cmp"
	"context"
	"crypto/ed25519"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"
	"unicode"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/layout"
	"grange/internal/lib/id"
	"grange/internal/raft/transport"
	tlsnet "grange/internal/raft/transport/tls"
)

// validFor is how long an invitation holds when nobody said.
const validFor = 24 * time.Hour

// applicantTextMax is the longest text that a node may say of itself, in bytes.
const applicantTextMax = 255

// joinVersion is the version of the two messages of joining.
const joinVersion = 1

// Applicant is what a node says of itself when it asks to join. Nothing vouches for it.
type Applicant struct {
	Name    string       `json:"name,omitempty"` // that it would like to have
	Address string       `json:"address"`        // host:port
	Role    ProposedRole `json:"role"`
	Program string       `json:"program"`
	Format  uint32       `json:"format"` // the newest that it can read
	Waits   bool         `json:"waits"`  // its program knows that it may have to wait
	// Settings are compared with the inviting node's, and never stored. An older program sends none.
	Settings *SharedSettings `json:"settings,omitempty"`
	// WantsKeys says that it has no encryption keys, and a place to store the cluster's. It is never stored.
	WantsKeys bool `json:"wants_keys,omitempty"`
}

// ProposedRole is a [layout.Role] with the names that it has between nodes and in the catalog.
type ProposedRole struct {
	Zone     string
	Capacity int64
	Witness  bool
}

// check refuses what no node says of itself: people see it in a terminal before they accept the machine.
func (a *Applicant) check() error {
	if !id.ValidZone(a.Role.Zone) || a.Name != "" && !id.ValidNodeName(a.Name) {
		return errors.New("the node's zone or name is not one that a node can have")
	}
	for _, text := range []string{a.Address, a.Program} {
		if len(text) > applicantTextMax || strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) }) {
			return errors.New("the node's address or program cannot be shown")
		}
	}
	return nil
}

type joinRequest struct {
	Version   int    `json:"version"`
	Cluster   []byte `json:"cluster"`
	Secret    []byte `json:"secret"`
	Applicant `json:"applicant"`
}

// Welcome is what a node that joined needs to know.
type Welcome struct {
	Version int `json:"version"`
	// it is no member yet, and is told nothing else: somebody has to accept it
	Waiting bool       `json:"waiting,omitempty"`
	Cluster [16]byte   `json:"cluster"`
	Replica id.Replica `json:"replica"` // of the system group, that the node is
	Peers   []Peer     `json:"peers"`
	// Settings are those of the inviting node. An older program sends none.
	Settings *SharedSettings `json:"settings,omitempty"`
	// Values are the cluster-wide settings by path.
	Values map[string]string `json:"values,omitempty"`
	// Keys is the text of the encryption key file, for an applicant that asked for it and may have it.
	Keys []byte `json:"keys,omitempty"`
}

// InviteOptions say what an invitation is good for.
type InviteOptions struct {
	Addresses []string      // of the inviting node
	ValidFor  time.Duration // 0: a day
	// Accepts makes whoever uses the invitation a member at once. Otherwise the node waits, and knows nothing of the
	// cluster, until it is accepted.
	Accepts bool
}

// Invite enters an invitation into the catalog and gives its token.
func Invite(ctx context.Context, c *catalog.Client, self id.Node, o InviteOptions) (Token, error) {
	v, err := c.Read(ctx)
	if err != nil {
		return Token{}, err
	}
	cluster, err := v.Cluster()
	if err != nil {
		return Token{}, err
	}
	if err := dropExpired(ctx, c, v); err != nil {
		return Token{}, err
	}
	t := Token{
		Cluster: cluster.ID, Server: self, Addresses: o.Addresses, Secret: newSecret(),
		Expires: time.Now().Add(cmp.Or(o.ValidFor, validFor)).Truncate(time.Second).UTC(),
	}
	value, err := json.Marshal(invitation{Expires: t.Expires, Accepts: o.Accepts})
	if err != nil {
		return Token{}, err
	}
	_, err = c.SetSetting(ctx, catalog.SettingChange{
		Name: invitationName(t.Secret), Value: value,
		Expected: new(uint64(0)),
	})
	return t, err
}

// dropExpired forgets invitations that nobody can use any more.
func dropExpired(ctx context.Context, c *catalog.Client, v catalog.View) error {
	return v.EachSetting(invitationPrefix, func(s catalog.Setting) error {
		var i invitation
		if json.Unmarshal(s.Value, &i) == nil && (time.Since(i.Expires) < validFor || i.isStillNeeded(v)) {
			return nil
		}
		_, err := c.SetSetting(ctx, catalog.SettingChange{Name: s.Name, Expected: &s.Revision})
		if errors.Is(err, catalog.ErrConflict) {
			return nil
		}
		return err
	})
}

// Admit answers a node that asks to join: it is the transport's JoinHandler. A node that waits, or is a member already,
// may ask again, since the answer may have been lost. Errors are told to the stranger.
func Admit(c *catalog.Client, d *Directory, in Inviter) tlsnet.JoinHandler {
	return func(ctx context.Context, from id.Node, raw []byte) ([]byte, error) {
		var r joinRequest
		if err := json.Unmarshal(raw, &r); err != nil {
			return nil, errors.New("the request to join cannot be read: give both nodes the same program")
		}
		if r.Version != joinVersion {
			return nil, fmt.Errorf("the node joins by version %d, this one by %d: give both the same program", r.Version,
				joinVersion)
		}
		replica, err := admit(ctx, c, from, r, in)
		var keys []byte
		if err == nil {
			keys, err = in.keysFor(ctx, c, from, r)
		}
		if errors.Is(err, ErrWaiting) && r.Waits {
			return json.Marshal(Welcome{Version: joinVersion, Waiting: true})
		}
		if err != nil {
			return nil, err
		}
		if err := d.Refresh(); err != nil {
			return nil, err
		}
		values, err := in.ClusterValues(c.View())
		if err != nil {
			return nil, err
		}
		return json.Marshal(Welcome{
			Version: joinVersion, Cluster: d.State().Cluster.ID, Replica: replica, Peers: d.Peers(), Settings: in.Settings,
			Values: values, Keys: keys,
		})
	}
}

func admit(
	ctx context.Context, c *catalog.Client, from id.Node, r joinRequest, in Inviter,
) (id.Replica, error) {
	v, err := c.Read(ctx)
	if err != nil {
		return 0, err
	}
	cluster, err := v.Cluster()
	if err != nil {
		return 0, err
	}
	if string(cluster.ID[:]) != string(r.Cluster) {
		return 0, errors.New("the invitation is for another cluster")
	}
	switch out, err := isExpelled(v, from); {
	case err != nil:
		return 0, err
	case out:
		return 0, ErrExpelled
	}
	_, err = v.Node(from)
	if errors.Is(err, catalog.ErrNotFound) {
		err = apply(ctx, c, v, from, r, in)
	}
	if err != nil {
		return 0, err
	}
	if err := enterNode(ctx, c, v, from, r.Applicant); err != nil {
		return 0, err
	}
	return enterLearner(ctx, c, from)
}

// apply puts a stranger among those who wait, or lets it pass if its invitation accepts it.
func apply(
	ctx context.Context, c *catalog.Client, v catalog.View, from id.Node, r joinRequest, in Inviter,
) error {
	switch _, err := v.Setting(applicantPrefix + from.String()); {
	case err == nil:
		return ErrWaiting
	case !errors.Is(err, catalog.ErrNotFound):
		return err
	}
	if err := r.check(); err != nil {
		return err
	}
	var secret [secretSize]byte
	if copy(secret[:], r.Secret) != len(r.Secret) || len(r.Secret) != secretSize {
		return errors.New("the invitation is damaged")
	}
	i, err := useInvitation(ctx, c, v, secret, from)
	if err != nil {
		return err
	}
	// Only now, because the refusal tells something about the cluster. The same node may use the invitation again.
	if !in.offersKeys(v, r.Applicant) {
		err = in.Settings.checkApplicant(r.Settings)
	}
	if err != nil || i.Accepts {
		return err
	}
	r.Settings = nil
	r.WantsKeys = false
	value, err := json.Marshal(Waiting{Node: from, Since: time.Now().Truncate(time.Second).UTC(), Applicant: r.Applicant})
	if err != nil {
		return err
	}
	if _, err := c.SetSetting(ctx, catalog.SettingChange{
		Name:  applicantPrefix + from.String(),
		Value: value,
	}); err != nil {
		return err
	}
	return ErrWaiting
}

// useInvitation makes an invitation the node's own.
func useInvitation(
	ctx context.Context, c *catalog.Client, v catalog.View, secret [secretSize]byte, from id.Node,
) (i invitation, err error) {
	unknown := errors.New("the invitation is not known: it was withdrawn, or has expired; make a new one with \"grange " +
		"node invite\"")
	name := invitationName(secret)
	s, err := v.Setting(name)
	if errors.Is(err, catalog.ErrNotFound) {
		return i, unknown
	}
	if err != nil {
		return i, err
	}
	if err := json.Unmarshal(s.Value, &i); err != nil {
		return i, unknown
	}
	used := errors.New("the invitation was used by another node already; make a new one with \"grange node invite\"")
	switch {
	case i.UsedBy != "" && i.UsedBy != from.String():
		return i, used
	case time.Now().After(i.Expires):
		return i, errors.New("the invitation has expired; make a new one with \"grange node invite\"")
	case i.UsedBy != "":
		return i, nil // it did not come to its end
	}
	i.UsedBy = from.String()
	value, err := json.Marshal(i)
	if err != nil {
		return i, err
	}
	_, err = c.SetSetting(ctx, catalog.SettingChange{Name: name, Value: value, Expected: &s.Revision})
	if errors.Is(err, catalog.ErrConflict) {
		return i, used
	}
	return i, err
}

// enterNode makes the node known, without a place yet. One that is known keeps its place.
func enterNode(ctx context.Context, c *catalog.Client, v catalog.View, from id.Node, a Applicant) error {
	_, err := v.Node(from)
	if err == nil {
		return c.UpdateNode(ctx, from, catalog.NodeUpdate{Address: &a.Address, Version: &a.Program, Format: &a.Format})
	}
	if !errors.Is(err, catalog.ErrNotFound) {
		return err
	}
	return c.PutNode(ctx, catalog.Node{
		ID: from, Zone: a.Role.Zone, Address: a.Address, Version: a.Program, Format: a.Format,
		Proposed: new(layout.Role(a.Role)),
	})
}

// enterLearner makes the node a follower of the system group and gives its number there.
func enterLearner(ctx context.Context, c *catalog.Client, n id.Node) (id.Replica, error) {
	replica, err := c.AddMember(ctx, id.SystemGroup, n, true)
	if !errors.Is(err, catalog.ErrExists) {
		return replica, err
	}
	v, err := c.Read(ctx)
	if err != nil {
		return 0, err
	}
	g, err := v.Group(id.SystemGroup)
	if err != nil {
		return 0, err
	}
	for _, m := range g.Members {
		if m.Node == n {
			return m.Replica, nil
		}
	}
	return 0, fmt.Errorf("node %s is no member of the system group: try again", n.Short())
}

// Join asks the cluster of a token to let this node in; ErrWaiting tells to ask again later. It goes to whichever
// address of the inviting node answers first. The welcome has that address for it, since it is known to work from here.
func Join(ctx context.Context, key ed25519.PrivateKey, t Token, a Applicant) (Welcome, error) {
	raw, err := json.Marshal(joinRequest{Version: joinVersion, Cluster: t.Cluster[:], Secret: t.Secret[:], Applicant: a})
	if err != nil {
		return Welcome{}, err
	}
	answer, address, err := tlsnet.DialOnce(ctx,
		tlsnet.Join{Key: key, Addresses: t.Addresses, Server: t.Server, Request: raw})
	if err != nil {
		return Welcome{}, err
	}
	w, err := readWelcome(answer, t)
	if err == nil && w.Waiting {
		return w, ErrWaiting
	}
	for i := range w.Peers {
		if w.Peers[i].Node == t.Server {
			w.Peers[i].Address = address
		}
	}
	return w, err
}

func readWelcome(answer []byte, t Token) (w Welcome, err error) {
	if err := json.Unmarshal(answer, &w); err != nil {
		return w, fmt.Errorf("join: the answer cannot be read: %w", err)
	}
	switch {
	case w.Version != joinVersion:
		return w, fmt.Errorf("join: the answer has version %d, this program knows %d: upgrade it", w.Version, joinVersion)
	case w.Waiting:
		return w, nil
	case w.Cluster != t.Cluster || w.Replica == 0 || len(w.Peers) == 0:
		return w, fmt.Errorf("join: the answer of cluster %s is not for this invitation: %w",
			hex.EncodeToString(w.Cluster[:]), transport.ErrUnreachable)
	default:
		return w, nil
	}
}
