package files

import (
	"errors"
	"log/slog"
	"net/url"
	"slices"
	"strconv"

	"grange/internal/console/shell"
	"grange/internal/console/shell/spaces"
	"grange/internal/files"
)

const (
	// maxSelectionBytes bounds a form with a page of selected paths, each as long as a key and percent-encoded.
	maxSelectionBytes = 1 << 20
	// maxListedItems is how many clashes or failures a page names.
	maxListedItems = 50
	// maxUndoBytes is how many bytes of paths an Undo button carries. With more it names their folder.
	maxUndoBytes = 2000
)

// selection returns the paths that a form has ticked as "chosen". With "all" they are those on all pages of the folder.
func (c *request) selection(at *spaces.Location) ([]string, error) {
	paths := c.HTTP.PostForm["chosen"]
	if c.Field("all") != "" && at.IsFolder() {
		listing, err := c.listFolder(at, files.SortOrder{})
		if err != nil {
			return nil, err
		}
		paths = make([]string, len(listing.Entries))
		for i, e := range listing.Entries {
			paths[i] = e.Path
		}
	}
	if len(paths) == 0 {
		return nil, shell.FormError("folder.choose")
	}
	return paths, nil
}

// afterSelection is the page that follows a move or deletion: the same one, or its folder if it was about the item.
func (c *request) afterSelection(at *spaces.Location, paths []string) string {
	if slices.Contains(paths, at.Path) {
		return at.URL("", at.FolderOf(at.Path))
	}
	return at.URL("", at.Path, c.position()...)
}

func downloadSelection(c *request, at *spaces.Location) error {
	paths := c.HTTP.PostForm["chosen"]
	key := ""
	switch {
	case c.Field("all") != "":
	case len(paths) == 0:
		return shell.FormError("folder.choose")
	case len(paths) == 1:
		at.Path = paths[0]
	default:
		var err error
		if key, err = files.SelectionKey(paths); err != nil {
			return err
		}
	}
	to, err := c.contentURL(at, key, shell.Attachment)
	if err != nil {
		return err
	}
	return c.Redirect(to)
}

// questionPage asks before a form is carried out, and sends its fields again.
type questionPage struct {
	Action, Back string
	Fields       url.Values
	Names        []string
	More         int // names that are not listed
	Folder       string
	Replaceable  bool
}

func (c *request) newQuestion(at *spaces.Location, paths []string) questionPage {
	p := questionPage{
		Action: c.HTTP.URL.RequestURI(), Back: at.URL("", at.Path, c.position()...), Fields: c.postedFields("clash"),
		More: max(0, len(paths)-maxListedItems),
	}
	for _, path := range paths[:len(paths)-p.More] {
		p.Names = append(p.Names, at.NameOf(path))
	}
	return p
}

// transferSelection moves or copies to the folder that the picker has chosen.
func transferSelection(move bool) func(*request, *spaces.Location) error {
	return func(c *request, at *spaces.Location) error {
		paths, err := c.selection(at)
		if err != nil {
			return err
		}
		return c.app.Spaces.With(c.Request, c.Field("space"), func(to *spaces.Location) error {
			to.Path = c.Field("folder")
			result, err := at.Tree.TransferBatch(c.Ctx, files.Batch{
				Paths: paths, Into: to.Tree, Folder: to.Path, Move: move, Clash: files.ClashPolicy(c.Field("clash")),
				Wait: moveWait,
			})
			if err != nil {
				return err
			}
			if len(result.Clashes) > 0 {
				p := c.newQuestion(at, result.Clashes)
				p.Folder = to.Name()
				p.Replaceable = result.Replaceable
				return c.Show("name-clash", p)
			}
			if result.IsUnfinished && len(result.Failures) == 0 {
				return c.Redirect(movesPath)
			}
			if result.IsUnfinished {
				return c.finishBatch(at, &files.BatchResult{Failures: result.Failures}, movesPath, shell.Toast{})
			}
			text := c.Language.Say("selection.copied", result.Done, to.Name())
			next := at.URL("", at.Path, c.position()...)
			if move {
				text = c.Language.Say("selection.moved", result.Done, to.Name())
				next = c.afterSelection(at, paths)
			}
			if result.Skipped > 0 {
				text += " " + c.Language.Say("selection.skipped", result.Skipped)
			}
			return c.finishBatch(at, result, next, shell.Toast{Text: text})
		})
	}
}

