package searchindex

import (
	"bytes"
	"testing"

	"grange/internal/lib/inverted"
	"grange/internal/lib/words"
)

// FuzzQuery expects that the index rules out no file whose name or text has the query.
func FuzzQuery(f *testing.F) {
	f.Add("l’école choe", "Chœur.txt", "une École")
	f.Add("g_2 京", "IMG_2041 東京", "")
	f.Add("rép ab", "", "répétition ab")
	f.Fuzz(func(t *testing.T, typed, name, text string) {
		q, err := ParseQuery(typed)
		if err != nil || len(q) == 0 {
			return
		}
		u := &update{storedIndex: &storedIndex{}}
		u.addDocument(1, name)
		u.addWords(text)
		ids, chunks := inverted.Range{First: 1, Last: 1}, map[int][]byte{}
		if err := u.postings.Write(inverted.NewWriter(ids, 64, func(number int, chunk []byte) error {
			chunks[number] = bytes.Clone(chunk)
			return nil
		})); err != nil {
			t.Fatal(err)
		}
		segment, err := inverted.Open(ids, func(number int) ([]byte, error) { return chunks[number], nil })
		if err != nil {
			t.Fatal(err)
		}
		if found, err := q.inName(segment); err != nil || q.IsIn(nameOf(name)) && !found.Has(1) {
			t.Errorf("%q is ruled out of the name %q: %v", typed, words.Fold(name), err)
		}
		if found, err := q.inText(segment); err != nil || q.Snippet(nameOf(name), text) != nil && !found.Has(1) {
			t.Errorf("%q is ruled out of the text %q: %v", typed, text, err)
		}
	})
}
