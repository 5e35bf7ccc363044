//go:build cluster

package cluster

import (
	"context"
	"crypto/tls"
	"fmt"
	"net/http"
	"net/smtp"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

const guestbookURL = "https://book.example.org/cgi-bin/book?"

func (h *hosting) askGuestbook(site, query string) (text string) {
	h.t.Helper()
	h.w.Await("the guestbook answers", func() error {
		page, err := h.newWebVisitor(site).send(h.t.Context(), http.MethodGet, guestbookURL+query, nil, "")
		if err == nil {
			text = page.body
		}
		return err
	})
	return text
}

// installGuestbook installs an operator's own recipe, after the mistakes that an operator makes.
func (h *hosting) installGuestbook() *installedApp {
	t, m := h.t, h.machines["lyon"]
	t.Helper()
	text, err := os.ReadFile("testdata/guestbook.toml")
	must(t, err)
	must(t, os.WriteFile(m.host.Dir+"/guestbook.toml", text, 0o644))
	const install = "grange app install ./guestbook.toml --host book.example.org"
	m.refuses("sed 's/^user = 100/privileged = true/' guestbook.toml >bad.toml; "+
		"grange app install ./bad.toml --host book.example.org", "", `bad.toml: line 23: .*privileged`)
	m.refuses(install, "", `failed at the step "image": .*no image localhost/guestbook:1`)
	m.importImage("guestbook", "localhost/guestbook:1", "true")
	wantIn(t, m.typeLine(install, ""), "Guestbook runs at https://book.example.org")
	m.refuses(install, "", "installed already")
	h.awaitPage(guestbookURL + "count")
	h.checkConfinement()

	visitors := map[string]*webVisitor{}
	for _, site := range siteNames {
		visitors[site] = h.newWebVisitor(site)
	}
	home := visitors["lille"].logIn(t, "https://example.org/")
	wantIn(t, home.body, `href="https://book.example.org"`)
	key := h.guestbookSetting("KEY")
	return &installedApp{
		name: "guestbook", interval: time.Second,
		write: func(ctx context.Context, site string, number int) error {
			_, err := visitors[site].send(ctx, http.MethodGet, guestbookURL+strconv.Itoa(number), nil, "")
			return err
		},
		check: func(site string, numbers []int) {
			for _, kind := range []string{"rows", "files"} {
				found := strings.Fields(h.askGuestbook(site, kind))
				for _, number := range numbers {
					if !slices.Contains(found, strconv.Itoa(number)) {
						t.Errorf("entry %d was acknowledged, and is missing among the %s", number, kind)
					}
				}
			}
			wantIn(t, h.askGuestbook(site, "environment"), "KEY="+key)
		},
	}
}

func (h *hosting) guestbookSetting(name string) string {
	h.t.Helper()
	found := regexp.MustCompile(`(?m)^` + name + `=(.+)$`).FindStringSubmatch(h.askGuestbook("lyon", "environment"))
	if found == nil {
		h.t.Fatalf("the guestbook has no %s", name)
	}
	return found[1]
}

// checkConfinement asks the container what it has.
func (h *hosting) checkConfinement() {
	t, holder := h.t, h.holderOf("guestbook")
	t.Helper()
	inside := h.askGuestbook("lyon", "environment")
	wantIn(t, inside, `0 1900000000 +65536`, `CapEff:\s+0+\n`)
	token := strings.TrimSpace(holder.run("cat /var/lib/grange/admin-token", ""))
	if strings.Contains(inside, token) || strings.Contains(inside, "AWS_") {
		t.Errorf("the container has a secret of Grange:\n%s", inside)
	}
	wantIn(t, h.askGuestbook("lyon", "loopback"), `\A127.0.0.1 8081 reached\n\z`) // 10.0.2.2 would be the machine's
	wantIn(t, holder.run("systemctl show -p MemoryMax grange-app-guestbook", ""), "=335544320")
	wantIn(t, h.machines["nantes"].run("grange app logs guestbook", ""), "the guestbook has started")
}

// sendAsGuestbook submits a message with the account that the container was given.
func (h *hosting) sendAsGuestbook(account []string, from, subject string) error {
	conn, err := h.machines["lille"].host.Dial(h.t.Context(), "tcp", "127.0.0.1:587")
	if err != nil {
		return err
	}
	defer conn.Close()
	host := strings.TrimSuffix(account[0], ":587")
	client, err := smtp.NewClient(conn, host)
	if err != nil {
		return err
	}
	for _, step := range []func() error{
		func() error { return client.StartTLS(&tls.Config{ServerName: host, RootCAs: h.trust().RootCAs}) },
		func() error { return client.Auth(smtp.PlainAuth("", account[1], account[2], host)) },
		func() error { return client.Mail(from) },
		func() error { return client.Rcpt("ada@example.org") },
	} {
		if err := step(); err != nil {
			return err
		}
	}
	body, err := client.Data()
	if err != nil {
		return err
	}
	body.Write([]byte("From: " + from + "\r\nTo: ada@example.org\r\nSubject: " + subject + "\r\n\r\nHello.\r\n"))
	return body.Close()
}

// rotateAppCredentials wants the mail account to work, only with its own address, and only until it is rotated.
func (h *hosting) rotateAppCredentials() {
	t := h.t
	t.Helper()
	account := strings.Fields(h.guestbookSetting("SMTP"))
	must(t, h.sendAsGuestbook(account, account[3], "guestbook"))
	h.w.Await("the guestbook's message arrives", func() error {
		return wantMatch(h.visit("--user", "ada:"+eveningPassword,
			"imaps://mail.example.org/INBOX?SUBJECT%20guestbook"), `\d`)
	})
	if h.sendAsGuestbook(account, "ada@example.org", "forged") == nil {
		t.Error("an application has written in a member's name")
	}
	h.machines["lille"].typeLine("grange secret rotate app-credentials", "")
	if h.sendAsGuestbook(account, account[3], "rotated") == nil {
		t.Error("the mail password works after its rotation")
	}
	h.w.Await("the guestbook has its new password", func() error {
		account = strings.Fields(h.guestbookSetting("SMTP"))
		return h.sendAsGuestbook(account, account[3], "new password")
	})
}

// checkConsolePages reads the pages of the guestbook after a change, and submits one of their forms.
func (h *hosting) checkConsolePages() {
	t, browser := h.t, h.newWebVisitor("nantes")
	t.Helper()
	const page = "https://example.org/applications/app/guestbook"
	wantIn(t, browser.logIn(t, "https://example.org/applications").body, "book.example.org", "/applications/install/jitsi")
	for address, want := range map[string]string{
		page: `Last change</dt><dd><time`, page + "/log": "the guestbook has started",
		"https://example.org/applications/install/jitsi": "Untried",
	} {
		got, err := browser.send(t.Context(), http.MethodGet, address, nil, "")
		must(t, err)
		wantIn(t, got.body, want)
	}
	header := http.Header{"Content-Type": {"application/x-www-form-urlencoded"}, "Sec-Fetch-Site": {"same-origin"}}
	_, err := browser.send(t.Context(), http.MethodPost, page+"?do=rollback", header,
		"confirm-rollback=guestbook&keep-data=on")
	must(t, err)
	h.w.Await("the rollback has ended", func() error {
		status, err := h.machines["lyon"].appStatus("guestbook")
		if err == nil && (status.Change != "" || status.Failure != nil) {
			return fmt.Errorf("%+v", status)
		}
		return err
	})
	wantIn(t, h.machines["lyon"].run("grange journal", ""), "application rollback requested")
}
