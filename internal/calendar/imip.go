package calendar

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"net/mail"
	"slices"
	"strings"

	"grange/internal/calendar/ical"
	"grange/internal/lib/phrase"
	mime "grange/internal/mail/message"
	"grange/internal/mail/mta"
)

func isMailable(address string) bool {
	a, err := mail.ParseAddress(address)
	return err == nil && a.Address == address && len(address) <= nameMax && !strings.HasSuffix(address, ".invalid")
}

// mail sends a message to somebody outside (RFC 6047), as mail of the person who made the change: her limits hold.
func (s *Service) mail(ctx context.Context, out *outgoing, to string, event *ical.Object) error {
	by, err := s.owner(out.By)
	if err != nil {
		return err
	}
	senders, err := mta.OwnAddresses(s.o.Catalog.View(), by.ID)
	if len(senders) == 0 || s.o.MTA == nil || !isMailable(to) {
		return cmp.Or(err, ErrDenied)
	}
	first := cmp.Or(event.Master(), event.Parts()[0])
	author := organizerOf(event)
	if out.Method == reply {
		author = first.Props.Get("ATTENDEE")
	} else if err := s.makeAnswerable(event, out.From); err != nil {
		return err
	}
	from := senders[max(0, slices.Index(senders, Address(author.Value)))]
	ical.SetValue(event.Calendar, "METHOD", string(out.Method))
	ical.AddZones(event.Calendar)
	language := s.language(by.person)
	subject := say(language, subjectOf(out, StatusOf(author), ical.Text(first, "SUMMARY")))
	letter := mime.Draft{
		From: &mail.Address{Name: by.Label, Address: from}, To: []*mail.Address{{Address: to}}, Date: out.Posted,
		Subject: subject, Text: subject + "\r\n\r\n" + describe(language, event, first),
		Calendar: ical.Encode(event.Calendar), Method: string(out.Method),
		Fields: map[string]string{"Auto-Submitted": "auto-generated"},
	}
	var written bytes.Buffer
	if err := letter.Write(&written); err != nil {
		return err
	}
	once := fmt.Sprintf("invitation %q %q %d", out.From, event.UID, out.Stamp) // it leaves the outbox only afterwards
	_, err = s.o.MTA.SubmitOnce(ctx, by.person, from, []string{to}, bytes.NewReader(written.Bytes()), once)
	return err
}

// makeAnswerable names the organizer by an address at which answers come here.
func (s *Service) makeAnswerable(event *ical.Object, organizer string) error {
	own, err := mta.OwnAddresses(s.o.Catalog.View(), organizer)
	if len(own) == 0 {
		return cmp.Or(err, ErrDenied)
	}
	for _, part := range event.Parts() {
		if p := part.Props.Get("ORGANIZER"); p != nil && !slices.Contains(own, Address(p.Value)) {
			p.Value = "mailto:" + own[0]
		}
	}
	return nil
}

func say(l phrase.Language, p phrase.Phrase) string {
	text, _ := l.Say(p) // a test sees to it that all languages have all texts
	return text
}

func subjectOf(out *outgoing, answer, title string) phrase.Phrase {
	title = fmt.Sprintf("%.200s", title)
	switch {
	case out.Method == cancel:
		return phrase.New("invitation.cancelled", title)
	case out.Method == request && out.Update:
		return phrase.New("invitation.changed", title)
	case out.Method == request:
		return phrase.New("invitation", title)
	case answer == Accepted:
		return phrase.New("invitation.accepted", title)
	case answer == Declined:
		return phrase.New("invitation.declined", title)
	}
	return phrase.New("invitation.tentative", title)
}

// describe is for people whose mail program knows no invitations.
func describe(l phrase.Language, event *ical.Object, part *ical.Component) string {
	var lines []string
	if start := timeOf(event, part, "DTSTART"); !start.IsZero() {
		p := part.Props.Get("DTSTART")
		end := timeOf(event, part, "DTEND").In(start.Location())
		when := Words{l}.When(start, end, !strings.Contains(p.Value, "T")) + " " + p.Params.Get("TZID")
		if strings.HasSuffix(p.Value, "Z") {
			when += "UTC"
		}
		lines = append(lines, say(l, phrase.New("invitation.when", when)))
	}
	if ical.Value(part, "RRULE") != "" {
		lines = append(lines, say(l, phrase.New("invitation.repeats")))
	}
	if where := ical.Text(part, "LOCATION"); where != "" {
		lines = append(lines, say(l, phrase.New("invitation.where", where)))
	}
	return strings.Join(append(lines, "", ical.Text(part, "DESCRIPTION")), "\r\n")
}

