package adminclient

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"grange/internal/admin"
	"grange/internal/mail/mailbox"
	"grange/internal/mail/message"
)

// ErrMailboxSealed reports a mailbox that neither escrow nor the recovery key opens.
var ErrMailboxSealed = errors.New("admin: the mailbox is sealed to its owner")

// ImportMailMessages uploads a batch with the Content of its messages.
func (c *Client) ImportMailMessages(
	ctx context.Context, batch admin.MailImportBatch,
) (result mailbox.ImportResult, err error) {
	header, err := json.Marshal(batch)
	if err != nil {
		return result, fmt.Errorf("encode the request: %w", err)
	}
	parts := []io.Reader{bytes.NewReader(append(header, '\n'))}
	size := int64(len(header) + 1)
	for _, m := range batch.Messages {
		parts = append(parts, message.Reader(m.Content))
		size += m.Size
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout+time.Duration(size>>17)*time.Second) // for 1 Mbit/s
	defer cancel()
	op := admin.OpImportMailMessages
	req, err := http.NewRequestWithContext(ctx, op.Method, c.base+op.Path, io.MultiReader(parts...))
	if err != nil {
		return result, err
	}
	req.ContentLength = size
	req.Header.Set("Content-Type", "application/octet-stream")
	resp, err := c.stream(req)
	if err != nil {
		return result, err
	}
	defer func() { _ = resp.Body.Close() }()
	if err := c.decode(resp.Body, &result); err != nil {
		return result, fmt.Errorf("%w: %w", ErrUnreachable, err)
	}
	return result, nil
}

// ExportMailbox calls visit for each folder and each message of a mailbox. content is that of the line's message. A
// stream that breaks off is ErrUnreachable.
func (c *Client) ExportMailbox(
	ctx context.Context, in admin.MailExport, visit func(line admin.MailExportLine, content io.Reader) error,
) error {
	req, err := newRequest(ctx, c, admin.OpExportMailbox, in, nil)
	if err != nil {
		return err
	}
	resp, err := c.stream(req)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }()
	body := bufio.NewReaderSize(resp.Body, 64<<10) // holds the longest line
	for {
		var line admin.MailExportLine
		raw, err := body.ReadSlice('\n')
		if err != nil {
			return fmt.Errorf("%w: the export broke off: %w", ErrUnreachable, err)
		}
		if err := json.Unmarshal(raw, &line); err != nil {
			return fmt.Errorf("read the answer of %s: %w", c.base, err)
		}
		content := &messageReader{from: body}
		switch {
		case line.End:
			return nil
		case line.Sealed:
			return ErrMailboxSealed
		case line.Error != nil:
			return line.Error
		case line.Message != nil && !line.Message.Locked:
			content.left = line.Message.Size
		}
		if err := visit(line, content); err != nil {
			return err
		}
		if _, err := io.Copy(io.Discard, content); err != nil {
			return err
		}
	}
}

// messageReader reads so many bytes of a stream, and fails if the stream ends before.
type messageReader struct {
	from io.Reader
	left int64
}

// Read implements io.Reader.
func (m *messageReader) Read(p []byte) (int, error) {
	if m.left == 0 {
		return 0, io.EOF
	}
	n, err := m.from.Read(p[:min(int64(len(p)), m.left)])
	m.left -= int64(n)
	if err != nil && m.left > 0 {
		return n, fmt.Errorf("%w: the export broke off: %s", ErrUnreachable, err.Error())
	}
	return n, nil
}
