package admin

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strings"

	"grange/internal/lib/phrase"
	"grange/internal/mail/mta"
)

func (s *Server) fromMailOwner(ctx context.Context, named MailOwner) (o mta.Owner, _ error) {
	if named.Person != "" {
		p, err := s.o.People.PersonByName(ctx, strings.ToLower(named.Person))
		if err != nil {
			return o, err
		}
		o.Person = p.ID
	}
	if named.Group != "" {
		g, err := s.o.People.GroupByName(ctx, strings.ToLower(named.Group))
		if err != nil {
			return o, err
		}
		o.Group = g.ID
	}
	return o, nil
}

func (s *Server) toMailOwner(o mta.Owner) MailOwner {
	if o.Group != "" {
		return MailOwner{Group: s.o.Mail.Called(o)}
	}
	return MailOwner{Person: s.o.Mail.Called(o)}
}

func (s *Server) nodeName(node string) string { return cmp.Or(s.o.Names()[ShortID(node)], node) }

func (s *Server) toMailDomain(d *mta.Domain) (out MailDomain, err error) {
	out = MailDomain{Name: d.Name, MailOwner: s.toMailOwner(d.Owner), Exit: d.Exit, STS: d.STS}
	for i, node := range d.Exit.Nodes {
		out.Exit.Nodes[i] = s.nodeName(node)
	}
	out.Records, err = s.o.Mail.Records(d)
	return out, err
}

func (s *Server) mailDomain(ctx context.Context, name string) (any, error) {
	d, err := s.o.Mail.Domain(ctx, name)
	if err != nil {
		return nil, err
	}
	return s.toMailDomain(d)
}

func (s *Server) listMailDomains(r *http.Request) (any, error) {
	all, err := s.o.Mail.Domains(r.Context())
	out := make([]MailDomain, len(all))
	for i := 0; i < len(all) && err == nil; i++ {
		out[i], err = s.toMailDomain(all[i])
	}
	return out, err
}

func (s *Server) addMailDomain(r *http.Request) (any, error) {
	d, err := body[NewMailDomain](r)
	if err != nil {
		return nil, err
	}
	o, err := s.fromMailOwner(r.Context(), d.MailOwner)
	if err != nil {
		return nil, err
	}
	name, err := s.o.Mail.AddDomain(r.Context(), operator(r), d.Name, o)
	if err != nil {
		return nil, err
	}
	return s.mailDomain(r.Context(), name)
}

func (s *Server) changeMailDomain(r *http.Request) (any, error) {
	ctx, by, name := r.Context(), operator(r), r.PathValue("domain")
	ch, err := body[MailDomainChange](r)
	if err == nil && ch.Exit != nil {
		if err = s.findNodes(ctx, ch.Exit.Nodes); err == nil {
			err = s.o.Mail.SetExit(ctx, by, name, *ch.Exit)
		}
	}
	if err == nil && ch.STS != "" {
		err = s.o.Mail.SetSTS(ctx, by, name, ch.STS)
	}
	if err == nil && ch.RotateKey {
		err = s.o.Mail.RotateKey(ctx, by, name)
	}
	if err != nil {
		return nil, err
	}
	return s.mailDomain(ctx, name)
}

// findNodes replaces the names of nodes by their ids.
func (s *Server) findNodes(ctx context.Context, names []string) error {
	for i, name := range names {
		all, err := s.o.Cluster.Nodes(ctx)
		at := slices.IndexFunc(all, func(n NodeInfo) bool { return name == n.Name || name == n.ID || name == ShortID(n.ID) })
		if at < 0 {
			return cmp.Or(err, invalid("there is no node %q: \"grange node list\" names them", name))
		}
		names[i] = all[at].ID
	}
	return nil
}

func (s *Server) removeMailDomain(r *http.Request) (any, error) {
	return nil, s.o.Mail.RemoveDomain(r.Context(), operator(r), r.PathValue("domain"))
}

func (s *Server) toMailAddress(a *mta.Address) MailAddress {
	return MailAddress{a.Address, s.toMailOwner(a.Owner), a.Forward, a.MembersOnly}
}

func (s *Server) listMailAddresses(r *http.Request) (any, error) {
	all, err := s.o.Mail.AllAddresses(r.Context(), r.URL.Query().Get("domain"))
	out := []MailAddress{}
	for _, a := range all {
		out = append(out, s.toMailAddress(a))
	}
	return out, err
}

