package apphost

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"slices"
	"time"

	"grange/internal/apps/application"
	"grange/internal/apps/postgres"
	"grange/internal/apps/postgres/pgsite"
)

const (
	firstRetry = 5 * time.Second
	// lastRetry keeps a machine within the rate limits of registries.
	lastRetry = 15 * time.Minute
	// recheckInterval is how soon an image that somebody has deleted is fetched again.
	recheckInterval = 10 * time.Minute
	imageTimeout    = 6 * time.Hour
)

// attempt is the agent's work on one release.
type attempt struct {
	due     time.Time
	backoff time.Duration
	ready   bool
}

// prepare makes this machine ready for a release, if that is due, and reports how far it is.
func (a *Agent) prepare(ctx context.Context, self string, r *application.Record, release application.Release) {
	key := r.Attempt(release)
	if a.attempts[key] == nil {
		a.attempts[key] = new(attempt)
	}
	state := a.attempts[key]
	if time.Now().Before(state.due) {
		return
	}
	step := application.StepImage
	begin := func(next string) {
		step = next
		if !state.ready && state.backoff == 0 { // a failure stays visible during the next try
			a.setReadiness(key, application.Readiness{Step: step})
		}
	}
	err := a.prepareSteps(ctx, self, r, release, begin)
	state.ready = err == nil
	switch {
	case err == nil:
		state.due = time.Now().Add(recheckInterval)
		state.backoff = 0
		a.setReadiness(key, application.Readiness{Ready: true})
	case errors.Is(err, errPinned):
	case errors.Is(err, errAwaitImage):
		a.setReadiness(key, application.Readiness{Step: application.StepAwaitImage})
	case ctx.Err() == nil:
		state.backoff = min(max(2*state.backoff, firstRetry), lastRetry)
		state.due = time.Now().Add(state.backoff)
		a.setReadiness(key, application.Readiness{Step: step, Error: err.Error()})
		a.Logger.LogAttrs(ctx, slog.LevelWarn, "application is not ready here", slog.String("application", r.Name),
			slog.String("step", step), slog.Any("error", err))
	}
}

// errPinned means that the work goes on with the next orders, which have the digest of whichever machine was first.
var errPinned = errors.New("a digest was reported")

func (a *Agent) prepareSteps(
	ctx context.Context, self string, r *application.Record, release application.Release, begin func(step string),
) error {
	for _, container := range slices.Sorted(maps.Keys(release.Images)) {
		if image := release.Images[container]; image.Digest == "" && image.Node != "" && image.Node != self {
			return errAwaitImage
		}
		begin(application.StepImage)
		if err := a.provideImage(ctx, r.Name, release, container); err != nil {
			return err
		}
	}
	after := ""
	if r.Postgres != "" {
		begin(application.StepPostgres)
		after = postgres.UnitName(r.Postgres) + ".service"
		if err := a.joinPostgres(ctx, r.Postgres); err != nil {
			return err
		}
	}
	begin(application.StepUnit)
	memoryMiB := 0
	for _, needed := range r.Needed() {
		parsed, err := needed.Parse()
		if err != nil {
			return err
		}
		memoryMiB = max(memoryMiB, parsed.MemoryMiB)
	}
	wanted := fmt.Sprint(after, memoryMiB)
	if a.units[r.Name] == wanted {
		return nil
	}
	if err := a.startAppUnit(ctx, r.Name, after, memoryMiB); err != nil {
		return err
	}
	a.units[r.Name] = wanted
	return nil
}

func (a *Agent) provideImage(ctx context.Context, app string, release application.Release, container string) error {
	ctx, cancel := context.WithTimeout(ctx, imageTimeout)
	defer cancel()
	image := release.Images[container]
	if image.Digest != "" {
		if err := a.fetchImage(ctx, app, image); err != nil {
			return err
		}
		return checkArchitecture(ctx, image)
	}
	digest, err := a.resolveImage(ctx, app, image)
	if err != nil {
		return err
	}
	err = a.Connect.call(ctx, func(ctx context.Context, node Node) error {
		return node.PinAppImage(ctx, app, application.Pin{ReleaseID: release.ID, Container: container, Digest: digest})
	})
	if err != nil {
		return err
	}
	sleep(ctx, pollInterval+time.Second) // the orders that wait are from before the pin
	return errPinned
}

// joinPostgres makes this machine a member of a cluster, and starts its server. Doing so once in each run of the agent
// brings the member's files up to date after an upgrade or a restore.
func (a *Agent) joinPostgres(ctx context.Context, cluster string) error {
	if a.postgres[cluster] {
		return nil
	}
	unit := postgres.UnitName(cluster)
	_, missing := openMember(cluster)
	if _, err := os.Stat("/etc/systemd/system/" + unit + ".service"); err == nil && errors.Is(missing, fs.ErrNotExist) {
		return fmt.Errorf("applications need the configuration of %s in %s", cluster, pgsite.DefaultConfigDir(cluster))
	}
	out, err := output(ctx, a.Program, "postgres", "configure", cluster, "--data-dir", a.DataDir, "--json")
	if err != nil {
		return withoutJSON(err)
	}
	var result struct{ Files []pgsite.FileChange }
	if err := json.Unmarshal([]byte(out), &result); err != nil {
		return fmt.Errorf(`read what "grange postgres configure" printed: %w`, err)
	}
	start := "start"
	if slices.ContainsFunc(result.Files, func(c pgsite.FileChange) bool { return c.Action != "unchanged" }) {
		start = "reload-or-restart"
	}
	for _, args := range [][]string{{"daemon-reload"}, {"enable", unit}, {start, unit}} {
		if err := run(ctx, "systemctl", args...); err != nil {
			return err
		}
	}
	a.postgres[cluster] = true
	return nil
}

// withoutJSON returns the message of an error that Grange has printed as JSON.
func withoutJSON(err error) error {
	text := err.Error()
	var printed struct{ Message string }
	if start := slices.Index([]byte(text), '{'); start < 0 || json.Unmarshal([]byte(text[start:]), &printed) != nil {
		return err
	}
	return errors.New(printed.Message)
}

func openMember(cluster string) (*pgsite.Member, error) {
	return pgsite.Open(cluster, pgsite.DefaultConfigDir(cluster))
}

// dropDatabase does a deletion's first phase. The record is read anew, because orders may be old.
func (a *Agent) dropDatabase(ctx context.Context, r *application.Record) error {
	if err := a.joinPostgres(ctx, r.Postgres); err != nil {
		return err
	}
	member, err := openMember(r.Postgres)
	if err != nil {
		return err
	}
	now, err := a.Connect.assignment(ctx, r.Name, true)
	if err != nil || !now.Record.InPhase(application.PhaseDropDatabase) || now.Record.Change.ID != r.Change.ID {
		return err
	}
	dropping, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	if err := (pgsite.AppDatabase{Member: member, Name: r.Database}).Drop(dropping); err != nil {
		return fmt.Errorf("drop the database of %s: %w", r.Name, err)
	}
	return a.Connect.advance(ctx, r, nil)
}
