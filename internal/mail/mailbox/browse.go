package mailbox

import (
	"cmp"
	"container/heap"
	"iter"
	"math"
	"slices"
)

// A list shows a few messages of a large mailbox. The functions here ask each page of the index for its digest, and
// read the entries of only those pages that can matter.

// FolderEntry is an entry with the folder that it is in.
type FolderEntry struct {
	*Entry
	In *Folder
}

// CompareNewest orders entries by internal date, the newest first. No two entries of a view are equal.
func CompareNewest(a, b FolderEntry) int {
	if a.received != b.received {
		return cmp.Compare(b.received, a.received)
	}
	return cmp.Or(cmp.Compare(b.Message, a.Message), cmp.Compare(a.In.ID, b.In.ID), cmp.Compare(a.UID, b.UID))
}

// pageDigest describes the live entries of a page. It takes at most 5 bytes for each.
type pageDigest struct {
	newest  *Entry   // the first by CompareNewest; nil if the page has no live entry
	threads []uint32 // the low bits of Entry.Thread, ascending
	// byMessage has the places of the entries in the order of their messages, which run from first to last.
	byMessage   []uint8
	first, last MessageID
}

var _ uint8 = pageUIDs - 1 // a place fits

// digest is computed on first use. It must not be called on a page that a transaction may still change.
func (p *page) digest(in *Folder) *pageDigest {
	if known := p.cachedDigest.Load(); known != nil {
		return known
	}
	d := &pageDigest{threads: make([]uint32, len(p.live)), byMessage: make([]uint8, len(p.live)), first: math.MaxUint32}
	for i := range p.live {
		e := &p.live[i]
		d.threads[i], d.byMessage[i] = uint32(e.Thread), uint8(i)
		d.first, d.last = min(d.first, e.Message), max(d.last, e.Message)
		if d.newest == nil || CompareNewest(FolderEntry{e, in}, FolderEntry{d.newest, in}) < 0 {
			d.newest = e
		}
	}
	slices.SortFunc(d.byMessage, func(a, b uint8) int { return cmp.Compare(p.live[a].Message, p.live[b].Message) })
	slices.Sort(d.threads)
	d.threads = slices.Compact(d.threads)
	p.cachedDigest.Store(d)
	return d
}

// entryRun is what is left of one page in a merge.
type entryRun struct {
	head   FolderEntry
	unread *page    // set until the page is opened; head is then its newest entry
	rest   []*Entry // behind head, in order
}

// runHeap implements heap.Interface, with the newest head on top.
type runHeap []*entryRun

func (h *runHeap) Len() int           { return len(*h) }
func (h *runHeap) Less(i, j int) bool { return CompareNewest((*h)[i].head, (*h)[j].head) < 0 }
func (h *runHeap) Swap(i, j int)      { (*h)[i], (*h)[j] = (*h)[j], (*h)[i] }
func (h *runHeap) Push(run any)       { *h = append(*h, run.(*entryRun)) } // it holds only runs

func (h *runHeap) Pop() any {
	last := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return last
}

// NewestFirst yields the entries of folders in the order of CompareNewest. It opens a page only when the caller gets as
// far as its newest entry. Unless narrow is nil, it is given the entries of each opened page, and returns those to
// yield; it may change the slice.
func NewestFirst(folders []*Folder, narrow func(in *Folder, entries []*Entry) []*Entry) iter.Seq[FolderEntry] {
	return func(yield func(FolderEntry) bool) {
		var runs runHeap
		for _, f := range folders {
			for _, p := range f.pages {
				if len(p.live) > 0 {
					runs = append(runs, &entryRun{head: FolderEntry{p.digest(f).newest, f}, unread: p})
				}
			}
		}
		heap.Init(&runs)
		for len(runs) > 0 {
			run := runs[0]
			if run.unread != nil {
				run.open(narrow)
			} else if !yield(run.head) {
				return
			}
			if len(run.rest) == 0 {
				heap.Pop(&runs)
				continue
			}
			run.head.Entry = run.rest[0]
			run.rest = run.rest[1:]
			heap.Fix(&runs, 0)
		}
	}
}

func (r *entryRun) open(narrow func(*Folder, []*Entry) []*Entry) {
	in, live := r.head.In, r.unread.live
	r.unread = nil
	r.rest = make([]*Entry, len(live))
	for i := range live {
		r.rest[len(live)-1-i] = &live[i] // later UIDs are usually newer
	}
	if narrow != nil {
		r.rest = narrow(in, r.rest)
	}
	slices.SortFunc(r.rest, func(a, b *Entry) int { return CompareNewest(FolderEntry{a, in}, FolderEntry{b, in}) })
}

// CountUpTo is how many entries NewestFirst yields up to and including last.
func CountUpTo(folders []*Folder, last FolderEntry) (count int) {
	for _, f := range folders {
		for _, p := range f.pages {
			if len(p.live) == 0 || CompareNewest(FolderEntry{p.digest(f).newest, f}, last) > 0 {
				continue
			}
			for i := range p.live {
				if CompareNewest(FolderEntry{&p.live[i], f}, last) <= 0 {
					count++
				}
			}
		}
	}
	return count
}

// OfMessage yields the entries of a message in folders.
func OfMessage(folders []*Folder, id MessageID) iter.Seq[FolderEntry] {
	return func(yield func(FolderEntry) bool) {
		for _, f := range folders {
			for _, p := range f.pages {
				d := p.digest(f)
				if id < d.first || id > d.last {
					continue
				}
				i, _ := slices.BinarySearchFunc(d.byMessage, id, func(place uint8, id MessageID) int {
					return cmp.Compare(p.live[place].Message, id)
				})
				for ; i < len(d.byMessage) && p.live[d.byMessage[i]].Message == id; i++ {
					if !yield(FolderEntry{&p.live[d.byMessage[i]], f}) {
						return
					}
				}
			}
		}
	}
}

// InThreads returns the entries of folders that belong to the threads, by Entry.Thread, each list the newest first.
func InThreads(folders []*Folder, threads ...uint64) map[uint64][]FolderEntry {
	found := make(map[uint64][]FolderEntry, len(threads))
	for _, thread := range threads {
		found[thread] = nil
	}
	for _, f := range folders {
		for _, p := range f.pages {
			if !p.digest(f).mayHave(threads) {
				continue
			}
			for i := range p.live {
				e := &p.live[i]
				if before, wanted := found[e.Thread]; wanted {
					found[e.Thread] = append(before, FolderEntry{e, f})
				}
			}
		}
	}
	for _, entries := range found {
		slices.SortFunc(entries, CompareNewest)
	}
	return found
}

func (d *pageDigest) mayHave(threads []uint64) bool {
	for _, thread := range threads {
		if _, ok := slices.BinarySearch(d.threads, uint32(thread)); ok {
			return true
		}
	}
	return false
}
