package calendar

import "context"

// markStray finds out whether an event that a person writes is a stray: one with the UID of another, which she may not
// change. It is not refused, since two guests of a meeting may well share a calendar. But it does not count as the
// owner's copy: no message to the owner comes into it, and none goes from it but in the name of who keeps it there. old
// is what has its name now, or nil.
func (t *step) markStray(ctx context.Context, h *head, old *entry, d *draft, cond Conditions) error {
	if !h.takesInvitations() {
		return nil
	}
	writer, err := t.s.owner(t.by)
	if err != nil {
		return err
	}
	judge := func(a *account, other *head, name string) error {
		r, err := t.s.rightOf(writer.person, a.owner, other)
		if err != nil || r == Own || name == "" {
			return err
		}
		e, _, err := read[entry](ctx, a, other.key(objects, name))
		d.Stray = d.Stray || e != nil && !e.Stray && (r < Write || e.Class != public && e.Author != t.by)
		return err
	}
	// It is judged when it comes, and again when it becomes a meeting.
	if old != nil && (old.ScheduleTag != "" || organizerOf(d.event) == nil) {
		d.Stray = old.Stray
	} else if !owns(writer.person, t.owner) {
		for _, other := range t.heads {
			if other == h || !other.takesInvitations() {
				continue
			}
			name, err := t.nameOf(ctx, other, d.UID)
			if err == nil {
				err = judge(t.account, other, name)
			}
			if err != nil {
				return err
			}
		}
	}
	// If she begins to act for its organizer, he may keep the meeting in another account.
	organizer := t.parties(ctx).organizer(d.event)
	acts := organizer.isPerson() && organizer.id != t.by && (organizer.id == t.owner.ID || organizer.id == cond.restores)
	if !acts || old != nil && old.Organizer == organizer.id {
		return t.who.err
	}
	return t.s.eachCopy(ctx, organizer.id, t.owner.ID, d.UID, judge)
}
