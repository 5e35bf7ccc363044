//go:build accept

package accept

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
)

// behindNginx starts nginx with its defaults in front of the server, but for the two settings that
// docs/operate/reverse-proxy.md names, and gives its address.
func (s *server) behindNginx() string {
	s.t.Helper()
	program, err := exec.LookPath("nginx")
	if err != nil {
		program = installed(s.t, "nginx/usr/sbin/nginx", "scripts/test-deps")
	}
	dir, address := s.t.TempDir(), freeAddress(s.t)
	user := ""
	if os.Getuid() == 0 {
		user = "user root;"
	}
	var paths strings.Builder
	for _, kind := range []string{"client_body", "proxy", "fastcgi", "uwsgi", "scgi"} {
		fmt.Fprintf(&paths, "%s_temp_path %s;\n", kind, filepath.Join(dir, kind))
	}
	config := filepath.Join(dir, "nginx.conf")
	writeFile(s.t, config, fmt.Appendf(nil, `daemon off; %s pid %s/pid; error_log stderr;
events {}
http {
	access_log off;
	%s
	server {
		listen %s;
		client_max_body_size 0;
		location / {
			proxy_pass %s;
			proxy_set_header Host $http_host;
		}
	}
}`, user, dir, paths.String(), address, s.url()))
	cmd := exec.CommandContext(context.WithoutCancel(s.t.Context()), program, "-e", "stderr", "-p", dir, "-c", config)
	cmd.Env = cleanEnv(s.t)
	log := filepath.Join(dir, "log")
	out, err := os.Create(log)
	must(s.t, err)
	defer out.Close()
	cmd.Stderr = out
	p := spawn(s.t, cmd)
	s.t.Cleanup(func() {
		_ = cmd.Process.Signal(os.Interrupt) // which its workers follow
		<-p.done
		if said, _ := os.ReadFile(log); s.t.Failed() {
			s.t.Logf("nginx said:\n%s", tail(string(said), 20))
		}
	})
	for end := time.Now().Add(10 * time.Second); ; time.Sleep(20 * time.Millisecond) {
		conn, err := net.DialTimeout("tcp", address, time.Second)
		if err == nil {
			_ = conn.Close()
			return address
		}
		if time.Now().After(end) {
			s.t.Fatalf("nginx does not answer: %v", err)
		}
	}
}

// What works without a proxy works behind one with its defaults, and a client that is refused reads why: not "502 Bad
// Gateway", which it would repeat.
func TestBehindNginx(t *testing.T) {
	t.Parallel()
	s := start(t)
	address := s.behindNginx()
	client := func(secret string) *minio.Client {
		c, err := minio.New(address, &minio.Options{
			Creds: credentials.NewStaticV4(accessKey, secret, ""), Region: region,
			MaxRetries: 1,
		})
		must(t, err)
		return c
	}
	good := client(secretKey)
	for _, key := range []string{"a b+c/ü%20&?", "large"} {
		size := 1000
		if key == "large" {
			size = 12 << 20
		}
		must(t, put(t.Context(), good, key, size))
		mustHave(t, good, key, key, size)
	}
	for range 10 {
		err := put(t.Context(), client("wrong"), "refused", 4<<20)
		if got := minio.ToErrorResponse(err); got.StatusCode != 403 || got.Code != minio.SignatureDoesNotMatch {
			t.Fatalf("with a wrong secret: got %d %s (%v), want 403 SignatureDoesNotMatch", got.StatusCode, got.Code, err)
		}
	}
}
