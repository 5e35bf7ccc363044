package cli

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"grange/internal/node"
	"grange/internal/node/config"
	"grange/internal/node/datadir"
)

// What differs from run to run is shown by its kind.
var varying = []struct {
	pattern *regexp.Regexp
	shown   string
}{
	{regexp.MustCompile(`\b[0-9a-f]{64}\b`), "<id>"},
	{regexp.MustCompile(`\b[0-9a-f]{32}\b`), "<node>"},
	{regexp.MustCompile(`g\w{10}(\._domainkey.*; p=).*`), "<selector>$1<key>"},
	{regexp.MustCompile(`\bGR[A-Z0-9]{18}\b`), "<key id>"},
	{regexp.MustCompile(`\b[a-z2-7]{40}\b`), "<secret>"},
	{regexp.MustCompile(`\bwhsec_[A-Za-z0-9+/]{43}=`), "<secret>"},
	{regexp.MustCompile(`\d{4}-\d\d-\d\d[ T]\d\d:\d\d:\d\d(\.\d+Z|Z)?( \([a-z0-9 ]+\))?`), "<time>"},
	{regexp.MustCompile(`"request_id":"[A-Z0-9]{16}"`), `"request_id":"<id>"`},
	{regexp.MustCompile(`127\.0\.0\.1:(\d{4,5}|0)\b`), "<address>"},
	{regexp.MustCompile(`X-Amz-(Date|Signature)=[0-9a-fTZ]+`), "X-Amz-$1=<…>"},
	{regexp.MustCompile(`%2F\d{8}%2F`), "%2F<day>%2F"},
	{regexp.MustCompile(`\b(\w*_ms|time):\d+`), "$1:<time>"},
	{regexp.MustCompile(`\b(id|cluster_id|account|node):"([^"\\]|\\.)*\\x([^"\\]|\\.)*"`), "$1:<id>"},
	{regexp.MustCompile(`\d+( +version:1 id:\d{10,12})`), "<size>$1"}, // which depends on the random id of the bucket
	{regexp.MustCompile(`("id": | id:|bucket:| block +)\d{10,12}\b`), "$1<bucket>"},
	{regexp.MustCompile(`(state buckets +)"\\x00([^"\\]|\\.)*"`), "$1<bucket>"},
	{regexp.MustCompile(`"proven": (true|false)`), `"proven": <told>`},
	{regexp.MustCompile(`(?m)^(reads +)\w+ (\(.*\)): .*; \d+ of`), "$1<mode> $2: <why>; <n> of"},
	{regexp.MustCompile(`workers +\d+, busy \d+`), "workers  <n>, busy <n>"},
	{regexp.MustCompile(`(?m)^scrub +(idle|busy|throttled) .*$`), "scrub  <at work or waiting>"},
	{regexp.MustCompile(`(?m)^(memory +)\S+ \S+ of .*$`), "$1<…>"},
	{regexp.MustCompile(`\b\d+(\.\d+)? (B|KiB|MiB|GiB|TiB)( used| of| free| are|,|$)`), "<size>$3"},
	{regexp.MustCompile(`\bfails for (less than a second|\d+ seconds?)`), "fails for <time>"},
	{regexp.MustCompile(`(?m) {2,}`), "  "},
	{regexp.MustCompile(`(?m) +$`), ""},
}

// world is a data directory with a node that a script starts and stops.
type world struct {
	dir    string
	env    []string
	stop   func() error
	stage  *stage
	answer *string // what somebody at the terminal says; nil: nobody sits there
}

// run carries out one command and shows what a person, and a script, would see.
func (w *world) run(line string) string {
	var out bytes.Buffer
	a := &app{out: &out, err: &out, environ: w.env, uid: 1000}
	if w.answer != nil {
		a.in, a.terminal = strings.NewReader(*w.answer), true
	}
	code := a.main(context.Background(), fields(strings.ReplaceAll(line, "DIR", w.dir)))
	text := strings.ReplaceAll(out.String(), w.dir, "DIR")
	for _, v := range varying {
		text = v.pattern.ReplaceAllString(text, v.shown)
	}
	if code != 0 {
		text += fmt.Sprintf("exit code %d\n", code)
	}
	return text
}

// fields splits a command line; quotes keep spaces together.
func fields(line string) []string {
	var words []string
	for i, quoted := range strings.Split(line, `"`) {
		if i%2 == 1 {
			words = append(words, quoted)
			continue
		}
		words = append(words, strings.Fields(quoted)...)
	}
	return words
}

