package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/item"
	"grange/internal/cluster/index/object"
	"grange/internal/lib/timestamp"
	"grange/internal/ops/backup/backuppb"
	"grange/internal/ops/backup/repo"
)

// List lists the complete backups, the oldest first.
func (j *Job) List(ctx context.Context) ([]Made, error) {
	names, err := j.repo.Names(ctx)
	if err != nil {
		return nil, err
	}
	var all []Made
	for _, n := range names {
		m, err := j.repo.Backup(ctx, n)
		if err != nil {
			return nil, err
		}
		all = append(all, madeOf(n, m))
	}
	return all, nil
}

// Checked is what a check found.
type Checked struct {
	Backups int   `json:"backups"`
	Packs   int64 `json:"packs"`
	Bytes   int64 `json:"bytes"`
	// Damaged are files that are not what was written.
	Damaged []string `json:"damaged,omitempty"`
	// Missing is how many pieces of content backups name that are nowhere, and MissingFrom the backups that do.
	Missing     int         `json:"missing"`
	MissingFrom []repo.Name `json:"missing_from,omitempty"`
	// Undecryptable is how many versions and items came into backups without their data keys, since the node lacked a key
	// of the cluster. UndecryptableIn are the first backups that have them.
	Undecryptable   int         `json:"undecryptable,omitempty"`
	UndecryptableIn []repo.Name `json:"undecryptable_in,omitempty"`
}

// Sound tells that every backup can be restored, as far as was looked.
func (c *Checked) Sound() bool { return c.Intact() && c.Undecryptable == 0 }

// Intact reports that the target holds all that was written to it, as far as was looked.
func (c *Checked) Intact() bool { return len(c.Damaged) == 0 && c.Missing == 0 }

// Check looks whether everything that backups name is at the target, and with readData also whether every byte there is
// what was written. What is found missing comes again with the next backup, as far as the store still has it.
func (j *Job) Check(ctx context.Context, readData bool) (c Checked, err error) {
	err = j.locked(ctx, "a check", false, func(ctx context.Context, _ *repo.Lock) error {
		c.Packs, c.Bytes, c.Damaged = j.health.Packs, j.health.Bytes, j.health.Damaged
		if readData {
			j.tell("reading everything", c.Bytes, "bytes")
			damaged, err := j.repo.CheckPacks(ctx, func(bytes int64) { j.advance(bytes, 0) })
			if err != nil {
				return err
			}
			c.Damaged = damaged
		}
		names, err := j.repo.Names(ctx)
		if err != nil {
			return err
		}
		c.Backups = len(names)
		seen, err := j.repo.NewMarks()
		if err != nil {
			return err
		}
		j.tell("looking for what the backups name", int64(len(names)), "backups")
		for _, n := range names {
			missing := 0
			undecryptable, err := j.walk(ctx, n, func(h repo.Hash) (bool, error) {
				first, err := seen.Mark(h)
				if err != nil || !first {
					return false, err
				}
				there, err := j.repo.Has(h)
				if !there && err == nil {
					missing++
				}
				return there, err
			})
			if gone(err) {
				missing, err = missing+1, nil
			}
			if err != nil {
				return err
			}
			if undecryptable > 0 {
				c.Undecryptable += undecryptable
				c.UndecryptableIn = append(c.UndecryptableIn, n)
			}
			if missing > 0 {
				c.Missing += missing
				c.MissingFrom = append(c.MissingFrom, n)
			}
			j.advance(1, 0)
		}
		if err := seen.Flush(); err != nil || c.Intact() {
			return err
		}
		return j.repo.Doubt()
	})
	return c, err
}

