//go:build linux

package internet

import (
	"bufio"
	"bytes"
	"context"
	"embed"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
)

//go:embed visitors
var visitorSources embed.FS

// Visitor is a third-party client with its default settings, on the world's visitor host.
type Visitor struct {
	Name string
	// Visit resolves a name, connects and makes one request. Several visits may be under way at once.
	Visit func(ctx context.Context) error
}

// command is a visitor that is a new process each time.
func (w *World) command(name, program string, args ...string) Visitor {
	return Visitor{Name: name, Visit: func(ctx context.Context) error {
		if out, err := w.Visitor.Command(ctx, program, args...).CombinedOutput(); err != nil {
			all := strings.Split(string(bytes.TrimSpace(out)), "\n")
			return fmt.Errorf("%w: %s", err, all[len(all)-1])
		}
		return nil
	}}
}

// Curl gets a URL.
func (w *World) Curl(url string) Visitor { return w.command("curl", "curl", "-sS", "--fail", url) }

// Imaplib logs in to an IMAP server over TLS and selects the inbox.
func (w *World) Imaplib(host, user, password string) Visitor {
	const script = `import imaplib, sys
with imaplib.IMAP4_SSL(sys.argv[1]) as c:
    c.login(*sys.argv[2:])
    assert c.select()[0] == "OK"`
	return w.command("Python imaplib", "/usr/bin/python3", "-c", script, host, user, password)
}

// Rclone lists a bucket.
func (w *World) Rclone(endpoint, bucket, accessKey, secretKey string) Visitor {
	return w.command("rclone", "rclone", "lsf", ":s3:"+bucket, "--s3-provider", "Other", "--s3-endpoint", endpoint,
		"--s3-access-key-id", accessKey, "--s3-secret-access-key", secretKey)
}

// Java gets a URL by HttpURLConnection, in one virtual machine that keeps its cache of names.
func (w *World) Java(url string) Visitor {
	w.t.Helper()
	store := filepath.Join(w.t.TempDir(), "trust.p12")
	// keytool imports the first certificate of the file, which is pebble's root.
	out, err := w.Visitor.Command(w.t.Context(), "keytool", "-importcert", "-noprompt", "-file", w.TrustFile(),
		"-keystore", store, "-storepass", "changeit").CombinedOutput()
	if err != nil {
		w.t.Fatalf("keytool: %v: %s", err, out)
	}
	return w.resident("Java", w.Visitor.Command(w.t.Context(), "java", "-Djavax.net.ssl.trustStore="+store,
		"-Djavax.net.ssl.trustStorePassword=changeit", w.unpack("Visitor.java"), url))
}

// Chromium loads a page with a new profile each time, so that each visit is a new connection.
func (w *World) Chromium(url string) Visitor { return w.chromium("Chromium", url, "new") }

// OpenChromium loads a page again and again with one profile, which keeps its connections and its cache of names.
func (w *World) OpenChromium(url string) Visitor {
	return w.chromium("Chromium, left open", url, "same")
}

func (w *World) chromium(name, url, profile string) Visitor {
	w.t.Helper()
	browser, err := exec.LookPath("chromium-headless-shell")
	w.must(err)
	cmd := w.Visitor.Shell(w.t.Context(), `"$@"`, filepath.Join(w.tools, "accept/bin/node"), w.unpack("chromium.js"),
		browser, url, profile)
	cmd.Env = append(cmd.Env, "NODE_PATH="+filepath.Join(w.tools, "accept/js/node_modules"), "TMPDIR="+w.Visitor.Dir)
	return w.resident(name, cmd)
}

func (w *World) unpack(name string) string {
	text, err := visitorSources.ReadFile("visitors/" + name)
	w.must(err)
	return w.write("visitor/"+name, string(text))
}

// resultBoard passes the results that a program prints to the visits that wait for them.
type resultBoard struct {
	attempts atomic.Int64
	results  sync.Map // of chan string, by the name of an attempt
}

func (b *resultBoard) slot(attempt string) chan string {
	slot, _ := b.results.LoadOrStore(attempt, make(chan string, 1))
	return slot.(chan string)
}

// post keeps the first result of an attempt.
func (b *resultBoard) post(attempt, result string) {
	select {
	case b.slot(attempt) <- result:
	default:
	}
}

func (b *resultBoard) await(ctx context.Context, attempt string) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case result := <-b.slot(attempt):
		if result != "ok" {
			return errors.New(result)
		}
		return nil
	}
}

// follow starts a program on the visitor host, and has each line of its output read.
func (w *World) follow(name string, cmd *exec.Cmd, read func(line string)) {
	w.t.Helper()
	output, input, err := os.Pipe()
	w.must(err)
	defer func() { _ = input.Close() }()
	cmd.Stdout = input
	var reader sync.WaitGroup
	w.t.Cleanup(func() {
		_ = output.Close()
		reader.Wait()
	})
	w.Visitor.Start(name, cmd)
	reader.Go(func() {
		for scanner := bufio.NewScanner(output); scanner.Scan(); {
			read(scanner.Text())
		}
	})
}

// resident is a visitor that stays running: it reads the name of an attempt from each line of its input, and prints
// that name with "ok" or an error.
func (w *World) resident(name string, cmd *exec.Cmd) Visitor {
	w.t.Helper()
	input, err := cmd.StdinPipe()
	w.must(err)
	var board resultBoard
	w.follow(name, cmd, func(line string) {
		attempt, result, _ := strings.Cut(line, " ")
		board.post(attempt, result)
	})
	return Visitor{Name: name, Visit: func(ctx context.Context) error {
		attempt := strconv.FormatInt(board.attempts.Add(1), 10)
		if _, err := io.WriteString(input, attempt+"\n"); err != nil {
			return err
		}
		return board.await(ctx, attempt)
	}}
}
