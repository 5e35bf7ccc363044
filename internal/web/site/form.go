package site

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime/multipart"
	"strconv"

	"grange/internal/lib/panics"
)

// A deploy travels as a form (multipart/form-data): its first part is the Plan as JSON, the others are the contents of
// its files, in its order.

// planMax bounds what a deploy says of its files, in bytes.
const planMax = 32 << 20

// ReadForm reads the plan of a deploy. next gives the contents, as Sites.Deploy wants them.
func ReadForm(form *multipart.Reader) (p *Plan, next func() (io.Reader, error), err error) {
	first, err := form.NextPart()
	if err != nil {
		return nil, nil, refuse("the form has no plan: %v", err)
	}
	p = new(Plan)
	if err := json.NewDecoder(io.LimitReader(first, planMax)).Decode(p); err != nil {
		return nil, nil, refuse("the first part is no plan: %v", err)
	}
	return p, func() (io.Reader, error) {
		part, err := form.NextPart()
		if errors.Is(err, io.EOF) {
			return nil, refuse("the form has fewer files than its plan")
		}
		return part, err
	}, nil
}

// FileError is a file that could not be read where it was to be sent.
type FileError struct{ Err error }

// Error is the cause.
func (e *FileError) Error() string { return e.Err.Error() }

// Unwrap is the cause.
func (e *FileError) Unwrap() error { return e.Err }

// Form gives the form of a deploy, as it is read, and its Content-Type. open gives the content of the n-th file.
func Form(p *Plan, open func(n int) (io.ReadCloser, error)) (form io.ReadCloser, contentType string) {
	r, w := io.Pipe()
	m := multipart.NewWriter(w)
	go func() { // the reader gets the error
		_ = w.CloseWithError(panics.Do("site deploy", func() error { return writeForm(m, p, open) }))
	}()
	return r, m.FormDataContentType()
}

func writeForm(form *multipart.Writer, p *Plan, open func(int) (io.ReadCloser, error)) error {
	first, err := form.CreateFormField("plan")
	if err == nil {
		err = json.NewEncoder(first).Encode(p)
	}
	for i := 0; err == nil && i < len(p.Files); i++ {
		err = writeFile(form, i, open)
	}
	return errors.Join(err, form.Close())
}

func writeFile(form *multipart.Writer, n int, open func(int) (io.ReadCloser, error)) error {
	part, err := form.CreateFormFile("file", strconv.Itoa(n))
	if err != nil {
		return err
	}
	f, err := open(n)
	if err != nil {
		return &FileError{err}
	}
	defer func() { _ = f.Close() }()
	if _, err = io.Copy(part, f); err != nil {
		return fmt.Errorf("send file %d: %w", n, err)
	}
	return nil
}
