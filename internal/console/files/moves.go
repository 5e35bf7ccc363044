package files

import (
	"cmp"
	"slices"
	"time"

	"grange/internal/console/shell/spaces"
	"grange/internal/files"
)

const (
	movesPath = "/moves"
	// moveWait is how long a form waits for a move, before it leads to the page that shows its progress.
	moveWait = 3 * time.Second
)

// moveCard is a move that is running or has failed.
type moveCard struct {
	files.MoveStatus
	Name, FolderName string
	// FolderURL is "" if the member has lost the destination.
	FolderURL string
	Causes    []failedItem
}

func showMoves(c *request) error {
	moves, err := c.app.Spaces.Files.Moves(c.Ctx, c.Person())
	if err != nil {
		return err
	}
	folders, err := c.app.Spaces.Files.TopFolders(c.Ctx, c.Person())
	if err != nil {
		return err
	}
	cards := make([]moveCard, len(moves))
	for i, move := range moves {
		card := moveCard{MoveStatus: move}
		card.Moved = min(move.Moved, cmp.Or(move.Total, move.Moved)) // a resumed move counts some files twice
		_, card.Name = files.Split(move.Path)
		_, card.FolderName = files.Split(move.Folder)
		if n := slices.IndexFunc(folders, func(top files.TopFolder) bool { return top.ID == move.Target }); n >= 0 {
			card.FolderName = cmp.Or(card.FolderName, folders[n].Name)
			card.FolderURL = (&spaces.Location{Base: "/files/" + move.Target}).URL("", move.Folder)
		}
		for _, f := range move.Failures {
			_, name := files.Split(f.Path)
			card.Causes = append(card.Causes, failedItem{name, c.explainFailure(f.Err)})
		}
		if !move.Ended {
			c.Writer.Header().Set("Refresh", "3")
		}
		cards[i] = card
	}
	return c.Show("moves", cards)
}

func endMove(c *request) error {
	if err := c.app.Spaces.Files.EndMove(c.Ctx, c.Person(), c.Field("move")); err != nil {
		return err
	}
	return c.Redirect(movesPath)
}

func retryMove(c *request) error {
	if err := c.app.Spaces.Files.RetryMove(c.Ctx, c.Person(), c.Field("move")); err != nil {
		return err
	}
	return c.Redirect(movesPath)
}
