//go:build accept && compare

package accept

import (
	"bytes"
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"grange/internal/mail/imap/imaptest"
)

var (
	notmuchFlag  = flag.String("compare.notmuch", "", "the directory into which Debian's notmuch is unpacked; empty: no peer")
	messagesFlag = flag.Int("compare.messages", 10_000, "how many messages are searched")
	maildirFlag  = flag.String("compare.maildir", "", "a directory that keeps both programs' mail and index for the next run")
)

const (
	searchPageSize = 50
	searchRounds   = 9
)

// notmuchMail is the corpus in files, with notmuch's index.
type notmuchMail struct {
	t   *testing.T
	dir string
	cpu time.Duration // of all runs so far
}

func (m *notmuchMail) run(args ...string) []byte {
	libraries, err := filepath.Glob(*notmuchFlag + "/usr/lib/*-linux-*")
	must(m.t, err)
	cmd := exec.Command(*notmuchFlag+"/usr/bin/notmuch", args...)
	cmd.Env = append(os.Environ(), "HOME="+m.dir, "NOTMUCH_CONFIG="+m.dir+"/config",
		"LD_LIBRARY_PATH="+strings.Join(libraries, ":"))
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	must(m.t, err)
	m.cpu += cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	return out
}

func fillNotmuch(t *testing.T, corpus *mailCorpus, count int) *notmuchMail {
	m := &notmuchMail{t: t, dir: filepath.Join(cmp.Or(*maildirFlag, t.TempDir()), fmt.Sprint(count))}
	if *notmuchFlag == "" {
		return m
	}
	if _, err := os.Stat(m.dir + "/complete"); err != nil {
		for n := range count {
			dir := fmt.Sprintf("%s/mail/%03d", m.dir, n/1000)
			must(t, os.MkdirAll(dir, 0o755))
			must(t, os.WriteFile(fmt.Sprintf("%s/%d", dir, n), []byte(corpus.message(n)), 0o644))
		}
		writeFile(t, m.dir+"/config", fmt.Appendf(nil, "[database]\npath=%s/mail\n[user]\nname=Ada\n"+
			"primary_email=ada@example.org\n", m.dir))
		began := time.Now()
		m.run("new", "--quiet")
		writeFile(t, m.dir+"/complete", []byte(time.Since(began).Round(time.Second).String()))
	}
	took, err := os.ReadFile(m.dir + "/complete")
	must(t, err)
	size, err := exec.Command("du", "-sm", m.dir+"/mail/.notmuch").Output()
	must(t, err)
	fmt.Printf("notmuch's index: %s MiB, built in %s\n", bytes.Fields(size)[0], took)
	return m
}

// search lists the first page of threads, as notmuch's mail clients do.
func (m *notmuchMail) search(query string) int {
	if *notmuchFlag == "" {
		return 0
	}
	var threads []any
	must(m.t, json.Unmarshal(m.run("search", "--format=json", fmt.Sprint("--limit=", searchPageSize), query), &threads))
	return len(threads)
}

// fill appends the corpus to the inbox, and returns its size in bytes.
func (p *postbox) fill(corpus *mailCorpus, count int) (size int) {
	const batch = 100
	c := p.inbox()
	p.do(c, "UNSELECT")
	commands := make(chan string, 1)
	go func() {
		defer close(commands)
		for first := 0; first < count; first += batch {
			var command strings.Builder
			for n := first; n < min(count, first+batch); n++ {
				text := corpus.message(n)
				size += len(text)
				fmt.Fprintf(&command, " %q %s", corpus.date(n).Format("02-Jan-2006 15:04:05 -0700"), imaptest.Literal(text))
			}
			commands <- command.String()
		}
	}()
	for command := range commands {
		p.do(c, "APPEND INBOX%s", command)
	}
	p.do(c, "LOGOUT")
	return size
}

// searchClient is Ada at the webmail and at a JMAP client.
type searchClient struct {
	*postbox
	browser *browser
	account string
}

