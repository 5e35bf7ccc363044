package imap

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/text/unicode/norm"

	"grange/internal/mail/imapwire"
	"grange/internal/mail/mailbox"
)

// listed is a name that LIST may show: a folder, a subscription, or a level above one.
type listed struct {
	name        string
	at          *location // nil: no folder
	parent      *listed
	use         string
	subscribed  bool
	hasChildren bool // that are folders

	// For one command: something below is selected by its options; and that does not match its patterns.
	selectedBelow, unmatchedBelow bool
}

// hierarchy gives all names, the inbox first.
func (c *conn) hierarchy(ctx context.Context) ([]*listed, error) {
	shared, err := c.login.Shared(ctx)
	if err != nil {
		return nil, err
	}
	subscriptions, err := c.own.Subscriptions(ctx)
	if err != nil {
		return nil, err
	}
	all := map[string]*listed{}
	var named func(string) *listed
	named = func(name string) *listed {
		if all[name] == nil && name != "" {
			all[name] = &listed{name: name, parent: named(name[:max(0, strings.LastIndex(name, mailbox.Separator))])}
		}
		return all[name]
	}
	for _, box := range append([]*mailbox.Mailbox{c.own}, shared...) {
		view, err := box.View(ctx)
		if box != c.own && errors.Is(err, mailbox.ErrNoMailbox) {
			continue
		} else if err != nil {
			return nil, err
		}
		for _, f := range view.Folders {
			l := named(prefixOf(box) + f.Name)
			l.at, l.subscribed = &location{box, view, f.Name, f}, subscriptions.Shows(box.Owner, f.ID)
			if box == c.own { // or programs would put her drafts into a group's folder
				l.use = specialUses[f.Role]
			}
			for l = l.parent; l != nil; l = l.parent {
				l.hasChildren = true
			}
		}
	}
	for _, name := range subscriptions.Names {
		named(name).subscribed = true
	}
	key := func(l *listed) string {
		if l.name == mailbox.InboxName {
			return ""
		}
		return l.name
	}
	return slices.SortedFunc(maps.Values(all), func(a, b *listed) int { return cmp.Compare(key(a), key(b)) }), nil
}

const maxPatternBytes, maxWildcards = 8 << 10, 32

// parsePatterns reads the reference and the patterns. The function says whether a name matches, in linear time. It is
// nil for the one empty pattern, which asks for the separator.
func (c *conn) parsePatterns(p *imapwire.Parser) func(name string) bool {
	reference := c.parseName(p.Space())
	var patterns []string
	if p.Space().Peek("(") {
		for range p.List() {
			patterns = append(patterns, p.Pattern())
		}
	} else if patterns = []string{p.Pattern()}; patterns[0] == "" {
		return nil
	}
	if len(patterns) == 0 || len(strings.Join(patterns, "|"))+len(patterns)*len(reference) > maxPatternBytes {
		p.Fail("some short patterns")
		return nil
	}
	wildcards := strings.NewReplacer(`\*`, `.*`, `%`, `[^/]*`)
	for i, pattern := range patterns {
		pattern = norm.NFC.String(reference + c.decodeName(pattern))
		if n := len("INBOX/"); len(pattern) >= n && strings.EqualFold(pattern[:n], "INBOX/") {
			pattern = "INBOX/" + pattern[n:]
		}
		patterns[i] = wildcards.Replace(regexp.QuoteMeta(pattern))
	}
	expression := "^(?:" + strings.Join(patterns, "|") + ")$"
	if strings.Count(expression, "*") > maxWildcards {
		p.Fail("fewer wildcards")
	}
	exact, err := regexp.Compile(expression)
	if err != nil {
		p.Fail("a pattern in UTF-8")
	}
	inbox, _ := regexp.MatchString("(?i)"+expression, mailbox.InboxName)
	return func(name string) bool { return inbox && name == mailbox.InboxName || exact.MatchString(name) }
}

// matching gives the names that match, with notes on what is selected below them.
func (c *conn) matching(ctx context.Context, matches func(string) bool, selects func(*listed) bool) ([]*listed, error) {
	all, err := c.hierarchy(ctx)
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	var found []*listed
	for _, l := range all {
		if ctx.Err() != nil {
			return nil, no("LIMIT", "The patterns take too long.")
		}
		matched := matches(l.name)
		if matched {
			found = append(found, l)
		}
		for above := l.parent; above != nil && selects(l); above = above.parent {
			above.selectedBelow, above.unmatchedBelow = true, above.unmatchedBelow || !matched
		}
	}
	return found, err
}