// InMail gives the first calendar among the parts of a mail, not of one that it encloses; nil: there is none.
func InMail(p *mime.Part) ([]byte, error) {
	if p.MediaType() == "text/calendar" || p.MediaType() == "application/ics" {
		data, err := io.ReadAll(io.LimitReader(p.Text(), outsideMax+1))
		if len(data) > outsideMax {
			return nil, err
		}
		return data, err
	}
	for _, inner := range p.Parts {
		if data, err := InMail(inner); data != nil || err != nil {
			return data, err
		}
	}
	return nil, nil
}

// fromOutside reads a message that came by mail.
func (s *Service) fromOutside(data []byte) (*message, error) {
	event, err := ical.ParseObject(data)
	if err != nil {
		return nil, err
	}
	if err := checkSendable(event); err != nil {
		return nil, err
	}
	m := &message{Method: method(strings.ToUpper(ical.Value(event.Calendar, "METHOD"))), ByMail: true, event: event}
	scrub(event.Calendar)
	m.Stamp = max(0, min(timeOf(event, event.Parts()[0], "DTSTAMP").UnixMicro(), s.o.Now().UnixMicro()))
	return m, nil
}

// Arrived looks for an invitation or an answer in a mail that a person has got, and that is no junk. vouched says that
// its From is proven. Without that only the answer of somebody outside counts: he has to know the UID. Nothing is ever
// sent back. It may be repeated.
func (s *Service) Arrived(ctx context.Context, personID string, c mime.Content, vouched bool) error {
	to, err := s.owner(personID)
	if err != nil || !s.o.Store.HasServiceBucket(bucketName(to.account)) {
		return unlessMissing(err)
	}
	top, err := mime.Parse(c)
	if err != nil {
		return err
	}
	data, err := InMail(top)
	authors := top.Header.Addresses("From")
	if data == nil || err != nil || len(authors) != 1 || !isMailable(Address(authors[0].Email())) {
		return err
	}
	memory := &parseShare{service: s}
	defer memory.release()
	if err := memory.cover(ctx, data); err != nil {
		return err
	}
	m, err := s.fromOutside(data)
	if err != nil {
		return unlessFinal(err)
	}
	who := s.parties(ctx)
	from := who.of(authors[0].Email())
	isAnswer := m.Method == reply && (vouched || !from.inside()) && who.attends(m.event, from.id)
	isInvitation := (m.Method == request || m.Method == cancel) && vouched && who.organizer(m.event).id == from.id
	if m.From = from.id; who.err != nil || !isAnswer && !isInvitation {
		return who.err
	}
	memory.release() // the step takes a share of its own
	return unlessFinal(s.deliver(ctx, party{id: to.ID, owner: to}, m))
}

// Adopt puts an event from a mail into her calendar because she wants that, and tells where it is. One that she has
// from an organizer outside is brought up to date: iCloud and others do not write from his address. Nobody is told.
func (h *Home) Adopt(ctx context.Context, data []byte) (collection, name string, err error) {
	if err := h.memory.cover(ctx, data); err != nil {
		return "", "", err
	}
	m, err := h.s.fromOutside(data)
	if err != nil {
		return "", "", err
	}
	err = h.change(ctx, personOwner(h.Person), func(t *step) (err error) {
		var in *head
		who := t.parties(ctx)
		organizer := who.organizer(m.event)
		if in, name, err = t.findUID(ctx, hashed(m.event.UID), t.opens); in != nil {
			collection, m.From = in.Name, organizer.id
			if err == nil && organizer.id != "" && !organizer.inside() && (m.Method == request || m.Method == cancel) {
				_, err = t.apply(ctx, in, name, t.by, m)
			}
			return err
		}
		if in = t.defaultFor(m.event.Kind); in == nil || m.Method == reply || m.Method == cancel || organizer.id == t.by {
			return ErrNotFound
		}
		for _, part := range m.event.Parts() {
			setStatus(cmp.Or(who.attendee(part, t.by), &ical.Prop{}), NeedsAction)
		}
		collection, name = in.Name, NewID()+".ics"
		d, err := newDraft(in, name, ical.Encode(m.event.Calendar))
		if err != nil {
			return err
		}
		return t.write(ctx, in, nil, d)
	})
	return collection, name, err
}