// walk names all chunks of a backup to visit, which tells whether to go on with what hangs on the chunk. It
// counts the versions and values that it meets without their data keys.
func (j *Job) walk(
	ctx context.Context, n repo.Name, visit func(repo.Hash) (deeper bool, err error),
) (undecryptable int, err error) {
	root, err := j.repo.Backup(ctx, n)
	if err != nil {
		return 0, err
	}
	w := &walker{ctx: ctx, repo: j.repo, visit: visit}
	if err := w.leaves(root.GetCatalog()); err != nil {
		return 0, err
	}
	err = each(w, root.GetBuckets(), &backuppb.BucketPage{}, func(p *backuppb.BucketPage) error {
		for _, b := range p.GetBuckets() {
			if err := each(w, b.GetSegments(), &backuppb.SegmentPage{}, w.segments); err != nil {
				return err
			}
			if err := w.leaves(b.GetFolders()); err != nil {
				return err
			}
			if err := each(w, b.GetItems(), &backuppb.ItemRunPage{}, w.itemRuns); err != nil {
				return err
			}
		}
		return nil
	})
	return w.undecryptable, err
}

type walker struct {
	ctx   context.Context //nolint:containedctx // a walker is one call
	repo  *repo.Repo
	visit func(repo.Hash) (bool, error)

	undecryptable int
}

// each visits the chunks of a list, and reads those where there is more to see.
func each[P proto.Message](w *walker, names [][]byte, page P, f func(P) error) error {
	for _, name := range names {
		h, err := hashOf(name)
		if err != nil {
			return err
		}
		deeper, err := w.visit(h)
		if err != nil {
			return err
		}
		if !deeper {
			continue
		}
		if err := eachPage(w.ctx, w.repo, [][]byte{name}, page, func() error { return f(page) }); err != nil {
			return err
		}
	}
	return nil
}

