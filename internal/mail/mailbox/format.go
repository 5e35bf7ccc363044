package mailbox

import (
	"encoding/binary"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"grange/internal/store"
	"grange/internal/store/db"
)

// The items of a mailbox; see docs/formats/mailbox.md.
const (
	partition = "mailbox"

	indexPrefix  = "i/"
	headKey      = "i/0head"
	turnKey      = "i/0turn"
	keywordsKey  = "i/keywords"
	folderPrefix = "i/f/"

	packPrefix      = "p/"
	loosePrefix     = "l/"
	documentPrefix  = "d/"
	condemnedPrefix = "x/"
)

// binaryFormat is the first byte of all that is not a record.
const binaryFormat = 1

// rawRows reads and writes items of the partition by their full keys, undecoded.
var rawRows = db.Table[[]byte]{Codec: db.Bytes{}}

var errFormat = errors.New("mailbox: stored in a form that this program does not know")

func folderKey(id FolderID) string { return fmt.Sprintf("%s%08x", folderPrefix, uint32(id)) }

func pageKey(id FolderID, number uint32) string { return fmt.Sprintf("%s/%06x", folderKey(id), number) }

func appendBytes(to, b []byte) []byte { return append(binary.AppendUvarint(to, uint64(len(b))), b...) }

// decoder reads what was appended. After an error it gives zeros.
type decoder struct {
	rest []byte
	err  error
}

func newDecoder(raw []byte) *decoder {
	if len(raw) == 0 || raw[0] != binaryFormat {
		return &decoder{err: errFormat}
	}
	return &decoder{rest: raw[1:]}
}

func (d *decoder) more() bool { return len(d.rest) > 0 }

func (d *decoder) number() uint64 {
	v, n := binary.Uvarint(d.rest)
	if n <= 0 {
		*d = decoder{err: errFormat}
		return 0
	}
	d.rest = d.rest[n:]
	return v
}

func (d *decoder) bytes() (b []byte) {
	n := d.number()
	if n > uint64(len(d.rest)) {
		*d = decoder{err: errFormat}
		return nil
	}
	b, d.rest = d.rest[:n:n], d.rest[n:]
	return b
}

func (p *page) encode() []byte {
	raw := append(make([]byte, 0, 56*(len(p.live)+len(p.gone))), binaryFormat)
	raw = binary.AppendUvarint(raw, uint64(len(p.live)))
	for e := range p.everything {
		for _, n := range [...]uint64{
			uint64(e.UID % pageUIDs), e.ModSeq, uint64(e.Message), e.Thread, uint64(e.Size), uint64(e.Flags),
			uint64(e.received), uint64(uint16(e.zone)), uint64(e.saved), uint64(e.expunged), uint64(e.blob), e.once,
		} {
			raw = binary.AppendUvarint(raw, n)
		}
		raw = appendBytes(raw, []byte(e.keywords))
	}
	return raw
}

func (p *page) decode(raw []byte) error {
	d := newDecoder(raw)
	p.live, p.gone = make([]Entry, 0, min(d.number(), pageUIDs)), nil
	for d.more() {
		e := Entry{
			UID: p.number*pageUIDs + uint32(d.number()%pageUIDs), ModSeq: d.number(), Message: MessageID(d.number()),
			Thread: d.number(), Size: uint32(d.number()), Flags: Flags(d.number()), received: int64(d.number()),
			zone: int16(d.number()), saved: uint32(d.number()), expunged: uint32(d.number()), blob: blobID(d.number()),
			once: d.number(), keywords: string(d.bytes()),
		}
		if e.expunged == 0 {
			p.live = append(p.live, e)
		} else {
			p.gone = append(p.gone, e)
		}
	}
	return d.err
}

// valueOf is the content of an item; nil: it is deleted.
func valueOf(i *store.Item) []byte {
	if last := i.Values[len(i.Values)-1]; !last.Deleted {
		return last.Data
	}
	return nil
}

// decodeInto reads a record over what is there.
func decodeInto[T any](to *T, i *store.Item) error {
	one, err := db.Decode[T](valueOf(i), i.Key)
	if err == nil {
		*to = *one
	}
	return err
}

// apply takes over an item of the index as it is stored now.
func (d *draft) apply(i *store.Item) error {
	switch i.Key {
	case turnKey:
		return nil
	case headKey:
		d.revision = i.Revision
		return decodeInto(&d.head, i)
	case keywordsKey:
		return decodeInto(&d.keywords, i)
	}
	folderPart, pagePart, isPage := strings.Cut(strings.TrimPrefix(i.Key, folderPrefix), "/")
	n, err := strconv.ParseUint(folderPart, 16, 32)
	number, pageErr := strconv.ParseUint(pagePart, 16, 24)
	switch id, raw := FolderID(n), valueOf(i); {
	case err != nil || isPage && pageErr != nil:
		return fmt.Errorf("%w: item %s", errFormat, i.Key)
	case raw != nil && isPage:
		return d.editPage(id, uint32(number)).decode(raw)
	case raw != nil:
		return decodeInto(&d.editFolder(id).folderRecord, i)
	case !isPage:
		delete(d.folders, id)
	case d.folders[id] != nil:
		p := d.editPage(id, uint32(number))
		p.live, p.gone = nil, nil
	}
	return nil
}

// putChanges writes the items in which this index differs from an earlier one.
func (x *index) putChanges(rows *db.Txn, old *index) {
	rows.Put(headKey, db.Encode(&x.head))
	if len(x.keywords) != len(old.keywords) {
		rows.Put(keywordsKey, db.Encode(&x.keywords))
	}
	none := new(folder)
	compare := func(id FolderID, was, now *folder) {
		for _, p := range now.pages {
			if n, ok := was.findPage(p.number); !ok || was.pages[n] != p {
				rows.Put(pageKey(id, p.number), p.encode())
			}
		}
		for _, p := range was.pages {
			if _, ok := now.findPage(p.number); !ok {
				rows.Put(pageKey(id, p.number), nil)
			}
		}
	}
	for id, now := range x.folders {
		was := old.folders[id]
		if was == now {
			continue
		}
		if was == nil {
			was = none
		}
		rows.Put(folderKey(id), db.Encode(&now.folderRecord))
		compare(id, was, now)
	}
	for id, was := range old.folders {
		if x.folders[id] == nil {
			rows.Put(folderKey(id), nil)
			compare(id, was, none)
		}
	}
}
