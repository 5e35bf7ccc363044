package files

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"grange/internal/cluster/index/item"
	"grange/internal/cluster/index/object"
	"grange/internal/files/searchindex"
	"grange/internal/files/thumbnail"
	"grange/internal/identity/people"
	"grange/internal/lib/id"
	"grange/internal/lib/seal"
	"grange/internal/store"
	"grange/internal/store/access"
	"grange/internal/store/db"
	"grange/internal/store/kms"
	"grange/internal/store/storetest"
)

func (w *world) newIndexer() *searchindex.Indexer {
	return w.NewIndexer(searchindex.IndexerOptions{Thumbnails: thumbnail.New(thumbnail.Options{})})
}

// index does what a node that has just started does.
func (w *world) index() { w.Helper(); w.runToEnd(w.newIndexer()) }

func (w *world) runToEnd(indexer *searchindex.Indexer) {
	w.Helper()
	for more := true; more; {
		var err error
		more, err = indexer.Step(w.Context())
		w.is(err, nil)
	}
}

// write stores paths and texts in turn.
func (w *world) write(pathsAndTexts ...string) {
	w.Helper()
	for pair := range slices.Chunk(pathsAndTexts, 2) {
		w.is(w.put(w.tree(), pair[0], pair[1]), nil)
	}
}

// finds expects the results of a search in all of a person's folders, as "folder:path[snippet]", sorted.
func (w *world) finds(p *people.Person, text, want string) {
	w.Helper()
	var all []string
	for after, more := "", true; more; more = after != "" {
		results, next, err := w.Search(w.Context(), p, text, after, Request{})
		w.is(err, nil)
		for _, r := range results {
			one := r.Folder.Name + ":" + r.Path
			if r.Snippet != nil {
				one += "[" + strings.NewReplacer("<mark>", "*", "</mark>", "*").Replace(r.Snippet.HTML()) + "]"
			}
			all = append(all, one)
		}
		after = next
	}
	slices.Sort(all)
	if got := strings.Join(all, " "); got != want {
		w.Errorf("%s searches %q: got %q, want %q", p.Name, text, got, want)
	}
}

func (w *world) hasCompleteIndex() bool {
	x, err := w.tree().OpenIndex(w.Context(), "")
	w.is(err, nil)
	return x != nil
}

func (w *world) indexPartition(b id.Bucket) db.Partition {
	p, err := db.SystemPartition(w.Context(), w.o.Store, searchindex.Bucket, fmt.Sprint(uint64(b)))
	w.is(err, nil)
	return p
}

// indexRows returns all that is stored for the index of a bucket.
func (w *world) indexRows(b id.Bucket) map[string]string {
	all := map[string]string{}
	w.is(db.Table[[]byte]{Codec: db.Bytes{}}.Scan(w.Context(), w.indexPartition(b), "", func(key string, v *[]byte) error {
		all[key] = string(*v)
		return nil
	}), nil)
	return all
}

func (w *world) indexHolds(word string) bool {
	return strings.Contains(fmt.Sprint(w.indexRows(w.tree().Bucket.ID)), word)
}

func TestSearchFindsNamesAtOnceAndTextsOnceIndexed(t *testing.T) {
	w := newWorld(t)
	w.index()
	w.write("Musique/Chœur/Plan de l'atelier.txt", "La répétition du chœur est à l’école.", "Musique/IMG_2041.jpg", "x",
		"broken.pdf", "%PDF-1.7 répétition", "東京.md", "タワーへ行く")
	const plan = "adas:Musique/Chœur/Plan de l'atelier.txt"
	for range 2 { // from the journal, then from the index
		w.finds(w.ada, "L’ATELIER", plan)
		w.finds(w.ada, "teli pl", plan)
		w.finds(w.ada, "g_20", "adas:Musique/IMG_2041.jpg")
		w.finds(w.ada, "京", "adas:東京.md")
		w.finds(w.ada, "pg", "adas:Musique/IMG_2041.jpg")
		w.finds(w.ada, "musique/2041", "adas:Musique/IMG_2041.jpg")
		w.finds(w.ada, "musique choeur", "adas:Musique/Chœur/")
		w.finds(w.ada, "broken", "adas:broken.pdf")
		w.finds(w.ada, `""`, "")
		w.index()
	}
	w.finds(w.ada, "choeur", "adas:Musique/Chœur/ "+plan+"[La répétition du *chœur* est à l’école.]")
	w.finds(w.ada, "repet plan l'ecole", plan+"[La *répétition* du chœur est à l’*école*.]")
	w.finds(w.ada, "repetition absent", "")
	w.finds(w.ada, "行く", "adas:東京.md[タワーへ*行**く*]")
	w.lists("Musique/Chœur/Plan de l'atelier.txt")(w.tree().Search(t.Context(), "Musique/Chœur/", "choeur", ""))
	w.is(second(w.tree().Search(t.Context(), "", strings.Repeat("a ", 17), "")), searchindex.ErrQueryTooLong)
}