// deleteChosen asks no question where there is a trash. Without one it takes the name of the top-level folder.
func deleteChosen(c *request, at *spaces.Location) error {
	paths, err := c.selection(at)
	if err != nil {
		return err
	}
	rights, err := c.rightsAt(at)
	switch {
	case err != nil:
		return err
	case !rights.Writable:
		return files.ErrDenied
	case rights.HasTrash:
	case !c.HTTP.PostForm.Has("confirm"):
		p := c.newQuestion(at, paths)
		p.Folder = at.Top
		return c.Show("delete-for-good", p)
	default:
		if err := c.ConfirmName("confirm", at.Top); err != nil {
			return err
		}
	}
	result, deletion, err := at.Tree.DeleteBatch(c.Ctx, paths)
	if err != nil {
		return err
	}
	toast := shell.Toast{Text: c.Language.Say("selection.trashed", result.Done)}
	if !rights.HasTrash {
		toast.Text = c.Language.Say("selection.deleted", result.Done)
	}
	if rights.Restores && deletion.To != 0 {
		toast.UndoAction = at.URL("", at.Path, append(c.position(), "do", "undo")...)
		toast.UndoFields = undoFields(at, paths, deletion)
	}
	return c.finishBatch(at, result, c.afterSelection(at, paths), toast)
}

func undoFields(at *spaces.Location, paths []string, d files.Deletion) url.Values {
	bytes := 0
	for _, path := range paths {
		bytes += len(path)
	}
	if bytes > maxUndoBytes {
		paths = []string{at.Path}
	}
	return url.Values{"chosen": paths, "from": {strconv.FormatUint(d.From, 10)}, "to": {strconv.FormatUint(d.To, 10)}}
}

func undoDeletion(c *request, at *spaces.Location) error {
	from, fromErr := strconv.ParseUint(c.Field("from"), 10, 64)
	to, toErr := strconv.ParseUint(c.Field("to"), 10, 64)
	if fromErr != nil || toErr != nil {
		return shell.ErrForm
	}
	err := at.Tree.UndoDeletion(c.Ctx, c.HTTP.PostForm["chosen"], files.Deletion{From: from, To: to})
	if errors.Is(err, files.ErrNotFound) {
		return shell.FormError("selection.nothing-to-undo")
	}
	if err != nil {
		return err
	}
	return c.RedirectWithToast(at.URL("", at.Path, c.position()...), shell.Toast{Text: c.Language.Say("done.restored")})
}

type failedItem struct{ Name, Cause string }

// finishBatch goes on to the next page with a toast, or shows which items failed, and why.
func (c *request) finishBatch(at *spaces.Location, result *files.BatchResult, next string, toast shell.Toast) error {
	if len(result.Failures) == 0 {
		return c.RedirectWithToast(next, toast)
	}
	p := struct {
		Done, Back   string
		Failed, More int
		Items        []failedItem
	}{Back: next, Failed: len(result.Failures), More: max(0, len(result.Failures)-maxListedItems)}
	if result.Done > 0 {
		p.Done = toast.Text
	}
	for _, f := range result.Failures[:p.Failed-p.More] {
		p.Items = append(p.Items, failedItem{at.NameOf(f.Path), c.explainFailure(f.Err)})
	}
	return c.Show("selection-failed", p)
}

func (c *request) explainFailure(err error) string {
	if errors.Is(err, files.ErrNotFound) || errors.Is(err, files.ErrNoFolder) {
		return c.Language.Say("selection.gone")
	}
	_, text, known := c.Explain(err)
	if !known && c.Ctx.Err() == nil {
		c.Logger.LogAttrs(c.Ctx, slog.LevelError, "file operation failed", slog.String("request_id", c.ID),
			slog.Any("error", files.WithoutNames(err)))
	}
	return text
}
