package files

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/text/collate"
	"golang.org/x/text/language"

	"grange/internal/cluster/index/object"
	"grange/internal/lib/id"
	"grange/internal/lib/lru"
	"grange/internal/store"
	"grange/internal/store/access"
)

const (
	// maxListingBytes bounds the memory of one sorted listing: about 50,000 entries with names of usual length.
	maxListingBytes = 16 << 20
	// listingEntryBytes is what an entry takes while it is sorted, besides its path and its collation key.
	listingEntryBytes = 220
	// listingBatch is how many entries, with their metadata, are read from the store at a time.
	listingBatch = 2000
	// dateLookups is how many files ReadOwnDates looks up at a time. Each is a call at a node without a replica.
	dateLookups = 50
	// maxLargeListings is how many listings of more than one batch a node builds at a time. Others wait.
	maxLargeListings = 2
)

// SortKey is the column by which a listing is sorted.
type SortKey string

// The sort keys. Entries that are equal by date or size are sorted by name.
const (
	SortByName SortKey = "name"
	SortByDate SortKey = "date"
	SortBySize SortKey = "size"
)

// SortOrder is the order of a listing. Folders always come first; having no date or size, they are sorted by name.
// The zero value sorts by name, ascending.
type SortOrder struct {
	Key        SortKey
	Descending bool
}

// Listing is the sorted content of a folder. The Modified of its entries is the file's own date (see Changed), but
// in a large folder that is not sorted by date only after ReadOwnDates.
type Listing struct {
	Entries []Entry
	// Next is empty if Entries is the whole folder. A folder too large for memory is cut into parts by the bytes of
	// the names, and each part is sorted by itself. Next is then the after argument for the following part.
	Next string

	bytes int // of memory
}

// listingKey names a listing of a folder of a tree, as it is until anything below that folder changes.
type listingKey struct {
	bucket              id.Bucket
	root, folder, after string
	order               SortOrder
	node                object.NodeID
	changed             uint64
}

// newListingCache holds large listings, so that turning a page or opening the next file does not sort a folder again.
func newListingCache() *lru.Cache[listingKey, *Listing] {
	return &lru.Cache[listingKey, *Listing]{
		MaxCost: maxListingBytes, Cost: func(_ listingKey, l *Listing) int64 { return int64(l.bytes) },
	}
}

// ListSorted lists what is directly in a folder. after is "" or a Listing.Next. The listing may be shared with other
// requests, and must not be changed.
func (t *Tree) ListSorted(ctx context.Context, folder, after string, order SortOrder) (*Listing, error) {
	if !t.top.hasIDs || t.top.File != "" || t.May(access.ListBucket, folder) != nil {
		return t.listSorted(ctx, folder, after, order, maxListingBytes)
	}
	node, err := t.store.Folder(ctx, t.Bucket, t.Key(folder))
	if err != nil || node.Objects <= listingBatch { // the listing meets the cause of a failure itself
		return t.listSorted(ctx, folder, after, order, maxListingBytes)
	}
	key := listingKey{t.Bucket.ID, t.root, folder, after, order, node.ID, node.Changed}
	if listing, ok := t.files.listings.Get(key); ok {
		return listing, nil
	}
	listing, err := t.listSorted(ctx, folder, after, order, maxListingBytes)
	if err == nil && len(listing.Entries) > listingBatch {
		t.files.listings.Put(key, listing)
	}
	return listing, err
}

func (t *Tree) listSorted(ctx context.Context, folder, after string, order SortOrder, maxBytes int) (*Listing, error) {
	listing := &Listing{Next: after}
	for batch := 0; ; batch++ {
		if batch == 1 {
			if err := t.files.largeListings.Acquire(ctx, 1); err != nil {
				return nil, err
			}
			defer t.files.largeListings.Release(1)
		}
		withMeta := batch == 0 || order.Key == SortByDate // decoding it is more than half of a listing's time
		page, err := t.list(ctx, store.ListOptions{
			Prefix: folder, Delimiter: "/", After: listing.Next, Max: listingBatch, Meta: withMeta,
		})
		if err != nil {
			return nil, fmt.Errorf("list a folder: %w", err)
		}
		listing.Entries = slices.Grow(listing.Entries, len(page.Entries))
		for _, e := range page.Entries {
			if e.Path != folder {
				e.undated = !withMeta && !IsFolder(e.Path)
				listing.Entries = append(listing.Entries, e)
				listing.bytes += listingEntryBytes + len(e.Path) + 4*(len(e.Path)-len(folder))
			}
		}
		listing.Next = page.Next
		if page.Next == "" || listing.bytes >= maxBytes {
			SortEntries(listing.Entries, order)
			return listing, nil
		}
	}
}