func (s *Server) addMailAddress(r *http.Request) (any, error) {
	a, err := body[MailAddress](r)
	if err != nil {
		return nil, err
	}
	o, err := s.fromMailOwner(r.Context(), a.MailOwner)
	if err != nil {
		return nil, err
	}
	made, err := s.o.Mail.AddAddress(r.Context(), operator(r), a.Address, o,
		mta.AddressSettings{Forward: a.Forward, MembersOnly: a.MembersOnly})
	if err != nil {
		return nil, err
	}
	return s.toMailAddress(made), nil
}

func (s *Server) changeMailAddress(r *http.Request) (any, error) {
	ch, err := body[MailAddressChange](r)
	if err != nil {
		return nil, err
	}
	return nil, s.o.Mail.ChangeAddress(r.Context(), operator(r), r.PathValue("address"), func(a *mta.AddressSettings) {
		a.Forward, a.MembersOnly = *cmp.Or(ch.Forward, &a.Forward), *cmp.Or(ch.MembersOnly, &a.MembersOnly)
	})
}

func (s *Server) removeMailAddress(r *http.Request) (any, error) {
	return nil, s.o.Mail.RemoveAddress(r.Context(), operator(r), r.PathValue("address"))
}

func (s *Server) checkMail(r *http.Request) (any, error) {
	all, err := s.o.Mail.Check(r.Context(), r.URL.Query().Get("domain"))
	out := []MailCheck{}
	for _, c := range all {
		out = append(out, MailCheck{c, c.Text.String()})
	}
	return out, err
}

func (s *Server) listMailQueue(r *http.Request) (any, error) {
	var q MailQueue
	o, err := s.fromMailOwner(r.Context(), MailOwner{Person: r.URL.Query().Get("person")})
	if err == nil {
		q.Waiting, q.Total, err = s.o.Mail.Queue(r.Context(), mta.Selection{Person: o.Person}, 500)
	}
	return q, err
}

func (s *Server) mailSelection(r *http.Request) (mta.Selection, error) {
	named, err := body[MailSelection](r)
	if err != nil {
		return mta.Selection{}, err
	}
	o, err := s.fromMailOwner(r.Context(), MailOwner{Person: named.Person})
	return mta.Selection{ID: named.ID, Person: o.Person}, err
}

func (s *Server) retryMail(r *http.Request) (any, error) {
	var q MailQueue
	selection, err := s.mailSelection(r)
	if err == nil {
		q.Total, err = s.o.Mail.Retry(r.Context(), selection)
	}
	return q, err
}

func (s *Server) dropMail(r *http.Request) (any, error) {
	selection, err := s.mailSelection(r)
	if err != nil || selection == (mta.Selection{}) {
		return nil, cmp.Or(err, invalid("name a message or a person: the queue is never dropped as a whole"))
	}
	dropped, err := s.o.Mail.Drop(r.Context(), selection)
	return MailQueue{Total: dropped}, err
}

func (s *Server) traceMail(r *http.Request) (_ any, err error) {
	var all []mta.Event
	if id := r.URL.Query().Get("id"); id != "" {
		all, err = s.o.Mail.Trace(r.Context(), id)
	} else {
		all, err = s.o.Mail.Recent(r.Context(), 100)
	}
	out := []MailEvent{}
	for _, e := range all {
		e.Node = s.nodeName(e.Node)
		out = append(out, MailEvent{e, phrase.Sentence(e.Phrase().String())})
	}
	return out, err
}

func (s *Server) listMailLimits(r *http.Request) (any, error) {
	v, err := s.o.Catalog.Read(r.Context())
	if err != nil {
		return nil, err
	}
	all, err := mta.AllLimits(v)
	for i := range all {
		all[i].Person = s.toMailOwner(mta.Owner{Person: all[i].Person}).Person
	}
	return all, err
}

func (s *Server) changeMailLimits(r *http.Request) (any, error) {
	ch, err := body[MailLimitsChange](r)
	if err != nil {
		return nil, err
	}
	o, err := s.fromMailOwner(r.Context(), MailOwner{Person: ch.Person})
	if err == nil {
		err = s.o.Mail.ChangeLimits(r.Context(), operator(r), o.Person, ch.LimitsChange)
	}
	if err != nil {
		return nil, err
	}
	return s.listMailLimits(r)
}
