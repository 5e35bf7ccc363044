package mta

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"grange/internal/cluster/catalog"
	"grange/internal/identity/audit"
	"grange/internal/identity/people"
	"grange/internal/lib/format"
	"grange/internal/mail/mailbox"
	"grange/internal/mail/message"
	"grange/internal/store/db"
)

// AllowKind says what an entry of an allow list is compared with. Each kind needs proof, so that no forger matches.
type AllowKind string

// The kinds.
const (
	// AllowAddress and AllowDomain match From, if its domain has passed DMARC, SPF or DKIM.
	AllowAddress AllowKind = "address"
	AllowDomain  AllowKind = "domain"
	// AllowForwarder matches any author's mail for which the domain of a list or forwarder has passed SPF or DKIM.
	AllowForwarder AllowKind = "forwarder"
	// AllowNetwork matches any author's mail from a client in a network. Only operators may use it.
	AllowNetwork AllowKind = "network"
)

// AllowEntry is one entry of an allow list.
type AllowEntry struct {
	Kind  AllowKind `json:"kind"`
	Value string    `json:"value"`
}

// allowList is the stored form of the operators' list, and of each mailbox's. Both need format 5.
type allowList struct {
	Entries []AllowEntry `json:"entries"`
}

const (
	// maxAllowEntries of maxAllowValueBytes fit into one setting of the catalog.
	maxAllowEntries    = 300
	maxAllowValueBytes = 160
)

var (
	allowListSetting = db.Setting[allowList]{Prefix: settingPrefix + "allow-list"}
	ownAllowList     = db.Table[allowList]{Prefix: "allow-list"} // one row in a mailbox's partition of settings
)

// guessAllowKind tells from its form whether a value is a network, an address or a domain.
func guessAllowKind(value string) AllowKind {
	value = strings.TrimSpace(value)
	host, _, _ := strings.Cut(value, "/")
	if _, err := netip.ParseAddr(host); err == nil {
		return AllowNetwork
	}
	if strings.LastIndexByte(value, '@') > 0 {
		return AllowAddress
	}
	return AllowDomain
}

// normalize returns the one spelling of an entry. Without a kind, the value's form decides.
func (e AllowEntry) normalize() (AllowEntry, error) {
	text := strings.TrimSpace(e.Value)
	out := AllowEntry{Kind: cmp.Or(e.Kind, guessAllowKind(text))}
	switch out.Kind {
	case AllowAddress:
		p, ok := parsePath(text)
		if !ok || !plainLocalPart.MatchString(p.local) || p.local == catchAll {
			return out, people.EmailInvalid.Errorf("%.80q is no mail address: write it as zoe@example.net", text)
		}
		out.Value = strings.ToLower(p.String())
	case AllowDomain, AllowForwarder:
		domain, ok := parseDomain(strings.TrimPrefix(text, "@"))
		if !ok || !strings.Contains(domain, ".") {
			return out, people.MailDomainInvalid.Errorf("%.80q is no domain: write it as example.net", text)
		}
		out.Value = domain
	case AllowNetwork:
		network, err := parseClientNetwork(text)
		if err != nil {
			return out, err
		}
		out.Value = network.String()
	default:
		return out, people.TextInvalid.Errorf("%.80q is not one of address, domain, forwarder and network", e.Kind)
	}
	if len(out.Value) > maxAllowValueBytes {
		return out, people.TextInvalid.Errorf("an entry of an allow list has at most %d bytes", maxAllowValueBytes)
	}
	return out, nil
}

// parseClientNetwork reads an IP address or a CIDR prefix, and refuses what would allow a large part of the internet.
func parseClientNetwork(text string) (netip.Prefix, error) {
	network, err := netip.ParsePrefix(text)
	if ip, errAddress := netip.ParseAddr(text); errAddress == nil {
		network, err = ip.Unmap().Prefix(ip.Unmap().BitLen())
	}
	switch {
	case err != nil || network.Addr().Is4In6():
		return network, people.TextInvalid.Errorf("%.80q is no network: write it as 192.0.2.0/24", text)
	case network.Bits() < network.Addr().BitLen()/4:
		return network, people.TextInvalid.Errorf("the network %s is too wide: at most /8, or /32 for IPv6", network)
	}
	return network.Masked(), nil
}

// change adds or removes a normalized entry. Removing what is not there is ErrNotFound.
func (l *allowList) change(e AllowEntry, allowed bool) (changed bool, err error) {
	i := slices.Index(l.Entries, e)
	switch {
	case !allowed && i < 0:
		return false, ErrNotFound
	case !allowed:
		l.Entries = slices.Delete(slices.Clone(l.Entries), i, i+1)
	case i >= 0:
		return false, nil
	case len(l.Entries) >= maxAllowEntries:
		return false, people.TextInvalid.Errorf("an allow list has at most %d entries", maxAllowEntries)
	default:
		l.Entries = append(slices.Clone(l.Entries), e)
	}
	return true, nil
}

