package calendar

import (
	"bytes"
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"grange/internal/calendar/ical"
	"grange/internal/mail/mta"
)

// scheduling is one change of an event that has an organizer (RFC 6638, 3.2).
type scheduling struct {
	t   *step
	who *parties
	// was is nil for a new event, and is for one that is deleted. What is noted in the latter is stored.
	was, is   *ical.Object
	organizer party
	cond      Conditions
	hasMail   bool
	over      bool
	stray     bool // as in entry
}

func (t *step) parties(ctx context.Context) *parties {
	if t.who == nil {
		t.who = t.s.parties(ctx)
	}
	return t.who
}

// schedule posts the messages that follow from a change, and notes them in the draft. Either side may be nil.
func (t *step) schedule(ctx context.Context, h *head, old *entry, d *draft, cond Conditions) (err error) {
	var was, is *ical.Object
	if d != nil && organizerOf(d.event) != nil {
		is = d.event
	}
	if old != nil && old.ScheduleTag != "" {
		was, err = ical.ParseObject(old.data)
	}
	switch {
	case err != nil || h.Kind != Calendar || was == nil && is == nil:
		return err
	case h.Room != "" && d != nil && was != nil:
		return ErrDenied // a booking follows its meeting
	case h.Room != "" && d != nil:
		return nil
	}
	who, stray := t.parties(ctx), d != nil && d.Stray || d == nil && old.Stray
	if h.Room == "" {
		var silent bool
		if was, silent, err = t.besideTwin(ctx, h, old, was, is, stray); silent || err != nil {
			return err
		}
	}
	if was != nil && who.organizer(was).id != who.organizer(is).id {
		if _, err := t.scheduleAs(h, old, &scheduling{t: t, who: who, was: was, cond: cond, stray: stray}); err != nil {
			return err
		}
		was, old = nil, nil
	}
	if is == nil {
		return who.err
	}
	before := ical.Encode(is.Calendar)
	d.Organizer, err = t.scheduleAs(h, old, &scheduling{t: t, who: who, was: was, is: is, cond: cond, stray: stray})
	if after := ical.Encode(is.Calendar); !bytes.Equal(before, after) {
		d.data = after
	}
	return cmp.Or(err, who.err)
}

// besideTwin looks for the same event in another calendar. Programs move one by writing a copy and deleting the first,
// of which nobody should hear; and who may write in one calendar has no say over a meeting in another. It tells what
// the change is to be compared with. A stray is nobody's twin.
func (t *step) besideTwin(
	ctx context.Context, h *head, old *entry, was, is *ical.Object, stray bool,
) (_ *ical.Object, silent bool, err error) {
	uid := hashed(cmp.Or(is, was).UID)
	twin, name, err := t.findUID(ctx, uid, func(other *head) bool { return other != h && !stray })
	switch {
	case err != nil:
		return nil, false, err
	case twin == nil && is == nil && old.Organizer != "":
		err = t.s.eachCopy(ctx, old.Organizer, t.owner.ID, uid, func(*account, *head, string) error {
			silent = true
			return nil
		})
		return was, silent, err
	case twin == nil:
		return was, false, nil
	case is == nil, t.by != t.owner.ID && !t.owner.IsGroup() && (old == nil || old.Organizer == ""):
		return was, true, nil
	case old != nil || !t.opens(twin) || t.by != t.owner.ID:
		return was, false, nil
	}
	first, err := t.entry(ctx, twin, name)
	if err != nil || first == nil {
		return nil, false, err
	}
	if was, err = ical.ParseObject(first.data); err != nil || t.who.organizer(was).id != t.who.organizer(is).id {
		return nil, false, err
	}
	return was, false, nil
}

// eachCopy visits the events of a UID from which invitations went in a person's name, in all accounts but one.
func (s *Service) eachCopy(
	ctx context.Context, organizer, except, uid string, visit func(a *account, h *head, name string) error,
) error {
	o, err := s.owner(organizer)
	if err != nil {
		return unlessMissing(err)
	}
	home := s.homeOf(ctx, o.person, nil)
	defer home.Close()
	return home.eachHead(ctx, func(a *account, h *head) error {
		if a.owner.ID == except || !h.takesInvitations() {
			return nil
		}
		name, err := a.nameOf(ctx, h, uid)
		if name == "" {
			return err
		}
		if e, _, err := read[entry](ctx, a, h.key(objects, name)); e == nil || e.Organizer != organizer {
			return err
		}
		return visit(a, h, name)
	})
}

