package application

import (
	"cmp"
	"context"
	"slices"
	"time"

	"grange/internal/apps/lease"
	"grange/internal/apps/recipe"
)

// State is an application's state in one word.
type State string

// The states. During a change, the state is that of the lease.
const (
	Installing State = "installing"
	// Failed is the state of an installation that has not succeeded.
	Failed  State = "failed"
	Running State = "running"
	// Down means that the application should run, and does not, or keeps ending.
	Down    State = "down"
	Stopped State = "stopped"
	Removed State = "removed"
)

// Status is an application as operators see it. It has no secrets.
type Status struct {
	Name  string `json:"name"`
	Title string `json:"title"`
	Host  string `json:"host"`
	URL   string `json:"url"`
	// Recipe is the name of a shipped recipe; empty for an operator's own.
	Recipe string `json:"recipe,omitempty"`
	// Outdated means that this version of Grange ships another text of the recipe, to which an upgrade would change.
	Outdated bool             `json:"outdated,omitempty"`
	Untried  string           `json:"untried,omitempty"`
	State    State            `json:"state"`
	Images   map[string]Image `json:"images"`
	Postgres string           `json:"postgres,omitempty"`
	Database string           `json:"database,omitempty"`
	// Zone is where the application runs.
	Zone  string       `json:"zone,omitempty"`
	Sites []SiteStatus `json:"sites"`

	// Change and Phase tell what is under way, and Stuck why it does not go on.
	Change ChangeKind `json:"change,omitempty"`
	Phase  Phase      `json:"phase,omitempty"`
	Stuck  string     `json:"stuck,omitempty"`
	// Failure tells why the installation or the last change failed.
	Failure *Failure `json:"failure,omitempty"`
	// LastExit tells how the program last ended by itself, unless it has run for a while since.
	LastExit string `json:"last_exit,omitempty"`

	// Rollback is what a rollback would return to.
	Rollback *RollbackStatus `json:"rollback,omitempty"`
	// Snapshots are the times to which the application can be restored, the newest first. Lists leave them out.
	Snapshots []time.Time `json:"snapshots,omitempty"`
}

// RollbackStatus describes the state before the last change.
type RollbackStatus struct {
	Images  map[string]Image `json:"images"`
	Time    time.Time        `json:"time"`
	HasData bool             `json:"has_data"`
}

// SiteStatus is an application on one enabled machine.
type SiteStatus struct {
	Node string `json:"node"`
	Zone string `json:"zone"`
	// Role is "holder", "standby" or empty.
	Role string `json:"role,omitempty"`
	// Readiness concerns the target of a change, or else the current release.
	Readiness
}

// RecipeSummary is a recipe that comes with Grange.
type RecipeSummary struct {
	Name      string `json:"name"`
	Title     string `json:"title"`
	MemoryMiB int    `json:"memory_mib"`
	Untried   string `json:"untried,omitempty"`
}

// Overview is all applications, and what can be installed.
type Overview struct {
	Applications []Status        `json:"applications"`
	Recipes      []RecipeSummary `json:"recipes"`
	// Machines are the names of the nodes whose machines run applications.
	Machines []string `json:"machines"`
}

// List returns all applications, by name.
func (s *Service) List(ctx context.Context) (Overview, error) {
	overview := Overview{Applications: []Status{}, Machines: []string{}}
	v, err := s.read(ctx)
	if err != nil {
		return overview, err
	}
	all, err := records.List(v)
	if err != nil {
		return overview, err
	}
	sites := s.enabledSites(ctx)
	for _, one := range sites {
		overview.Machines = append(overview.Machines, one.Name)
	}
	slices.Sort(overview.Machines)
	for _, r := range all {
		status, err := s.describe(ctx, r, sites)
		if err != nil {
			return overview, err
		}
		overview.Applications = append(overview.Applications, status)
	}
	for _, name := range recipe.Names() {
		text, _ := recipe.Shipped(name)
		parsed, err := recipe.Parse(text)
		if err != nil {
			return overview, err
		}
		overview.Recipes = append(overview.Recipes, RecipeSummary{name, parsed.Title, parsed.MemoryMiB, parsed.Untried})
	}
	return overview, nil
}

