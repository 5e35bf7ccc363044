package proxy

import (
	"errors"
	"html/template"
	"net/http"

	"grange/internal/lib/quorum"
)

// failurePage is what people see when no program answered. It loads nothing from elsewhere.
var failurePage = template.Must(template.New("").Parse(`<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<title>{{.Title}}</title>
<style>
:root { color-scheme: light dark }
body { font: 1.1em/1.5 system-ui, sans-serif; max-width: 32em; margin: 15vh auto; padding: 0 1em }
</style>
<h1>{{.Title}}</h1>
<p>{{.Text}}</p>
<p><small>{{.Status}}, request {{.ID}}</small></p>
`))

// sayFailure answers a request that no program did.
func sayFailure(w http.ResponseWriter, r *http.Request, a *Answer) {
	title, text := r.Host+" does not answer", "The program behind this address is not running, or cannot be reached now. "+
		"Please try again in a few minutes."
	switch {
	case errors.Is(a.Err, errFull):
		title, text = r.Host+" is busy", "Too many people use it at this moment. Please try again in a minute."
	case errors.Is(a.Err, quorum.ErrNoMajority):
		text = quorum.Explanation + " · " + quorum.ExplanationFrench
	case a.Status == http.StatusGatewayTimeout:
		text = "The program behind this address took too long. Please try again in a few minutes."
	}
	h := w.Header()
	h.Set("Content-Type", "text/html; charset=utf-8")
	h.Set("Content-Security-Policy", "default-src 'none'; style-src 'unsafe-inline'")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Cache-Control", "no-store")
	h.Set("Retry-After", "30")
	if errors.Is(a.Err, errDraining) {
		h.Set("Retry-After", "1")
	}
	h.Set("X-Request-Id", a.ID)
	w.WriteHeader(a.Status)
	// Fails only when the client is gone.
	_ = failurePage.Execute(w, struct {
		Title, Text, ID string
		Status          int
	}{title, text, a.ID, a.Status})
}
