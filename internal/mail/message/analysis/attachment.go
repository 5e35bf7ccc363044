package analysis

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"time"

	"golang.org/x/sync/semaphore"

	"grange/internal/lib/document"
	"grange/internal/mail/message"
)

const (
	// maxAttachmentBytes bounds an attachment whose text is read. It is decoded into memory: private mail touches no disk.
	maxAttachmentBytes = 12 << 20
	// maxAttachmentText is how much text of one attachment counts, and maxAttachmentsText of all in a message.
	maxAttachmentText  = 256 << 10
	maxAttachmentsText = 2 * maxAttachmentText
	// maxAttachmentsTime bounds the reading of one message's attachments.
	maxAttachmentsTime = 20 * time.Second
)

// extractions bounds the memory of all calls of WalkAttachments.
var extractions = semaphore.NewWeighted(2)

// isDocument leaves out the parts that Walk reads.
func isDocument(p *message.Part) bool {
	return p.Type != "text" && p.Type != "message" && !p.IsMultipart() && document.HasText(p.FileName())
}

// WalkAttachments yields the text of the PDF files and office documents in a message, until yield returns false. An
// attachment that is damaged or beyond the limits has none. Errors come from reading and from ctx only.
func WalkAttachments(ctx context.Context, root *message.Part, yield func(Passage) bool) error {
	var documents []*message.Part
	for p := range root.All() {
		if isDocument(p) && p.Body().Size() <= 3*maxAttachmentBytes/2 {
			documents = append(documents, p)
		}
	}
	if len(documents) == 0 {
		return nil
	}
	if err := extractions.Acquire(ctx, 1); err != nil {
		return err
	}
	defer extractions.Release(1)
	limited, cancel := context.WithTimeout(ctx, maxAttachmentsTime)
	defer cancel()
	for i, left := 0, maxAttachmentsText; i < len(documents) && left > 0 && limited.Err() == nil; i++ {
		p := documents[i]
		data := bytes.NewBuffer(make([]byte, 0, min(p.Body().Size(), maxAttachmentBytes)+2*bytes.MinRead))
		size, err := data.ReadFrom(io.LimitReader(p.Decoded(), maxAttachmentBytes+1))
		if err != nil {
			return fmt.Errorf("read a %s attachment: %w", p.MediaType(), err)
		}
		if size > maxAttachmentBytes {
			continue
		}
		text, _ := document.Text(limited, p.FileName(), bytes.NewReader(data.Bytes()), size, min(left, maxAttachmentText))
		left -= len(text)
		if !yield(Passage{Field: AttachmentText, Text: text}) {
			break
		}
	}
	return ctx.Err()
}
