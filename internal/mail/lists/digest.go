package lists

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/mail"
	"slices"
	"strings"
	"time"

	"grange/internal/lib/phrase"
	"grange/internal/lib/timestamp"
	"grange/internal/mail/message"
	"grange/internal/mail/mta"
	"grange/internal/store/db"
)

// digestItem is a post that waits for the next digest.
type digestItem struct {
	Added   time.Time `json:"added"`
	Author  string    `json:"author,omitempty"`
	Subject string    `json:"subject,omitempty"`
	Size    int64     `json:"size"`
	Object  string    `json:"object"`
}

// digestIssue fixes what a digest contains before it is queued, so that each node would send the same one.
type digestIssue struct {
	ID    string    `json:"id"`
	Date  time.Time `json:"date"`
	Items []string  `json:"items"` // keys of digestTable
}

var (
	digestTable = db.Table[digestItem]{Prefix: "digest/"}  // by time, post id
	issueTable  = db.Table[digestIssue]{Prefix: "digest-"} // under issueKey, while it is being sent
)

const (
	issueKey = "issue"
	// A digest has at most so many posts and bytes, besides its first post. The rest goes into another digest.
	maxDigestPosts = 100
	maxDigestBytes = 5 << 20
	// maxIssuesPerRun bounds one call of sendDigests.
	maxIssuesPerRun = 10
)

// keepForDigest puts a post aside, once.
func (l *openList) keepForDigest(ctx context.Context, postID string, m *message.Message) (err error) {
	item := &digestItem{
		Added: l.now(), Author: clip(m.Header.Text("From"), 100), Subject: clip(m.Header.Text("Subject"), 200),
		Size: m.Size(),
	}
	item.Object, err = l.putContent(ctx, "digest", m)
	if err != nil {
		return err
	}
	return l.commit(ctx, func(tx *db.Txn) error {
		record, err := findOrZero(ctx, postTable, tx, postID)
		if err != nil || record.Digested {
			return err
		}
		record.Digested = true
		record.Received = item.Added
		postTable.Put(tx, postID, record)
		digestTable.Put(tx, fmt.Sprintf("%016x/%s", item.Added.UnixNano(), postID), item)
		return nil
	})
}

// periodStart is the last midnight UTC, or for weekly digests the last one before a Monday.
func (l *openList) periodStart() time.Time {
	start := l.now().Truncate(day)
	if l.Digest == DigestWeekly {
		start = start.AddDate(0, 0, -(int(start.Weekday())+6)%7)
	}
	return start
}

// sendDigests sends the posts of all periods that have ended. Several nodes may do so at once.
func (l *openList) sendDigests(ctx context.Context) error {
	for range maxIssuesPerRun {
		issue, err := l.nextIssue(ctx)
		if issue == nil || err != nil {
			return err
		}
		// It fails without harm if another node has finished the issue and deleted its contents.
		if err := l.sendIssue(ctx, issue); err != nil && !l.isSent(ctx, issue) {
			return fmt.Errorf("send digest: %w", err)
		}
	}
	return nil
}

func (l *openList) isSent(ctx context.Context, issue *digestIssue) bool {
	current, err := find(ctx, issueTable, l.items, issueKey)
	return err == nil && (current == nil || current.ID != issue.ID)
}

// nextIssue returns the digest that is being sent, or begins one; nil: none is due.
func (l *openList) nextIssue(ctx context.Context) (issue *digestIssue, err error) {
	err = l.commit(ctx, func(tx *db.Txn) (err error) {
		issue, err = find(ctx, issueTable, tx, issueKey)
		if issue != nil || err != nil {
			return err
		}
		next := &digestIssue{ID: randomID(keyLength), Date: l.now()}
		var size int64
		err = digestTable.ScanRows(ctx, tx, db.Query{Limit: maxDigestPosts}, func(row db.Row[digestItem]) error {
			size += row.Value.Size
			due := row.Value.Added.Before(l.periodStart()) || timestamp.InFuture(row.Value.Added, next.Date)
			if !due || size > maxDigestBytes && len(next.Items) > 0 {
				return db.StopScan
			}
			next.Items = append(next.Items, row.Key)
			return nil
		})
		if len(next.Items) > 0 {
			issue = next
			issueTable.Put(tx, issueKey, issue)
		}
		return err
	})
	return issue, err
}

