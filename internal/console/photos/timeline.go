package photos

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"grange/internal/console/shell/spaces"
	"grange/internal/files/searchindex"
)

// pageSize is how many pictures a page has.
const pageSize = 240

// position is a place in the timeline. Copies of a picture have the same, and are shown once.
type position struct {
	taken int64 // seconds since 1970, by the wall clock
	etag  string
}

// compare orders the newest first.
func (p position) compare(other position) int {
	return cmp.Or(cmp.Compare(other.taken, p.taken), cmp.Compare(p.etag, other.etag))
}

// String returns the position as the parameter "after" has it.
func (p position) String() string { return strconv.FormatInt(p.taken, 10) + "_" + p.etag }

// parsePosition returns nil for what String has not written.
func parsePosition(text string) *position {
	seconds, etag, _ := strings.Cut(text, "_")
	taken, err := strconv.ParseInt(seconds, 10, 64)
	if err != nil {
		return nil
	}
	return &position{taken, etag}
}

func (p position) month() searchindex.Month { return searchindex.MonthOf(p.taken) }

type photo struct {
	position
	at   *spaces.Location // closed by the time of the page, but good for URLs
	path string
}

// timeline finds one page among pictures that come in any order. It holds a few pages of them at most.
type timeline struct {
	after    *position // nil: the page begins with the newest
	photos   []photo
	months   map[searchindex.Month]struct{}
	hasNewer bool
}

func newTimeline(after *position) *timeline {
	return &timeline{after: after, months: map[searchindex.Month]struct{}{}}
}

func (t *timeline) addMonth(m searchindex.Month) { t.months[m] = struct{}{} }

// add reports whether the picture is behind the start of the page.
func (t *timeline) add(p photo) bool {
	t.addMonth(p.month())
	if t.after != nil && p.compare(*t.after) <= 0 {
		t.hasNewer = true
		return false
	}
	t.photos = append(t.photos, p)
	if len(t.photos) == 4*pageSize {
		t.trim()
	}
	return true
}

// last returns the position behind which no picture matters any more; nil: the page is not full yet.
func (t *timeline) last() *position {
	t.trim()
	if len(t.photos) <= pageSize {
		return nil
	}
	return &t.photos[pageSize].position
}

// trim keeps a page, and one picture more. Of copies it keeps the same one each time, so that its URL repeats.
func (t *timeline) trim() {
	slices.SortFunc(t.photos, func(a, b photo) int {
		if order := a.compare(b.position); order != 0 {
			return order
		}
		return cmp.Or(cmp.Compare(a.at.Base, b.at.Base), cmp.Compare(a.path, b.path))
	})
	t.photos = slices.CompactFunc(t.photos, func(a, b photo) bool { return a.position == b.position })
	t.photos = t.photos[:min(len(t.photos), pageSize+1)]
}

// page returns the pictures of the page in order, and whether older ones follow.
func (t *timeline) page() (photos []photo, more bool) {
	t.trim()
	return t.photos[:min(len(t.photos), pageSize)], len(t.photos) > pageSize
}

// allMonths returns the months of all pictures, on the page or not, the newest first.
func (t *timeline) allMonths() []searchindex.Month {
	months := slices.Sorted(maps.Keys(t.months))
	slices.Reverse(months)
	return months
}
