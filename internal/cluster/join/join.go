// Package join takes a node into a cluster: it presents the invitation, waits to be accepted, and stores the keys and
// settings that the cluster sends ([Run]). From then on it keeps the node's entry in the catalog current
// ([Registration]). [KeySharing] is the inviting node's side of handing out the encryption keys.
//
// The messages, and the decision who is admitted and sent the keys, are in package membership.
package join

import (
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"strings"
	"time"

	"grange/internal/cluster/keyfile"
	"grange/internal/cluster/membership"
	"grange/internal/lib/format"
	"grange/internal/lib/id"
	"grange/internal/lib/runstate"
	"grange/internal/lib/textfile"
	tlsnet "grange/internal/raft/transport/tls"
)

// ErrOtherCluster reports that the node is a member of another cluster than that of its invitation.
var ErrOtherCluster = errors.New("join: the node belongs to another cluster than the invitation")

// DataDir is the joining node's data directory.
type DataDir interface {
	// Cluster is the one that the node belongs to, if any.
	Cluster() (id [16]byte, ok bool)
	// ReadKey returns the node's identity.
	ReadKey() (ed25519.PrivateKey, error)
	// Joined records the membership durably.
	Joined(membership.Welcome) error
}

// SettingsCopy is the node's local copy of the cluster-wide settings.
type SettingsCopy interface {
	StoreKeyFile(path string) error
	StoreValues(ctx context.Context, values map[string]string) error
}

// Options are those of [Run].
type Options struct {
	// Token is the setting join: a token, the path of a file with one, or "-" to call AskToken. Empty: Run does nothing.
	Token    string
	AskToken func() (string, error) // may be nil
	Self     id.Node
	// Applicant returns the node's name, address, role, release and shared settings.
	Applicant func() membership.Applicant
	Dir       DataDir
	// HasKeys says that the node has encryption keys. One that has none asks for them, and stores them at KeyFile.
	HasKeys  bool
	KeyFile  keyfile.Location
	Settings SettingsCopy
	// NeedsRestart reports whether what is in Settings now takes effect only after a restart.
	NeedsRestart func() (bool, error)
	State        *runstate.State
	Logger       *slog.Logger
}

// Run asks the cluster of the invitation to let this node in, at its first start. It reports whether the node has to
// start again to use what the cluster has sent.
func Run(ctx context.Context, o Options) (restart bool, err error) {
	if o.Token == "" {
		return false, nil
	}
	own, member := o.Dir.Cluster()
	text, err := o.readToken(member)
	if err != nil || text == "" {
		return false, err
	}
	token, err := membership.ParseToken(text)
	if err != nil {
		return false, fmt.Errorf("join: %w", err)
	}
	if member {
		if own == token.Cluster {
			return false, nil // joined at an earlier start; the unit file may keep the token
		}
		return false, ErrOtherCluster
	}
	self := o.Applicant()
	o.Logger.LogAttrs(ctx, slog.LevelInfo, "joining a cluster", slog.Any("through", token.Addresses),
		slog.String("node", o.Self.String()),
		slog.String("address", self.Address))
	_, noPlace := o.KeyFile.Place()
	self.Format = format.Current
	self.Waits = true
	self.WantsKeys = !o.HasKeys && noPlace == nil
	w, err := o.askToJoin(ctx, token, self)
	if err != nil && !o.HasKeys && noPlace != nil && strings.Contains(err.Error(), "encryption_key_file") {
		return false, fmt.Errorf("%w. This one has none: %w", err, noPlace)
	}
	if err != nil {
		return false, err
	}
	restart, err = o.takeWelcome(ctx, w)
	if err != nil {
		return false, err
	}
	if err := o.Dir.Joined(w); err != nil {
		return false, err
	}
	if restart {
		o.Logger.LogAttrs(ctx, slog.LevelInfo, "the node has joined, and starts again with what the cluster has sent")
		return true, nil
	}
	o.warnOfDifferences(ctx, self.Settings, w.Settings)
	return false, nil
}

