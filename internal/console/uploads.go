package console

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime"
	"mime/multipart"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"grange/internal/files"
	"grange/internal/lib/id"
	"grange/internal/netx/content"
)

// assets/upload.js asks which files are stored already ("has"), and sends the others: small ones whole ("put"), large
// ones in parts ("begin", "part", "complete"). Every step can be repeated, at any node, and the browser keeps nothing.
// So an upload goes on after a lost connection, and after a restart when the same files are chosen again.

// errBody reports a body that did not come to its end.
var errBody = errors.New("console: the body broke off")

// drainMax is how much is read of a body that is not needed, in bytes. Browsers take no answer while they send.
const drainMax = 8 << 20

// incoming is the body of a transfer, whose errors are the client's.
type incoming struct{ io.Reader }

// Read implements io.Reader.
func (in incoming) Read(p []byte) (int, error) {
	n, err := in.Reader.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		err = fmt.Errorf("%w: %w", errBody, err)
	}
	return n, err
}

// receive gives the body of a transfer to who stores it.
func (c *call) receive(store func(body io.Reader) error) error {
	in := content.NewIncoming(http.NewResponseController(c.w), formIdle)
	body := incoming{in.From(c.r.Body)}
	err := store(body)
	if !errors.Is(err, errBody) {
		_, _ = io.CopyN(io.Discard, body, drainMax)
	}
	return err
}

// receiveParts is receive for multipart/form-data.
func (c *call) receiveParts(store func(*multipart.Reader) error) error {
	_, params, err := mime.ParseMediaType(c.r.Header.Get("Content-Type"))
	if err != nil || params["boundary"] == "" {
		return errForm
	}
	return c.receive(func(body io.Reader) error { return store(multipart.NewReader(body, params["boundary"])) })
}

// fromScript tells whether a module of ours asks, which takes JSON.
func (c *call) fromScript() bool { return c.r.Header.Get("Accept") == "application/json" }

// reply answers a module, unless there is an error.
func (c *call) reply(answer any, err error) error {
	if err != nil {
		return err
	}
	raw, err := json.Marshal(answer)
	if err != nil {
		return err
	}
	return c.send("application/json", raw)
}

// sources reads what a module says of files in the folder: "file", "size" and "modified" (milliseconds) for each.
func (l *location) sources(said url.Values) ([]files.Source, error) {
	all := make([]files.Source, len(said["file"]))
	if len(all) == 0 || len(said["size"]) != len(all) || len(said["modified"]) != len(all) {
		return nil, errForm
	}
	for i, name := range said["file"] {
		size, ok := content.ParseDigits(said["size"][i])
		modified, err := strconv.ParseInt(said["modified"][i], 10, 64)
		if err != nil || !ok {
			return nil, errForm
		}
		all[i] = files.Source{Path: l.Path + name, Size: size, Modified: time.UnixMilli(modified)}
	}
	return all, nil
}

func tellStored(c *call, at *location) error {
	all, err := at.sources(c.r.PostForm)
	if err != nil {
		return err
	}
	return c.reply(at.tree.Has(c.ctx, all))
}

func receiveFile(c *call, at *location) error {
	all, err := at.sources(c.r.URL.Query())
	if err != nil {
		return err
	}
	return c.reply(true, c.receive(func(body io.Reader) error { return at.tree.Put(c.ctx, all[0], body) }))
}

func beginUpload(c *call, at *location) error {
	all, err := at.sources(c.r.URL.Query())
	if err != nil {
		return err
	}
	u, err := at.tree.Begin(c.ctx, all[0])
	return c.reply(map[string]any{"upload": u.ID.String(), "partSize": u.PartSize, "stored": u.Stored}, err)
}

func receivePart(c *call, at *location) error {
	u, err := id.ParseUpload(c.param("upload"))
	number, wrong := strconv.Atoi(c.param("part"))
	if err != nil || wrong != nil {
		return errForm
	}
	return c.reply(true, c.receive(func(body io.Reader) error {
		return at.tree.PutPart(c.ctx, at.Path+c.param("file"), u, number, body, c.r.ContentLength)
	}))
}

func completeUpload(c *call, at *location) error {
	all, err := at.sources(c.r.URL.Query())
	u, wrong := id.ParseUpload(c.param("upload"))
	if err != nil || wrong != nil {
		return errForm
	}
	return c.reply(true, at.tree.Complete(c.ctx, all[0], u))
}

// receiveForm takes the files of a browser that runs no scripts.
func receiveForm(c *call, at *location) error {
	err := c.receiveParts(func(form *multipart.Reader) error {
		for {
			part, err := form.NextPart()
			if err == io.EOF { // one that is wrapped says that the form broke off
				return nil
			}
			if err != nil {
				return errForm
			}
			if part.FileName() == "" {
				continue
			}
			if err := at.tree.Put(c.ctx, files.Source{Path: at.Path + part.FileName(), Size: -1}, incoming{part}); err != nil {
				return err
			}
		}
	})
	if err != nil {
		return err
	}
	return c.done("sent", at.URL("", at.Path))
}