// ReadOwnDates completes a page of a Listing with the files' own dates. It reads nothing for a small folder.
func (t *Tree) ReadOwnDates(ctx context.Context, entries []Entry) error {
	var undated []*Entry
	for i := range entries {
		if entries[i].undated {
			undated = append(undated, &entries[i])
		}
	}
	return togetherUpTo(ctx, dateLookups, len(undated), func(ctx context.Context, i int) error {
		e := undated[i]
		page, err := t.store.List(ctx, t.Bucket, store.ListOptions{Prefix: t.Key(e.Path), Max: 1, Meta: true})
		if err != nil {
			return fmt.Errorf("read the date of a file: %w", err)
		}
		if len(page.Entries) > 0 && page.Entries[0].Key == t.Key(e.Path) {
			*e = t.entry(&page.Entries[0])
		}
		return nil
	})
}

// Neighbors returns the paths of the files before and after a file, or "" where there is none.
func (l *Listing) Neighbors(path string) (previous, next string) {
	i := slices.IndexFunc(l.Entries, func(e Entry) bool { return e.Path == path })
	if i > 0 && !IsFolder(l.Entries[i-1].Path) {
		previous = l.Entries[i-1].Path
	}
	if i >= 0 && i+1 < len(l.Entries) {
		next = l.Entries[i+1].Path
	}
	return previous, next
}

// SortEntries sorts entries in place, as ListSorted does.
func SortEntries(entries []Entry, order SortOrder) {
	type sortRow struct {
		entry  *Entry
		folder bool
		number int64
		index  int
	}
	// A name's key is made when it is first needed: by date or size, that is only for ties.
	names, keys := newNameCollator(), make([][]byte, len(entries))
	keyOf := func(row sortRow) []byte {
		if keys[row.index] == nil {
			_, name := Split(row.entry.Path)
			keys[row.index] = names.key(name)
		}
		return keys[row.index]
	}
	rows := make([]sortRow, len(entries))
	for i := range entries {
		e := &entries[i]
		rows[i] = sortRow{entry: e, folder: IsFolder(e.Path), index: i}
		switch {
		case rows[i].folder:
		case order.Key == SortByDate:
			rows[i].number = e.Modified.UnixMilli()
		case order.Key == SortBySize:
			rows[i].number = e.Size
		}
	}
	direction, nameDirection := 1, 1
	if order.Descending {
		direction = -1
	}
	if order.Key != SortByDate && order.Key != SortBySize {
		nameDirection = direction
	}
	slices.SortFunc(rows, func(a, b sortRow) int {
		switch {
		case a.folder && !b.folder:
			return -1
		case b.folder && !a.folder:
			return 1
		case a.number != b.number:
			return direction * cmp.Compare(a.number, b.number)
		}
		if byName := bytes.Compare(keyOf(a), keyOf(b)); byName != 0 {
			return nameDirection * byName
		}
		return nameDirection * strings.Compare(a.entry.Path, b.entry.Path)
	})
	sorted := make([]Entry, len(entries))
	for i := range rows {
		sorted[i] = *rows[i].entry
	}
	copy(entries, sorted)
}

// CompareNames orders names as file managers do: by the Unicode collation algorithm, where accents and case only
// break ties, and with runs of digits compared as numbers.
func CompareNames(a, b string) int {
	names := newNameCollator()
	return cmp.Or(bytes.Compare(names.key(a), names.key(b)), strings.Compare(a, b))
}

// nameCollator makes collation keys. It is not safe for concurrent use.
type nameCollator struct {
	collator *collate.Collator
	buffer   collate.Buffer
	text     []byte
}

func newNameCollator() *nameCollator { return &nameCollator{collator: collate.New(language.Und)} }

// key puts the count of its digits before each number, so that longer numbers sort later. The option collate.Numeric
// would do that, but leaves out the count for zero, which sorts "0.jpg" after "1.jpg".
func (c *nameCollator) key(name string) []byte {
	c.text = c.text[:0]
	for name != "" {
		end := 0
		for end < len(name) && '0' <= name[end] && name[end] <= '9' {
			end++
		}
		if end == 0 {
			c.text = append(c.text, name[0])
			name = name[1:]
			continue
		}
		digits := strings.TrimLeft(name[:end], "0")
		count := min(len(digits), 99)
		c.text = append(c.text, byte('0'+count/10), byte('0'+count%10))
		c.text = append(c.text, digits...)
		name = name[end:]
	}
	c.buffer.Reset()
	return bytes.Clone(c.collator.Key(&c.buffer, c.text))
}
