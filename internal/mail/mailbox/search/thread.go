package search

import (
	"cmp"
	"context"
	"hash/maphash"
	"slices"
	"strings"

	"grange/internal/mail/mailbox"
	"grange/internal/mail/message"
)

// Thread is a message with its answers.
type Thread struct {
	Entry    *mailbox.Entry // nil: the message is missing, and has several answers
	Children []*Thread

	parent   *Thread
	isParent bool // it is one, or was
	reply    bool
	subject  string
	sent     int64
}

// maxMissing bounds the messages that are known only because others refer to them.
const maxMissing = 200_000

func (t *Thread) fill(e *mailbox.Entry, h message.Header) *Thread {
	subject, reply := baseSubject(h.Text("Subject"))
	t.Entry, t.subject, t.reply, t.sent = e, shortened(subject), reply, sentDate(e, h).Unix()
	return t
}

// first is the message that stands for a thread.
func (t *Thread) first() *Thread {
	if t.Entry == nil {
		return t.Children[0]
	}
	return t
}

func sortThreads(threads []*Thread) {
	slices.SortFunc(threads, func(a, b *Thread) int {
		a, b = a.first(), b.first()
		return cmp.Or(cmp.Compare(a.sent, b.sent), cmp.Compare(a.Entry.UID, b.Entry.UID))
	})
}

// ThreadBySubject is the algorithm ORDEREDSUBJECT of RFC 5256, for entries of one folder.
func ThreadBySubject(ctx context.Context, m *mailbox.Mailbox, entries []*mailbox.Entry) ([]*Thread, error) {
	var all, roots []*Thread
	err := m.Summaries(ctx, entries, func(e *mailbox.Entry, s message.Summary) error {
		all = append(all, new(Thread).fill(e, s.Header))
		return nil
	})
	sortThreads(all)
	bySubject := map[string]*Thread{}
	for _, t := range all {
		if root := bySubject[t.subject]; root != nil {
			root.Children = append(root.Children, t)
		} else {
			bySubject[t.subject], roots = t, append(roots, t)
		}
	}
	return roots, err
}

// ThreadByReferences is the algorithm REFERENCES of RFC 5256, for entries of one folder in their order.
func ThreadByReferences(ctx context.Context, m *mailbox.Mailbox, entries []*mailbox.Entry) ([]*Thread, error) {
	var all []*Thread
	byID, seed := map[uint64]*Thread{}, maphash.MakeSeed()
	named := func(h message.Header, field string) (threads []*Thread) {
		for _, id := range h.MessageIDs(field) {
			hash := maphash.String(seed, id)
			if byID[hash] == nil && strings.Contains(id, "@") && len(byID) < len(entries)+maxMissing {
				byID[hash] = new(Thread)
			}
			if t := byID[hash]; t != nil {
				threads = append(threads, t)
			}
		}
		return threads
	}
	err := m.Summaries(ctx, entries, func(e *mailbox.Entry, s message.Summary) error { // step 1
		t := new(Thread)
		if own := named(s.Header, "Message-ID"); len(own) > 0 && own[0].Entry == nil {
			t = own[0]
		}
		all = append(all, t.fill(e, s.Header))
		references := named(s.Header, "References")
		if len(references) == 0 {
			references = named(s.Header, "In-Reply-To")
			references = references[:min(1, len(references))]
		}
		var last *Thread
		for _, r := range references {
			r.link(last)
			last = r
		}
		t.parent = nil
		t.link(last)
		return ctx.Err()
	})
	if err != nil {
		return nil, err
	}
	roots := prune(all)
	for _, t := range roots { // step 4
		sortThreads(t.Children)
	}
	sortThreads(roots)
	roots = mergeBySubject(roots)
	for _, t := range slices.Concat(all, roots) { // step 6
		sortThreads(t.Children)
	}
	sortThreads(roots)
	return roots, nil
}

// link gives a thread a parent, unless it has one or that makes a loop.
func (t *Thread) link(parent *Thread) {
	if parent == nil || parent == t || t.parent != nil {
		return
	}
	for above := parent; t.isParent && above != nil; above = above.parent {
		if above == t {
			return
		}
	}
	t.parent, parent.isParent = parent, true
}

// prune is steps 2 and 3: a missing message stays only at the top, and only with several answers.
func prune(messages []*Thread) (roots []*Thread) {
	for _, t := range messages {
		parent := t.parent
		for parent != nil && parent.Entry == nil && parent.parent != nil {
			parent = parent.parent
		}
		for passed := t; passed.parent != parent; { // nobody walks this way again
			passed, passed.parent = passed.parent, parent
		}
		if parent == nil {
			roots = append(roots, t)
		} else if parent.Children = append(parent.Children, t); parent.Entry == nil && len(parent.Children) == 1 {
			roots = append(roots, parent)
		}
	}
	for i, t := range roots {
		if len(t.Children) == 1 {
			roots[i] = t.first()
		}
	}
	return roots
}

// mergeBySubject is step 5.
func mergeBySubject(roots []*Thread) (merged []*Thread) {
	table := map[string]*Thread{}
	for _, t := range roots {
		subject := t.first().subject
		if old := table[subject]; old == nil || old.Entry != nil && (t.Entry == nil || old.reply && !t.reply) {
			table[subject] = t
		}
	}
	for _, t := range roots {
		switch other := table[t.first().subject]; {
		case other == t, t.first().subject == "":
			merged = append(merged, t)
		case other.Entry == nil && t.Entry == nil:
			other.Children = append(other.Children, t.Children...)
		case other.Entry == nil, t.reply && !other.reply:
			other.Children = append(other.Children, t)
		default:
			moved := *other
			sortThreads(moved.Children)
			*other = Thread{Children: []*Thread{&moved, t}}
		}
	}
	return merged
}