// match reports whether the list names the verified author, and whether it names the server that has relayed the
// message. domains are the authenticated ones, as in Verdict.Domains.
func (l *allowList) match(author path, domains []string, client netip.Addr) (byAuthor, byRelay bool) {
	verified := len(domains) > 0 && domains[0] == author.domain
	for _, e := range l.Entries {
		switch e.Kind {
		case AllowAddress:
			byAuthor = byAuthor || verified && e.Value == strings.ToLower(author.String())
		case AllowDomain:
			byAuthor = byAuthor || verified && e.Value == author.domain
		case AllowForwarder:
			byRelay = byRelay || slices.Contains(domains, e.Value)
		case AllowNetwork:
			network, err := netip.ParsePrefix(e.Value)
			byRelay = byRelay || err == nil && network.Contains(client)
		}
	}
	return byAuthor, byRelay
}

func loadAllowList(v catalog.View) (*allowList, uint64, error) {
	l, revision, err := findSetting(v, allowListSetting, "")
	if err != nil {
		return nil, 0, fmt.Errorf("read the allow list: %w", err)
	}
	return cmp.Or(l, &allowList{}), revision, nil
}

// AllowList returns the operators' allow list, which holds for all recipients.
func (m *MTA) AllowList(ctx context.Context) ([]AllowEntry, error) {
	v, err := m.o.Catalog.Read(ctx)
	if err != nil {
		return nil, err
	}
	l, _, err := loadAllowList(v)
	if err != nil {
		return nil, err
	}
	return append([]AllowEntry{}, l.Entries...), nil
}

// SetAllowed adds an entry to the operators' allow list, or removes it. It is for administrators, and is audited.
func (m *MTA) SetAllowed(ctx context.Context, by people.Actor, entry AllowEntry, allowed bool) error {
	entry, err := m.checkAllowEntry(entry)
	if err != nil {
		return err
	}
	return m.o.People.Amend(ctx, by, func(e *people.Amendment) error {
		if !actsFor(e.View, by, Owner{}) {
			return errNotAllowed
		}
		l, revision, err := loadAllowList(e.View)
		if err != nil {
			return err
		}
		changed, err := l.change(entry, allowed)
		if err != nil {
			return err
		}
		action := audit.MailSenderAllowed
		if !allowed {
			action = audit.MailSenderDisallowed
		}
		if changed {
			e.Note(Owner{}.entry(action, entry.Value, string(entry.Kind)))
		}
		e.Set(allowListSetting.Prefix, db.Encode(l), revision)
		return nil
	})
}

func (m *MTA) checkAllowEntry(e AllowEntry) (AllowEntry, error) {
	if !m.o.People.HasFormat(format.Five) {
		return e, fmt.Errorf("change an allow list: %w", format.ErrNotYet)
	}
	return e.normalize()
}

func readOwnAllowList(ctx context.Context, settings db.Partition) (*allowList, error) {
	l, err := ownAllowList.Get(ctx, settings, "")
	if errors.Is(err, db.ErrNotFound) {
		return &allowList{}, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read the mailbox's allow list: %w", err)
	}
	return l, nil
}

// OwnAllowList returns a mailbox's allow list, whose senders' mail is kept out of its junk folder. The errors are those
// of mailbox.Mailbox.Settings.
func OwnAllowList(ctx context.Context, box *mailbox.Mailbox) ([]AllowEntry, error) {
	settings, err := box.Settings(ctx)
	if err != nil {
		return nil, err
	}
	l, err := readOwnAllowList(ctx, settings)
	if err != nil {
		return nil, err
	}
	return l.Entries, nil
}

// SetOwnAllowed adds an entry to a mailbox's allow list, or removes it.
func (m *MTA) SetOwnAllowed(ctx context.Context, box *mailbox.Mailbox, entry AllowEntry, allowed bool) error {
	settings, err := box.Settings(ctx)
	if err != nil {
		return err
	}
	return m.setOwnAllowed(ctx, settings, entry, allowed)
}

func (m *MTA) setOwnAllowed(ctx context.Context, settings db.Partition, entry AllowEntry, allowed bool) error {
	entry, err := m.checkAllowEntry(entry)
	if err != nil {
		return err
	}
	if entry.Kind == AllowNetwork {
		return errNotAllowed
	}
	_, err = ownAllowList.Upsert(ctx, settings, "", func(l *allowList, _ bool) error {
		_, err := l.change(entry, allowed)
		return err
	})
	return err
}

// isJunkFor reports whether a recipient's copy belongs in the junk folder. Allow lists overrule everything but a
// scanner's quarantine.
func (m *MTA) isJunkFor(ctx context.Context, t *transitMessage, to recipient, c *message.Message) (bool, error) {
	if !t.Verdict.Junk && (t.isOurs() || t.Verdict.Allowed || !m.looksLikeJunk(ctx, c)) {
		return false, nil
	}
	if t.Verdict.Quarantined || len(t.Verdict.Domains) == 0 {
		return true, nil
	}
	settings, err := m.o.Mailboxes.Settings(ctx, to.Mailbox.mailbox())
	if err != nil {
		return true, err
	}
	l, err := readOwnAllowList(ctx, settings)
	if err != nil {
		return true, err
	}
	author, _ := authorOf(t.content.Header)
	byAuthor, byRelay := l.match(author, t.Verdict.Domains, netip.Addr{})
	return !byAuthor && !byRelay, nil
}
