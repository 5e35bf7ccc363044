package admin

import (
	"crypto/rand"
	"net/http"
)

// livePath answers 200 as long as the process can answer at all.
const livePath = "/health/live"

// Starting is the API of a node that does not serve yet: whatever is asked, the answer is why. reason tells it.
func Starting(reason func() error) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet && r.URL.Path == livePath {
			writeJSON(w, http.StatusOK, Health{Status: "alive"})
			return
		}
		message := "the node is starting"
		if err := reason(); err != nil {
			message = err.Error()
		}
		writeJSON(w, http.StatusServiceUnavailable, &Error{Code: Unavailable, Message: message, RequestID: rand.Text()[:16]})
	})
}
