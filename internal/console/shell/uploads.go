package shell

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"mime"
	"mime/multipart"
	"net/http"
	"net/url"

	"grange/internal/netx/content"
)

// maxDrainBytes is how much is read of a body that is not needed, in bytes. Browsers take no answer while they send.
const maxDrainBytes = 8 << 20

// UploadReader reads a request body or a part of one, and wraps its errors in ErrBody.
type UploadReader struct{ io.Reader }

// Read implements io.Reader.
func (in UploadReader) Read(p []byte) (int, error) {
	n, err := in.Reader.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		err = fmt.Errorf("%w: %w", ErrBody, err)
	}
	return n, err
}

// ReceiveBody passes the request body of a streaming route to store, with an idle timeout. It then discards a bounded
// rest, since browsers read no response while they send.
func (c *Request) ReceiveBody(store func(body io.Reader) error) error {
	in := content.NewIncoming(http.NewResponseController(c.Writer), formIdle)
	body := UploadReader{in.From(c.HTTP.Body)}
	err := store(body)
	if !errors.Is(err, ErrBody) {
		_, _ = io.CopyN(io.Discard, body, maxDrainBytes)
	}
	return err
}

// ReceiveParts is ReceiveBody for multipart/form-data. Another media type is ErrForm.
func (c *Request) ReceiveParts(store func(*multipart.Reader) error) error {
	_, params, err := mime.ParseMediaType(c.HTTP.Header.Get("Content-Type"))
	if err != nil || params["boundary"] == "" {
		return ErrForm
	}
	return c.ReceiveBody(func(body io.Reader) error { return store(multipart.NewReader(body, params["boundary"])) })
}

// ReceiveForm reads a multipart form on a streaming route, for Field. If a file was chosen, take gets it; only the
// fields before the file are known then. A second file is ErrForm.
func (c *Request) ReceiveForm(take func(name string, file io.Reader) error) error {
	return c.ReceiveLongForm(MaxFormBytes, take)
}

// ReceiveLongForm is ReceiveForm with a limit of room bytes for all fields.
func (c *Request) ReceiveLongForm(room int64, take func(name string, file io.Reader) error) error {
	const fieldsMax = 1000
	c.HTTP.PostForm = url.Values{}
	return c.ReceiveParts(func(form *multipart.Reader) error {
		taken := false
		for range fieldsMax {
			part, err := form.NextPart()
			switch {
			case err == io.EOF: // a wrapped one is a form that broke off
				return nil
			case err != nil || part.FileName() != "" && taken:
				return ErrForm
			case part.FileName() != "":
				if err := take(part.FileName(), part); err != nil {
					return err
				}
				taken = true
			default:
				value, err := io.ReadAll(io.LimitReader(part, room))
				if room -= int64(len(value) + len(part.FormName())); err != nil || room <= 0 {
					return cmp.Or(err, ErrForm)
				}
				c.HTTP.PostForm.Add(part.FormName(), string(value))
			}
		}
		return ErrForm
	})
}

// ReceiveFile reads the file of a multipart form into memory, within the budget. Of a file with more than most bytes,
// use gets most+1, so that it can refuse it.
func (c *Request) ReceiveFile(most int64, use func(data []byte) error) error {
	var data []byte
	err := c.ReceiveForm(func(_ string, file io.Reader) (err error) {
		data, err = io.ReadAll(c.Budget.Reader(io.LimitReader(file, most+1)))
		return err
	})
	if err != nil {
		return err
	}
	return use(data)
}