func (w *walker) leaves(names [][]byte) error {
	for _, name := range names {
		h, err := hashOf(name)
		if err == nil {
			_, err = w.visit(h)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (w *walker) segments(p *backuppb.SegmentPage) error {
	for _, s := range p.GetSegments() {
		if err := each(w, [][]byte{s.GetContent()}, &backuppb.VersionPage{}, w.versions); err != nil {
			return err
		}
	}
	return nil
}

func (w *walker) versions(p *backuppb.VersionPage) error {
	for _, v := range p.GetVersions() {
		version, err := (&object.Exported{Record: v.GetRecord()}).Version(0)
		if err != nil {
			return err
		}
		if lacksDataKey(version.Meta.Envelope, v.GetDataKey()) {
			w.undecryptable++
		}
		if len(v.GetInline()) > 0 {
			if err := w.leaves([][]byte{v.GetInline()}); err != nil {
				return err
			}
		}
		if err := w.payload(v.GetPayload()); err != nil {
			return err
		}
		err = each(w, v.GetParts(), &backuppb.PartPage{}, func(p *backuppb.PartPage) error {
			for _, raw := range p.GetPayloads() {
				if err := w.payload(raw); err != nil {
					return err
				}
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// Keep says which backups stay: the last ones, and the last one of each of so many days, weeks and months that have
// one.
type Keep struct {
	Last    int `json:"last,omitempty"`
	Daily   int `json:"daily,omitempty"`
	Weekly  int `json:"weekly,omitempty"`
	Monthly int `json:"monthly,omitempty"`
}

// ErrKeepNone reports a Keep that would let everything go.
var ErrKeepNone = errors.New("backup: say how many backups to keep")

// Forgotten are the backups that a Forget let go, and those that are left.
type Forgotten struct {
	Gone []repo.Name `json:"gone"`
	Kept []repo.Name `json:"kept"`
}

// Forget lets backups go that are not to be kept, or with names just those. What only they used stays until Clear. The
// last backup of each cluster is never forgotten by a Keep, nor the last one that lacks nothing.
func (j *Job) Forget(ctx context.Context, k Keep, names ...string) (f Forgotten, err error) {
	if k == (Keep{}) && len(names) == 0 {
		return f, ErrKeepNone
	}
	all, err := j.List(ctx)
	if err != nil {
		return f, err
	}
	candidates := slices.DeleteFunc(slices.Clone(all), func(m Made) bool {
		return len(names) == 0 && timestamp.InFuture(m.Began, time.Now()) // of unknown age: it stays, and displaces none
	})
	gone, err := k.choose(candidates, names)
	if err != nil {
		return f, err
	}
	for i := range all {
		n := all[i].Name
		if !gone[n] {
			f.Kept = append(f.Kept, n)
			continue
		}
		if err := j.repo.Forget(ctx, n); err != nil {
			return f, err
		}
		f.Gone = append(f.Gone, n)
	}
	return f, nil
}

// choose tells which backups go.
func (k Keep) choose(all []Made, names []string) (map[repo.Name]bool, error) {
	gone := map[repo.Name]bool{}
	if len(names) > 0 {
		for _, name := range names {
			if !slices.ContainsFunc(all, func(m Made) bool { return string(m.Name) == name }) {
				return nil, fmt.Errorf("%w: no backup has the name %q", ErrNoBackup, name)
			}
			gone[repo.Name(name)] = true
		}
		return gone, nil
	}
	byCluster := map[string][]Made{}
	for _, m := range all {
		byCluster[m.Cluster] = append(byCluster[m.Cluster], m)
	}
	for _, list := range byCluster {
		slices.SortFunc(list, func(a, b Made) int { return b.Began.Compare(a.Began) }) // the newest first
		kept := k.of(list)
		for _, m := range list {
			gone[m.Name] = !kept[m.Name]
		}
	}
	return gone, nil
}

// of tells which backups of one cluster stay; the newest comes first.
func (k Keep) of(list []Made) map[repo.Name]bool {
	kept := map[repo.Name]bool{list[0].Name: true}
	if i := slices.IndexFunc(list, func(m Made) bool { return m.Unread == 0 }); i >= 0 {
		kept[list[i].Name] = true
	}
	for i := range list[:min(k.Last, len(list))] {
		kept[list[i].Name] = true
	}
	for _, rule := range []struct {
		count  int
		period func(time.Time) string
	}{
		{k.Daily, func(t time.Time) string { return t.Format(time.DateOnly) }},
		{k.Weekly, func(t time.Time) string { y, w := t.ISOWeek(); return fmt.Sprint(y, " ", w) }},
		{k.Monthly, func(t time.Time) string { return t.Format("2006-01") }},
	} {
		seen := map[string]bool{}
		for _, m := range list {
			if p := rule.period(m.Began.UTC()); !seen[p] && len(seen) < rule.count {
				seen[p], kept[m.Name] = true, true
			}
		}
	}
	return kept
}

// Clear removes from the target what no backup needs. It is repo.ErrBusy while anybody else works there.
func (j *Job) Clear(ctx context.Context) (c repo.Cleared, err error) {
	err = j.locked(ctx, "clearing up", true, func(ctx context.Context, l *repo.Lock) error {
		names, err := j.repo.Names(ctx)
		if err != nil {
			return err
		}
		j.tell("looking for what the backups name", int64(len(names)), "backups")
		c, err = j.repo.Clear(ctx, l, func(use repo.Use) error {
			for _, n := range names {
				if _, err := j.walk(ctx, n, use); err != nil {
					return fmt.Errorf("nothing was removed, since the backup %s cannot be read whole: %w", n, err)
				}
				j.advance(1, 0)
			}
			return nil
		})
		return err
	})
	return c, err
}

func (w *walker) payload(raw []byte) error {
	if len(raw) == 0 {
		return nil // a delete marker
	}
	p, err := object.DecodePayload(raw)
	if err != nil {
		return err
	}
	return w.blocks(p.Extents)
}

func (w *walker) itemRuns(p *backuppb.ItemRunPage) error {
	for _, run := range p.GetRuns() {
		if err := each(w, [][]byte{run.GetContent()}, &backuppb.ItemPage{}, w.items); err != nil {
			return err
		}
	}
	return nil
}

func (w *walker) items(p *backuppb.ItemPage) error {
	for _, m := range p.GetItems() {
		i, err := item.DecodeItem(string(m.GetPartition()), string(m.GetKey()), m.GetStored())
		if err != nil {
			return err
		}
		for n := range i.Values {
			if n >= len(m.GetDataKeys()) || lacksDataKey(i.Values[n].Envelope, m.GetDataKeys()[n]) {
				w.undecryptable++
			}
			if err := w.blocks(i.Values[n].Extents); err != nil {
				return err
			}
		}
	}
	return nil
}

func (w *walker) blocks(extents []engine.Extent) error {
	for i := range extents {
		if _, err := w.visit(extents[i].Hash); err != nil {
			return err
		}
	}
	return nil
}
