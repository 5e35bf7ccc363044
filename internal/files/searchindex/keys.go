package searchindex

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"math"
	"path"
	"strings"
	"time"

	"grange/internal/cluster/index/object"
	"grange/internal/lib/words"
)

// version identifies the keys of this file. An index of a lower version is rebuilt.
const version = 100 + words.Version

// The key of a word of a text is the word and a zero byte. All others begin with a zero byte.
const (
	documentPrefix = "\x00d" // the number of the document, its node, and whether it is a folder
	folderKey      = "\x00f"
	gramPrefix     = "\x00g" // up to gramBytes of the folded name
	monthPrefix    = "\x00m" // the Month of a photograph
	nodePrefix     = "\x00n" // the node, the document's fingerprint, and whether it has a text
	orderPrefix    = "\x00o" // an Order, the time inverted, the start of the ETag, and the node
)

const (
	gramBytes = 3
	etagBytes = 8
)

// Order is a list of files by time, the newest first, and then by the start of their ETags.
type Order byte

// The orders. Their values are stored.
const (
	// AllByModified has all files, by their own dates.
	AllByModified Order = 'a'
	// MediaByModified has the files whose media type is that of an image or a video.
	MediaByModified Order = 'm'
	// PhotosByTaken has the photographs that tell when they were taken, by the camera's wall clock.
	PhotosByTaken Order = 't'
	// PhotosByModified has the other photographs.
	PhotosByModified Order = 'u'
)

// Month counts months since January of the year 0.
type Month int

// MonthOf returns the month of a time in seconds since 1970, in UTC.
func MonthOf(seconds int64) Month {
	year, month, _ := time.Unix(seconds, 0).UTC().Date()
	return Month(year*12 + int(month) - 1)
}

// Start is the first moment of the month, in UTC.
func (m Month) Start() time.Time { return time.Date(0, time.Month(m+1), 1, 0, 0, 0, 0, time.UTC) }

func monthKey(m Month) []byte { return binary.BigEndian.AppendUint32([]byte(monthPrefix), uint32(m)) }

func appendNode(key []byte, node object.NodeID) []byte {
	return binary.BigEndian.AppendUint64(key, uint64(node))
}

func appendBool(key []byte, b bool) []byte {
	if b {
		return append(key, 1)
	}
	return append(key, 0)
}

func documentKeyPrefix(number uint32) []byte {
	return binary.BigEndian.AppendUint32([]byte(documentPrefix), number)
}

func documentKey(number uint32, node object.NodeID, isFolder bool) []byte {
	return appendBool(appendNode(documentKeyPrefix(number), node), isFolder)
}

func parseDocumentKey(key []byte) (h Hit, ok bool) {
	rest := key[len(documentPrefix):]
	if len(rest) != 4+8+1 {
		return h, false
	}
	node := object.NodeID(binary.BigEndian.Uint64(rest[4:]))
	return Hit{Position: uint64(binary.BigEndian.Uint32(rest)), Node: node, IsFolder: rest[12] == 1}, true
}

func nodeKeyPrefix(node object.NodeID) []byte { return appendNode([]byte(nodePrefix), node) }

func nodeKey(node object.NodeID, fingerprint digest, hasText bool) []byte {
	return appendBool(append(nodeKeyPrefix(node), fingerprint[:]...), hasText)
}

func parseNodeKey(key []byte) (fingerprint digest, hasText, ok bool) {
	rest := key[len(nodePrefix)+8:]
	if len(rest) != len(fingerprint)+1 {
		return fingerprint, false, false
	}
	return digest(rest), rest[len(fingerprint)] == 1, true
}

func orderKeyPrefix(o Order) []byte { return append([]byte(orderPrefix), byte(o)) }

// orderKey sorts later times first, also among those before 1970.
func orderKey(o Order, seconds int64, etag string, node object.NodeID) []byte {
	var start [etagBytes]byte
	copy(start[:], etag)
	key := binary.BigEndian.AppendUint64(orderKeyPrefix(o), uint64(seconds)^math.MaxInt64)
	return appendNode(append(key, start[:]...), node)
}

func parseOrderKey(key []byte) (h Hit, ok bool) {
	rest := key[len(orderPrefix)+1:]
	if len(rest) != 8+etagBytes+8 {
		return h, false
	}
	node := object.NodeID(binary.BigEndian.Uint64(rest[8+etagBytes:]))
	return Hit{Node: node, Time: int64(binary.BigEndian.Uint64(rest) ^ math.MaxInt64)}, true
}

// gramKey is that of the first bytes of a text. The last two of a name are shorter, so that any one or two bytes of it
// begin a key.
func gramKey(folded string) []byte { return []byte(gramPrefix + folded[:min(len(folded), gramBytes)]) }

func textKey(node object.NodeID) string { return fmt.Sprintf("%014x", uint64(node)) }

type digest [8]byte

func digestOf(values ...any) digest {
	sum := sha256.Sum256(fmt.Appendln(nil, values...))
	return digest(sum[:])
}

// contentID is the same for files that have the same text.
func contentID(v *object.Version) digest {
	return digestOf(v.ETag, v.Size, strings.ToLower(path.Ext(v.Key)))
}

// nameOf is the last name in a key, without a slash.
func nameOf(key string) string {
	key = strings.TrimSuffix(key, "/")
	return key[strings.LastIndexByte(key, '/')+1:]
}

// parentOf is the key of the folder that a key is in.
func parentOf(key string) string {
	return key[:strings.LastIndexByte(strings.TrimSuffix(key, "/"), '/')+1]
}
