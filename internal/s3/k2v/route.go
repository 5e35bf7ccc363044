package k2v

import (
	"net/http"

	"grange/internal/store/access"
)

// route is a call of the API.
type route struct {
	name   string
	method string
	mark   string // a parameter of the query that tells it from others of the method
	ofItem bool   // the path names a partition
	action access.Action
	handle func(*call) error
	waits  bool // for a change
}

// routes are in order: the first that fits is meant.
var routes = []route{
	{"PollItem", http.MethodGet, "causality_token", true, access.K2VRead, pollItem, true},
	{"ReadItem", http.MethodGet, "", true, access.K2VRead, readItem, false},
	{"InsertItem", http.MethodPut, "", true, access.K2VWrite, insertItem, false},
	{"DeleteItem", http.MethodDelete, "", true, access.K2VWrite, deleteItem, false},
	{"PollRange", http.MethodPost, "poll_range", true, access.K2VRead, pollRange, true},
	{"PollRange", "SEARCH", "poll_range", true, access.K2VRead, pollRange, true},
	{"ReadIndex", http.MethodGet, "", false, access.K2VList, readIndex, false},
	{"ReadBatch", "SEARCH", "", false, access.K2VRead, readBatch, false},
	{"ReadBatch", http.MethodPost, "search", false, access.K2VRead, readBatch, false},
	{"DeleteBatch", http.MethodPost, "delete", false, access.K2VWrite, deleteBatch, false},
	{"InsertBatch", http.MethodPost, "", false, access.K2VWrite, insertBatch, false},
}

func findRoute(c *call) (*route, error) {
	if c.name == "" {
		return nil, refuse(InvalidRequest, "The path names no bucket.")
	}
	for i := range routes {
		r := &routes[i]
		if r.method == c.r.Method && r.ofItem == (c.key != "") && (r.mark == "" || c.signed.Query.Has(r.mark)) {
			return r, nil
		}
	}
	return nil, refuse(MethodNotAllowed, "There is no such call.")
}
