package catalog

import (
	"encoding/binary"

	"grange/internal/cluster/catalog/catalogpb"
)

func (s state) announcedKey(n uint64) []byte { return s.key(tableAnnounced, number(n)) }

// announced lists the announcements that are open, oldest first.
func (s state) announced() (open []uint64, err error) {
	names, err := s.names(s.key(tableAnnounced), announcementsMax)
	for _, raw := range names {
		open = append(open, binary.BigEndian.Uint64([]byte(raw)))
	}
	return open, err
}

// announce opens an announcement, which is named by its place in the log.
func (t *tx) announce() (*catalogpb.Result, error) {
	open, err := t.count(t.key(tableAnnounced), announcementsMax)
	if err != nil {
		return nil, err
	}
	if open == announcementsMax {
		return nil, refuse(ErrLimit, "%d changes are under way: at most %d", open, announcementsMax)
	}
	t.mark(t.announcedKey(t.index))
	return &catalogpb.Result{Number: t.index}, nil
}

func (t *tx) withdraw(c *catalogpb.Withdraw) (*catalogpb.Result, error) {
	for _, n := range c.GetAnnounced() {
		open, err := t.has(t.announcedKey(n))
		if err != nil {
			return nil, err
		}
		if open {
			t.delete(t.announcedKey(n))
		}
	}
	return done()
}

// fulfil closes the announcement of a change, whether or not the change is refused. It is errWithdrawn when that is
// gone: the change must then not be made, since decisions may have been based on its not coming.
func (t *tx) fulfil(announced uint64) error {
	if announced == 0 {
		return nil
	}
	open, err := t.has(t.announcedKey(announced))
	if err != nil {
		return err
	}
	if !open {
		return refuse(errWithdrawn, "announcement %d", announced)
	}
	t.delete(t.announcedKey(announced))
	return nil
}
