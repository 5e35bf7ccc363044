package audit

import (
	"context"
	"slices"
	"strings"
)

// ReadOwn is Read for the person herself. It leaves out what the entries tell about others: where they were, and what
// they call the folders from which they shared something.
func (l *Log) ReadOwn(ctx context.Context, from, personID string, limit int) (Page, error) {
	page, err := l.Read(ctx, from, personID, limit)
	for i := range page.Entries {
		e := &page.Entries[i]
		isResetRequest := e.By.Person == "" && e.By.Name == "mail" // by her, or by somebody who posed as her
		if e.By.Person != personID && !isResetRequest {
			e.By.Address = ""
		}
		if e.Person == personID && slices.Contains(shareActions, e.Action) {
			_, e.Detail, _ = strings.Cut(e.Detail, ": ")
		}
	}
	return page, err
}
