package photos

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"time"

	"grange/internal/console/shell"
	"grange/internal/console/shell/spaces"
	"grange/internal/files"
	"grange/internal/files/searchindex"
	"grange/internal/files/thumbnail"
	"grange/internal/store/access"
)

const (
	// maxObjects is how many objects of a top-level folder without an index the timeline looks through.
	maxObjects = 200_000
	// dateReadingTime is how long one request reads the dates of new pictures. The page's script asks for the rest.
	dateReadingTime = 1500 * time.Millisecond
)

// collector adds the pictures of top-level folders to a timeline.
type collector struct {
	*shell.Request
	line     *timeline
	deadline time.Time
	// zoneOffset turns a file's date into a wall clock, in seconds. It is the same for all dates, and keeps their order.
	zoneOffset int64
	pending    int  // as in timelinePage
	incomplete bool // the same
}

func newCollector(c *shell.Request, line *timeline) *collector {
	now := time.Now()
	_, offset := now.In(c.TimeZone()).Zone()
	return &collector{Request: c, line: line, deadline: now.Add(dateReadingTime), zoneOffset: int64(offset)}
}

// isShown leaves out what is in hidden files and folders: the caches of phones, and the "._" files of macOS.
func isShown(path string) bool {
	return thumbnail.IsPhotograph(path) && !strings.HasPrefix(path, ".") && !strings.Contains(path, "/.")
}

func (c *collector) collect(at *spaces.Location) error {
	index, err := at.Tree.OpenIndex(c.Ctx, "")
	if err != nil {
		return err
	}
	if index == nil {
		complete, err := at.Tree.WalkFiles(c.Ctx, maxObjects, isShown, func(entries []files.Entry) error {
			unread := make([]files.Info, len(entries))
			for i, e := range entries {
				unread[i] = files.Info{Path: e.Path, ETag: e.ETag(), Size: e.Size, Modified: e.Modified}
			}
			return c.readDatesAndAdd(at, unread)
		})
		c.incomplete = c.incomplete || err == nil && !complete
		return err
	}
	if err := c.collectIndexed(at, index); !errors.Is(err, files.ErrTooMany) {
		return err
	}
	c.incomplete = true
	return nil
}

func (c *collector) collectIndexed(at *spaces.Location, index *files.FolderIndex) error {
	c.line.hasNewer = c.line.after != nil
	if err := index.EachMonth(c.Ctx, c.line.addMonth); err != nil {
		return err
	}
	var fresh []files.Info
	err := index.EachFresh(c.Ctx, isShown, func(i *files.Info) error {
		if mayShow(at, i) {
			fresh = append(fresh, *i)
		}
		return nil
	})
	if err == nil && len(fresh) > 0 {
		err = c.readDatesAndAdd(at, fresh)
	}
	if err == nil {
		err = c.addPage(at, index, searchindex.PhotosByTaken, 0)
	}
	if err == nil {
		err = c.addPage(at, index, searchindex.PhotosByModified, c.zoneOffset)
	}
	return err
}

func mayShow(at *spaces.Location, i *files.Info) bool {
	return isShown(i.Path) && at.Tree.May(access.GetObject, i.Path) == nil
}

// addPage adds the pictures of an order that can be on the page. offset turns their times into a wall clock.
func (c *collector) addPage(at *spaces.Location, index *files.FolderIndex, o searchindex.Order, offset int64) error {
	period := searchindex.AllTime()
	if after := c.line.after; after != nil {
		period.Newest = after.taken - offset
		period.ETag = after.etag
	}
	if last := c.line.last(); last != nil {
		period.Oldest = last.taken - offset
	}
	added := map[position]bool{}
	return index.EachByTime(c.Ctx, o, period, func(i *files.Info, seconds int64) error {
		one := photo{position{seconds + offset, i.ETag}, at, i.Path}
		if mayShow(at, i) && c.line.add(one) {
			added[one.position] = true
		}
		if len(added) > pageSize {
			return fs.SkipAll
		}
		return nil
	})
}

// readDatesAndAdd adds pictures whose dates of taking no index has.
func (c *collector) readDatesAndAdd(at *spaces.Location, pictures []files.Info) error {
	dated := make([]thumbnail.DatedFile, len(pictures))
	for i := range pictures {
		dated[i] = thumbnail.DatedFile{Path: pictures[i].Path, ETag: pictures[i].ETag, Size: pictures[i].Size}
	}
	pending, err := c.Thumbnails.ReadDates(c.Ctx, at.Tree, at.Tree.Bucket.ID, dated, c.deadline)
	if err != nil {
		return fmt.Errorf("read dates of taking: %w", err)
	}
	c.pending += pending
	for i, file := range dated {
		taken := file.Taken.Unix()
		if file.Taken.IsZero() {
			taken = pictures[i].Modified.Unix() + c.zoneOffset
		}
		c.line.add(photo{position{taken, file.ETag}, at, file.Path})
	}
	return nil
}