func (s *searchClient) webmail(query string) int {
	got := s.browser.visit(http.MethodGet, "http://"+s.console+"/mail?q="+url.QueryEscape(query), nil)
	if got.status != http.StatusOK {
		s.t.Fatalf("%s: status %d", query, got.status)
	}
	return strings.Count(got.text, `type="checkbox" name="m"`)
}

func (s *searchClient) jmapRequest(method, path, body string, into any) {
	request, err := http.NewRequest(method, "http://"+s.console+path, strings.NewReader(body))
	must(s.t, err)
	request.SetBasicAuth("ada", adaPassword)
	request.Header.Set("Content-Type", "application/json")
	response, err := http.DefaultClient.Do(request)
	must(s.t, err)
	defer response.Body.Close()
	raw, err := io.ReadAll(response.Body)
	must(s.t, err)
	if err := json.Unmarshal(raw, into); err != nil || bytes.Contains(raw, []byte(`["error"`)) {
		s.t.Fatalf("%s: %v: %.500s", path, err, raw)
	}
}

func (s *searchClient) logInToJMAP() {
	var session struct{ PrimaryAccounts map[string]string }
	s.jmapRequest(http.MethodGet, "/.well-known/jmap", "", &session)
	s.account = session.PrimaryAccounts["urn:ietf:params:jmap:mail"]
}

// jmap asks for all that a client shows of the first page: the ids, the lines of the list, and the snippets.
func (s *searchClient) jmap(query string) int {
	const ids = `{"resultOf": "q", "name": "Email/query", "path": "/ids"}`
	var answer struct{ MethodResponses [][]json.RawMessage }
	s.jmapRequest(http.MethodPost, "/jmap/api", fmt.Sprintf(`{
		"using": ["urn:ietf:params:jmap:core", "urn:ietf:params:jmap:mail"], "methodCalls": [
		["Email/query", {"accountId": %[1]q, "filter": {"text": %[2]q}, "limit": %[3]d, "collapseThreads": true}, "q"],
		["Email/get", {"accountId": %[1]q, "#ids": %[4]s, "properties": ["from", "subject", "receivedAt", "keywords"]}, "g"],
		["SearchSnippet/get", {"accountId": %[1]q, "filter": {"text": %[2]q}, "#emailIds": %[4]s}, "s"]]}`,
		s.account, query, searchPageSize, ids), &answer)
	var snippets struct{ List []any }
	must(s.t, json.Unmarshal(answer.MethodResponses[2][1], &snippets))
	return len(snippets.List)
}

// awaitIndex keeps Ada logged in until the node reports that all messages are indexed.
func (s *searchClient) awaitIndex(count, mailBytes int) {
	done := regexp.MustCompile(fmt.Sprintf(`search index is up to date.* messages=%d segments=(\d+) bytes=(\d+)`, count))
	began, cpuBefore, peak := time.Now(), s.proc.processorTime(s.t), int64(0)
	s.browser.visit(http.MethodGet, "http://"+s.console+"/mail/folders", nil)
	var report []string
	within(s.t, 30*time.Minute, func() bool {
		peak = max(peak, s.anonymousMemory())
		report = done.FindStringSubmatch(s.log())
		return report != nil
	}, s.log)
	size := atoi(s.t, report[2])
	fmt.Printf("Grange's index: %d MiB in %s segments, %.1f %% of the mail (goal 25 %%), built in %v with %v of CPU, "+
		"peak memory %d MiB\n", size>>20, report[1], 100*float64(size)/float64(mailBytes),
		time.Since(began).Round(time.Second), (s.proc.processorTime(s.t) - cpuBefore).Round(time.Second), peak>>20)
}

// prepare leaves the node running on keptDir with the corpus indexed, and Ada logged in. It fills keptDir if no earlier
// run has.
func (s *searchClient) prepare(corpus *mailCorpus, count int, keptDir string) {
	logIn := func() { s.browser = (&login{Name: "ada", Password: adaPassword}).browser(s.t, "") }
	if _, err := os.Stat(keptDir); err != nil {
		mailBytes := s.fill(corpus, count)
		fmt.Printf("%d messages, %d MiB, mean %.1f KiB\n", count, mailBytes>>20, float64(mailBytes)/float64(count)/1024)
		s.stop()
		s.start()
		logIn()
		s.awaitIndex(count, mailBytes)
	}
	s.stop()
	if _, err := os.Stat(keptDir); err != nil {
		must(s.t, os.MkdirAll(filepath.Dir(keptDir), 0o755))
		must(s.t, exec.Command("mv", s.dataDir, keptDir).Run()) // it may be on another file system
	}
	s.dataDir = keptDir
	s.start()
	logIn()
}

