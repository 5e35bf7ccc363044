package oidc

import (
	_ "embed"
	"html/template"
	"net/http"
	"net/url"
	"strings"
)

//go:embed pages.html
var pagesText string

// pages are what people see here. The login itself is the console's.
var pages = template.Must(template.New("").Parse(pagesText))

// consentPage asks whether a client may know who somebody is.
type consentPage struct {
	Client   string
	Person   string
	Scopes   []string
	Question string
}

// logoutPage asks whether somebody wants to log out.
type logoutPage struct {
	Person   string
	Question string
}

// postPage has the browser post an answer to the client (Form Post Response Mode 1.0).
type postPage struct {
	To     string
	Values url.Values
}

// page answers with a page. No other site may show it in a frame, where a click would be one on something else. The
// only script is that of form_post, by its hash.
func (c *call) page(status int, name string, about any) error {
	var text strings.Builder
	err := pages.ExecuteTemplate(&text, name, struct {
		About any
		ID    string
	}{about, c.id})
	if err != nil {
		return err
	}
	h := c.w.Header()
	h.Set("Content-Type", "text/html; charset=utf-8")
	h.Set("Content-Security-Policy", "default-src 'none'; style-src 'unsafe-inline'; base-uri 'none'; "+
		"frame-ancestors 'none'; script-src '"+postScript+"'")
	h.Set("Referrer-Policy", "no-referrer")
	c.w.WriteHeader(status)
	if c.r.Method != http.MethodHead {
		_, _ = c.w.Write([]byte(text.String())) // a visitor that is gone needs no page
	}
	return nil
}

// postScript is the SHA-256 of the script in pages.html.
const postScript = "sha256-ePniVEkSivX/c7XWBGafqh8tSpiRrKiqYeqbG7N1TOE="
