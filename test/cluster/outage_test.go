//go:build cluster

package cluster

import (
	"fmt"
	"io"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"grange/test/cluster/s3"
)

// outageDeadline is the promise of package quorum.
const outageDeadline = 10 * time.Second

// strictProbes are refused without a majority, with or without cluster.stale_reads.
func (s *outageSite) strictProbes() []outageProbe {
	deliver := func(address, hello string) func() string {
		return func() string {
			return s.lines(address)(hello, "MAIL FROM:<a@example.net>", "RCPT TO:<ada@example.org>", "DATA", "\r\n.")
		}
	}
	return []outageProbe{
		{"SMTP", "^451 4", deliver(mailIn, "EHLO a.example.net")},
		{"LMTP", "^451 4", deliver(lmtpAddress, "LHLO a")},
		{"submission", "^454 4", func() string { return s.lines(mailSubmission)("EHLO a", "AUTH PLAIN "+plainLogin) }},
		{"ManageSieve", `^NO \(TRYLATER\) "This server is cut off`, func() string {
			return s.lines(sieveAddress)(`AUTHENTICATE "PLAIN" "` + plainLogin + `"`)
		}},
		{"LDAP", "Result Code 52", func() string { return fmt.Sprint(s.wiki.bind(s.t.Context(), s.n, "ada", mailPassword)) }},
		{"OIDC authorize", "^503.*cut off.*coupé", func() string {
			return s.page(s.cookie, "/oauth/authorize?response_type=code&scope=openid&client_id="+s.wiki.ID+
				"&redirect_uri="+returnsTo)
		}},
		{"OIDC token", "^503.*temporarily_unavailable", func() string {
			return s.form("", "/oauth/token", url.Values{
				"grant_type": {"authorization_code"}, "code": {"a"}, "client_id": {s.wiki.ID}, "client_secret": {s.wiki.Secret},
			})
		}},
		{"share link", "^503.*It cannot know", func() string { return s.page("", "/s/1-aaaaaaaaaaaaaaaaaaaaaaaaaa") }},
		{"share link in French", "^503.*Il ne peut pas savoir", func() string {
			return s.page("", "/s/1-aaaaaaaaaaaaaaaaaaaaaaaaaa", "Accept-Language", "fr")
		}},
		{"console form", "^503.*Nothing was changed", func() string {
			return s.form(s.cookie, "/account", url.Values{"title": {"Countess"}})
		}},
		{"site", "^503.*cut off.*coupé", func() string { return s.http("GET", webAddress, nil, "Host", "blog.localhost") }},
		{"route", "^503.*cut off.*coupé", func() string {
			return s.http("GET", webAddress, nil, "Host", "wiki.example.org", "Cookie", s.routeCookie)
		}},
		{"route to another zone", "^503.*cut off.*coupé", func() string {
			return s.http("GET", webAddress, nil, "Host", "chat.example.org")
		}},
		{"WebDAV PUT", "^503.*cut off", func() string { return s.dav("PUT", "/files/papers/new.txt", "new") }},
		{"CalDAV DELETE", "^503.*cut off", func() string { return s.dav("DELETE", eventPath, "") }},
		{"DELETE of what is not there", "^503", func() string { return s.dav("DELETE", "/files/papers/none", "") }},
		{"S3 GET", "^503.*ServiceUnavailable", s.getObject},
		{"S3 PUT", "^503.*ServiceUnavailable", func() string {
			return s.s3(s.n.S3(), "s3", s3.Request{Method: "PUT", Bucket: "things", Key: "b", Body: []byte(minutes)})
		}},
		{"STS", "^503", func() string {
			return s.s3(s.n.S3(), "sts", s3.Request{
				Method: "POST", Body: []byte("Action=GetCallerIdentity&Version=2011-06-15"),
				Header: map[string]string{"Content-Type": "application/x-www-form-urlencoded"},
			})
		}},
		{"K2V", "^503.*ServiceUnavailable", func() string {
			return s.s3(k2vAddress, "k2v", s3.Request{Method: "GET", Bucket: "things"})
		}},
		{"admin", "reaches no majority", func() string { return fmt.Sprint(s.n.Grange(s.t.Context(), "person", "list")) }},
	}
}

// memberProbes are refused unless cluster.stale_reads is on.
func (s *outageSite) memberProbes() []outageProbe {
	return []outageProbe{
		{"IMAP login", `\. NO \[UNAVAILABLE\]`, func() string { _, do := s.imap(); return do(imapLogin) }},
		{"JMAP", "^503.*cut off", s.jmapSession},
		{"CalDAV", "^503.*Retry-After", func() string { return s.dav("GET", eventPath, "") }},
		{"CardDAV", "^503", func() string { return s.dav("PROPFIND", davCards, "") }},
		{"WebDAV", "^503", func() string { return s.dav("GET", filePath, "") }},
		{"SFTP login", "^This server is cut off.*EOF", func() string { _, said := s.sftp(); return said }},
		{"console login", "^503.*It cannot know", func() string { return s.tryLogin("ada") }},
		{"console page", "^503.*It cannot know", func() string { return s.page(s.cookie, "/files") }},
	}
}

