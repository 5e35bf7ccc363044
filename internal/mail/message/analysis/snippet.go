package analysis

import (
	"context"

	"grange/internal/lib/words"
	"grange/internal/mail/message"
)

// Snippet is an extract of a message with the matches marked.
type Snippet = words.Snippet

// TextSnippet returns about 255 bytes of text, from at most lead bytes before the first match of a wanted term.
func TextSnippet(text string, field Fields, terms []Term, lead int) Snippet {
	return words.NewSnippet(text, firstMatches(text, field, terms, words.MaxSnippetBytes), lead)
}

// maxSnippetScanBytes is how much text of one message is searched for a snippet.
const maxSnippetScanBytes = 1 << 20

// bodyLead is how many bytes may stand before the first match in a body or an attachment.
const bodyLead = 30

// BodySnippet returns the surroundings of the first match in the first megabyte of a message's text, or in the name of
// an attachment.
func BodySnippet(root *message.Part, terms []Term) (Snippet, error) {
	var s Snippet
	scanned := 0
	err := Walk(root, func(p Passage) bool {
		if p.Field&HeaderFields == 0 {
			s = TextSnippet(p.Text, p.Field, terms, bodyLead)
			scanned += len(p.Text)
		}
		return s == nil && scanned < maxSnippetScanBytes
	})
	return s, err
}

// AttachmentSnippet returns the surroundings of the first match in the text of a message's attached documents.
func AttachmentSnippet(ctx context.Context, root *message.Part, terms []Term) (s Snippet, err error) {
	err = WalkAttachments(ctx, root, func(p Passage) bool {
		s = TextSnippet(p.Text, p.Field, terms, bodyLead)
		return s == nil
	})
	return s, err
}
