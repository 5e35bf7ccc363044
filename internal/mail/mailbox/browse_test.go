package mailbox

import (
	"math/rand/v2"
	"slices"
	"testing"
)

// folderWith has count entries, whose dates and threads are chosen by their UIDs.
func folderWith(id FolderID, count uint32, choose func(uid uint32) (received int64, thread uint64)) *Folder {
	d := newDraft(new(index))
	f := d.editFolder(id)
	for uid := uint32(1); uid <= count; uid++ {
		e := Entry{UID: uid, Message: MessageID(uid)}
		e.received, e.Thread = choose(uid)
		p := d.editPage(id, uid/pageUIDs)
		p.live = append(p.live, e)
	}
	d.editPage(id, count/pageUIDs+1).gone = []Entry{{UID: count + pageUIDs, expunged: 1}}
	d.recount()
	return &Folder{folder: f}
}

func TestBrowsingAgreesWithSortingEverything(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	choose := func(uint32) (int64, uint64) { return random.Int64N(300), random.Uint64N(40) | random.Uint64N(2)<<40 }
	folders := []*Folder{folderWith(1, 900, choose), folderWith(2, 0, choose), folderWith(3, 300, choose)}
	var all []FolderEntry
	for _, f := range folders {
		for i := range f.Len() {
			all = append(all, FolderEntry{f.At(i), f})
		}
	}
	slices.SortFunc(all, CompareNewest)
	if !slices.Equal(slices.Collect(NewestFirst(folders, nil)), all) {
		t.Error("NewestFirst has another order")
	}
	for _, place := range []int{0, 77, len(all) - 1} {
		if got := CountUpTo(folders, all[place]); got != place+1 {
			t.Errorf("CountUpTo: got %d, want %d", got, place+1)
		}
	}
	want := slices.DeleteFunc(all, func(e FolderEntry) bool { return e.Thread != 7 })
	if got := InThreads(folders, 7, 8)[7]; len(want) == 0 || !slices.Equal(got, want) {
		t.Errorf("InThreads: got %d entries, want %d", len(got), len(want))
	}
	narrowed := NewestFirst(folders, func(_ *Folder, entries []*Entry) []*Entry {
		return slices.DeleteFunc(entries, func(e *Entry) bool { return e.Thread != 7 })
	})
	if !slices.Equal(slices.Collect(narrowed), want) {
		t.Error("a narrowed NewestFirst has other entries")
	}
}

func TestTheNewestEntriesOfALargeFolderOpenOnePage(t *testing.T) {
	f := folderWith(1, 40*pageUIDs-1, func(uid uint32) (int64, uint64) { return int64(uid / 1000), uint64(uid) })
	opened, seen := 0, 0
	count := func(_ *Folder, entries []*Entry) []*Entry {
		opened++
		return entries
	}
	for range NewestFirst([]*Folder{f}, count) {
		seen++
		if seen == 50 {
			break
		}
	}
	if opened != 1 {
		t.Errorf("%d pages were opened", opened)
	}
}

func TestOfMessageFindsEveryCopy(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 4))
	choose := func(uint32) (int64, uint64) { return 0, 0 }
	folders := []*Folder{folderWith(1, 900, choose), folderWith(2, 0, choose), folderWith(3, 600, choose)}
	copies := folders[2]
	for i := range copies.Len() {
		copies.At(i).Message = MessageID(random.IntN(1000))
	}
	for id := range MessageID(1002) {
		var want []FolderEntry
		for _, f := range folders {
			for i := range f.Len() {
				if e := f.At(i); e.Message == id {
					want = append(want, FolderEntry{e, f})
				}
			}
		}
		if got := slices.SortedFunc(OfMessage(folders, id), CompareNewest); !slices.Equal(got, want) {
			t.Fatalf("message %d: got %v, want %v", id, got, want)
		}
	}
}
