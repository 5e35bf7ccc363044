package application

import (
	"cmp"
	"context"
	"time"

	"grange/internal/apps/recipe"
	"grange/internal/identity/people"
	"grange/internal/lib/phrase"
	"grange/internal/store/db"
)

// maxErrorRunes bounds the description of a failure in a record.
const maxErrorRunes = 600

// Upgrade begins the change to another recipe or other images. Without a recipe in source, it takes the present text of
// the application's shipped recipe, or keeps the operator's own. The names of the images are resolved anew.
func (s *Service) Upgrade(ctx context.Context, by people.Actor, name string, source Source) error {
	_, r, err := s.find(ctx, name)
	if err != nil {
		return err
	}
	if source.Recipe == "" && source.RecipeText == "" {
		source.Recipe = r.Current.Shipped
		if source.Recipe == "" {
			source.RecipeText = r.Current.Recipe
		}
	}
	if err := checkChosenImages(r.Current, source); err != nil {
		return err
	}
	target, _, err := newRelease(source, s.Node.Self().ID.String())
	if err != nil {
		return err
	}
	return s.begin(ctx, by, name, func(*Record) (Change, error) { return Change{Kind: Upgrade, Target: target}, nil })
}

// checkChosenImages keeps an upgrade from silently replacing an image that an operator chose by the recipe's, which
// may be older.
func checkChosenImages(current Release, source Source) error {
	parsed, err := current.Parse()
	if err != nil {
		return err
	}
	if source.Recipe == "" && source.RecipeText != current.Recipe { // the operator has just written which images to run
		return nil
	}
	for _, c := range parsed.Containers {
		running := current.Images[c.Name].Name
		if running != c.Image && !source.choosesImage(c.Name) {
			return refuse(phrase.Invalid, "%s runs %s, which is not the recipe's image: say which image it should run",
				c.Name, running)
		}
	}
	return nil
}

// Rollback begins the return to the release before the last change, and unless keepData is set to its data.
func (s *Service) Rollback(ctx context.Context, by people.Actor, name string, keepData bool) error {
	return s.begin(ctx, by, name, func(r *Record) (Change, error) {
		if r.Previous == nil {
			return Change{}, refuse(phrase.InUse, "%s has had no change to roll back", name)
		}
		change := Change{Kind: Rollback, Target: r.Previous.Release}
		if keepData {
			return change, nil
		}
		change.Data = &RestorePoint{Snapshot: r.Previous.Snapshot}
		hasData, err := s.hasRollbackData(ctx, r)
		if err == nil && !hasData {
			err = refuse(phrase.InUse, "the snapshot from before the last change of %s has expired or was deleted: only "+
				"its release can be rolled back, with the present data", name)
		}
		return change, err
	})
}

// Restore begins the return of an application's data to a time. With a directory, that is the time of the last snapshot
// until then.
func (s *Service) Restore(ctx context.Context, by people.Actor, name string, at time.Time) error {
	_, r, err := s.find(ctx, name)
	if err != nil {
		return err
	}
	parsed, err := r.Current.Parse()
	if err != nil {
		return err
	}
	point, err := s.restorePointAt(ctx, r, parsed, at)
	if err != nil {
		return err
	}
	return s.begin(ctx, by, name, func(r *Record) (Change, error) {
		return Change{Kind: Restore, Target: r.Current, Data: &point}, nil
	})
}

// begin stores the change that describe returns for the present record.
func (s *Service) begin(
	ctx context.Context, by people.Actor, name string, describe func(*Record) (Change, error),
) error {
	var parsed *recipe.Recipe
	var r *Record
	err := db.Retry(ctx, func() error {
		v, _, err := s.find(ctx, name)
		if err != nil {
			return err
		}
		row, err := records.GetRow(v, name)
		if err != nil {
			return err
		}
		r = row.Value
		if err := s.checkChangeable(ctx, r); err != nil {
			return err
		}
		change, err := describe(r)
		if err != nil {
			return err
		}
		if parsed, err = change.Target.Parse(); err != nil {
			return err
		}
		if err := s.checkRequirements(ctx, v, r, change.Target, parsed); err != nil {
			return err
		}
		if err := r.checkSameStorage(parsed); err != nil {
			return err
		}
		r.generateSecrets(parsed)
		change.Phase = PhaseFetch
		r.beginChange(change)
		_, err = records.Swap(ctx, s.Catalog, name, r, row.Revision)
		return err
	})
	if err != nil {
		return err
	}
	if _, err := s.People.Client(ctx, r.Credentials.ClientID); err == nil {
		return nil // its addresses change when the change has succeeded
	}
	return inStep("login", s.provideClient(ctx, by, r, parsed))
}

