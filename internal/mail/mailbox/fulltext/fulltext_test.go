package fulltext

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"grange/internal/lib/inverted"
	"grange/internal/mail/message/analysis"
)

// memoryChunks stores a segment.
type memoryChunks map[int][]byte

func (m memoryChunks) store(number int, chunk []byte) error {
	m[number] = bytes.Clone(chunk)
	return nil
}

func (m memoryChunks) load(number int) ([]byte, error) { return m[number], nil }

func open(ids inverted.Range, load func(int) ([]byte, error)) (*Segment, error) {
	s, err := inverted.Open(ids, load)
	return &Segment{Segment: s}, err
}

// firstKeys reads the directory of a segment.
func firstKeys(directory []byte) (keys [][]byte) {
	for {
		size, n := binary.Uvarint(directory)
		if size == 0 || size > uint64(len(directory)-n) {
			return keys
		}
		keys = append(keys, directory[n:][:size])
		directory = directory[n:][size:]
	}
}

// build indexes texts as the messages from an id on.
func build(t testing.TB, maxBytes int, first uint32, texts ...string) (memoryChunks, *Segment) {
	t.Helper()
	b, chunks := NewBuilder(maxBytes), memoryChunks{}
	ids := inverted.Range{First: first, Last: first + uint32(len(texts)) - 1}
	for i, text := range texts {
		if err := b.Add(first+uint32(i), strings.NewReader("\r\n"+text)); err != nil {
			t.Fatal(err)
		}
	}
	err := b.Write(inverted.NewWriter(ids, ChunkBytes, chunks.store))
	s, openErr := open(ids, chunks.load)
	if err = errors.Join(err, openErr); err != nil {
		t.Fatal(err)
	}
	return chunks, s
}

func bodyTerm(prefix bool, words ...string) Condition {
	return HasTerm(analysis.Term{Fields: analysis.Body, Words: words, Prefix: prefix})
}

// answers has a letter for each of the first ids: yes, no, or ? for unknown.
func answers(t *testing.T, s *Segment, condition Condition, count uint32) string {
	t.Helper()
	var hits Hits
	if err := condition(s, &hits); err != nil {
		t.Fatal(err)
	}
	letters := bytes.Repeat([]byte("?"), int(count))
	for i := range count {
		if found, known := hits.Get(i + 1); found {
			letters[i] = 'y'
		} else if known {
			letters[i] = 'n'
		}
	}
	return string(letters)
}