// scheduleAs finds out in whose name a change is made, and tells the id of the organizer if it is in hers. Who may
// write in a calendar acts for its owner, and for whoever has put a meeting of her own there. Once she has no
// say there herself, it can only be called off.
func (t *step) scheduleAs(h *head, old *entry, s *scheduling) (organizer string, err error) {
	event, self := cmp.Or(s.is, s.was), t.owner.ID
	if h.Room != "" {
		self = "mailto:" + h.Room + roomsDomain
	}
	senders, err := mta.OwnAddresses(t.s.o.Catalog.View(), t.by)
	s.hasMail, s.organizer = len(senders) > 0 && t.s.o.MTA != nil, s.who.organizer(event)
	s.over = isOver(event, t.now) && (s.was == nil || isOver(s.was, t.now))
	switch id := s.organizer.id; {
	case err != nil || id == "":
		return "", err
	case s.stray && (id == self || id != t.by && (old == nil || old.Organizer != id)):
		return "", nil
	case id == self, id == t.by && (old == nil || !s.who.attends(event, self)):
		return id, s.organize()
	case old != nil && old.Organizer == id, s.cond.restores == id:
		if r, err := t.s.rightOf(s.organizer.owner.person, t.owner, h); r < Write && s.is != nil {
			return "", cmp.Or(err, ErrDenied)
		}
		return id, s.organize()
	case byServer(organizerOf(event)) && !s.stray:
		s.answer(self)
	}
	return "", nil
}

// route tells the SCHEDULE-STATUS of a message to somebody, and whether it goes. No mail is written about the past:
// whoever moves in brings years of it.
func (s *scheduling) route(address string) (status string, goes bool) {
	switch {
	case s.who.of(address).inside():
		return statusDelivered, true
	case s.over:
		return "", false
	case !isMailable(Address(address)):
		return statusNobody, false
	case !s.hasMail:
		return statusNoMail, false
	}
	return statusSent, true
}

// guest is an attendee whom the server looks after.
type guest struct {
	lines []*ical.Prop
	gists []string // of what she knows of the event
}

func (s *scheduling) guestsOf(o *ical.Object) map[string]*guest {
	all := map[string]*guest{}
	if o == nil {
		return all
	}
	var exceptions []string
	for _, part := range o.Parts() {
		exceptions = append(exceptions, instanceOf(o, part).String())
	}
	slices.Sort(exceptions)
	for _, part := range o.Parts() {
		attendees, gist := s.who.attendees(part), gistOf(o, part)
		if instanceOf(o, part).IsZero() {
			gist += hashed(exceptions...) // she may be left out of one
		}
		company := hashed(slices.Sorted(maps.Keys(attendees))...)
		for id, line := range attendees {
			if id == s.organizer.id || !byServer(line) {
				continue
			}
			g := cmp.Or(all[id], &guest{})
			all[id], g.lines, g.gists = g, append(g.lines, line), append(g.gists, gist)
			if s.who.of(line.Value).isPerson() { // that is not worth a mail
				g.gists = append(g.gists, company)
			}
		}
	}
	for _, g := range all {
		slices.Sort(g.gists)
	}
	return all
}

// organize invites, tells of changes, and calls off (RFC 6638, 3.2.1).
func (s *scheduling) organize() error {
	before := s.guestsOf(s.was)
	if s.is != nil && len(before) > 0 {
		s.carryOver(s.organizer.id)
	}
	if s.was == nil && s.cond.restores != "" { // it has to outdo its own CANCEL
		for _, part := range s.is.Parts() {
			raiseSequence(part, sequenceOf(part)+2)
		}
	}
	now := s.guestsOf(s.is)
	if len(now) > ical.AttendeesMax {
		return ical.ErrTooManyAttendees
	}
	if len(now) > 0 {
		if err := checkSendable(s.is); err != nil {
			return err
		}
	}
	invitation := outgoing{Method: request, From: s.organizer.id, Update: len(before) > 0}
	for id, g := range now {
		forced := slices.ContainsFunc(g.lines, func(p *ical.Prop) bool { return p.Params.Get(forceSend) != "" })
		if before[id] != nil && slices.Equal(before[id].gists, g.gists) && !forced {
			continue
		}
		status, goes := s.route(g.lines[0].Value)
		for _, line := range g.lines {
			setParam(line, scheduleStatus, status)
			setParam(line, forceSend, "")
			if strings.HasSuffix(id, roomsDomain) { // it says for itself whether it is free
				setStatus(line, NeedsAction)
			}
		}
		if goes {
			invitation.To = append(invitation.To, Address(g.lines[0].Value))
		}
	}
	if len(invitation.To) > 0 {
		if !slices.ContainsFunc(s.is.Parts(), func(part *ical.Component) bool { return !isCancelled(part) }) {
			invitation.Method = cancel
		}
		s.t.post(invitation, s.is.Calendar)
	}
	maps.DeleteFunc(before, func(id string, _ *guest) bool { return now[id] != nil })
	s.callOff(before)
	return nil
}

