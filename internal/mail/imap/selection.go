package imap

import (
	"cmp"
	"math"
	"slices"
	"sort"

	"grange/internal/mail/imapwire"
	"grange/internal/mail/mailbox"
)

// selection is the selected folder as the client knows it. It does no I/O.
//
// The client's messages are those of folder and those of expunged, together in the order of their UIDs. A sequence
// number is a place among them, counted from 1.
type selection struct {
	box      *mailbox.Mailbox // from Select
	view     *mailbox.View
	folder   *mailbox.Folder
	readOnly bool
	stale    bool // nothing can be changed until the majority is back
	// expunged are gone, and the client was not told yet; ascending. They can still be read (RFC 2180, 4.1.1).
	expunged []*mailbox.Entry
	// toldModSeq is up to where the client knows all changes, expunges too.
	toldModSeq uint64
	recent     imapwire.Set // UIDs
	saved      imapwire.Set // UIDs: "$" of RFC 5182
}

// everything are all UIDs.
var everything = imapwire.Set{{First: 1, Last: math.MaxUint32}}

func (s *selection) len() uint32 { return uint32(s.folder.Len() + len(s.expunged)) }

// number is the sequence number of a UID, or the one it would have.
func (s *selection) number(uid uint32) uint32 {
	live, _ := s.folder.Index(uid)
	return uint32(1 + live + sort.Search(len(s.expunged), func(i int) bool { return s.expunged[i].UID >= uid }))
}

// at is the message of a sequence number.
func (s *selection) at(number uint32) *mailbox.Entry {
	before, found := sort.Find(len(s.expunged), func(i int) int {
		live, _ := s.folder.Index(s.expunged[i].UID)
		return int(number) - (1 + live + i)
	})
	if found {
		return s.expunged[before]
	}
	return s.folder.At(int(number) - 1 - before)
}

func (s *selection) isExpunged(e *mailbox.Entry) bool { return s.folder.Entry(e.UID) == nil }

// lastUID is what "*" means among UIDs; 0 in an empty folder.
func (s *selection) lastUID() uint32 {
	if s.len() == 0 {
		return 0
	}
	return s.at(s.len()).UID
}

// span gives the sequence numbers of a range of UIDs, without end. No message has the highest UID.
func (s *selection) span(r imapwire.Range) (first, end uint32) {
	return s.number(r.First), s.number(max(r.Last, r.Last+1))
}

// entries are the messages with some UIDs, ascending.
func (s *selection) entries(uids imapwire.Set) (entries []*mailbox.Entry) {
	for _, r := range uids {
		first, end := s.span(r)
		entries = slices.Grow(entries, int(end-first))
		for n := first; n < end; n++ {
			entries = append(entries, s.at(n))
		}
	}
	return entries
}

func (s *selection) countRecent() (count uint32) {
	for _, r := range s.recent {
		first, end := s.span(r)
		count += end - first
	}
	return count
}

// uidsAt turns sequence numbers into UIDs, and says whether all of them exist.
func (s *selection) uidsAt(numbers imapwire.Set) (uids imapwire.Set, valid bool) {
	for _, r := range numbers.Resolve(s.len()) {
		if r.First > 0 && r.First <= s.len() {
			uids = append(uids, imapwire.Range{First: s.at(r.First).UID, Last: s.at(min(r.Last, s.len())).UID})
		}
		valid = r.Last <= s.len()
	}
	return uids, valid
}

// folderIn is the folder in a later view; nil: it is gone, closed to her, or not what the client has selected.
func (s *selection) folderIn(view *mailbox.View) *mailbox.Folder {
	if f := s.box.Selected(view); f != nil && f.Rights.Has("r") {
		return f
	}
	return nil
}

// advance goes on to a later state of the folder. No sequence number changes: what went is added to expunged.
func (s *selection) advance(view *mailbox.View, folder *mailbox.Folder) {
	old := s.folder
	s.view, s.folder = view, folder
	if stayed, _ := folder.Index(old.UIDNext); stayed == old.Len() {
		return
	}
	keep := func(e *mailbox.Entry) {
		if e != nil && s.isExpunged(e) {
			s.expunged = append(s.expunged, new(*e)) // a copy, which does not hold the old snapshot
		}
	}
	if view.Forgotten > old.ModSeq {
		for _, e := range old.All() {
			keep(e)
		}
	} else {
		for e := range folder.ExpungedSince(old.ModSeq) {
			keep(old.Entry(e.UID))
		}
	}
	slices.SortFunc(s.expunged, func(a, b *mailbox.Entry) int { return cmp.Compare(a.UID, b.UID) })
}

// vanished are those of some UIDs that went after a modification sequence. If that is not known any more, they are all
// that are not there (RFC 7162, 3.2.6).
func (s *selection) vanished(uids imapwire.Set, since uint64) (gone imapwire.Set) {
	if since >= s.view.Forgotten {
		known := uidsOf(slices.Collect(s.folder.ExpungedSince(since)))
		return imapwire.SetOf(slices.DeleteFunc(known, func(uid uint32) bool { return !uids.Contains(uid) }))
	}
	for _, r := range uids {
		next := r.First
		for _, uid := range append(uidsOf(s.entries(imapwire.Set{r})), min(r.Last, s.folder.UIDNext-1)+1) {
			if uid > next {
				gone = append(gone, imapwire.Range{First: next, Last: uid - 1})
			}
			next = uid + 1
		}
	}
	return gone
}

func uidsOf(entries []*mailbox.Entry) []uint32 {
	uids := make([]uint32, len(entries))
	for i, e := range entries {
		uids[i] = e.UID
	}
	return uids
}
