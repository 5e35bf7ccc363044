package adminserver

import (
	"crypto/rand"
	"net/http"

	"grange/internal/admin"
)

// Starting is the API of a node that does not serve yet: whatever is asked, the answer is why. reason tells it.
func Starting(reason func() error) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet && r.URL.Path == admin.OpLive.Path {
			writeJSON(w, http.StatusOK, admin.Health{Status: "alive"})
			return
		}
		message := "the node is starting"
		if err := reason(); err != nil {
			message = err.Error()
		}
		writeJSON(w, http.StatusServiceUnavailable,
			&admin.Error{Code: admin.Unavailable, Message: message, RequestID: rand.Text()[:16]})
	})
}