func (s *scheduling) callOff(guests map[string]*guest) {
	out := outgoing{Method: cancel, From: s.organizer.id}
	for _, g := range guests {
		if _, goes := s.route(g.lines[0].Value); goes {
			out.To = append(out.To, Address(g.lines[0].Value))
		}
	}
	if len(out.To) == 0 || checkSendable(s.was) != nil { // nobody was invited to such a one
		return
	}
	for _, part := range s.was.Parts() {
		// If the meeting goes on without her, a higher number would have her program drop a new invitation.
		if ical.SetValue(part, "STATUS", "CANCELLED"); s.is == nil {
			raiseSequence(part, sequenceOf(part)+1)
		}
	}
	s.t.post(out, s.was.Calendar)
}

// carryOver keeps the answers of the others that a client may not have seen yet (RFC 6638, 3.2.10.1). If the organizer
// has moved the event, they are asked anew.
func (s *scheduling) carryOver(self string) {
	was, organizes := copyOf(s.was), self == s.organizer.id
	earlier := counterpartsIn(was)
	for _, part := range s.is.Parts() {
		old := earlier(instanceOf(s.is, part))
		if old == nil {
			continue
		}
		moved := organizes && (whenOf(was, old) != whenOf(s.is, part) || isCancelled(old) && !isCancelled(part))
		if raiseSequence(part, sequenceOf(old)); moved {
			raiseSequence(part, sequenceOf(old)+1)
		}
		known := s.who.attendees(old)
		for id, line := range s.who.attendees(part) {
			if id == self || known[id] == nil || !byServer(line) {
				continue
			}
			setParam(line, scheduleStatus, known[id].Params.Get(scheduleStatus))
			if moved {
				setStatus(line, NeedsAction)
			} else if s.cond.IfScheduleTag != "" && id != s.t.by || strings.HasSuffix(id, roomsDomain) {
				setStatus(line, StatusOf(known[id]))
			}
		}
	}
}

// answer tells the organizer what an attendee has changed (RFC 6638, 3.2.2).
func (s *scheduling) answer(self string) {
	event, answers := cmp.Or(s.is, s.was), s.declined(self)
	if s.is != nil {
		earlier := counterpartsIn(s.was)
		if s.was != nil && s.cond.IfScheduleTag != "" {
			s.carryOver(self)
		}
		forced := organizerOf(s.is).Params.Get(forceSend) != ""
		for _, part := range s.is.Parts() {
			old := earlier(instanceOf(s.is, part))
			hers, before := s.who.attendee(part, self), cmp.Or(s.who.attendee(old, self), &ical.Prop{})
			if hers != nil && (forced || StatusOf(hers) != StatusOf(before)) {
				answers = append(answers, answerFor(part, hers, StatusOf(hers)))
			}
		}
	}
	if len(answers) == 0 {
		return
	}
	address := organizerOf(event).Value
	status, goes := s.route(address)
	for _, part := range event.Parts() {
		if p := part.Props.Get("ORGANIZER"); p != nil {
			setParam(p, scheduleStatus, status)
			setParam(p, forceSend, "")
		}
	}
	if goes {
		calendar := ical.NewCalendar()
		calendar.Children = append(partsOf(event.Calendar, "VTIMEZONE"), answers...)
		s.t.post(outgoing{Method: reply, From: self, To: []string{Address(address)}}, calendar)
	}
}

// declined are the answers for what she has deleted. Somebody outside whom she has never answered hears nothing: that
// would tell a spammer that the address is read.
func (s *scheduling) declined(self string) (answers []*ical.Component) {
	if s.was == nil || s.cond.NoReply {
		return nil
	}
	gone := s.was.Parts()
	if s.is != nil {
		gone = nil
		earlier, known := counterpartsIn(copyOf(s.was)), exclusionsOf(s.was)
		for at, instance := range exclusionsOf(s.is) {
			if _, old := known[at]; !old {
				gone = append(gone, earlier(instance))
			}
		}
	}
	for _, part := range gone {
		hers := s.who.attendee(part, self)
		if hers != nil && !isCancelled(part) && StatusOf(hers) != Declined &&
			(s.organizer.inside() || StatusOf(hers) != NeedsAction) {
			answers = append(answers, answerFor(part, hers, Declined))
		}
	}
	return answers
}

// findUID looks for an event in those calendars with the owner's appointments that are chosen; nil: there is none.
// Strays do not count. Private calendars come first: nobody else can have put it there.
func (a *account) findUID(ctx context.Context, uid string, chosen func(*head) bool) (*head, string, error) {
	for _, private := range []bool{true, false} {
		for _, h := range a.heads {
			if h.Private != private || !h.takesInvitations() || !chosen(h) {
				continue
			}
			name, err := a.nameOf(ctx, h, uid)
			var e *entry
			if name != "" {
				e, _, err = read[entry](ctx, a, h.key(objects, name))
			}
			if err != nil || e != nil && !e.Stray {
				return h, name, err
			}
		}
	}
	return nil, "", nil
}
