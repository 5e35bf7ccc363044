package backend

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestBrokenListsAreErrors(t *testing.T) {
	cases := map[string]http.HandlerFunc{
		"not what the API documents": func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "<html>maintenance") },
		"listed 0 entries and counts 3": func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Total-Count", "3")
			fmt.Fprint(w, "[]")
		},
		"HTTP 302": func(w http.ResponseWriter, r *http.Request) { http.Redirect(w, r, "/elsewhere", http.StatusFound) },
		"200 pages": func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/elsewhere" {
				t.Error("the client followed a link to another path")
			}
			w.Header().Set("Link", fmt.Sprintf(`<http://%s/elsewhere?page=2>; rel="next"`, r.Host))
			fmt.Fprint(w, "[]")
		},
		"longer than 8 MiB": func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(make([]byte, 9<<20)) },
	}
	for want, handler := range cases {
		server := httptest.NewServer(handler)
		client, err := New(Account{Kind: Gandi, Endpoint: server.URL, Credentials: "a-long-token"}, nil)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := client.GetRecords(t.Context(), "example.org"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
		server.Close()
	}
}
