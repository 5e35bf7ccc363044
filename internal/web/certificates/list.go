package certificates

import (
	"context"
	"time"
)

// Listed is what an operator may know of the certificate of a name.
type Listed struct {
	Name string
	// Ends is when it ends, and Renew when the next one is due; zero: there is none yet.
	Ends, Renew time.Time
	// Failure is why the last order brought none; nil: it did.
	Failure *OrderError
}

// List tells of all names that are served and for which a certificate was ordered.
func (m *Manager) List(ctx context.Context) (list []Listed, err error) {
	records, err := all(m.o.Catalog.View())
	for _, r := range records {
		if m.serves(ctx, r.Name) == nil {
			list = append(list, Listed{Name: r.Name, Ends: r.Ends, Renew: r.Renew, Failure: r.Failure})
		}
	}
	return list, err
}
