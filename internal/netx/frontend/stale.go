package frontend

import (
	"net/http"

	"grange/internal/lib/quorum"
	"grange/internal/netx/exchange"
)

// staleHeader marks an HTTP answer that was read from the local replica without a majority.
const staleHeader = "Grange-Stale"

// withQuorumPolicy puts each request under the policy of package quorum. Frontends for members refine its access.
func withQuorumPolicy(m *quorum.Monitor, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r = r.WithContext(quorum.Begin(r.Context(), exchange.AccessOf(r, quorum.Read)))
		if m.Allows(quorum.MemberRead) {
			marker := &staleMarker{ResponseWriter: w, request: r}
			defer marker.mark() //nolint:contextcheck // for an answer without a body; it has the request
			w = marker
		}
		next.ServeHTTP(w, r)
	})
}

// staleMarker adds staleHeader to the answer of a stale request.
type staleMarker struct {
	http.ResponseWriter
	request *http.Request
	sent    bool
}

func (w *staleMarker) mark() {
	if !w.sent && quorum.IsStale(w.request.Context()) {
		w.Header().Set(staleHeader, "true")
		w.Header().Set("Cache-Control", "no-store")
	}
}

// WriteHeader implements http.ResponseWriter.
func (w *staleMarker) WriteHeader(status int) {
	w.mark()
	w.sent = status >= http.StatusOK
	w.ResponseWriter.WriteHeader(status)
}

// Write implements io.Writer.
func (w *staleMarker) Write(p []byte) (int, error) {
	w.mark()
	w.sent = true
	return w.ResponseWriter.Write(p)
}

// FlushError is for http.ResponseController.
func (w *staleMarker) FlushError() error {
	w.mark()
	w.sent = true
	return http.NewResponseController(w.ResponseWriter).Flush()
}

// Unwrap lets http.ResponseController reach the connection.
func (w *staleMarker) Unwrap() http.ResponseWriter { return w.ResponseWriter }
