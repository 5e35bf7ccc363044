package mta

import (
	"cmp"
	"context"
	"net/mail"
	"slices"
	"strings"
	"time"

	"grange/internal/lib/format"
	"grange/internal/mail/message"
	"grange/internal/mail/mta/dmarc"
	"grange/internal/mail/mta/dsn"
	"grange/internal/mail/mta/resolver"
	"grange/internal/mail/mta/scan"
)

// Verdict is what the checks have found out about a message.
type Verdict struct {
	// Trusted: it is a member's, our own, or from a trusted client. DNS was not asked.
	Trusted bool `json:"trusted,omitempty"`
	// Authenticated is a domain that vouches for it by SPF or DKIM; empty: none does.
	Authenticated string       `json:"authenticated,omitempty"`
	DMARC         dmarc.Status `json:"dmarc,omitempty"`
	Reputation    Reputation   `json:"reputation,omitempty"`
	// Junk: it belongs into that folder.
	Junk bool `json:"junk,omitempty"`
	// Answerable: the sender of the envelope is not forged, so that a notice or an automatic reply may go there.
	Answerable bool `json:"answerable,omitempty"`

	// The following fields serve allow lists, and need format 5.

	// Domains are all that vouch for it by SPF or DKIM, beginning with Authenticated.
	Domains []string `json:"domains,omitempty"`
	// Allowed: the operators' allow list names its author or its relay. AllowedRelay: it names the relay.
	Allowed      bool `json:"allowed,omitempty"`
	AllowedRelay bool `json:"allowed_relay,omitempty"`
	// Quarantined: a scanner has asked for that, as for a virus. It is junk whatever an allow list says.
	Quarantined bool `json:"quarantined,omitempty"`
}

// judgement is a verdict with what else follows from the checks.
type judgement struct {
	Verdict
	refusal     *dsn.Status // for good; nil: it is accepted
	doubtful    bool        // it is greylisted
	fields      string      // to put before the message
	reverseName string
	evaluation  *dmarc.Evaluation // for aggregate reports; nil: no DMARC record applies
	sender      string            // the key of its reputation; empty: this message does not count for it

	senderVerified bool // Answerable, even for junk
	// policyJunk: it is list mail that fails DMARC. That becomes Junk after greylisting, which it is spared.
	policyJunk bool
	// quarantinedList: policyJunk is all that speaks against it.
	quarantinedList bool
}

var (
	errDMARC      = dsn.New(550, "5.7.26 the domain in From does not vouch for this message (DMARC)")
	errAuthors    = dsn.New(550, "5.7.1 the message must have one well-formed From field, with addresses of one domain")
	errDNS        = dsn.New(451, "4.4.3 DNS does not tell now whether the message is genuine: try again later")
	errNoScanner  = dsn.New(451, "4.7.1 our filter does not answer: try again later")
	errGreylisted = dsn.New(451, "4.7.1 greylisted: please try again in a few minutes")
)

const (
	// lookupTimeout is for each of SPF (RFC 7208, 4.6.4), DKIM, DMARC and the client. They do not share it: else a forger
	// with slow name servers would keep us from reading the policy of his victim.
	lookupTimeout = 20 * time.Second
	scanTimeout   = 2 * time.Minute
	signaturesMax = 5
)

// judge decides about a message from another server. An error means that it cannot, or not yet.
func (m *MTA) judge(ctx context.Context, t *transitMessage) (*judgement, error) {
	e := t.envelope
	j := &judgement{Verdict: Verdict{Trusted: e.Trusted}, senderVerified: e.Trusted}
	if e.LMTP {
		j.Junk = scan.MarkedAsJunk(t.content.Header)
		j.Answerable = e.Trusted
		return j, nil
	}
	if !e.Trusted {
		if err := m.checkSender(ctx, t, j); err != nil {
			return nil, err
		}
	}
	if err := m.scan(ctx, t, j); err != nil {
		return nil, err
	}
	if j.refusal == nil && !e.Trusted && !j.Allowed && (j.doubtful || j.Junk) {
		if err := m.greylist(ctx, e, t.router.secret, j); err != nil {
			return nil, err
		}
	}
	j.quarantinedList = j.quarantinedList && !j.Junk
	j.Junk = j.Junk || j.policyJunk
	j.Answerable = j.senderVerified && !j.Junk
	if !m.o.People.HasFormat(format.Five) {
		j.Domains = nil
		j.Quarantined = false
	}
	return j, nil
}

