package migrate

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"sync"

	"grange/internal/admin"
	"grange/internal/admin/adminclient"
)

// Mode says what a run does with the difference between a source and the cluster.
type Mode int

// The modes.
const (
	// Preview writes nothing, and counts what Apply would do.
	Preview Mode = iota
	// Apply makes the cluster equal to the sources.
	Apply
	// Verify writes nothing, and names each item that is missing or differs, contents included.
	Verify
)

// Source is one entry of a plan.
type Source interface {
	// Name tells the operator which entry this is, such as "mail imaps://old.example.org". It holds no secret.
	Name() string
	// Sync compares the source with the cluster, and acts as the run's mode says.
	Sync(ctx context.Context, run *Run) error
}

// Run is one pass over the sources of a plan, or one export. Its methods may be called concurrently.
type Run struct {
	Mode   Mode
	Target *Target
	// RecoveryKey is the private half of the association's recovery key, if the operator gave it. It opens the sealed
	// data of the members who consented.
	RecoveryKey string
	*Report

	mu       sync.Mutex
	expected map[string]string // person's name by login name in lower case
}

// ExpectPerson records that a source has, or in a preview would have, created the person of an old login name. An empty
// name says that she was refused, so that her data must not go to whoever has that login name in the cluster.
func (r *Run) ExpectPerson(login, name string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.expected == nil {
		r.expected = map[string]string{}
	}
	r.expected[strings.ToLower(login)] = name
}

// ExpectedPerson returns the name that ExpectPerson recorded for an old login name.
func (r *Run) ExpectedPerson(login string) (name string, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	name, ok = r.expected[strings.ToLower(login)]
	return name, ok
}

// ExpectedPeople returns all that ExpectPerson recorded: names by login name in lower case.
func (r *Run) ExpectedPeople() map[string]string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return maps.Clone(r.expected)
}

// SyncAll runs the sources in order. A source that fails is named in the report, and the later ones still run, unless
// the cluster cannot be used at all.
func (r *Run) SyncAll(ctx context.Context, sources []Source) error {
	for _, source := range sources {
		if err := r.Step(ctx, source.Name(), func() error { return source.Sync(ctx, r) }); err != nil {
			return err
		}
	}
	return nil
}

// Step runs one source or one part of an export under its name. It returns only errors that end the whole run.
func (r *Run) Step(ctx context.Context, name string, step func() error) error {
	r.begin(name)
	err := step()
	switch {
	case ctx.Err() != nil:
		return fmt.Errorf("%s: interrupted: %w", name, ctx.Err())
	case IsFatal(err):
		return fmt.Errorf("%s: %w", name, err)
	case err != nil:
		r.add(Failed, "", err.Error())
	}
	return nil
}

// IsFatal reports whether an error is about the cluster or the run, not about one item, so that going on is useless.
func IsFatal(err error) bool {
	return isTransient(err) || errors.Is(err, context.Canceled) ||
		errors.Is(err, &admin.Error{Code: admin.Unauthorized})
}

// isTransient reports whether another node, or the same one later, may answer.
func isTransient(err error) bool {
	return errors.Is(err, adminclient.ErrUnreachable) || errors.Is(err, &admin.Error{Code: admin.Unavailable})
}
