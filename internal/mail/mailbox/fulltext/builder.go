package fulltext

import (
	"fmt"
	"math/bits"
	"slices"
	"strings"
	"unicode/utf8"

	"grange/internal/lib/inverted"
	"grange/internal/lib/words"
	"grange/internal/mail/message"
	"grange/internal/mail/message/analysis"
)

// Builder collects the words of messages in memory, and writes them as one segment. Ids are above 0, and ascending.
type Builder struct {
	// WalkAttachments is analysis.WalkAttachments; nil: the text of attached documents is left out.
	WalkAttachments func(*message.Part, func(analysis.Passage) bool) error

	maxBytes, messages int

	postings inverted.Builder

	id       uint32       // of the message that is being read
	previous uint32       // the hash of the word before; 0: there is none
	hashes   inverted.Set // of the message's pairs
	key      []byte
	folded   []byte
}

// NewBuilder returns a Builder that takes at most about maxBytes of memory, plus three megabytes.
func NewBuilder(maxBytes int) *Builder { return &Builder{maxBytes: maxBytes} }

// Full reports that the segment should be written. The rest of the memory is a reserve for one large message.
func (b *Builder) Full() bool {
	return b.postings.Bytes() > b.maxBytes/4*3 || b.messages >= inverted.MaxIDs
}

// AddUnindexed adds a message whose words are unknown. Every search will read it.
func (b *Builder) AddUnindexed(id uint32) {
	b.id = id
	b.addKey([]byte(unindexedKey))
}

// Add adds a message. One with more different words than fit into memory is added as unindexed. After an error, which
// comes from reading, the caller calls AddUnindexed or discards the Builder.
func (b *Builder) Add(id uint32, content message.Content) error {
	b.id = id
	b.messages++
	parsed, err := message.Read(content)
	if err != nil {
		return err
	}
	summary, err := message.Summarize(parsed)
	if err != nil {
		return fmt.Errorf("summarize: %w", err)
	}
	root, err := message.Parse(parsed)
	if err != nil {
		return fmt.Errorf("parse: %w", err)
	}
	if summary.HasAttachment {
		b.addKey([]byte(attachmentKey))
	}
	irregular, endsInWord := false, false
	for p := range root.All() {
		irregular = irregular || p.Message != nil // a substring search sees all of its header
	}
	err = analysis.Walk(root, func(p analysis.Passage) bool {
		irregular = irregular || p.Continued && endsInWord
		endsInWord = strings.TrimRight(p.Text, " \t\n") == p.Text
		b.addPassage(p)
		return b.postings.Bytes() <= b.maxBytes
	})
	if err == nil && b.WalkAttachments != nil && b.postings.Bytes() <= b.maxBytes {
		err = b.WalkAttachments(root, func(p analysis.Passage) bool {
			b.addPassage(p)
			return b.postings.Bytes() <= b.maxBytes
		})
	}
	b.addPairs()
	if irregular {
		b.addKey([]byte(irregularKey))
	}
	if b.postings.Bytes() > b.maxBytes {
		b.AddUnindexed(id)
	}
	return err
}

func (b *Builder) addPassage(p analysis.Passage) {
	if !p.Continued {
		b.previous = 0
	}
	for w := range words.Split(p.Text) {
		b.addKey(b.wordKey(w.Folded, p.Field))
		hash := wordHash(w.Folded) | 1
		if b.previous != 0 {
			b.hashes.Add(pairHash(b.previous, hash))
		}
		b.previous = hash
		if b.postings.Bytes() > b.maxBytes {
			return
		}
	}
	if p.Field == analysis.Body {
		b.addHiddenRuns(p.Text)
	}
}

// addPairs moves the hashes of a message's pairs to their keys, in ascending order.
func (b *Builder) addPairs() {
	for i, word := range b.hashes {
		for ; word != 0; word &= word - 1 {
			hash := uint32(i*64 + bits.TrailingZeros64(word))
			b.postings.AddTagged(uint16(hash>>fingerprintBits), b.id, hash&fingerprintMask)
		}
	}
	clear(b.hashes)
}

func isRunByte(c byte) bool { return (c|0x20)-'a' < 26 || c-'0' < 10 }

// asciiRuns splits folded text into its runs of ASCII letters and digits.
func asciiRuns(folded string) []string {
	runs := strings.FieldsFunc(folded, func(r rune) bool { return r >= utf8.RuneSelf || !isRunByte(byte(r)) })
	return slices.DeleteFunc(runs, func(run string) bool { return len(run) < minRunBytes })
}

// addHiddenRuns fills the substringField. Runs and words can differ only around characters that are not ASCII.
func (b *Builder) addHiddenRuns(text string) {
	for start := 0; start < len(text); {
		end, seen := start, byte(0)
		for end < len(text) && (text[end] >= utf8.RuneSelf || isRunByte(text[end])) {
			seen |= text[end]
			end++
		}
		if seen >= utf8.RuneSelf {
			b.folded = words.AppendFold(b.folded[:0], text[start:end])
			for _, run := range asciiRuns(string(b.folded)) {
				word := []byte(run[:min(len(run), words.MaxBytes)])
				if !b.postings.Has(b.wordKey(word, analysis.Body), b.id) {
					b.addKey(b.wordKey(word, substringField))
				}
			}
		}
		start = end + 1
	}
}

// wordKey is valid until the next call.
func (b *Builder) wordKey(word []byte, field analysis.Fields) []byte {
	b.key = append(append(b.key[:0], word...), 0, byte(field))
	return b.key
}

func (b *Builder) addKey(key []byte) { b.postings.Add(key, b.id) }

// Write encodes the segment. The writer's range includes all ids that were added.
func (b *Builder) Write(w *inverted.Writer) error { return b.postings.Write(w) }
