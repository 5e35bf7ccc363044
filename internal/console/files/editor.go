package files

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"html/template"
	"io"
	"net/http"
	"strings"

	"grange/internal/console/shell"
	"grange/internal/console/shell/spaces"
	"grange/internal/files"
	"grange/internal/files/markdown"
	"grange/internal/files/textfile"
	"grange/internal/store"
	"grange/internal/store/access"
)

const (
	// maxEditorFormBytes has room for a text that is well past textfile.MaxBytes, so that it is refused with the cause
	// and shown again.
	maxEditorFormBytes = 8 * textfile.MaxBytes
	// mergeBytesPerLine is the memory that a line takes while texts are merged.
	mergeBytesPerLine = 64
	// renderParam asks the content origin for a text as it reads: Markdown rendered, anything else in UTF-8.
	renderParam = "render"
)

var errEditConflict = shell.FormError("editor.conflict")

func isText(path string) bool     { return shell.PreviewOf(path).Kind == "text" }
func isMarkdown(path string) bool { return extensionOf(path) == "md" }

func (c *request) readText(o *store.Object) (*textfile.Document, error) {
	if o.Size > textfile.MaxBytes {
		return nil, textfile.ErrTooLarge
	}
	if err := c.Budget.Take(4 * int(o.Size)); err != nil { // the bytes, and their decoded copies
		return nil, err
	}
	body, err := o.Open(c.Ctx, 0, o.Size)
	if err != nil {
		return nil, fmt.Errorf("open a text: %w", err)
	}
	defer body.Close()
	data, err := io.ReadAll(body)
	if err != nil {
		return nil, fmt.Errorf("read a text: %w", err)
	}
	return textfile.Decode(data)
}

// openText reads the present version of a file that the requester may edit.
func (c *request) openText(at *spaces.Location) (_ *textfile.Document, etag string, _ error) {
	if err := at.Tree.May(access.PutObject, at.Path); err != nil {
		return nil, "", err
	}
	if at.IsFolder() {
		return nil, "", textfile.ErrNotText
	}
	o, err := at.Tree.File(c.Ctx, at.Path, nil)
	if err != nil {
		return nil, "", err
	}
	defer o.Close()
	document, err := c.readText(o)
	return document, o.ETag, err
}

type editorPage struct {
	*spaces.Location
	Text     string
	ETag     string // of the version that Text is based on
	Markdown bool
	// Legacy says that the file was read as Windows-1252.
	Legacy bool
	// Conflict says that the file has changed. Theirs is its present text, nil if it is gone or no text, and TheirETag
	// its entity tag.
	Conflict  bool
	Theirs    *textfile.Document
	TheirETag string
}

// showEditor also shows a text again whose saving was refused, whatever has become of the file.
func showEditor(c *request, at *spaces.Location) error {
	document, etag, err := c.openText(at)
	p := editorPage{Location: at, ETag: etag, Markdown: isMarkdown(at.Path)}
	switch {
	case c.HTTP.Method == http.MethodPost:
		p.Text = textfile.Normalize(c.Field("text"))
		p.ETag = c.Field("etag")
		p.Conflict = errors.Is(err, files.ErrNotFound) || etag != "" && etag != p.ETag
		p.Theirs = document
		p.TheirETag = etag
	case err != nil:
		return err
	default:
		p.Text = document.Text
	}
	p.Legacy = document != nil && document.Encoding == textfile.Windows1252
	return c.Show("editor", p)
}

// saveText writes the text if the file is still the version that it is based on: "etag", or after a conflict the
// version that she has chosen to replace. Edits of others to other lines are merged.
func saveText(c *request, at *spaces.Location) error {
	if !c.HTTP.PostForm.Has("text") {
		return shell.ErrForm
	}
	text, etag, err := c.writeText(at)
	if errors.Is(err, errEditConflict) && c.WantsJSON() {
		return c.SendJSON(map[string]bool{"conflict": true}, nil)
	}
	if err != nil {
		return keepingText(err)
	}
	answer, message := map[string]string{"etag": etag}, c.Language.Say("done.saved")
	if text != textfile.Normalize(c.Field("text")) {
		message = c.Language.Say("editor.merged")
		answer["merged"], answer["message"] = text, message
	}
	if c.WantsJSON() {
		return c.SendJSON(answer, nil)
	}
	return c.RedirectWithToast(at.URL("", at.Path), shell.Toast{Text: message})
}

// mergeText combines her text with what was saved since she opened the version "etag", or is errEditConflict.
func (c *request) mergeText(at *spaces.Location, ours, theirs string) (string, error) {
	var base *textfile.Document
	o, err := at.Tree.OpenBase(c.Ctx, at.Path, c.Field("etag"))
	if err == nil {
		defer o.Close()
		base, err = c.readText(o)
	}
	if errors.Is(err, files.ErrNotFound) || errors.Is(err, files.ErrDenied) || errors.Is(err, textfile.ErrNotText) ||
		errors.Is(err, textfile.ErrTooLarge) || len(ours) > 3*textfile.MaxBytes {
		return "", errEditConflict
	}
	if err != nil {
		return "", err
	}
	if err := c.Budget.Take(mergeBytesPerLine * strings.Count(base.Text+ours+theirs, "\n")); err != nil {
		return "", err
	}
	merged, ok := textfile.Merge(base.Text, ours, theirs)
	if !ok {
		return "", errEditConflict
	}
	return merged, nil
}

