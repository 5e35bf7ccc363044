package files

import (
	"errors"
	"strings"

	"grange/internal/console/shell/spaces"
	"grange/internal/files"
	"grange/internal/identity/people"
)

// locksShown is how many locks one page tells of.
const locksShown = 20

// findLocks finds those on a location, and below it.
func (c *request) findLocks(at *spaces.Location) error {
	locks, err := at.Tree.Locks(c.Ctx)
	for _, l := range locks {
		if len(at.Locks) == locksShown || !l.Covers(at.Path) && (!at.IsFolder() || !strings.HasPrefix(l.Key, at.Path)) {
			continue
		}
		held := spaces.HeldLock{Lock: l, Holder: "?"}
		held.Breakable = at.Tree.Manages() || c.Person() != nil && l.Person == c.Person().ID
		if p, err := c.People.Person(c.Ctx, l.Person); err == nil {
			held.Holder = p.LabelFor(c.Person())
		} else if !errors.Is(err, people.ErrNotFound) {
			return err
		}
		at.Locks = append(at.Locks, held)
	}
	return err
}

func breakLock(c *request, at *spaces.Location) error {
	if err := at.Tree.Unlock(c.Ctx, func(l *files.Lock) bool { return l.Token == c.Field("lock") }); err != nil {
		return err
	}
	return c.Done("unlocked", at.URL("", at.Path))
}