// checkSameStorage refuses a recipe that would start without the application's data, or that a revert could not undo.
func (r *Record) checkSameStorage(next *recipe.Recipe) error {
	current, err := r.Current.Parse()
	if err != nil {
		return err
	}
	if (current.Directory == nil) != (next.Directory == nil) || (current.Database == nil) != (next.Database == nil) {
		return refuse(phrase.Invalid, "%s cannot gain or lose a directory or a database: install that recipe under another "+
			"name, or delete the data first", r.Name)
	}
	return nil
}

func (s *Service) checkChangeable(ctx context.Context, r *Record) error {
	switch {
	case r.Removed:
		return refuse(phrase.InUse, "%s was removed: install it again first", r.Name)
	case !r.Installed:
		return refuse(phrase.InUse, `the installation of %s has not finished: see "grange app status %[1]s"`, r.Name)
	case r.Change != nil && r.Change.Stuck == "":
		return refuse(phrase.InUse, `the %s of %s is still under way: see "grange app status %[2]s"`, r.Change.Kind, r.Name)
	}
	status, err := s.Leases.Get(ctx, r.Name)
	if err == nil && status.Stopped {
		return refuse(phrase.InUse, `%s is stopped: first run "grange lease start %[1]s"`, r.Name)
	}
	if isNotFound(err) {
		return nil
	}
	return err
}

// Progress is a machine's report that it has finished a phase, or failed at it. With an empty ChangeID it concerns
// the first start of ReleaseID.
type Progress struct {
	ChangeID  string   `json:"change_id,omitempty"`
	Phase     Phase    `json:"phase,omitempty"`
	ReleaseID string   `json:"release_id,omitempty"`
	Failure   *Failure `json:"failure,omitempty"`
}

// Advance applies a report. One that is outdated changes nothing, so the caller must read the record again.
func (s *Service) Advance(ctx context.Context, name string, p Progress) error {
	if p.Failure != nil {
		p.Failure = &Failure{Step: shorten(p.Failure.Step), Error: shorten(p.Failure.Error), Node: p.Failure.Node}
	}
	r, err := s.update(ctx, name, func(r *Record) error {
		switch {
		case p.ChangeID == "" && !r.Installed && !r.Removed && r.Current.ID == p.ReleaseID:
			r.Installed = p.Failure == nil
			r.HasData = r.HasData || r.Installed
			r.Failure = p.Failure
		case r.InPhase(p.Phase) && r.Change.ID == p.ChangeID:
			r.advance(p.Failure, s.Now())
		default:
			return db.SkipWrite
		}
		return nil
	})
	if err != nil {
		return err
	}
	if p.Failure == nil && r.Installed && r.Change == nil && r.Failure == nil { // they were another release's
		if err := s.Leases.ForgetFailures(ctx, name); err != nil && !isNotFound(err) {
			return err
		}
	}
	if r.Published == r.toPublish() {
		return nil
	}
	return s.publish(ctx, itself, name)
}

func shorten(text string) string {
	runes := []rune(text)
	if len(runes) <= maxErrorRunes {
		return text
	}
	return string(runes[:maxErrorRunes]) + "…"
}

// advance moves a change on from its phase.
func (r *Record) advance(failure *Failure, now time.Time) {
	c := r.Change
	switch {
	case failure == nil:
		c.Stuck = ""
		r.completePhase(now)
	case c.Phase == PhaseFetch || c.Phase == PhaseSnapshot: // the data is as it was
		r.Failure = failure
		r.Change = nil
	case c.Phase == PhaseRestore || c.Phase == PhaseTrial:
		r.Failure = failure
		c.Phase = PhaseRevert
	default:
		c.Stuck = failure.Error
	}
}

func (r *Record) completePhase(now time.Time) {
	c := r.Change
	switch c.Phase {
	case PhaseFetch:
		c.Phase = PhaseSnapshot
	case PhaseSnapshot:
		c.Phase = PhaseTrial
		if c.Data != nil {
			c.Phase = PhaseRestore
		}
	case PhaseRestore:
		c.Phase = PhaseTrial
	case PhaseTrial:
		r.Previous = &Previous{Release: r.Current, Snapshot: c.ID, Time: now.UTC()}
		r.Current = c.Target
		r.Change = nil
	case PhaseRevert:
		r.Change = nil
	case PhaseDropDatabase, PhaseErase:
		c.Phase = PhaseErase
	}
}

// Pin is a machine's report of what it found under the name of an image.
type Pin struct {
	ReleaseID string `json:"release_id"`
	Container string `json:"container"`
	Digest    string `json:"digest"`
}

// PinImage stores an image's digest, unless another machine was first.
func (s *Service) PinImage(ctx context.Context, name string, pin Pin) error {
	if err := checkDigest(pin.Digest); err != nil {
		return err
	}
	_, err := s.update(ctx, name, func(r *Record) error {
		for _, release := range r.Needed() { // they share their maps with the record
			image, found := release.Images[pin.Container]
			if release.ID == pin.ReleaseID && found {
				image.Digest = cmp.Or(image.Digest, pin.Digest)
				release.Images[pin.Container] = image
			}
		}
		return nil
	})
	return err
}
