package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	"grange/internal/admin"
	"grange/internal/cluster/catalog"
	"grange/internal/lib/format"
	"grange/internal/lib/id"
	"grange/internal/lib/phrase"
	"grange/internal/lib/worker"
	"grange/internal/node/datadir"
	"grange/internal/ops/health"
	"grange/internal/store"
	"grange/internal/store/db"
)

const (
	// rotationInterval is how often the nodes' keys are compared. It is shorter while the ring has older keys.
	rotationInterval       = 10 * time.Minute
	rotationActiveInterval = 5 * time.Second
	// rotationRetry is how soon a pass is repeated that found data without a key, which may be deleted by then.
	rotationRetry = time.Hour
)

// rotationRecord is the proof that nothing but Unopened is encrypted under another key than the first one. It holds for
// as long as the cluster has the same nodes with the same key epochs.
type rotationRecord struct {
	Epochs map[string]string `json:"epochs"` // by node id
	// Unopened counts the objects, items and secrets that could not be rewritten, by the id of their key.
	Unopened map[string]int64 `json:"unopened,omitempty"`
	Ended    time.Time        `json:"ended"`
}

var rotationSetting = db.Setting[rotationRecord]{Prefix: "cluster/key-rotation"}

// readRotation returns nil if no pass was ever finished.
func readRotation(v catalog.View) (*rotationRecord, error) {
	r, err := rotationSetting.Get(v, "")
	if errors.Is(err, db.ErrNotFound) {
		return nil, nil //nolint:nilnil // no record is a valid state
	}
	return r, err
}

// keyEpochs returns the key epochs of all nodes if all of them encrypt with one key. Otherwise it lists the nodes that
// did not answer, or else those that encrypt with another one.
func keyEpochs(m health.MemberSettings, writeKey string) (epochs map[string]string, silent, different []string) {
	epochs = map[string]string{}
	for _, node := range slices.Sorted(maps.Keys(m)) {
		switch s := m[node]; {
		case s != nil && s.WriteKey() != writeKey:
			different = append(different, node)
		case s == nil || s.KeyEpoch == "":
			silent = append(silent, node)
		default:
			epochs[node] = s.KeyEpoch
		}
	}
	if len(silent)+len(different) > 0 {
		return nil, silent, different
	}
	return epochs, nil, nil
}

// keyRotation is the worker that puts everything under the first key of the ring. The leader of the catalog runs it.
type keyRotation struct {
	n      *node
	pass   *store.RewrapPass // nil: none is under way
	epochs map[string]string // when the pass began
}

func (n *node) rotationTask() worker.Spec {
	interval := rotationInterval
	if len(datadir.KeyIDs(n.ring)) > 1 {
		interval = rotationActiveInterval
	}
	return worker.Spec{
		Name: "rotation", Description: "Rewrites what is encrypted under an older key of encryption_key_file",
		Step: (&keyRotation{n: n}).step, Interval: interval, Tranquility: 1,
	}
}

func (r *keyRotation) step(ctx context.Context) (worker.Progress, error) {
	if r.n.ring == nil || !r.n.leads(id.SystemGroup) || r.n.members.State().Cluster.Format < format.Five {
		r.pass = nil
		return r.idle(), nil
	}
	var err error
	switch {
	case r.pass == nil:
		err = r.begin(ctx)
	case r.pass.Finished():
		err = r.finish(ctx)
	default:
		err = r.pass.Step(ctx)
	}
	if r.pass == nil {
		return r.idle(), err
	}
	return worker.Progress{Done: r.pass.Done, Total: r.pass.Total}, err
}

// idle looks again soon after a start, when leaders are still being elected and keys may have changed.
func (r *keyRotation) idle() worker.Progress {
	if r.n.ring != nil && time.Since(r.n.started) < time.Minute {
		return worker.Progress{Idle: true, Rest: rotationActiveInterval}
	}
	return worker.Progress{Idle: true}
}

// begin starts a pass if all nodes encrypt with the same key, and no record covers their key epochs.
func (r *keyRotation) begin(ctx context.Context) error {
	r.epochs, _, _ = keyEpochs(r.n.askSettings(ctx), r.n.ring.WriteKey().String())
	if r.epochs == nil {
		return nil
	}
	last, err := readRotation(r.n.catalog.View())
	if err != nil {
		return err
	}
	if last != nil && maps.Equal(last.Epochs, r.epochs) &&
		(len(last.Unopened) == 0 || time.Since(last.Ended).Abs() < rotationRetry) {
		return nil
	}
	r.pass, err = r.n.store.NewRewrapPass(ctx)
	return err
}

