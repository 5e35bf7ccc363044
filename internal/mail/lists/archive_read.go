package lists

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"grange/internal/lib/phrase"
	"grange/internal/lib/spool"
	"grange/internal/lib/words"
	"grange/internal/mail/message"
	"grange/internal/store/db"
)

const (
	maxMonthThreads   = 5000
	maxThreadMessages = 1000
	maxPageMessages   = 1000
	// maxSearchScan is how many messages one call of Search looks at.
	maxSearchScan  = 5000
	maxSearchHits  = 50
	maxSearchWords = 10
	// maxIndexedText is how much text of a message is read for its words, and maxWordBytes what is kept of them.
	maxIndexedText = 128 << 10
	maxWordBytes   = 8 << 10
)

// Month is a UTC month of an archive.
type Month struct {
	Month    string // such as "2026-12"
	Messages int
}

// Months returns the months that have messages, the latest first.
func (s *Service) Months(ctx context.Context, c Caller, list string) (months []Month, err error) {
	l, err := s.openMessages(ctx, c, list, readsArchive)
	if err != nil {
		return nil, err
	}
	err = monthTable.ScanRows(ctx, l.items, db.Query{Reverse: true}, func(row db.Row[int]) error {
		months = append(months, Month{row.Key, *row.Value})
		return nil
	})
	return months, err
}

// Threads returns up to 5,000 threads of a month, the latest activity first.
func (s *Service) Threads(ctx context.Context, c Caller, list, month string) ([]*Thread, error) {
	l, err := s.openMessages(ctx, c, list, readsArchive)
	if err != nil {
		return nil, err
	}
	if _, err := time.Parse(monthLayout, month); err != nil {
		return nil, ErrNotFound
	}
	threads, _, err := values(ctx, monthThreadTable, l.items, db.Query{Prefix: month + "/", Limit: maxMonthThreads})
	slices.SortStableFunc(threads, func(a, b *Thread) int { return b.Last.Compare(a.Last) })
	return threads, err
}

// values returns the values of a page of rows, and the position of the next page.
func values[T any](ctx context.Context, t db.Table[T], from db.Source, q db.Query) (all []*T, next string, err error) {
	rows, next, err := t.Page(ctx, from, q)
	for _, row := range rows {
		all = append(all, row.Value)
	}
	return all, next, err
}

// ThreadMessages returns up to 1,000 messages of a thread, of all months, the oldest first.
func (s *Service) ThreadMessages(ctx context.Context, c Caller, list, thread string) ([]*ArchivedMessage, error) {
	l, err := s.openMessages(ctx, c, list, readsArchive)
	if err != nil || len(thread) != macLength {
		return nil, cmp.Or(err, ErrNotFound)
	}
	all, _, err := values(ctx, threadTable, l.items, db.Query{Prefix: thread + "/", Limit: maxThreadMessages})
	if len(all) == 0 {
		return nil, cmp.Or(err, ErrNotFound)
	}
	return all, nil
}

func (l *openList) archived(ctx context.Context, id string) (*ArchivedMessage, error) {
	if len(id) != macLength {
		return nil, ErrNotFound
	}
	m, err := find(ctx, messageTable, l.items, id)
	if m == nil {
		return nil, cmp.Or(err, ErrNotFound)
	}
	return m, nil
}

// OpenArchived returns a message of the archive with its content, which the caller closes.
func (s *Service) OpenArchived(ctx context.Context, c Caller, list, id string) (*ArchivedMessage, *spool.File, error) {
	l, err := s.openMessages(ctx, c, list, readsArchive)
	if err != nil {
		return nil, nil, err
	}
	m, err := l.archived(ctx, id)
	if err != nil {
		return nil, nil, err
	}
	content, err := l.readContent(ctx, m.Object)
	return m, content, err
}

// ArchivePage is a part of an archive. Next is the position from which it goes on; "": this is the end.
type ArchivePage struct {
	Messages []*ArchivedMessage
	Next     string
}

const maxPositionBytes = 64

// ArchivedMessages returns up to 1,000 messages behind a position, the oldest first. The first position is "".
func (s *Service) ArchivedMessages(ctx context.Context, c Caller, list, after string) (page ArchivePage, err error) {
	l, err := s.openMessages(ctx, c, list, readsArchive)
	if err != nil || len(after) > maxPositionBytes {
		return page, cmp.Or(err, ErrNotFound)
	}
	return l.scanArchive(ctx, db.Query{After: after, Limit: maxPageMessages}, maxPageMessages, nil)
}

// Search returns up to 50 messages behind a position, the latest first, that have each word of the query as the
// beginning of a word in their subject, author's name, text or attachment names. Case and accents do not matter. One
// call looks at 5,000 messages at most, so a page that has a Next may be short or empty.
func (s *Service) Search(ctx context.Context, c Caller, list, query, after string) (page ArchivePage, err error) {
	l, err := s.openMessages(ctx, c, list, readsArchive)
	if err != nil || len(after) > maxPositionBytes {
		return page, cmp.Or(err, ErrNotFound)
	}
	words := splitWords(clip(query, 500))
	if len(words) == 0 {
		return page, nil
	}
	if len(words) > maxSearchWords {
		return page, &phrase.Error{Phrase: phrase.New("list.too-many-words")}
	}
	for i := range words {
		words[i] = " " + words[i]
	}
	return l.scanArchive(ctx, db.Query{After: after, Reverse: true, Limit: maxSearchScan}, maxSearchHits, words)
}

// scanArchive returns the first messages of a query whose words contain all the texts.
func (l *openList) scanArchive(ctx context.Context, q db.Query, limit int, texts []string) (ArchivePage, error) {
	var page ArchivePage
	scanned := 0
	err := searchTable.ScanRows(ctx, l.items, q, func(row db.Row[searchEntry]) error {
		scanned++
		if !slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(row.Value.Words, text) }) {
			page.Messages = append(page.Messages, new(row.Value.ArchivedMessage))
		}
		if len(page.Messages) < limit && scanned < q.Limit {
			return nil
		}
		page.Next = row.Key
		return db.StopScan
	})
	if err != nil {
		return ArchivePage{}, fmt.Errorf("read archive: %w", err)
	}
	return page, nil
}

// splitWords returns the words of a text in lower case and without accents, as the search of mailboxes has them.
func splitWords(text string) (found []string) {
	for word := range words.Split(text) {
		found = append(found, string(word.Folded))
	}
	return found
}

// indexWords returns the distinct words of some texts and of a message's body, each after a space.
func indexWords(m *message.Message, texts ...string) (string, error) {
	root, err := message.Parse(m)
	if err != nil {
		return "", fmt.Errorf("parse message: %w", err)
	}
	bodies := message.Split(root)
	for _, p := range bodies.Attachments {
		texts = append(texts, clip(p.FileName(), 200))
	}
	budget := int64(maxIndexedText)
	for _, p := range bodies.Text {
		if p.Type != "text" || budget <= 0 {
			continue
		}
		text, err := p.PlainText(budget)
		if err != nil {
			return "", fmt.Errorf("read text: %w", err)
		}
		texts = append(texts, text)
		budget -= int64(len(text))
	}
	var kept strings.Builder
	seen := map[string]bool{}
	for _, word := range splitWords(strings.Join(texts, " ")) {
		if !seen[word] && kept.Len() < maxWordBytes {
			seen[word] = true
			kept.WriteString(" " + word)
		}
	}
	return kept.String(), nil
}
