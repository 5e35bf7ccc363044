package files

import (
	"errors"
	"net/url"
	"strconv"
	"time"

	"grange/internal/cluster/index/object"
	"grange/internal/console/shell"
	"grange/internal/console/shell/spaces"
	"grange/internal/files"
)

const (
	// localTimeLayout is what a field of the type datetime-local sends.
	localTimeLayout = "2006-01-02T15:04"
	// rewindItemBytes is the memory of a change in the plan of a restore.
	rewindItemBytes = 400
)

var changeNames = map[object.ChangeKind]string{
	object.Added: "added", object.Updated: "updated", object.Deleted: "deleted", object.Moved: "moved",
	object.Restored: "restored",
}

// activityPage is who changed what in a folder.
type activityPage struct {
	*spaces.Location
	entryRights
	Changes []files.Change
	Next    int
	Zone    string
	Start   time.Time
}

// KindOf names a change, for the key of its text.
func (activityPage) KindOf(kind object.ChangeKind) string { return changeNames[kind] }

// IsRename reports whether a move stayed within one folder.
func (activityPage) IsRename(change files.Change) bool {
	from, _ := files.Split(change.From)
	to, _ := files.Split(change.Path)
	return from == to
}

// Before is the value of the field "at" for the moment before a change.
func (activityPage) Before(change files.Change) string {
	return strconv.FormatInt(change.Time.UnixMilli()-1, 10)
}

func showActivity(c *request, at *spaces.Location) (err error) {
	p := activityPage{Location: at, Zone: c.TimeZone().String()}
	if p.entryRights, err = c.rightsAt(at); err != nil {
		return err
	}
	if p.Changes, p.Next, err = at.Tree.Activity(c.Ctx, at.Path, c.OffsetParam("skip")); err != nil {
		return err
	}
	if p.Start, err = at.Tree.ActivityStart(c.Ctx); err != nil {
		return err
	}
	return c.Show("folder-activity", p)
}

// planRewind reads the field "at", in milliseconds since 1970, or else "time", by the member's clock.
func (c *request) planRewind(at *spaces.Location) (*files.Rewind, time.Time, error) {
	c.InvalidField = "time"
	to, err := time.ParseInLocation(localTimeLayout, c.Field("time"), c.TimeZone())
	if millis, unreadable := strconv.ParseInt(c.Field("at"), 10, 64); unreadable == nil {
		to, err = time.UnixMilli(millis), nil
	}
	if err != nil {
		return nil, to, shell.ErrForm
	}
	plan, err := at.Tree.PlanRewind(c.Ctx, at.Path, to)
	switch {
	case errors.Is(err, files.ErrTooMany):
		err = shell.FormError("rewind.too-many")
	case err == nil && len(plan.Items) == 0:
		err = shell.FormError("rewind.nothing")
	case err == nil:
		err = c.Budget.Take(len(plan.Items) * rewindItemBytes)
	}
	return plan, to, err
}

// rewindGroup is what a restore does to some files.
type rewindGroup struct {
	Kind        string
	Count, More int
	Paths       []string
}

func rewindGroupOf(item *files.RewindItem) string {
	switch {
	case errors.Is(item.Obstacle, files.ErrMovedOut):
		return "moved-out"
	case item.Obstacle != nil:
		return "not-kept"
	}
	return changeNames[item.Kind]
}

func previewRewind(c *request, at *spaces.Location) error {
	plan, to, err := c.planRewind(at)
	if err != nil {
		return err
	}
	p := struct {
		*spaces.Location
		Time   time.Time
		Groups []rewindGroup
	}{Location: at, Time: to}
	for _, kind := range []string{"not-kept", "moved-out", "updated", "restored", "moved", "deleted"} {
		group := rewindGroup{Kind: kind}
		for _, item := range plan.Items {
			if rewindGroupOf(item) != kind {
				continue
			}
			group.Count++
			if group.Count <= maxListedItems {
				group.Paths = append(group.Paths, item.Path)
			}
		}
		group.More = group.Count - len(group.Paths)
		if group.Count > 0 {
			p.Groups = append(p.Groups, group)
		}
	}
	return c.Show("rewind", p)
}

func rewind(c *request, at *spaces.Location) error {
	plan, _, err := c.planRewind(at)
	if err != nil {
		return err
	}
	failures, err := at.Tree.Rewind(c.Ctx, plan)
	if err != nil {
		return err
	}
	toast := shell.Toast{
		Text: c.Language.Say("done.restored"), UndoAction: at.URL("/activity", at.Path, "do", "rewind"),
		UndoFields: url.Values{"at": {strconv.FormatInt(plan.Latest.UnixMilli(), 10)}},
	}
	result := &files.BatchResult{Done: len(plan.Items) - len(failures), Failures: failures}
	return c.finishBatch(at, result, at.URL("/activity", at.Path), toast)
}

func undoOverwrite(c *request, at *spaces.Location) error {
	if err := at.Tree.UndoOverwrite(c.Ctx, at.Path); err != nil {
		return err
	}
	return c.Done("restored", at.URL("", at.Path))
}

func setStar(c *request, at *spaces.Location) error {
	if err := at.Tree.SetStar(c.Ctx, at.Path, c.Field("star") == "1"); err != nil {
		return err
	}
	return c.Done("saved", at.URL("", at.Path))
}