func (l *openList) sendIssue(ctx context.Context, issue *digestIssue) error {
	var items []*digestItem
	for _, key := range issue.Items {
		item, err := find(ctx, digestTable, l.items, key)
		if item == nil { // another node has finished it
			return err
		}
		items = append(items, item)
	}
	file := l.s.o.Spool.Create()
	defer file.Close()
	if err := l.writeDigest(ctx, file, issue, items); err != nil {
		return err
	}
	content, err := message.Read(file)
	if err != nil {
		return err
	}
	err = l.s.o.MTA.Distribute(ctx,
		&mta.ListPosting{List: l.ID, Address: l.Address, Once: "digest " + issue.ID, Content: content, Digest: true})
	if err != nil {
		return err
	}
	err = l.commit(ctx, func(tx *db.Txn) error {
		current, err := find(ctx, issueTable, tx, issueKey)
		if current == nil || current.ID != issue.ID {
			return err
		}
		issueTable.Delete(tx, issueKey)
		for _, key := range issue.Items {
			digestTable.Delete(tx, key)
		}
		return nil
	})
	for _, item := range items {
		if err == nil {
			err = l.deleteContent(ctx, item.Object)
		}
	}
	return err
}

// writeDigest writes a table of contents and then the posts as a multipart/digest (RFC 2046, 5.1.5).
func (l *openList) writeDigest(ctx context.Context, w io.Writer, issue *digestIssue, items []*digestItem) error {
	title := l.say(phrase.New("list.digest-subject", l.Label(), items[len(items)-1].Added))
	lines := []string{title, ""}
	for i, item := range items {
		lines = append(lines, fmt.Sprintf("%d. %s (%s)", i+1, item.Subject, item.Author))
	}
	lines = slices.Concat(lines, []string{""}, l.help())
	if l.Footer != "" {
		lines = append(lines, "", "-- ", l.Footer)
	}
	_, domain, _ := strings.Cut(l.Address, "@")
	outer, inner := "=_"+randomID(macLength), "=_"+randomID(macLength)
	_, err := fmt.Fprintf(w, "%sFrom: %s\r\nTo: <%s>\r\nSubject: %s\r\nDate: %s\r\nMessage-ID: <%s@%s>\r\n"+
		"MIME-Version: 1.0\r\nContent-Type: multipart/mixed; boundary=%q\r\nContent-Transfer-Encoding: 8bit\r\n\r\n"+
		"--%[8]s\r\n%s\r\n--%[8]s\r\nContent-Type: multipart/digest; boundary=%[10]q\r\n"+
		"Content-Transfer-Encoding: 8bit\r\n",
		l.listFields(), &mail.Address{Name: l.Label(), Address: l.Address}, l.Address,
		encodeText(prefixSubject(l.SubjectPrefix, title)), issue.Date.Format(time.RFC1123Z), l.ID+issue.ID, domain,
		outer, quotedPrintablePart(map[string]string{}, strings.Join(lines, "\n")), inner)
	for _, item := range items {
		if err == nil {
			err = l.writeDigestPart(ctx, w, inner, item)
		}
	}
	_, errEnd := fmt.Fprintf(w, "\r\n--%s--\r\n\r\n--%s--\r\n", inner, outer)
	return cmp.Or(err, errEnd)
}

func (l *openList) writeDigestPart(ctx context.Context, w io.Writer, boundary string, item *digestItem) error {
	content, err := l.readContent(ctx, item.Object)
	if err != nil {
		return err
	}
	defer content.Close()
	_, errHead := fmt.Fprintf(w,
		"\r\n--%s\r\nContent-Type: message/rfc822\r\nContent-Transfer-Encoding: 8bit\r\n\r\n", boundary)
	_, err = io.Copy(w, message.Reader(content))
	return errors.Join(errHead, err)
}