func (w *world) start(t *testing.T) {
	t.Helper()
	l, err := config.Load(config.Sources{UID: 1000, Environ: append(w.env,
		"GRANGE_S3_LISTEN=127.0.0.1:0", "GRANGE_ADMIN_LISTEN=127.0.0.1:0", "GRANGE_RPC_LISTEN=127.0.0.1:0",
		"GRANGE_ACCESS_KEY=firstkey", "GRANGE_SECRET_KEY=firstsecret", "GRANGE_BUCKET=first", "GRANGE_NAME=ada")})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	ready, done := make(chan datadir.Runtime, 1), make(chan error, 1)
	go func() { done <- node.Run(ctx, node.Options{Loaded: l, Ready: func(r datadir.Runtime) { ready <- r }}) }()
	select {
	case r := <-ready:
		w.env = append(w.env, "AWS_ENDPOINT_URL="+r.S3, "AWS_ACCESS_KEY_ID=firstkey", "AWS_SECRET_ACCESS_KEY=firstsecret")
	case err := <-done:
		cancel()
		t.Fatal(err)
	}
	w.stop = func() error {
		cancel()
		w.stop = nil
		return <-done
	}
}

// put stores an object of that many bytes, by a link that the command line makes.
func (w *world) put(t *testing.T, key, size string) string {
	t.Helper()
	var link bytes.Buffer
	a := &app{out: &link, err: &link, environ: w.env, uid: 1000}
	if code := a.main(t.Context(), []string{"presign", "first/" + key, "--method", "PUT"}); code != 0 {
		t.Fatal(link.String())
	}
	n, err := strconv.Atoi(size)
	if err != nil {
		t.Fatal(err)
	}
	content := strings.Repeat("0123456789abcde\n", n/16+1)[:n]
	req, err := http.NewRequestWithContext(t.Context(), http.MethodPut, strings.TrimSpace(link.String()),
		strings.NewReader(content))
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Content-Type", "text/plain")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	_ = resp.Body.Close()
	http.DefaultClient.CloseIdleConnections()
	return resp.Status + "\n"
}

func (w *world) flip(t *testing.T, offset string) string {
	t.Helper()
	at, err := strconv.Atoi(offset)
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(w.dir, "data", "blocks", "segments", "0000000000000001.seg")
	raw, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	raw[at] ^= 1
	if err := os.WriteFile(path, raw, 0o600); err != nil {
		t.Fatal(err)
	}
	return "ok\n"
}

func TestCommands(t *testing.T) {
	t.Parallel()
	datadriven.Walk(t, "testdata", func(t *testing.T, path string) {
		dir := t.TempDir()
		w := &world{dir: dir, env: []string{"HOME=" + dir, "GRANGE_DATA_DIR=" + filepath.Join(dir, "data"), "TZ=UTC"}}
		t.Cleanup(func() {
			if w.stop != nil {
				_ = w.stop()
			}
		})
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			switch d.Cmd {
			case "start":
				w.start(t)
				return "ok\n"
			case "stop":
				if err := w.stop(); err != nil {
					return err.Error() + "\n"
				}
				return "ok\n"
			case "file":
				if err := os.WriteFile(filepath.Join(dir, d.CmdArgs[0].Key), []byte(d.Input+"\n"), 0o600); err != nil {
					t.Fatal(err)
				}
				return "ok\n"
			case "env": // what the node and the commands find in their environment from now on
				w.env = append(w.env, strings.ReplaceAll(d.Input, "DIR", dir))
				return "ok\n"
			case "put": // put KEY SIZE: an object of bucket first
				return w.put(t, d.CmdArgs[0].Key, d.CmdArgs[1].Key)
			case "flip": // flip OFFSET: spoil a byte of the first segment
				return w.flip(t, d.CmdArgs[0].Key)
			case "stage":
				w.play(t)
				return "ok\n"
			case "set": // change what the stage shows
				w.stage.set(d.Input)
				return "ok\n"
			case "answer", "grange": // answer TEXT: somebody sits at the terminal and says this
				w.answer = nil
				if d.Cmd == "answer" {
					w.answer = new(d.CmdArgs[0].Key + "\n")
				}
				var out strings.Builder
				for line := range strings.SplitSeq(d.Input, "\n") {
					out.WriteString(w.run(line))
				}
				return out.String()
			}
			t.Fatalf("unknown directive %q", d.Cmd)
			return ""
		})
	})
}