func TestSearchReadsDocuments(t *testing.T) {
	w := newWorld(t)
	for _, format := range []string{"docx", "ods", "odt", "pdf"} {
		data, err := os.ReadFile("../lib/document/testdata/libreoffice." + format)
		w.is(err, nil)
		w.write("a."+format, string(data))
	}
	w.index()
	page, err := w.tree().Search(t.Context(), "", "cotisation", "")
	SortEntries(page.Entries, SortOrder{})
	w.lists("a.docx a.ods a.odt a.pdf")(page, err)
}

func TestFolderMovesWithoutNewDocumentsForItsFiles(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	w.write("old/deep/a.txt", "marmalade", "other/b.txt", "quince")
	w.index()
	before := w.indexRows(w.tree().Bucket.ID)
	w.is(w.tree().Move(ctx, "old/", "other/new/"), nil)
	for range 2 {
		w.finds(w.ada, "marmalade", "adas:other/new/deep/a.txt[*marmalade*]")
		w.finds(w.ada, "new", "adas:other/new/")
		w.finds(w.ada, "old", "")
		w.index()
	}
	for key, value := range w.indexRows(w.tree().Bucket.ID) {
		if before[key] != value && strings.Contains(value, "marmalade") {
			t.Errorf("%s was written again", key)
		}
	}
	w.write("other/b.txt", "pear")
	w.finds(w.ada, "quince", "")
	w.is(w.tree().Delete(ctx, "other/new/"), nil)
	w.finds(w.ada, "marmalade", "")
	w.forgetDeleted()
	if w.indexHolds("marmalade") || w.indexHolds("quince") || !w.indexHolds("pear") {
		t.Errorf("the index holds %q", w.indexRows(w.tree().Bucket.ID))
	}
	w.is(w.tree().Undelete(ctx, "other/new/", 0), nil)
	w.finds(w.ada, "a.txt", "adas:other/new/deep/a.txt")
	w.index()
	w.finds(w.ada, "marmalade", "adas:other/new/deep/a.txt[*marmalade*]")
}

// forgetDeleted lets the time pass after which the index has nothing of deleted files.
func (w *world) forgetDeleted() {
	for _, d := range []time.Duration{0, 2 * time.Hour, 7 * 24 * time.Hour, time.Hour} {
		w.passed += d
		w.index()
	}
}

func TestSearchChecksRightsWhenItIsAsked(t *testing.T) {
	w := newWorld(t)
	w.write("private/salary.txt", "secret figures", "choir/list.txt", "secret songs", "choir/safe/pin.txt", "secret pin",
		"one.txt", "secret one")
	bob, eve := w.person("bob"), w.person("eve")
	w.shareWith(bob, "choir/", ReadAccess)
	w.shareWith(eve, "one.txt", ReadAccess)
	w.index()
	w.finds(bob, "secret", "choir:list.txt[*secret* songs] choir:safe/pin.txt[*secret* pin]")
	w.finds(bob, "txt", "choir:list.txt choir:safe/pin.txt")
	w.finds(bob, "choir list", "")
	w.finds(eve, "secret", "one.txt:one.txt[*secret* one]")
	w.finds(eve, "txt", "one.txt:one.txt")

	deny := func(statement string) {
		w.is(w.o.Store.SetDocument(w.Context(), w.tree().Bucket, access.PolicyDocument,
			[]byte(`{"Version":"2012-10-17","Statement":[{"Effect":"Deny","Principal":"*",`+statement+`}]}`)), nil)
	}
	deny(`"Action":"s3:GetObject","Resource":"arn:aws:s3:::adas/choir/safe/*"`)
	w.finds(bob, "secret", "choir:list.txt[*secret* songs]")
	w.finds(bob, "pin", "choir:safe/pin.txt")
	deny(`"Action":"s3:ListBucket","Resource":"arn:aws:s3:::adas","Condition":{"StringLike":{"s3:prefix":"choir/safe/*"}}`)
	w.finds(bob, "pin", "")

	w.is(w.tree().Move(w.Context(), "choir/list.txt", "private/list.txt"), nil)
	w.finds(bob, "songs", "")
	w.finds(w.ada, "songs", "adas:private/list.txt[secret *songs*]")
	w.is(w.tree().Unshare(w.Context(), operator, "one.txt", eve.ID), nil)
	w.finds(eve, "secret", "")
	visited, err := w.visit(w.share(w.tree(), NewLink{Path: "private/", UploadMax: 1}))
	w.is(err, nil)
	w.is(second(visited.Search(w.Context(), "", "secret", "")), ErrDenied)
}

