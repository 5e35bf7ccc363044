package keyrotation

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"grange/internal/lib/cadence"
	"grange/internal/lib/seal"
	"grange/internal/lib/textfile"
	"grange/internal/ops/health"
)

const (
	keyFileCheckInterval = 2 * time.Second
	// secretsCheckInterval is the least time between two scans of the catalog's secrets.
	secretsCheckInterval = 10 * time.Second
)

// Watch notices that a running node lacks encryption keys, or would lack them after a restart.
type Watch struct {
	o       Options
	file    atomic.Pointer[keyFileState]
	secrets atomic.Pointer[secretsState]
}

// keyFileState is encryption_key_file as it is on disk now.
type keyFileState struct {
	keys []string
	err  error
}

// secretsState is the result of a scan of the catalog's secrets.
type secretsState struct {
	revision          uint64
	at                time.Time
	total, unreadable int
	missingKeys       []string
}

// Run reads the key file again and again until ctx ends. A pipe can be read only once, and is not watched.
func (w *Watch) Run(ctx context.Context) error {
	path := w.o.KeyFile
	if info, err := os.Stat(path); path == "" || err == nil && !info.Mode().IsRegular() {
		return nil
	}
	tick := cadence.NewTicker(keyFileCheckInterval)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		now := readKeyFileState(path)
		if before := w.file.Swap(now); now.err != nil && (before == nil || before.err == nil) {
			w.o.Logger.LogAttrs(ctx, slog.LevelError, "encryption_key_file cannot be read: put it back before the node stops",
				slog.String("path", path), slog.Any("error", now.err))
		}
	}
}

// CheckKeyFile reports why a node could not read its keys from path at its next start.
func CheckKeyFile(path string) error {
	info, err := os.Stat(path)
	if err == nil && !info.Mode().IsRegular() {
		return fmt.Errorf("encryption_key_file %s can be read only once", path)
	}
	if err := readKeyFileState(path).err; err != nil {
		return fmt.Errorf("read encryption_key_file: %w", err)
	}
	return nil
}

func readKeyFileState(path string) *keyFileState {
	text, err := textfile.Read(path)
	if err != nil {
		return &keyFileState{err: err}
	}
	ring, err := seal.ParseRing(text)
	return &keyFileState{keys: seal.KeyIDs(ring), err: err}
}

// ScanSecrets counts the secrets of the catalog that this node cannot decrypt, if the catalog has changed.
func (w *Watch) ScanSecrets(ctx context.Context) {
	v := w.o.Catalog.View()
	revision, err := v.Revision()
	last := w.secrets.Load()
	if err != nil || last != nil && (last.revision == revision || time.Since(last.at) < secretsCheckInterval) {
		return
	}
	counts, total, err := v.SecretKeys()
	if err != nil {
		w.o.Logger.LogAttrs(ctx, slog.LevelWarn, "the catalog's secrets cannot be listed", slog.Any("error", err))
		return
	}
	now, own := &secretsState{revision: revision, at: time.Now(), total: total}, seal.KeyIDs(w.o.Ring)
	for key, count := range counts {
		if !slices.Contains(own, key.String()) {
			now.unreadable += count
			now.missingKeys = append(now.missingKeys, key.String())
		}
	}
	slices.Sort(now.missingKeys)
	w.secrets.Store(now)
}

var errKeysMissing = errors.New("this node cannot decrypt the cluster's secrets: give it the cluster's " +
	"encryption_key_file")

// Unusable is errKeysMissing if the node cannot decrypt most secrets, and so fails most logins. A few secrets under a
// lost key must not take every node of a cluster out of service.
func (w *Watch) Unusable() error {
	if s := w.secrets.Load(); s != nil && 2*s.unreadable > s.total {
		return errKeysMissing
	}
	return nil
}

// Findings report unreadable secrets, and a key file that has changed or is lost.
func (w *Watch) Findings(time.Time) (all []health.Finding) {
	if s := w.secrets.Load(); s != nil && s.unreadable > 0 {
		state := health.Degraded
		if w.Unusable() != nil {
			state = health.Critical
		}
		all = append(all, health.Found(state, "secrets-unreadable", s.unreadable, s.total,
			strings.Join(s.missingKeys, ", ")).Advise("do.same-key"))
	}
	file, loaded := w.file.Load(), seal.KeyIDs(w.o.Ring)
	switch {
	case file == nil || slices.Equal(file.keys, loaded):
	case file.err != nil:
		all = append(all, health.Found(health.Degraded, "key-file-lost", file.err).Advise("do.restore-key-file"))
	case w.lacksNeededKey(file.keys):
		all = append(all, health.Found(health.Degraded, "key-file-lost.key").Advise("do.restore-key-file"))
	case file.keys[0] != loaded[0]:
		all = append(all, health.Found(health.Healthy, "key-file-changed.first"))
	default:
		all = append(all, health.Found(health.Healthy, "key-file-changed"))
	}
	return all
}

// isAboutFirstKey reports a finding by which a node's key file may not begin with the key that the node encrypts with.
func isAboutFirstKey(f health.Finding) bool {
	return f.Kind == "key-file-lost" || f.TextPhrase != nil && f.TextPhrase.Key == "key-file-changed.first"
}

// lacksNeededKey reports whether a list of keys lacks one that the node has loaded and that may still be in use.
func (w *Watch) lacksNeededKey(keys []string) bool {
	needed := seal.KeyIDs(w.o.Ring)
	record, err := readRotation(w.o.Catalog.View())
	if err == nil && record != nil && record.Epochs[w.o.Self.String()] == w.o.OwnSettings().KeyEpoch {
		needed = needed[:1]
	}
	return slices.ContainsFunc(needed, func(key string) bool { return !slices.Contains(keys, key) })
}
