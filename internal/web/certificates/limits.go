package certificates

import (
	"fmt"
	"strings"
	"time"

	"golang.org/x/net/publicsuffix"

	"grange/internal/lib/timestamp"
)

// The limits of the cluster, each below that of Let's Encrypt (https://letsencrypt.org/docs/rate-limits/): 300 orders
// of an account in 3 hours, 50 certificates of a registered domain and 5 for the same name in a week, 5 failed
// validations of a name in an hour. Several nodes that order at the same moment may exceed ours by some.
const (
	week         = 7 * 24 * time.Hour
	ordersWithin = 3 * time.Hour
	// ordersMax bounds the orders for names without a certificate. Renewals may go on up to renewalsMax.
	ordersMax   = 200
	renewalsMax = 270
	// domainMax bounds the names of one registered domain that get their first certificate in a week. Renewals do not
	// count: the authority knows them as such.
	domainMax = 45
	// sameMax bounds the certificates of one name in a week.
	sameMax = 4
	// triesMax bounds the orders of one name in an hour, of which each may fail one validation.
	triesMax = 4
	// namesMax bounds the certificates that the catalog keeps.
	namesMax = 20_000
)

// registered is the domain that somebody registered and that a name belongs to: example.co.uk for www.example.co.uk.
func registered(name string) string {
	name = strings.TrimPrefix(name, "*.")
	if domain, err := publicsuffix.EffectiveTLDPlusOne(name); err == nil {
		return domain
	}
	return name
}

// isRecent reports that t lies within span before now.
func isRecent(t, now time.Time, span time.Duration) bool {
	return now.Sub(t) <= span && !timestamp.InFuture(t, now)
}

func within(times []time.Time, now time.Time, span time.Duration) (n int) {
	for _, t := range times {
		if isRecent(t, now, span) {
			n++
		}
	}
	return n
}

// allowed says why a certificate may not be ordered now, as far as limits go; nil: it may.
func allowed(r *record, records []*record, now time.Time) *OrderError {
	orders, news := 0, 0
	for _, other := range records {
		orders += within(other.Ordered, now, ordersWithin)
		if !other.First.IsZero() && isRecent(other.First, now, week) && registered(other.Name) == registered(r.Name) {
			news++
		}
	}
	renews := len(r.Chain) > 0
	switch {
	case within(r.Ordered, now, time.Hour) >= triesMax:
		return &OrderError{Why: fmt.Sprintf("it was tried %d times within an hour", triesMax)}
	case len(r.Issued) >= sameMax:
		return &OrderError{Why: fmt.Sprintf("it got %d certificates within a week", sameMax)}
	case !renews && news >= domainMax:
		return &OrderError{Why: fmt.Sprintf("%d other names of %s got their first certificate this week, and the authority "+
			"gives few more", news, registered(r.Name))}
	case !renews && orders >= ordersMax, orders >= renewalsMax:
		return &OrderError{Why: fmt.Sprintf("%d certificates were ordered within three hours", orders)}
	case r.revision == 0 && len(records) >= namesMax:
		return &OrderError{
			Why:    fmt.Sprintf("the cluster keeps the certificates of %d names, and not more", namesMax),
			Remedy: "Take names that nobody needs any more out of their sites.",
		}
	}
	return nil
}
