//go:build accept

package main

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"grange/internal/console"
	"grange/internal/identity/auth"
	"grange/internal/identity/people"
	"grange/internal/mail/lists"
	"grange/internal/mail/lists/liststest"
	"grange/internal/mail/mailbox/mailboxtest"
	"grange/internal/mail/message"
	"grange/internal/mail/mta"
	"grange/internal/mail/mta/mtatest"
)

// An outsider subscribes, has a message moderated, finds it in the archive and unsubscribes. Mail travels on an
// internet in memory, where she is at far.test.
func TestOutsiderUsesAMailingList(t *testing.T) {
	t.Parallel()
	site := httptest.NewUnstartedServer(nil)
	here := &places{URL: fmt.Sprint("http://localhost:", netip.MustParseAddrPort(site.Listener.Addr().String()).Port())}
	w := liststest.New(t, func(o *lists.Options) { o.URL = here.URL })
	far := w.Internet.Server("far.test")
	ada, _, err := w.People.Create(t.Context(), mailboxtest.Operator,
		people.NewPerson{Name: "ada", Title: "Ada Lovelace", Password: adasPassword})
	w.Must(err)
	w.Must(w.People.MakeAdministrator(t.Context(), mailboxtest.Operator, ada.ID))
	w.Address("ada@example.org", mta.Owner{Person: ada.ID})
	pages, err := console.New(console.Options{
		People: w.People, Association: "Les Granges de l’Yvette", URL: here.URL, ContentHost: "dl.localhost",
		Browsers: &auth.Browsers{People: w.People, Trusted: func(netip.Addr) bool { return false }},
		Mail:     &console.Mail{Mailboxes: w.Mailboxes, MTA: w.MTA, Spool: w.Spool}, Lists: w.Lists,
	})
	w.Must(err)
	mux := http.NewServeMux()
	mux.Handle("/", pages)
	mux.HandleFunc("GET /far/{to}", func(out http.ResponseWriter, r *http.Request) {
		writeMailbox(out, far, r.PathValue("to"))
	})
	mux.HandleFunc("POST /far/{from}", func(out http.ResponseWriter, r *http.Request) {
		text, _ := io.ReadAll(r.Body) // the script notices what is missing
		content := "Date: " + time.Now().Format(time.RFC1123Z) + "\r\n" + strings.ReplaceAll(string(text), "\n", "\r\n")
		e := mta.Envelope{Client: far.IP, Hello: "mx.far.test", From: r.PathValue("from"), To: []string{"garden@example.org"}}
		if _, err := w.MTA.Receive(r.Context(), e, strings.NewReader(content)); err != nil {
			http.Error(out, err.Error(), http.StatusInternalServerError)
		}
	})
	site.Config.Handler = mux
	site.Start()
	t.Cleanup(site.Close)
	browse(t, "lists.js", here)
}

// writeMailbox writes the headers and the decoded texts of all that an address has got.
func writeMailbox(out io.Writer, far *mtatest.Server, address string) {
	for _, m := range far.Mails() {
		if root, err := message.Parse(strings.NewReader(m.Wire)); err == nil && slices.Contains(m.To, address) {
			out.Write(root.Header)
			io.Copy(out, root.Decoded())
		}
	}
}