func TestIndexHasNothingOfContentUnderOtherKeys(t *testing.T) {
	w, ctx := newWorldOn(t, storetest.New(t, storetest.WithRing(seal.NewRing(seal.Key{1})))), t.Context()
	w.write("open.txt", "marmalade")
	b := w.tree().Bucket
	w.is(second(kms.Create(ctx, w.o.Catalog, "vault", []id.Account{b.Account})), nil)
	for key, encryption := range map[string]store.Encryption{
		"customer.txt": {Customer: &seal.Key{2}}, "kms.txt": {Key: "vault", Account: b.Account},
	} {
		w.is(second(w.o.Store.PutObject(ctx, b, store.PutOptions{
			Key: key, Body: strings.NewReader("quince"), Size: 6, Meta: object.Meta{Owner: b.Account}, Encryption: encryption,
		})), nil)
	}
	w.index()
	w.finds(w.ada, "txt", "adas:customer.txt adas:kms.txt adas:open.txt")
	if w.indexHolds("quince") || !w.indexHolds("marmalade") {
		t.Errorf("the index holds %q", w.indexRows(b.ID))
	}
}

func TestIndexIsRebuilt(t *testing.T) {
	for name, harm := range map[string]func(*world){
		"if it is missing": func(w *world) { w.is(w.indexPartition(w.tree().Bucket.ID).DeleteAll(w.Context()), nil) },
		"if its manifest is unreadable": func(w *world) {
			raw := db.Table[[]byte]{Codec: db.Bytes{}}
			w.is(raw.Set(w.Context(), w.indexPartition(w.tree().Bucket.ID), "manifest", &[]byte{'?'}), nil)
		},
		"after a restore": func(w *world) { w.is(store.RaiseGeneration(w.Context(), w.o.Catalog), nil) },
		"if a chunk is lost": func(w *world) {
			chunks := db.Table[[]byte]{Prefix: "chunk/", Codec: db.Bytes{}}
			for key := range w.indexRows(w.tree().Bucket.ID) {
				if key, ok := strings.CutPrefix(key, "chunk/"); ok {
					w.is(w.indexPartition(w.tree().Bucket.ID).Commit(w.Context(), chunks.Write(key, nil, item.Condition{})), nil)
				}
			}
			w.indexes = searchindex.New(w.o.Store, w.o.Catalog)
			w.is(second(w.tree().Search(w.Context(), "", "a.txt", "")), store.ErrUnavailable)
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.write("a.txt", "marmalade")
			w.index()
			harm(w)
			if w.hasCompleteIndex() {
				t.Error("the index is still used")
			}
			w.finds(w.ada, "a.txt", "adas:a.txt")
			w.index()
			w.finds(w.ada, "marmalade", "adas:a.txt[*marmalade*]")
		})
	}
}

func TestIndexIsRebuiltBehindATrimmedJournal(t *testing.T) {
	now := time.Now()
	w := newWorldOn(t, storetest.New(t, func(o *storetest.Options) { o.Clock = func() time.Time { return now } }))
	w.index()
	w.write("a.txt", "marmalade")
	now = now.Add(object.JournalLasts + time.Hour)
	w.write("b.txt", "quince")
	if w.hasCompleteIndex() {
		t.Error("the index is still used")
	}
	w.index()
	w.finds(w.ada, "marmalade", "adas:a.txt[*marmalade*]")
}

func TestIndexGoesWithItsBucketAndWaitsForFormatSix(t *testing.T) {
	w, ctx := newFlatWorld(t), t.Context()
	w.write("a.txt", "marmalade")
	w.index()
	if w.o.Store.RememberedBucket(searchindex.Bucket) != nil {
		t.Error("something is stored before format 6")
	}
	w.finds(w.ada, "a.t", "adas:a.txt")
	w.raiseFormat()
	w.is(w.ConvertFolders(ctx), nil)
	w.index()
	w.is(w.indexes.DeleteOrphans(ctx), nil)
	w.finds(w.ada, "marmalade", "adas:a.txt[*marmalade*]")
	b := w.tree().Bucket
	w.is(errors.Join(w.o.Store.EraseBucket(ctx, b), w.indexes.DeleteOrphans(ctx)), nil)
	if rows := w.indexRows(b.ID); len(rows) > 0 {
		t.Errorf("left are %q", rows)
	}
}