// Status returns one application.
func (s *Service) Status(ctx context.Context, name string) (Status, error) {
	_, r, err := s.find(ctx, name)
	if err != nil {
		return Status{}, err
	}
	status, err := s.describe(ctx, r, s.enabledSites(ctx))
	if err != nil || r.Change != nil || !r.Installed {
		return status, err
	}
	if status.Rollback != nil {
		if status.Rollback.HasData, err = s.hasRollbackData(ctx, r); err != nil {
			return status, err
		}
	}
	points, err := s.restorePoints(ctx, name, s.earliestDatabaseTime(ctx, r))
	for _, point := range slices.Backward(points) {
		status.Snapshots = append(status.Snapshots, point.Time)
	}
	return status, err
}

func (s *Service) describe(ctx context.Context, r *Record, sites []site) (Status, error) {
	parsed, err := r.Current.Parse()
	if err != nil {
		return Status{}, err
	}
	held, err := s.Leases.Get(ctx, r.Name)
	if err != nil && !isNotFound(err) {
		return Status{}, err
	}
	shipped, isShipped := recipe.Shipped(r.Current.Shipped)
	status := Status{
		Name: r.Name, Title: parsed.Title, Host: r.Host, URL: s.Node.HostURL(r.Host) + parsed.StartPage,
		Recipe: r.Current.Shipped, Outdated: isShipped && shipped != r.Current.Recipe, Untried: parsed.Untried,
		Images: r.Current.Images, Postgres: r.Postgres, Database: r.Database, Failure: r.Failure,
		LastExit: held.LastFailure, Sites: describeSites(r, held, sites),
	}
	if held.Holder != nil {
		status.Zone = held.Holder.Zone
	}
	if c := r.Change; c != nil {
		status.Change = c.Kind
		status.Phase = c.Phase
		status.Stuck = c.Stuck
	}
	if p := r.Previous; p != nil {
		status.Rollback = &RollbackStatus{Images: p.Release.Images, Time: p.Time, HasData: p.Snapshot != ""}
	}
	if !r.Installed && !r.Removed && status.Failure == nil {
		status.Failure = failureOfAll(status.Sites)
	}
	status.State = stateOf(r, held, status.Failure)
	return status, nil
}

func describeSites(r *Record, held lease.Status, sites []site) []SiteStatus {
	all := []SiteStatus{}
	if r.Removed {
		return all
	}
	needed := r.Needed()
	for _, one := range sites {
		status := SiteStatus{Node: one.Name, Zone: one.Zone, Readiness: one.readiness(r, needed[len(needed)-1])}
		node := one.ID.String()
		if held.Holder != nil && held.Holder.Node == node {
			status.Role = "holder"
		} else if slices.ContainsFunc(held.Standbys, func(s lease.Standby) bool { return s.Node == node }) {
			status.Role = "standby"
		}
		all = append(all, status)
	}
	slices.SortFunc(all, func(a, b SiteStatus) int {
		return cmp.Or(cmp.Compare(a.Zone, b.Zone), cmp.Compare(a.Node, b.Node))
	})
	return all
}

// failureOfAll returns a failure if no machine can go on: each has failed, or waits for the image of one that has.
func failureOfAll(sites []SiteStatus) (failure *Failure) {
	for _, one := range sites {
		if one.Error != "" {
			failure = &Failure{Step: one.Step, Error: one.Node + ": " + one.Error}
		} else if one.Step != StepAwaitImage {
			return nil
		}
	}
	return failure
}

// The steps of a machine.
const (
	StepImage = "image"
	// StepAwaitImage waits for the machine that has a local image.
	StepAwaitImage = "wait for the image"
	StepPostgres   = "PostgreSQL"
	StepUnit       = "systemd unit"
	StepDatabase   = "database"
	StepDirectory  = "directory"
	StepStart      = "start"
)

func stateOf(r *Record, held lease.Status, failure *Failure) State {
	switch {
	case r.Removed:
		return Removed
	case !r.Installed && failure != nil:
		return Failed
	case !r.Installed:
		return Installing
	case held.Stopped:
		return Stopped
	case held.Holder == nil || held.Failing():
		return Down
	}
	return Running
}