// writeText returns the text that the file has now.
func (c *request) writeText(at *spaces.Location) (text, etag string, _ error) {
	document, etag, err := c.openText(at)
	text = textfile.Normalize(c.Field("text"))
	hasChanged := etag != "" && etag != cmp.Or(c.Field("replace"), c.Field("etag"))
	switch {
	case err == nil && document.Text == text && c.Field("utf8") == "":
	case errors.Is(err, files.ErrNotFound), hasChanged && (err != nil || c.Field("replace") != ""):
		err = errEditConflict
	case hasChanged:
		text, err = c.mergeText(at, text, document.Text)
	}
	if err != nil || document.Text == text && c.Field("utf8") == "" { // unchanged, or sent twice
		return text, etag, err
	}
	etag, err = c.storeText(at, document, text, etag)
	return text, etag, err
}

// storeText writes a text in the form of a document, if the file still has the entity tag.
func (c *request) storeText(at *spaces.Location, document *textfile.Document, text, etag string) (string, error) {
	if c.Field("utf8") != "" && document.Encoding == textfile.Windows1252 {
		document.Encoding = textfile.UTF8
		document.BOM = true // without which Excel reads a CSV file as Windows-1252
	}
	data, err := document.Encode(text)
	if err != nil {
		return "", err
	}
	was, err := at.Tree.Stat(c.Ctx, at.Path) // for its properties
	if err != nil {
		return "", err
	}
	saving := &files.Saving{
		Source: files.Source{Path: at.Path, Size: int64(len(data))}, Was: was,
		Condition: (&files.Info{ETag: etag}).Unchanged(),
	}
	etag, err = at.Tree.Save(c.Ctx, saving, bytes.NewReader(data))
	if errors.Is(files.AsChanged(err), files.ErrChanged) {
		return "", errEditConflict
	}
	return etag, err
}

// keepingText turns the errors that would get an error page into refusals, which show the editor with the text again.
func keepingText(err error) error {
	switch {
	case errors.Is(err, store.ErrQuota):
		return shell.FormError("files.quota")
	case errors.Is(err, store.ErrNoSpace):
		return shell.FormError("files.full")
	case errors.Is(err, files.ErrDenied):
		return shell.FormError("editor.denied")
	}
	return err
}

// saveTextAsCopy settles a conflict by saving the text beside the file, in UTF-8. If the file is gone, it takes its
// name.
func saveTextAsCopy(c *request, at *spaces.Location) error {
	if at.IsFolder() || !c.HTTP.PostForm.Has("text") {
		return shell.ErrForm
	}
	data, err := new(textfile.Document).Encode(c.Field("text"))
	if err != nil {
		return err
	}
	path, err := at.Tree.FreePath(c.Ctx, at.Path)
	if err == nil {
		err = at.Tree.CreateFile(c.Ctx, path, bytes.NewReader(data), int64(len(data)))
	}
	if err != nil {
		return keepingText(err)
	}
	return c.RedirectWithToast(at.URL("", path), shell.Toast{Text: c.Language.Say("editor.saved-as", at.NameOf(path))})
}

// createText makes an empty file, and opens it. A name without the extension of a text gets that of Markdown.
func createText(c *request, at *spaces.Location) error {
	path, err := c.newPath(at.Path, "name")
	if err != nil {
		return err
	}
	if !isText(path) {
		path += ".md"
	}
	if err := at.Tree.CreateFile(c.Ctx, path, strings.NewReader(""), 0); err != nil {
		return err
	}
	return c.Redirect(at.URL("/edit", path))
}

// markdownDocument renders a whole HTML document, for a sandboxed frame.
func (c *request) markdownDocument(name, text string) ([]byte, error) {
	body, err := markdown.Render(text)
	if err != nil && !errors.Is(err, markdown.ErrTooComplex) {
		return nil, err
	}
	p := struct {
		Name, Plain string
		Body        template.HTML
	}{Name: name, Body: template.HTML(body)} //nolint:gosec // package markdown leaves out raw HTML
	if err != nil {
		p.Plain = text
	}
	return c.RenderAlone("markdown-document", p)
}

// previewText renders what is being typed, for editor.js.
func previewText(c *request, at *spaces.Location) error {
	if len(c.Field("text")) > 2*textfile.MaxBytes {
		return textfile.ErrTooLarge
	}
	document, err := c.markdownDocument(at.Name(), textfile.Normalize(c.Field("text")))
	return c.SendJSON(map[string]string{"html": string(document)}, err)
}

// sendRenderedText answers renderParam at the content origin.
func (c *request) sendRenderedText(at *spaces.Location) error {
	o, err := at.Tree.File(c.Ctx, at.Path, nil)
	if err != nil {
		return err
	}
	defer o.Close()
	document, err := c.readText(o)
	if err != nil {
		return err
	}
	c.DescribeContent(at.Name(), shell.PreviewOf(at.Path))
	if !isMarkdown(at.Path) {
		return c.Send("text/plain; charset=utf-8", []byte(document.Text))
	}
	page, err := c.markdownDocument(at.Name(), document.Text)
	if err != nil {
		return err
	}
	c.Writer.Header().Set("Content-Security-Policy",
		"default-src 'none'; style-src "+c.BaseURL+"; sandbox allow-popups allow-popups-to-escape-sandbox")
	return c.Send("text/html; charset=utf-8", page)
}
