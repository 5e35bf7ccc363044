// Package fulltext gives messages their keys in the segments of package inverted, and looks them up. It does no I/O
// and no encryption. docs/formats/fulltext.md has the bytes.
//
// There is a key for each word in each field. Positions are not stored, because they would double the size. Instead, a
// 20-bit hash of each pair of neighbouring words is, which rules out nearly all messages that lack a phrase. So the
// answer for a message is yes, no, or that the caller must read it; see [Hits].
package fulltext

import (
	"cmp"

	"grange/internal/lib/inverted"
	"grange/internal/lib/words"
	"grange/internal/mail/message/analysis"
)

// Version identifies what a Builder extracts and how it is encoded. Segments of another version must be rebuilt.
const Version = 200 + words.Version

// ChunkBytes is the size of a segment's chunks.
const ChunkBytes = 64 << 10

// Keys that are not words begin with a byte that no word has. The key of a word is the word, a zero byte, and a field.
const (
	unindexedKey  = "\x00u" // messages of which words are missing
	attachmentKey = "\x00a" // messages with an attachment
	irregularKey  = "\x00i" // messages with text that only a substring search sees
	pairPrefix    = inverted.TaggedPrefix
	firstWordKey  = "\x02"
)

// substringField has the runs of ASCII letters and digits in a folded body that are not among its words, such as
// "acmetm" for "Acme™".
const substringField analysis.Fields = 0x80

// fieldOf reads the last byte of a word's key, which has the low bits of a field.
func fieldOf(key []byte) analysis.Fields {
	return cmp.Or(analysis.Fields(key[len(key)-1]), analysis.AttachmentText)
}

// minRunBytes is the shortest run of letters that a substring search looks up.
const minRunBytes = 3

// The high bits of a pair's hash choose its key. The low bits are its fingerprint, and stand below the message id in
// each posting. A key for every hash would take more space than the postings of a small segment.
const (
	pairKeyBits     = 15
	fingerprintBits = inverted.TagBits
	fingerprintMask = 1<<fingerprintBits - 1
	pairBits        = pairKeyBits + fingerprintBits
)

// wordHash is FNV-1a.
func wordHash[T string | []byte](word T) uint32 {
	hash := uint32(2166136261)
	for i := range len(word) {
		hash = (hash ^ uint32(word[i])) * 16777619
	}
	return hash
}

func pairHash(first, second uint32) uint32 {
	return (first*0x9e3779b1 ^ second) * 0x85ebca6b >> (32 - pairBits)
}