// checkSender runs the checks that depend on who sends: authentication, allow list, reputation, the author's policy and
// block lists.
func (m *MTA) checkSender(ctx context.Context, t *transitMessage, j *judgement) error {
	e, r := t.envelope, t.router
	if err := checkHeader(t.content.Header); err != nil {
		return err
	}
	a, err := m.authenticate(ctx, e, t.content)
	if err != nil {
		return err
	}
	j.Domains = a.domains()
	j.Authenticated = cmp.Or(j.Domains...)
	j.DMARC = a.dmarc.Status
	j.senderVerified = a.senderVerified()
	j.evaluation = a.evaluation(e)
	j.fields = a.resultsField(m.o.Host, e)

	allowed, _, err := loadAllowList(r.view)
	if err != nil {
		return err
	}
	byAuthor, byRelay := allowed.match(a.author, j.Domains, e.Client)
	j.Allowed = byAuthor || byRelay
	j.AllowedRelay = byRelay
	if !j.Allowed {
		if err := m.recall(ctx, e, r.secret, j); err != nil {
			return err
		}
	}
	if err := j.applyAuthorPolicy(r.view, t.content.Header, a); err != nil {
		return err
	}
	return m.lookUpClient(ctx, e, j)
}

// authorOf is the first address in From, if there is one such field and all its addresses are of one domain.
func authorOf(h message.Header) (author path, ok bool) {
	fields := h.All("From")
	if len(fields) != 1 || len(fields[0]) > 4096 {
		return path{}, false
	}
	all, rest := h.Addresses("From"), fields[0]
	for _, a := range slices.Backward(all) {
		p, valid := parsePath(a.Email())
		if !valid || ok && p.domain != author.domain {
			return path{}, false
		}
		author, ok, rest = p, true, strings.Replace(rest, a.Email(), "", 1)
		if a.RawName == a.Email() { // against the rules, but common and harmless
			rest = strings.Replace(rest, a.RawName, "", 1)
		}
	}
	// Our parser forgives much. Another may take what is left for the author, unless the field is well-formed.
	if strings.Contains(rest, "@") {
		strict, _ := mail.ParseAddressList(strings.ReplaceAll(strings.ToValidUTF8(fields[0], "x"), "=?", "=")) // no charsets
		if len(strict) != len(all) {
			return path{}, false
		}
	}
	return author, ok
}

// lookUpClient asks the block lists, and for the reverse name. No answer counts for the client.
func (m *MTA) lookUpClient(ctx context.Context, e *Envelope, j *judgement) error {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	for _, list := range m.o.BlockLists {
		if j.Allowed {
			break
		}
		if listed, _ := m.o.Network.DNS.Listed(ctx, list, e.Client); !listed {
			continue
		}
		j.Junk = true
		// Honest people share servers with spammers, and who is listed must be able to tell the postmaster.
		to, _ := parsePath(e.To[0])
		switch {
		case j.DMARC == dmarc.Pass || len(e.To) == 1 && isRole(to.user()):
		case j.DMARC == dmarc.TempError:
			return errDNS
		default:
			j.refusal = dsn.New(554, "5.7.1 "+e.Client.String()+" is on the block list "+resolver.ListName(list))
		}
	}
	j.reverseName, _ = m.o.Network.DNS.ReverseName(ctx, e.Client)
	return nil
}

func (m *MTA) scan(ctx context.Context, t *transitMessage, j *judgement) error {
	if len(m.o.Scanners) == 0 {
		return nil
	}
	e := t.envelope
	t.content = t.content.EditFields(scan.DisarmVerdict)
	for _, scanner := range m.o.Scanners {
		if j.refusal != nil {
			return nil //nolint:nilerr // a refusal is a judgement
		}
		limited, cancel := context.WithTimeout(ctx, scanTimeout)
		o, err := scanner.Scan(limited, &scan.Message{
			ID: t.id, Host: m.o.Host, Client: e.Client, ReverseName: j.reverseName, Hello: e.Hello, From: t.From, To: e.To,
			Header: t.content.Header, Content: t.content,
		})
		cancel()
		if err != nil {
			m.warn(ctx, "filter", err)
			return errNoScanner
		}
		if o.Refusal != nil && !o.Refusal.Permanent() {
			return o.Refusal
		}
		j.refusal = o.Refusal
		j.Quarantined = j.Quarantined || o.Quarantine
		j.Junk = j.Junk || o.Quarantine || o.Junk && !j.Allowed
		j.doubtful = j.doubtful || o.Doubtful
		j.fields += o.Fields
	}
	return nil
}
