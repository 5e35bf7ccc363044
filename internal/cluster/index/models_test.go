package index

import (
	"errors"
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"

	"grange/internal/cluster/index/engine"
	"grange/internal/cluster/index/indexpb"
	"grange/internal/lib/format"
	"grange/internal/lib/id"
)

// notes is a data model that keeps one note for each bucket.
type notes struct{}

const tableNotes = 'Z'

func (notes) Apply(tx *engine.Tx, command []byte) (*indexpb.Result, error) {
	if len(command) == 0 {
		return engine.Refuse(engine.Invalid), nil
	}
	tx.State().Items = 1
	r := engine.Accept()
	r.Body = append([]byte("kept "), command...)
	return r, tx.SetRaw(tx.InBucket(tableNotes, tx.Bucket()), command)
}

func (notes) Ask(v engine.View, b id.Bucket, question []byte) ([]byte, error) {
	note, err := v.Get(v.InBucket(tableNotes, b))
	return append(question, note...), err
}

func (notes) Empty(s *engine.BucketState) bool { return s.Items == 0 }

func (notes) End(tx *engine.Tx) error { return tx.Delete(tx.InBucket(tableNotes, tx.Bucket())) }

func (notes) Tables() []engine.Table { return []engine.Table{{Byte: tableNotes, Name: "notes"}} }

// TestADataModelNeedsNoMoreThanItsPlaceInTheList commands and asks one that this package does not know.
func TestADataModelNeedsNoMoreThanItsPlaceInTheList(t *testing.T) {
	const number = 1 << 20
	models[number] = notes{}
	defer delete(models, number)
	w := newWorld(t)
	command := ModelCommand{Model: number, Bucket: 5, Body: []byte("milk")}
	if _, needs := EncodeFrom(engine.Origin{}, 0, command); needs != format.Two {
		t.Errorf("the command needs format %d, want %d", needs, format.Two)
	}
	if r := w.mustOK(command); string(r.Body) != "kept milk" {
		t.Errorf("got %q", r.Body)
	}
	query := ModelQuery{Model: number, Bucket: 5, Body: []byte("buy ")}
	sent, err := DecodeQuestion(EncodeQuestion(Question{Group: 3, Query: query}))
	if err != nil {
		t.Fatal(err)
	}
	answer, err := w.view().Ask(sent.Query)
	if err != nil {
		t.Fatal(err)
	}
	if answer, err = DecodeAnswer(query, EncodeAnswer(&answer)); err != nil || string(answer.Body) != "buy milk" ||
		answer.Bucket.Items != 1 {
		t.Errorf("got %+v, %v", answer, err)
	}
	if r := w.apply(SealBucket{5}); r.Code != engine.NotEmpty {
		t.Errorf("a bucket with a note was deleted: %s", r.Code)
	}
	if !slices.ContainsFunc(Tables(), func(t engine.Table) bool { return t.Name == "notes" }) {
		t.Error("its table is not among those that can be looked into")
	}
	checkTablesAreApart(t)
}

func checkTablesAreApart(t *testing.T) {
	seen := map[byte]string{}
	for _, table := range Tables() {
		if other := seen[table.Byte]; other != "" {
			t.Errorf("%q is the table of %s and of %s", table.Byte, other, table.Name)
		}
		seen[table.Byte] = table.Name
		if table.Value != nil && proto.Size(table.Value()) != 0 {
			t.Errorf("the values of %s do not begin empty", table.Name)
		}
	}
}

func TestUnknownDataModelIsOfANewerProgram(t *testing.T) {
	w := newWorld(t)
	if _, err := w.applyRaw(Encode(ModelCommand{Model: 1 << 20, Bucket: 5})); !errors.Is(err, engine.ErrFormat) {
		t.Errorf("command: got %v", err)
	}
	if _, err := w.view().Ask(ModelQuery{Model: 1 << 20, Bucket: 5}); !errors.Is(err, engine.ErrFormat) {
		t.Errorf("question: got %v", err)
	}
}
