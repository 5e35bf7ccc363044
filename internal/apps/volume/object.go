package volume

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"strconv"
	"strings"

	"grange/internal/cluster/catalog"
)

// objectID names an object of the volume: its number times four, plus its kind.
type objectID uint64

type objectKind uint64

const (
	segmentObject    objectKind = iota // content and records; numbered from 1 without gaps
	packObject                         // content only
	checkpointObject                   // the tree as it is after the segment of the same number
	copyObject                         // a second copy of records; numbered by the ID of their last object
)

// keyPrefix begins the keys of a volume. The command may use the rest of the bucket.
const keyPrefix = catalog.DirectoryPrefix

var kindFolders = [4]string{"log", "pack", "checkpoint", "copy"}

func newObjectID(kind objectKind, number uint64) objectID { return objectID(number<<2 | uint64(kind)) }

func (id objectID) kind() objectKind { return objectKind(id & 3) }
func (id objectID) number() uint64   { return uint64(id >> 2) }

func (id objectID) key() string {
	return fmt.Sprintf("%s%s/%016x", keyPrefix, kindFolders[id.kind()], id.number())
}

func parseObjectKey(key string) (objectID, bool) {
	digits := key[strings.LastIndexByte(key, '/')+1:]
	number, err := strconv.ParseUint(digits, 16, 62)
	if err != nil || number == 0 {
		return 0, false
	}
	for _, kind := range []objectKind{segmentObject, packObject, checkpointObject, copyObject} {
		id := newObjectID(kind, number)
		if id.key() == key {
			return id, true
		}
	}
	return 0, false
}

// An object is content, records and a footer, in that order:
//
//	object ID (8) | length of the records (4) | CRC-32C of the records (4) | "GRDIR" | version (1)
const (
	footerBytes   = 22
	footerMagic   = "GRDIR"
	formatVersion = 1
)

func recordsChecksum(records []byte) uint32 {
	return crc32.Checksum(records, crc32.MakeTable(crc32.Castagnoli))
}

func encodeObject(id objectID, content, records []byte) []byte {
	object := make([]byte, 0, len(content)+len(records)+footerBytes)
	object = append(object, content...)
	object = append(object, records...)
	object = binary.BigEndian.AppendUint64(object, uint64(id))
	object = binary.BigEndian.AppendUint32(object, uint32(len(records)))
	object = binary.BigEndian.AppendUint32(object, recordsChecksum(records))
	object = append(object, footerMagic...)
	return append(object, formatVersion)
}

// decodeFooter reads the footer at the end of tail, and returns the length and the checksum of the object's records.
func decodeFooter(id objectID, tail []byte) (length int64, checksum uint32, err error) {
	if len(tail) < footerBytes {
		return 0, 0, fmt.Errorf("%w: too short", errCorrupt)
	}
	footer := tail[len(tail)-footerBytes:]
	switch {
	case string(footer[16:21]) != footerMagic:
		return 0, 0, fmt.Errorf("%w: not written by grange run", errCorrupt)
	case footer[21] != formatVersion:
		return 0, 0, fmt.Errorf("has format version %d, and this program reads version %d: upgrade Grange at this site",
			footer[21], formatVersion)
	case objectID(binary.BigEndian.Uint64(footer)) != id:
		return 0, 0, fmt.Errorf("%w: written under another key", errCorrupt)
	}
	return int64(binary.BigEndian.Uint32(footer[8:])), binary.BigEndian.Uint32(footer[12:]), nil
}