// openProbes use connections and requests that begin now, before the cut.
func (s *outageSite) openProbes() []outageProbe {
	selected := func() func(...string) string {
		_, do := s.imap()
		s.expect("IMAP", do(imapLogin, "SELECT INBOX"), `OK \[READ-WRITE\]`)
		return do
	}
	reader, writer := selected(), selected()
	idler, do := s.imap()
	do(imapLogin, "SELECT INBOX", "IDLE")
	sender, sieve := s.lines(mailSubmission), s.lines(sieveAddress)
	s.expect("submission", sender("EHLO a", "AUTH PLAIN "+plainLogin, "MAIL FROM:<ada@example.org>",
		"RCPT TO:<ada@example.org>", "DATA"), "^354")
	s.expect("ManageSieve", sieve(`AUTHENTICATE "PLAIN" "`+plainLogin+`"`), "^OK")
	files, said := s.sftp()
	if files == nil {
		s.t.Fatal(said)
	}
	begin := func(ask func() string) func() string {
		answer := make(chan string, 1)
		go func() { answer <- ask() }()
		return func() string { return <-answer }
	}
	push := begin(func() string {
		return s.http("GET", consoleAddress+"/jmap/events?types=*", nil, "Authorization", basicLogin)
	})
	poll := begin(func() string {
		r := s3.Request{Method: "POST", Bucket: "things", Key: "p", Body: []byte("{}")}
		r.Query = url.Values{"poll_range": {""}}
		marker := regexp.MustCompile(`"seenMarker": ?"[^"]*"`).FindString(s.s3(k2vAddress, "k2v", r))
		r.Body = []byte("{" + marker + "}")
		return s.s3(k2vAddress, "k2v", r)
	})
	body, rest := io.Pipe()
	upload := begin(func() string {
		return s.http("PUT", davAddress+"/files/papers/long.txt", body, "Authorization", basicLogin)
	})
	io.WriteString(rest, strings.Repeat(minutes, 10))
	return []outageProbe{
		{"open IMAP, FETCH", `\. NO \[UNAVAILABLE\]`, func() string { return reader("FETCH 1 BODY.PEEK[]") }},
		{"open IMAP, STORE", `\. NO \[UNAVAILABLE\]`, func() string { return writer(`STORE 1 +FLAGS \Flagged`) }},
		{"open IMAP, IDLE", `BYE \[UNAVAILABLE\]`, func() string { return fmt.Sprint(idler.Answer()) }},
		{"open submission", "^451 4", func() string { return sender("From: ada@example.org\r\n\r\nHello.\r\n.") }},
		{"open ManageSieve", `^NO \(TRYLATER\)`, func() string { return sieve("LISTSCRIPTS") }},
		{"open SFTP", "cut off", func() string { return fmt.Sprint(files.Stat("/papers/minutes.txt")) }},
		{"open JMAP push", "^(200|503)", push},
		{"open K2V poll", "^503", poll},
		{"open upload", "^503.*cut off", func() string {
			io.WriteString(rest, "the end")
			rest.Close()
			return upload()
		}},
	}
}

// A site whose packets are all dropped answers every protocol with its temporary failure, from the moment of the cut.
// That holds for barriers: under a lease, reads rightly succeed for another second.
func TestCutOffSiteRefusesEveryProtocolInTime(t *testing.T) {
	sideBySide(t, normalLoad)
	s := newOutageSite(t, "--reads", "index")
	fresh, open := slices.Concat(s.strictProbes(), s.memberProbes()), s.openProbes()
	must(t, s.f.Net.Cut([]int{1}))
	s.probe(outageDeadline, slices.Concat(fresh, open))
	s.probe(outageDeadline, fresh)
	for range 10 { // more than the throttle allows for wrong passwords
		s.expect("login", s.tryLogin("ada"), "^503")
	}
	if s.n.Said("login failed") {
		t.Error("a refusal was counted as a failed login")
	}

	_, err := s.n.Grange(t.Context(), "recover", "reads", "on")
	must(t, err)
	s.expect("S3 after recover reads on", s.getObject(), "^200")
	s.expect("site after recover reads on", s.http("GET", webAddress, nil, "Host", "blog.localhost"), "^200.*Grange-Stale")
	s.expect("PUT after recover reads on", s.dav("PUT", filePath, "new"), "^503")
	s.f.Net.Heal()
	s.await(func() string { return s.dav("PUT", "/files/papers/new.txt", "new") }, "^20")
	s.logIn("ada")
	must(t, s.f.Net.Cut([]int{1}))
	s.probe(outageDeadline, []outageProbe{{"S3 in the next outage", "^503", s.getObject}})
}

