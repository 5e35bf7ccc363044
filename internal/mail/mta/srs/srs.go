// Package srs rewrites the sender of forwarded mail, so that it passes SPF at the next server and bounces still find
// their way back (the Sender Rewriting Scheme). The local part has the usual form,
//
//	SRS0=hash=day=domain=local
//
// in which the hash keeps strangers from making such addresses, and the day lets them expire.
package srs

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base32"
	"strings"
	"time"
)

// validDays is how long a bounce is passed back.
const validDays = 21

// Key is a secret of the forwarder.
type Key []byte

// Rewrite gives the local part that stands for the sender local@domain.
func (k Key) Rewrite(local, domain string, now time.Time) string {
	const digits = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567"
	day := now.Unix() / 86400
	rest := string([]byte{digits[day>>5&31], digits[day&31]}) + "=" + domain + "=" + local
	mac := hmac.New(sha256.New, k)
	mac.Write([]byte(now.UTC().Format(time.DateOnly) + strings.ToLower(rest))) // some servers change the case
	return "SRS0=" + base32.StdEncoding.EncodeToString(mac.Sum(nil)[:5]) + "=" + rest
}

// Reverse gives the sender for whom a local part was made, if that was lately and with this key.
func (k Key) Reverse(rewritten string, now time.Time) (sender string, ok bool) {
	parts := strings.SplitN(rewritten, "=", 5)
	if len(parts) < 5 {
		return "", false
	}
	for age := -1; age <= validDays; age++ { // the clock of another node may be ahead
		want := k.Rewrite(parts[4], parts[3], now.UTC().AddDate(0, 0, -age))
		if hmac.Equal([]byte(strings.ToLower(want)), []byte(strings.ToLower(rewritten))) {
			return parts[4] + "@" + parts[3], true
		}
	}
	return "", false
}
