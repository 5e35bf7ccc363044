package console

import (
	"errors"
	"strings"

	"grange/internal/files"
	"grange/internal/identity/people"
)

// locksShown is how many locks one page tells of.
const locksShown = 20

// heldLock is a lock that a file manager or an editor has taken, with who holds it.
type heldLock struct {
	files.Lock
	Holder string
}

// findLocks finds those on a location, and below it.
func (c *call) findLocks(at *location) error {
	locks, err := at.tree.Locks(c.ctx)
	for _, l := range locks {
		if len(at.Locks) == locksShown || !l.Covers(at.Path) && (!at.IsFolder() || !strings.HasPrefix(l.Key, at.Path)) {
			continue
		}
		held := heldLock{l, "?"}
		if p, err := c.server.o.People.Person(c.ctx, l.Person); err == nil {
			held.Holder = p.Label()
		} else if !errors.Is(err, people.ErrNotFound) {
			return err
		}
		at.Locks = append(at.Locks, held)
	}
	return err
}

func breakLock(c *call, at *location) error {
	if err := at.tree.Unlock(c.ctx, func(l *files.Lock) bool { return l.Token == c.field("lock") }); err != nil {
		return err
	}
	return c.done("unlocked", at.URL("", at.Path))
}