// staleProbes read with a new login, and try to write.
func (s *outageSite) staleProbes() []outageProbe {
	const stale = "Grange-Stale: true.*"
	return []outageProbe{
		{"IMAP", `\[ALERT\].*OK \[READ-ONLY\].*On Sunday.*FLAGS \((\\Recent)?\).*\. NO \[UNAVAILABLE\]`, func() string {
			_, do := s.imap()
			return do(imapLogin, "SELECT INBOX", "FETCH 1 BODY[]", "FETCH 1 FLAGS", `STORE 1 +FLAGS \Deleted`)
		}},
		{"JMAP query", "^200.*" + stale + `"ids":\["`, func() string { return s.jmap("Email/query", "") }},
		{"JMAP set", `"serverUnavailable"`, func() string { return s.jmap("Mailbox/set", `,"create":{"a":{"name":"A"}}`) }},
		{"CalDAV", "^200.*" + stale + "UID:picnic", func() string { return s.dav("GET", eventPath, "") }},
		{"CardDAV", "^207.*" + stale, func() string { return s.dav("PROPFIND", davCards, "") }},
		{"WebDAV", "^200.*" + stale + "The minutes", func() string { return s.dav("GET", filePath, "") }},
		{"SFTP", "may be out of date.* true .*cut off", func() string {
			files, said := s.sftp()
			if files == nil {
				return said
			}
			file, err := files.Open("/papers/minutes.txt")
			if err != nil {
				return err.Error()
			}
			content, _ := io.ReadAll(file)
			return fmt.Sprintln(said, string(content) == minutes, files.Remove("/papers/minutes.txt"))
		}},
		{"old session", "^200.*data-stale.*minutes.txt", func() string { return s.page(s.cookie, "/files/papers") }},
		{"calendar page", "^200.*data-stale", func() string { return s.page(s.cookie, "/calendar") }},
		{"contacts page", "^200.*data-stale", func() string { return s.page(s.cookie, "/contacts") }},
		{"webmail", "^200.*data-stale.*On Sunday", func() string {
			cookie := s.logIn("ada")
			link := regexp.MustCompile(`/mail/read\?[^"]+`).FindString(s.page(cookie, "/mail"))
			return s.page(cookie, strings.ReplaceAll(link, "&amp;", "&"))
		}},
		{"download", "^200.*" + stale + "The minutes", func() string {
			answer := s.page(s.logIn("ada"), "/files/papers/download?path=minutes.txt")
			to := regexp.MustCompile(`Location: http://([^/]+)(\S+)`).FindStringSubmatch(answer)
			if to == nil {
				return answer
			}
			return s.page("", to[2], "Host", to[1])
		}},
	}
}

// With cluster.stale_reads members read at a site that is cut off, also after a restart, until the majority is back.
func TestMembersReadAtACutOffSite(t *testing.T) {
	sideBySide(t, normalLoad)
	s := newOutageSite(t, "--stale-reads")
	_, early := s.imap()
	early(imapLogin, "SELECT INBOX")
	s.sftp() // the first connection makes the host key
	must(t, s.f.Net.Cut([]int{1}))
	s.await(s.getObject, "^503") // the site's leases have run out
	s.probe(outageDeadline, slices.Concat(s.strictProbes(), []outageProbe{
		{"open IMAP", `\[ALERT\].*\[READ-ONLY\].*\. OK`, func() string { return early("FETCH 1 BODY.PEEK[]") }},
	}))
	s.probe(outageDeadline, s.staleProbes())
	persist(t, func() error { _, err := s.f.Node(2).Grange(t.Context(), "person", "suspend", "bob"); return err })

	must(t, s.n.Kill())
	must(t, s.n.Launch(t.Context()))
	s.await(func() string { return s.page("", "/ping") }, "^503")
	s.probe(outageDeadline, slices.Concat(s.strictProbes(), s.staleProbes()))
	ada, bob := s.logIn("ada"), s.logIn("bob") // this site has not heard of his suspension
	_, during := s.imap()
	during(imapLogin, "SELECT INBOX")
	files, _ := s.sftp()

	s.f.Net.Heal()
	s.await(func() string { return s.dav("PUT", "/files/papers/new.txt", "new") }, "^20")
	for _, cookie := range []string{ada, bob} {
		s.expect("session from the outage", s.page(cookie, "/files"), "^303.*Location: /login")
	}
	s.expect("suspended member", s.tryLogin("bob"), "^422")
	s.expect("IMAP from the outage", during(`STORE 1 +FLAGS \Flagged`), `\[READ-WRITE\].*\. OK`)
	must(t, files.Remove("/papers/new.txt"))
	page := s.page(s.cookie, "/files/papers")
	if !strings.Contains(page, "minutes.txt") || strings.Contains(page, "Stale") {
		t.Errorf("with a majority: got %.600q", page)
	}
}