// listOptions are those of RFC 5258, RFC 5819 and RFC 6154. Special uses are always told.
type listOptions struct {
	extended                     bool
	onlySubscribed, onlySpecial  bool
	recursive                    bool
	tellSubscribed, tellChildren bool
	status                       []string
}

func (o *listOptions) selects(l *listed) bool {
	if o.onlySpecial && l.use == "" {
		return false
	}
	if o.onlySubscribed {
		return l.subscribed
	}
	return l.at != nil || l.hasChildren
}

func (c *conn) list(ctx context.Context, p *imapwire.Parser) error {
	var o listOptions
	if o.extended = p.Peek(" ("); o.extended {
		parseOptions(p.Space(), map[string]*bool{
			"SUBSCRIBED": &o.onlySubscribed, "SPECIAL-USE": &o.onlySpecial, "RECURSIVEMATCH": &o.recursive,
			"REMOTE": new(bool),
		})
	}
	matches := c.parsePatterns(p)
	if p.Take(" RETURN ") {
		o.extended = true
		for range p.List() {
			switch p.Word() {
			case "SUBSCRIBED":
				o.tellSubscribed = true
			case "STATUS":
				o.status = parseStatusItems(p.Space())
			case "CHILDREN":
				o.tellChildren = true
			case "SPECIAL-USE":
			default:
				p.Fail("a known option")
			}
		}
	}
	if o.recursive && !o.onlySubscribed {
		p.Fail("SUBSCRIBED with RECURSIVEMATCH")
	}
	if err := p.End(); err != nil || matches == nil && o.extended {
		return err
	}
	if matches == nil {
		return c.say(p, `LIST (\Noselect) "/" ""`)
	}
	o.tellChildren, o.extended = o.tellChildren || !o.extended, o.extended || c.rev2
	found, err := c.matching(ctx, matches, o.selects)
	for _, l := range found {
		childInfo := o.recursive && l.selectedBelow
		if !o.selects(l) && !(childInfo && l.unmatchedBelow) {
			continue
		}
		if c.writeListed("LIST", o.attributes(l), l.name); childInfo {
			c.w.Raw(` ("CHILDINFO" ("SUBSCRIBED"))`)
		}
		if c.w.Raw("\r\n"); o.status != nil && o.selects(l) && l.readable() {
			c.writeStatus(l.at, o.status)
		}
	}
	return err
}

func (l *listed) readable() bool { return l.at != nil && l.at.folder.Rights.Has("r") }

func (o *listOptions) attributes(l *listed) (attributes []string) {
	if l.subscribed && (o.onlySubscribed || o.tellSubscribed) {
		attributes = append(attributes, `\Subscribed`)
	}
	if l.at == nil && o.extended {
		attributes = append(attributes, `\NonExistent`)
	} else if !l.readable() {
		attributes = append(attributes, `\Noselect`)
	}
	if l.hasChildren && (o.tellChildren || l.at == nil) {
		attributes = append(attributes, `\HasChildren`)
	} else if o.tellChildren {
		attributes = append(attributes, `\HasNoChildren`)
	}
	if l.use != "" {
		attributes = append(attributes, l.use)
	}
	return attributes
}

// lsub is LSUB (RFC 3501, 6.3.9).
func (c *conn) lsub(ctx context.Context, p *imapwire.Parser) error {
	matches := c.parsePatterns(p)
	if err := p.End(); err != nil || matches == nil {
		return err
	}
	found, err := c.matching(ctx, matches, func(l *listed) bool { return l.subscribed })
	for _, l := range found {
		if l.subscribed {
			c.writeListed("LSUB", []string{l.use}, l.name).Raw("\r\n")
		} else if l.unmatchedBelow {
			c.writeListed("LSUB", []string{`\Noselect`}, l.name).Raw("\r\n")
		}
	}
	return err
}

func (c *conn) writeListed(response string, attributes []string, name string) *imapwire.Writer {
	return c.w.Raw("* " + response + " (" + strings.Join(attributes, " ") + `) "/" `).AString(c.encodeName(name))
}
