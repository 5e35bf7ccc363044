//go:build accept

package accept

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/cors"

	"grange/internal/netx/s3sign"
)

// uploadPage uploads two files with Uppy and tells what came of it, and what it could read of a refusal.
const uploadPage = `<!doctype html><script src="/uppy.min.js"></script><script>
const ask = async (path, body) => (await fetch(path, { method: "POST", body: JSON.stringify(body) })).json();
const uppy = new Uppy.Uppy();
uppy.use(Uppy.AwsS3, {
  shouldUseMultipart: (file) => file.name === "large",
  retryDelays: [0, 100, 100],
  getUploadParameters: (file) => ask("/sign", { key: file.name }),
  createMultipartUpload: (file) => ask("/create", { key: file.name }),
  signPart: (file, { key, uploadId, partNumber }) => ask("/sign", { key, uploadId, partNumber }),
  listParts: () => [],
  completeMultipartUpload: (file, { key, uploadId, parts }) => ask("/complete", { key, uploadId, parts }),
  abortMultipartUpload: () => {},
});
for (const [name, size] of [["small", 1000], ["large", 12000000]])
  uppy.addFile({ name, type: "image/png", data: new Blob([new Uint8Array(size).fill(name.charCodeAt(0))]) });
(async () => {
  const old = await ask("/sign", { key: "old", old: true });
  const refusal = await fetch(old.url, { method: "PUT", body: "x" }).then((r) => r.text());
  const r = await uppy.upload();
  return { refusal, sent: r.successful.map((f) => f.name).sort(), failed: r.failed.map((f) => f.name + ": " + f.error) };
})().catch((e) => ({ failed: [String(e)] })).then((r) => ask("/done", r));
</script>`

// uploadRequest is what the page asks its site for.
type uploadRequest struct {
	Key        string `json:"key"`
	UploadID   string `json:"uploadId"`
	PartNumber int    `json:"partNumber"`
	Parts      []struct {
		PartNumber int
		ETag       string
	} `json:"parts"`
	Old     bool     `json:"old"` // the URL is to be one that has expired
	Refusal string   `json:"refusal"`
	Sent    []string `json:"sent"`
	Failed  []string `json:"failed"`
}

// A page of a site uploads to the store by presigned URLs, as Uppy does it in thousands of them, in a real browser,
// which keeps the rules of CORS. One URL has expired when it is used: Uppy reads that, and asks for a new one.
func TestPageUploadsThroughABrowser(t *testing.T) {
	t.Parallel()
	s := start(t)
	client := s.minioClient()
	core := minio.Core{Client: client}
	base, err := url.Parse(s.url())
	must(t, err)
	signer := &s3sign.Signer{AccessKey: accessKey, SecretKey: secretKey, Region: region}
	var signed atomic.Int32 // URLs of parts
	done := make(chan uploadRequest, 1)

	answer := func(w http.ResponseWriter, v any, err error) {
		if err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}
		_ = json.NewEncoder(w).Encode(v)
	}
	mux := http.NewServeMux()
	handle := func(path string, f func(uploadRequest) (any, error)) {
		mux.HandleFunc("POST "+path, func(w http.ResponseWriter, r *http.Request) {
			var q uploadRequest
			if err := json.NewDecoder(r.Body).Decode(&q); err != nil {
				http.Error(w, err.Error(), http.StatusBadRequest)
				return
			}
			v, err := f(q)
			answer(w, v, err)
		})
	}
	handle("/create", func(q uploadRequest) (any, error) {
		id, err := core.NewMultipartUpload(t.Context(), bucket, q.Key, minio.PutObjectOptions{ContentType: "image/png"})
		return map[string]string{"uploadId": id, "key": q.Key}, err
	})
	handle("/sign", func(q uploadRequest) (any, error) {
		query, now := url.Values{}, time.Now()
		if q.UploadID != "" {
			query.Set("uploadId", q.UploadID)
			query.Set("partNumber", strconv.Itoa(q.PartNumber))
			q.Old = signed.Add(1) == 1
		}
		if q.Old {
			now = now.Add(-time.Hour)
		}
		link := signer.Presign(http.MethodPut, base, "/"+bucket+"/"+q.Key, query, time.Minute, now)
		return map[string]any{"method": "PUT", "url": link, "headers": map[string]string{"Content-Type": "image/png"}}, nil
	})
	handle("/complete", func(q uploadRequest) (any, error) {
		var parts []minio.CompletePart
		for _, p := range q.Parts {
			parts = append(parts, minio.CompletePart{PartNumber: p.PartNumber, ETag: strings.Trim(p.ETag, `"`)})
		}
		_, err := core.CompleteMultipartUpload(t.Context(), bucket, q.Key, q.UploadID, parts, minio.PutObjectOptions{})
		return map[string]string{}, err
	})
	handle("/done", func(q uploadRequest) (any, error) {
		done <- q
		return map[string]string{}, nil
	})
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/html; charset=utf-8")
		fmt.Fprint(w, uploadPage)
	})
	bundle := filepath.Join(installed(t, "accept/js/node_modules", "scripts/test-deps"), "uppy", "dist", "uppy.min.js")
	mux.HandleFunc("GET /uppy.min.js", func(w http.ResponseWriter, r *http.Request) { http.ServeFile(w, r, bundle) })
	site := httptest.NewServer(mux)
	t.Cleanup(site.Close)

	must(t, client.SetBucketCors(t.Context(), bucket, cors.NewConfig([]cors.Rule{{
		AllowedOrigin: []string{site.URL}, AllowedMethod: []string{"PUT"}, AllowedHeader: []string{"*"},
		ExposeHeader: []string{"ETag"},
	}})))
	ctx, cancel := context.WithCancel(t.Context())
	browser := s.client("chromium-headless-shell", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage",
		"--no-first-run",
		"--disable-background-networking", "--disable-component-update", "--disable-sync",
		"--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
		"--remote-debugging-port=0", "--user-data-dir="+t.TempDir(), site.URL)
	var said bytes.Buffer
	browser.Stdout, browser.Stderr = &said, &said
	browser.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // Debian's command is a script that starts the browser
	p := spawn(t, browser)
	t.Cleanup(func() {
		cancel()
		_ = syscall.Kill(-browser.Process.Pid, syscall.SIGKILL)
		<-p.done
		if t.Failed() {
			t.Logf("the browser said:\n%s", tail(said.String(), 20))
		}
	})
	select {
	case got := <-done:
		mustContain(t, got.Refusal, "<Message>Request has expired</Message>")
		if len(got.Failed) > 0 || strings.Join(got.Sent, " ") != "large small" {
			t.Fatalf("sent %q, failed %q", got.Sent, got.Failed)
		}
	case <-p.done:
		t.Fatalf("the browser ended: %v", p.err)
	case <-time.After(90 * time.Second):
		t.Fatal("the page did not end its uploads within 90 s")
	}
	if n := signed.Load(); n < 4 { // of three parts, one twice
		t.Errorf("the page asked for %d URLs of parts: none again", n)
	}
	for name, size := range map[string]int{"small": 1000, "large": 12_000_000} {
		got, err := get(ctx, client, bucket, name)
		if err != nil || !bytes.Equal(got, bytes.Repeat([]byte(name[:1]), size)) {
			t.Errorf("%s: got %d bytes, %v", name, len(got), err)
		}
	}
}