func milliseconds(search func(string) int, query string) (took float64, rows int) {
	began := time.Now()
	rows = search(query)
	return time.Since(began).Seconds() * 1000, rows
}

// searchCase is one query in both syntaxes.
type searchCase struct{ name, ours, theirs string }

func searchCases(corpus *mailCorpus, count int) []searchCase {
	rare, usual, common := corpus.longWord(250_000), corpus.longWord(5000), corpus.longWord(30)
	same := func(name, query string) searchCase { return searchCase{name, query, query} }
	middle := corpus.date(count / 2).Format(time.DateOnly)
	return []searchCase{
		same("rare word", rare), same("usual word", usual), same("common word", common),
		same("prefix of 4 letters", usual[:4]+"*"), same("prefix of 2 letters", usual[:2]+"*"),
		same("common and usual word", common+" "+usual), same("from: and word", "from:writer007 "+common),
		{"word, attachment, date", usual + " has:attachment before:" + middle, usual + " tag:attachment date:.." + middle},
		same("phrase of two words", `"`+common+" "+corpus.longWord(200)+`"`),
	}
}

func TestCompareWithNotmuch(t *testing.T) {
	count, corpus := *messagesFlag, newMailCorpus()
	theirs := fillNotmuch(t, corpus, count)
	ours := &searchClient{postbox: startPostbox(t)}
	ours.prepare(corpus, count, filepath.Join(theirs.dir, "grange"))
	restart := func() {
		ours.stop()
		ours.start()
	}

	cases := searchCases(corpus, count)
	fmt.Printf("%-38s %8s %8s %8s  (first page in ms; goal: under 200, and at most notmuch's)\n",
		"", "webmail", "JMAP", "notmuch")
	for _, c := range cases[:3] {
		restart()
		cpu := ours.proc.processorTime(t)
		webmail, _ := milliseconds(ours.webmail, c.ours)
		cpu = ours.proc.processorTime(t) - cpu
		restart()
		ours.logInToJMAP()
		jmap, _ := milliseconds(ours.jmap, c.ours)
		notmuch, _ := milliseconds(theirs.search, c.theirs)
		fmt.Printf("%-38s %8.0f %8.0f %8.0f  CPU %d\n",
			c.name+", first after a restart", webmail, jmap, notmuch, cpu.Milliseconds())
	}
	for _, c := range cases {
		var times [3][]float64
		var rows [3]int
		ourCPU, theirCPU := ours.proc.processorTime(t), theirs.cpu
		for range searchRounds {
			for i, search := range []func(string) int{ours.webmail, ours.jmap, theirs.search} {
				var took float64
				took, rows[i] = milliseconds(search, []string{c.ours, c.ours, c.theirs}[i])
				times[i] = append(times[i], took)
			}
		}
		ourCPU = (ours.proc.processorTime(t) - ourCPU) / (2 * searchRounds)
		theirCPU = (theirs.cpu - theirCPU) / searchRounds
		fmt.Printf("%-38s %8.0f %8.0f %8.0f  CPU %d and %d  rows %v  %s\n", c.name, median(times[0]), median(times[1]),
			median(times[2]), ourCPU.Milliseconds(), theirCPU.Milliseconds(), rows, c.ours)
		if rows[0] != rows[1] || rows[0] == 0 && rows[2] > 0 {
			t.Errorf("%s: the pages have %v rows", c.ours, rows)
		}
	}
	inbox, began := ours.inbox(), time.Now()
	found := ours.do(inbox, "SEARCH RETURN (COUNT) BODY %s", cases[0].ours[1:])
	fmt.Printf("IMAP SEARCH BODY for a rare substring: %v  %s\n", time.Since(began).Round(time.Millisecond), found[0])
}
