package exchange

import (
	"net/http"

	"grange/internal/lib/quorum"
)

// AccessOf is read for a request with a safe method (RFC 9110, 9.2.1), and else quorum.Write.
func AccessOf(r *http.Request, read quorum.Access) quorum.Access {
	switch r.Method {
	case http.MethodGet, http.MethodHead, http.MethodOptions, "PROPFIND", "REPORT", "SEARCH":
		return read
	}
	return quorum.Write
}