func TestSegmentSaysWhatItKnows(t *testing.T) {
	_, s := build(t, 1<<20, 1, "red wine", "wine, red", "winery Acme™", strings.Repeat("x", 80)+"tail")
	for name, c := range map[string]struct {
		condition Condition
		want      string
	}{
		"a word":                  {bodyTerm(false, "wine"), "yynn?"},
		"a prefix":                {bodyTerm(true, "win"), "yyyn?"},
		"a phrase":                {bodyTerm(false, "red", "wine"), "?nnn?"},
		"another field":           {HasTerm(analysis.Term{Fields: analysis.From, Words: []string{"red"}}), "nnnn?"},
		"a substring":             {BodyContains("ner"), "nny??"},
		"a substring across two":  {BodyContains("d wine"), "?????"},
		"a substring with a sign": {BodyContains("metm"), "nny??"},
	} {
		if got := answers(t, s, c.condition, 5); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func manyWords(count int) string {
	var b strings.Builder
	for i := range count {
		fmt.Fprintf(&b, "w%05d ", i)
	}
	return b.String()
}

// Each message has the same 1,500 words in another order, so only the pairs tell which ones may have a phrase.
func TestPhraseLeavesFewMessagesToRead(t *testing.T) {
	const messages, phrases = 40, 200
	random, words := rand.New(rand.NewPCG(3, 4)), strings.Fields(manyWords(1500))
	texts := make([]string, messages)
	for i := range texts {
		random.Shuffle(len(words), func(a, b int) { words[a], words[b] = words[b], words[a] })
		texts[i] = strings.Join(words, " ")
	}
	_, first := build(t, 8<<20, 1, texts[:messages/2]...)
	_, second := build(t, 8<<20, messages/2+1, texts[messages/2:]...)
	chunks, ids := memoryChunks{}, inverted.Range{First: 1, Last: messages}
	w := inverted.NewWriter(ids, ChunkBytes, chunks.store)
	err := inverted.Merge(w, []*inverted.Segment{first.Segment, second.Segment}, inverted.Set{math.MaxUint64})
	merged, openErr := open(ids, chunks.load)
	if err = errors.Join(err, openErr); err != nil {
		t.Fatal(err)
	}
	inVain := 0
	for i := range phrases {
		for n, answer := range answers(t, merged, bodyTerm(false, words[i], words[i+1]), messages) {
			has := strings.Contains(texts[n], words[i]+" "+words[i+1])
			if has && answer == 'n' {
				t.Fatalf("message %d has %v, but is ruled out", n+1, words[i:i+2])
			}
			if !has && answer != 'n' {
				inVain++
			}
		}
	}
	if most := messages * phrases / 200; inVain > most {
		t.Errorf("%d messages would be read in vain, want at most %d", inVain, most)
	}
}

func TestMessageBeyondTheMemoryIsLeftToTheScan(t *testing.T) {
	_, s := build(t, 10<<10, 1, "first", manyWords(1000)+"last")
	if got := answers(t, s, bodyTerm(false, "last"), 2); got != "n?" {
		t.Errorf("got %s, want n?", got)
	}
}

func TestMergeKeepsEveryWordOfWhatIsKept(t *testing.T) {
	const words = 12_000
	_, first := build(t, 8<<20, 1, manyWords(words), "forgotten")
	_, second := build(t, 8<<20, 3, "other", manyWords(words))
	chunks := memoryChunks{}
	w := inverted.NewWriter(inverted.Range{First: 1, Last: 4}, ChunkBytes, chunks.store)
	sources := []*inverted.Segment{first.Segment, second.Segment}
	if err := inverted.Merge(w, sources, inverted.Set{1<<1 | 1<<3 | 1<<4}); err != nil {
		t.Fatal(err)
	}
	merged, err := open(inverted.Range{First: 1, Last: 4}, chunks.load)
	if err != nil || len(chunks) < 4 {
		t.Fatalf("got %d chunks, %v; want several", len(chunks), err)
	}
	for number, chunk := range chunks {
		if bytes.Contains(chunk, []byte("forgotten")) || len(chunk)%1024 != 0 {
			t.Errorf("chunk %d has a forgotten word, or no padding", number)
		}
	}
	wanted := []string{"w00000", "w11999"}
	for _, key := range firstKeys(chunks[0]) {
		if word, _, _ := strings.Cut(string(key), "\x00"); strings.HasPrefix(word, "w") {
			wanted = append(wanted, word, word[:3])
		}
	}
	for _, word := range wanted {
		if got := answers(t, merged, bodyTerm(true, word), 4); got != "ynny" {
			t.Errorf("%s: got %s, want ynny", word, got)
		}
	}
}

// FuzzSegment expects that any chunks are either refused, or merged into a segment that answers as they do.
func FuzzSegment(f *testing.F) {
	chunks, _ := build(f, 1<<20, 1, "red wine", "white wine™")
	f.Add(bytes.TrimRight(chunks[0], "\x00"), bytes.TrimRight(chunks[1], "\x00"), uint16(2))
	f.Fuzz(func(t *testing.T, directory, chunk []byte, last uint16) {
		ids := inverted.Range{First: 1, Last: uint32(last)}
		s, err := open(ids, func(number int) ([]byte, error) {
			if number == 0 {
				return append(bytes.Clone(directory), 0), nil
			}
			return append(bytes.Clone(chunk), 0), nil
		})
		if err != nil {
			return
		}
		conditions := []Condition{bodyTerm(true, "w"), bodyTerm(false, "red", "wine"), BodyContains("ine"), HasAttachment}
		for _, condition := range conditions {
			if err := condition(s, new(Hits)); err != nil && !errors.Is(err, inverted.ErrDamaged) {
				t.Fatal(err)
			}
		}
		copied := memoryChunks{}
		w := inverted.NewWriter(ids, ChunkBytes, copied.store)
		if inverted.Merge(w, []*inverted.Segment{s.Segment}, slices.Repeat(inverted.Set{math.MaxUint64}, 1<<10)) != nil {
			return
		}
		again, err := open(ids, copied.load)
		if err != nil {
			t.Fatal(err)
		}
		for _, condition := range conditions {
			if got := answers(t, again, condition, 9); len(firstKeys(directory)) == 1 && got != answers(t, s, condition, 9) {
				t.Fatalf("the copy answers %s", got)
			}
		}
	})
}