// finish records a pass that found nothing to rewrite. After any other pass the next one begins, to verify it.
func (r *keyRotation) finish(ctx context.Context) error {
	pass := r.pass
	if pass.Rewrapped > 0 {
		r.n.log.LogAttrs(ctx, slog.LevelInfo, "objects and items were put under the first encryption key",
			slog.Int64("envelopes", pass.Rewrapped))
		var err error
		r.pass, err = r.n.store.NewRewrapPass(ctx)
		return err
	}
	r.pass = nil
	if _, err := r.n.resealSecrets(ctx); err != nil && !errors.Is(err, catalog.ErrSealed) {
		return fmt.Errorf("rewrite the catalog's secrets: %w", err)
	}
	v, err := r.n.catalog.Read(ctx)
	if err != nil {
		return err
	}
	secrets, _, err := v.SecretKeys()
	if err != nil {
		return err
	}
	done := rotationRecord{Epochs: r.epochs, Unopened: map[string]int64{}, Ended: time.Now().UTC()}
	delete(secrets, r.n.ring.WriteKey())
	for key, count := range secrets {
		done.Unopened[key.String()] += int64(count)
	}
	for key, count := range pass.Unopened {
		done.Unopened[key.String()] += count
	}
	return rotationSetting.Set(ctx, r.n.catalog, "", &done)
}

// resealSecrets puts the catalog's secrets under the first key of the ring, unless a node is known to lack that key.
func (n *node) resealSecrets(ctx context.Context) (sealed int, err error) {
	if n.ring == nil {
		return 0, nil
	}
	counts, total, err := n.catalog.View().SecretKeys()
	if err != nil || counts[n.ring.WriteKey()] == total {
		return 0, err
	}
	own, members := n.sharedSettings(), n.askSettings(ctx)
	if slices.ContainsFunc(members.Answered(), func(node string) bool { return !members[node].CanRead(own) }) {
		return 0, nil // the status names that node
	}
	if err := n.people.AuditLog().Pin(ctx); err != nil {
		return 0, fmt.Errorf("keep the order of the audit log: %w", err)
	}
	return n.catalog.Reseal(ctx)
}

// addEncryptionStatus tells in a status how the nodes' keys agree, and whether older keys may be removed.
func (n *node) addEncryptionStatus(s *admin.Status, members health.MemberSettings) {
	s.Findings = append(s.Findings, members.CheckKeys()...)
	s.Warnings = append(s.Warnings, members.CheckDifferences()...)
	if n.ring == nil {
		s.Warnings = append(s.Warnings, health.Found(health.Healthy, "not-encrypted").Advise("do.set-key-file"))
		return
	}
	keys := datadir.KeyIDs(n.ring)
	s.Encryption = &admin.Encryption{Key: keys[0], OtherKeys: keys[1:]}
	epochs, silent, different := keyEpochs(members, keys[0])
	last, err := readRotation(n.catalog.View())
	var keep phrase.Phrase
	switch {
	case n.members.State().Cluster.Format < format.Five:
		keep = phrase.New("rotation.upgrade")
	case len(different) > 0:
		keep = phrase.New("rotation.different", shortIDs(different))
	case len(silent) > 0:
		keep = phrase.New("rotation.silent", shortIDs(silent))
	case err != nil || last == nil || !maps.Equal(last.Epochs, epochs):
		keep = phrase.New("rotation.running")
	case len(last.Unopened) > 0:
		var count int64
		for _, some := range last.Unopened {
			count += some
		}
		missing := strings.Join(slices.Sorted(maps.Keys(last.Unopened)), ", ")
		s.Findings = append(s.Findings, health.Found(health.Critical, "data-unreadable", count, missing).
			Advise("do.add-old-key"))
		return
	case slices.ContainsFunc(s.Findings, isAboutFirstKey): // "the other lines" would hold the key that is in use
		keep = phrase.New("rotation.restart")
	default:
		s.Encryption.OtherKeysUnused = true
	}
	switch {
	case len(keys) == 1:
	case s.Encryption.OtherKeysUnused:
		s.Warnings = append(s.Warnings, health.Found(health.Healthy, "keys-unused").Advise("do.drop-keys"))
	default:
		s.Warnings = append(s.Warnings, health.Found(health.Healthy, "keys-in-use", keep))
	}
}