// readToken is the text of the invitation, wherever the settings say that it is; empty for a member whose token is
// gone.
func (o *Options) readToken(member bool) (string, error) {
	switch {
	case membership.IsToken(o.Token):
		return o.Token, nil
	case o.Token == "-" && member:
		return "", nil
	case o.Token == "-":
		if o.AskToken == nil {
			return "", errors.New("join: nobody can be asked for the token")
		}
		return o.AskToken()
	}
	raw, err := textfile.ReadSecret(o.Token)
	if errors.Is(err, fs.ErrNotExist) && member {
		return "", nil
	}
	if err != nil {
		return "", fmt.Errorf("join: this is neither a token of \"grange node invite\" nor a file that can be read: %w", err)
	}
	return strings.TrimSpace(string(raw)), nil
}

// askAgain is how often a node that waits asks whether it was accepted.
const askAgain = 4 * time.Second

// askToJoin joins by an invitation, and waits for as long as it takes until somebody accepts this node.
func (o *Options) askToJoin(
	ctx context.Context, token membership.Token, a membership.Applicant,
) (membership.Welcome, error) {
	key, err := o.Dir.ReadKey()
	if err != nil {
		return membership.Welcome{}, err
	}
	waits := false
	for {
		w, err := membership.Join(ctx, key, token, a)
		refused := errors.Is(err, tlsnet.ErrJoinRefused) || errors.Is(err, tlsnet.ErrNotWelcome)
		switch {
		case err == nil:
			o.State.Start()
			return w, nil
		case errors.Is(err, membership.ErrWaiting) && !waits:
			waits = true
			why := fmt.Errorf("this node waits to be accepted: say \"grange node accept %s\" on a node of the cluster",
				o.Self.Short())
			o.State.Wait(why)
			o.Logger.LogAttrs(ctx, slog.LevelInfo, "waiting to be accepted", slog.String("remedy", why.Error()))
		case !waits || refused:
			return w, err
		}
		select {
		case <-ctx.Done():
			return w, ctx.Err()
		case <-time.After(askAgain):
		}
	}
}

// takeWelcome stores the keys and the cluster-wide settings of a welcome, and reports whether the node has to start
// again to use them. It comes before the node records that it has joined: after a crash it asks again.
func (o *Options) takeWelcome(ctx context.Context, w membership.Welcome) (restart bool, err error) {
	if len(w.Keys) > 0 && !o.HasKeys {
		path, err := o.KeyFile.Store(w.Keys, o.Self)
		if err != nil {
			return false, fmt.Errorf("join: store the cluster's encryption keys: %w", err)
		}
		if err := o.Settings.StoreKeyFile(path); err != nil {
			return false, err
		}
		o.Logger.LogAttrs(ctx, slog.LevelWarn, "the cluster's encryption keys were stored", slog.String("file", path))
	}
	if err := o.Settings.StoreValues(ctx, w.Values); err != nil {
		o.Logger.LogAttrs(ctx, slog.LevelWarn, "the cluster-wide settings cannot be used on this node",
			slog.Any("error", err))
	}
	return o.NeedsRestart()
}

// warnOfDifferences logs the settings in which a node that has just joined differs from the one that invited it.
func (o *Options) warnOfDifferences(ctx context.Context, own, inviter *membership.SharedSettings) {
	if inviter == nil {
		return
	}
	for _, name := range own.Differences(inviter) {
		o.Logger.LogAttrs(ctx, slog.LevelWarn, "a setting differs from the cluster's: give all nodes the same",
			slog.String("setting", name), slog.String("here", own.Values[name]),
			slog.String("cluster", inviter.Values[name]))
	}
}

// ReadInvitation parses the setting join: a token, or the path of a file with one.
func ReadInvitation(setting string) (membership.Token, error) {
	if setting == "" || membership.IsToken(setting) {
		return membership.ParseToken(setting)
	}
	text, err := textfile.ReadSecret(setting)
	if err != nil {
		return membership.Token{}, err
	}
	return membership.ParseToken(strings.TrimSpace(string(text)))
}
