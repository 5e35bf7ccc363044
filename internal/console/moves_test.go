package console

import (
	"context"
	"regexp"
	"sync"
	"testing"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/files"
)

func TestMoveThatGoesOnShowsItsProgressAndItsFailure(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	bob, all := w.bobWithFiles("<b>/1", "<b>/2"), w.options.Files
	w.must(all.Create(t.Context(), w.bob, w.bob.Account, "full"))
	full, err := all.Open(t.Context(), w.bob, "full", files.Request{})
	w.must(err)
	defer full.Close()
	w.must(w.parts.Catalog.SetLimits(t.Context(), full.Bucket.ID, catalog.Limits{Bytes: 1}))
	_, err = w.bobsTree().TransferBatch(t.Context(), files.Batch{
		Paths: []string{"<b>/"}, Into: full, Move: true, Wait: time.Nanosecond,
	})
	w.must(err)
	bob.want("the start page", bob.get("/files"), 200, "/files", "1 move has not finished")
	bob.want("the progress", bob.get("/moves"), 200, "/moves", "0 of 3 moved")

	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { all.RunMoves(ctx, func() bool { return true }) })
	defer running.Wait()
	defer stop()
	page := bob.get("/moves")
	for deadline := time.Now().Add(time.Minute); page.header.Get("Refresh") != "" && time.Now().Before(deadline); {
		page = bob.get("/moves")
	}
	bob.want("the cause", page, 200, "/moves", "Storage is full")
	move := regexp.MustCompile(`name="move" value="([^"]+)"`).FindStringSubmatch(page.text)[1]
	bob.want("dismissed", bob.post("/moves?do=end", "move", move), 200, "/moves", "All moves have finished")
	bob.wantRows("/files/bobs?path=%3Cb%3E/", "<b>/1 <b>/2")
}
