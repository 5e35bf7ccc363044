package k2v

import (
	"net/http"
	"strings"

	"grange/internal/cluster/index/item"
	"grange/internal/store"
)

const tokenHeader = "X-Garage-Causality-Token"

// valuesOf are the values of an item as JSON has them: base64, or null for a tombstone.
func valuesOf(i *store.Item) [][]byte {
	out := make([][]byte, 0, len(i.Values))
	for _, v := range i.Values {
		switch {
		case v.Deleted:
			out = append(out, nil)
		case v.Data == nil:
			out = append(out, []byte{})
		default:
			out = append(out, v.Data)
		}
	}
	return out
}

// form is in which form a client wants the values of an item.
type form struct{ raw, json bool }

// wantedForm reads the Accept header. Without one the answer is JSON.
func wantedForm(accept string) (f form, err error) {
	if strings.TrimSpace(accept) == "" {
		return form{json: true}, nil
	}
	for kind := range strings.SplitSeq(accept, ",") {
		kind, _, _ = strings.Cut(kind, ";")
		switch strings.ToLower(strings.TrimSpace(kind)) {
		case "*/*":
			f = form{true, true}
		case "application/json", "application/*":
			f.json = true
		case "application/octet-stream":
			f.raw = true
		}
	}
	if !f.raw && !f.json {
		return f, refuse(NotAcceptable, "An item is application/json or application/octet-stream.")
	}
	return f, nil
}

// sortKey is the parameter that names an item of the partition.
func (c *call) sortKey() (string, error) {
	if !c.signed.Query.Has("sort_key") {
		return "", refuse(InvalidRequest, "The parameter sort_key is missing.")
	}
	key := c.signed.Query.Get("sort_key")
	return key, checkKeys(c.key, key)
}

func checkKeys(partition, key string) error {
	if len(partition) > item.KeyMax || len(key) > item.KeyMax {
		return refuse(InvalidRequest, "A partition key and a sort key have at most %d bytes.", item.KeyMax)
	}
	return nil
}

func readItem(c *call) error {
	key, err := c.sortKey()
	if err != nil {
		return err
	}
	wanted, err := wantedForm(c.r.Header.Get("Accept"))
	if err != nil {
		return err
	}
	found, err := c.store.Item(c.ctx, c.bucket, c.key, key, c.reader())
	if err != nil {
		return err
	}
	return c.sendItem(wanted, found)
}

// sendItem answers with the values of an item.
func (c *call) sendItem(f form, i *store.Item) error {
	c.w.Header().Set(tokenHeader, tokenOf(i.Partition, i.Key, i.Revision))
	switch {
	case !f.raw || f.json && len(i.Values) > 1:
		c.sendJSON(http.StatusOK, valuesOf(i))
		return nil
	case len(i.Values) > 1:
		return c.send(http.StatusConflict, nil)
	case i.Values[0].Deleted:
		return c.send(http.StatusNoContent, nil)
	default:
		c.w.Header().Set("Content-Type", "application/octet-stream")
		return c.send(http.StatusOK, i.Values[0].Data)
	}
}

// seen is the condition of a write that shows the token of what its client has read; without one it replaces nothing.
func seen(token, partition, key string) (item.Condition, error) {
	seen := item.Condition{Rule: item.Seen}
	if token == "" {
		return seen, nil
	}
	var err error
	seen.Revision, err = parseToken(token, partition, key)
	return seen, err
}

func insertItem(c *call) error {
	return c.writeItem(store.ItemWrite{Data: c.body})
}

func deleteItem(c *call) error {
	if c.r.Header.Get(tokenHeader) == "" {
		return refuse(InvalidRequest, "The header %s is missing: it says what is to be deleted.", tokenHeader)
	}
	return c.writeItem(store.ItemWrite{Deleted: true})
}

func (c *call) writeItem(w store.ItemWrite) (err error) {
	if w.Key, err = c.sortKey(); err != nil {
		return err
	}
	if w.Condition, err = seen(c.r.Header.Get(tokenHeader), c.key, w.Key); err != nil {
		return err
	}
	if _, err := c.change(c.key, []store.ItemWrite{w}); err != nil {
		return err
	}
	return c.send(http.StatusNoContent, nil)
}

// change writes items of one partition in one step.
func (c *call) change(partition string, writes []store.ItemWrite) (revision uint64, err error) {
	return c.store.ChangeItems(c.ctx, c.bucket, store.ItemChange{
		Partition: partition, Writes: writes, Account: c.who.Account,
	})
}

// copies is how often a content may be in memory while the answer is made: as it is, and in JSON.
const copies = 3

// reader is on whose behalf items are read, and within which memory.
func (c *call) reader() store.ItemReader {
	return store.ItemReader{
		Opener: store.Opener{Account: c.who.Account},
		Room:   func(bytes int64) error { return c.share.Take(int(copies * bytes)) },
	}
}