func TestIndexerLooksOnlyAtGroupsThatHaveChanged(t *testing.T) {
	w, applied := newWorld(t, "a.txt"), uint64(1)
	w.index()
	indexer := w.NewIndexer(searchindex.IndexerOptions{
		Applied: func(context.Context, id.Group) uint64 { return applied },
	})
	w.runToEnd(indexer)
	w.write("b.txt", "marmalade")
	w.runToEnd(indexer)
	w.finds(w.ada, "marmalade", "")
	applied++
	w.runToEnd(indexer)
	w.finds(w.ada, "marmalade", "adas:b.txt[*marmalade*]")
}

// fill stores count small files whose paths a format gives.
func (w *world) fill(format string, count int) {
	batch := w.o.Store.NewBatch(w.tree().Bucket)
	defer batch.Close()
	for i := range count {
		w.is(batch.Put(w.Context(), store.PutOptions{
			Key: fmt.Sprintf(format, i), Body: strings.NewReader("pear"), Size: 4, Meta: object.Meta{Owner: w.ada.Account},
		}), nil)
	}
	w.is(second(batch.Commit(w.Context())), nil)
}

func TestPagesOfASearchHaveEachResultOnce(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	w.fill("m/pear %d", 1000)
	w.fill("z/%d.txt", 70)
	indexer := w.newIndexer()
	for range 2 { // the first scan has then done "m/"
		w.is(second(indexer.Step(ctx)), nil)
	}
	w.is(w.tree().Move(ctx, "z/", "a/"), nil)
	w.runToEnd(indexer)
	w.fill("fresh/pear %d", 70)
	seen := map[string]int{}
	for after, more := "", true; more; more = after != "" {
		results, next, err := w.Search(ctx, w.ada, "pear", after, Request{})
		w.is(err, nil)
		for _, r := range results {
			seen[r.Path]++
		}
		after = next
	}
	if len(seen) != 1140 || seen["a/69.txt"]+seen["m/pear 0"]+seen["fresh/pear 19"] != 3 || !w.hasCompleteIndex() {
		t.Errorf("got %d results, want 1140, each once: %v", len(seen), seen)
	}
	page, err := w.tree().Search(ctx, "fresh/", "pear", "")
	if len(page.Entries) != 70 || page.Next != "" || err != nil {
		t.Errorf("in a subfolder: got %d results and %q, %v", len(page.Entries), page.Next, err)
	}
}

// Two indexers take steps between random changes. A listing of the bucket says what must be found.
func TestSearchAgreesWithAListing(t *testing.T) {
	w, random := newWorld(t), rand.New(rand.NewPCG(4, 1))
	pick := func(all ...string) string { return all[random.IntN(len(all))] }
	folder := func() string { return pick("aa/", "bb/", "cc/") + pick("", "aa/", "dd/") }
	file := func() string { return folder() + pick("red", "green", "blue") + ".txt" }
	indexers := []*searchindex.Indexer{w.newIndexer(), w.newIndexer()}
	agree := func(word string, inText bool) {
		var want []string
		_, err := w.tree().WalkFiles(w.Context(), 1000, func(string) bool { return true }, func(entries []Entry) error {
			for _, e := range entries {
				if inText && e.Size == int64(len(word)) {
					want = append(want, "adas:"+e.Path+"[*"+word+"*]")
				} else if strings.Contains(e.Path, word) {
					want = append(want, "adas:"+e.Path)
				}
			}
			return nil
		})
		w.is(err, nil)
		w.finds(w.ada, word, strings.Join(want, " "))
	}
	for round := 1; round <= 300 && !t.Failed(); round++ {
		switch tree := w.tree(); random.IntN(9) { // many changes are refused
		case 0, 1, 2:
			w.write(file(), pick("fig", "pear", "apple"))
		case 3:
			_ = tree.Move(w.Context(), file(), file())
		case 4:
			_ = tree.Move(w.Context(), folder(), folder())
		case 5:
			_ = tree.Delete(w.Context(), pick(file(), folder()))
		case 6:
			_ = tree.Undelete(w.Context(), pick(file(), folder()), 0)
		case 7:
			w.passed += time.Duration(random.IntN(90)) * time.Minute
			fallthrough
		default:
			for range random.IntN(4) {
				w.is(second(indexers[random.IntN(2)].Step(w.Context())), nil)
			}
		}
		agree(pick("red", "reen", "lue"), false)
		if round%25 == 0 {
			w.index()
			agree(pick("fig", "pear", "apple"), true)
		}
	}
}
