//go:build accept

package accept

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
)

// attack is what a stranger does on its connection until that ends. It calls came when it has sent what is heavy, or as
// much as was taken.
type attack struct {
	where int // the listener that it is for
	run   func(c net.Conn, came func())
}

const (
	toS3 = iota
	toAdmin
	toRPC
)

// trickle says a text, and then a piece of more each 200 ms, for as long as it is heard.
func trickle(text, more string) func(net.Conn, func()) {
	return func(c net.Conn, came func()) {
		_, err := io.WriteString(c, text)
		came()
		for err == nil {
			time.Sleep(200 * time.Millisecond)
			_, err = io.WriteString(c, more)
		}
	}
}

// flood says a text, as much of more as is taken, and then nothing.
func flood(text, more string, times int) func(net.Conn, func()) {
	return func(c net.Conn, came func()) {
		_, err := io.WriteString(c, text)
		for i := 0; i < times && err == nil; i++ {
			_, err = io.WriteString(c, more)
		}
		came()
		if err == nil {
			_, _ = io.Copy(io.Discard, c)
		}
	}
}

func silence(c net.Conn, came func()) {
	came()
	_, _ = io.Copy(io.Discard, c)
}

const (
	formHead = "POST /" + bucket +
		" HTTP/1.1\r\nHost: a\r\nContent-Type: multipart/form-data; boundary=b\r\nContent-Length: 100000000\r\n\r\n--b\r\n"
	// deletions is the beginning of a document of 2 MB.
	deletions = "POST /" + bucket +
		"?delete HTTP/1.1\r\nHost: a\r\nContent-MD5: 1B2M2Y8AsgTpgAmY7PhCfg==\r\nContent-Length: 2000000\r\n\r\n<Delete>"
	// oneChunk is the beginning of a document in one signed chunk of 5 MB.
	oneChunk = "POST /" + bucket +
		"?delete HTTP/1.1\r\nHost: a\r\nx-amz-content-sha256: STREAMING-AWS4-HMAC-SHA256-PAYLOAD\r\n" +
		"x-amz-decoded-content-length: 2000000\r\nContent-Length: 2000100\r\n\r\n1e8480;chunk-signature="
)

var attacks = map[string]attack{
	"idle connections":          {run: silence},
	"idle health checks":        {run: silence, where: toAdmin},
	"slow headers":              {run: trickle("GET / HTTP/1.1\r\nx: ", "x")},
	"headers of many lines":     {run: flood("GET / HTTP/1.1\r\n", strings.Repeat("a:\r\n", 15_000), 1)},
	"headers of part of a form": {run: flood(formHead, "x-"+strings.Repeat("a", 1000)+": b\r\n", 4000)},
	"slow fields of a form":     {run: trickle(formHead+"Content-Disposition: form-data; name=key\r\n\r\n", "x")},
	"stalled documents":         {run: flood(deletions, strings.Repeat("<Object><Key>k</Key></Object>", 1000), 60)},
	"slow documents":            {run: trickle(deletions, " ")},
	"unfinished chunks":         {run: flood(oneChunk+strings.Repeat("0", 64)+"\r\n", strings.Repeat("x", 100_000), 19)},
	"slow refused uploads": {run: trickle("PUT /"+bucket+"/x HTTP/1.1\r\nHost: a\r\nContent-Length: 20000\r\n\r\n",
		"x")},
	"nodes that say nothing": {run: silence, where: toRPC},
	"nodes that shake no hands": {run: func(c net.Conn, came func()) {
		// A hello whose answer is never read on.
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		half := &mute{Conn: c, left: 1}
		_ = tls.Client(half,
			&tls.Config{InsecureSkipVerify: true}).HandshakeContext(ctx) //nolint:gosec // a stranger trusts anybody
		silence(c, came)
	}, where: toRPC},
}

// mute is a connection on which only so many writes are sent.
type mute struct {
	net.Conn
	left int
}

func (m *mute) Write(p []byte) (int, error) {
	if m.left--; m.left < 0 {
		return len(p), nil
	}
	return m.Conn.Write(p)
}

// rpc is the address for other nodes.
func (s *server) rpc() string {
	for i, a := range s.args {
		if a == "--rpc-listen" {
			return s.args[i+1]
		}
	}
	return ""
}

// crowdEnv tells a process of this test that it is a crowd: the three addresses, how many strangers, and the names of
// their attacks.
const crowdEnv = "ACCEPT_STRANGERS"

// allCame is what such a process says when everybody was there once.
const allCame = "all came"

// runCrowd is the main function of such a process: unauthenticated clients, each with an address of its own and one
// connection at a time. A client that is refused comes back after some seconds. It returns only for a bad order.
func runCrowd(order []string) (exitCode int) {
	count, err := strconv.Atoi(order[3])
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	var all sync.WaitGroup
	all.Add(count)
	for i := range count {
		a := attacks[order[4+i%(len(order)-4)]]
		d := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 1, byte(i>>8), byte(i))}}
		came := sync.OnceFunc(all.Done)
		go func() {
			for {
				if conn, err := d.Dial("tcp", order[a.where]); err == nil {
					a.run(conn, came)
					conn.Close()
				}
				time.Sleep(5*time.Second + time.Duration(i%1000)*5*time.Millisecond)
			}
		}()
	}
	all.Wait()
	fmt.Println(allCame)
	select {} // until it is killed
}

// crowd is such a process.
type crowd struct{ *process }

func (c crowd) signal(s syscall.Signal) { _ = c.cmd.Process.Signal(s) }

// processorTime is what the process has used so far.
func (p *process) processorTime(t *testing.T) time.Duration {
	t.Helper()
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", p.cmd.Process.Pid))
	must(t, err)
	fields := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:])) // from the third on
	user, errUser := strconv.Atoi(fields[11])
	system, errSystem := strconv.Atoi(fields[12])
	must(t, errors.Join(errUser, errSystem))
	return time.Duration(user+system) * 10 * time.Millisecond
}

func (c crowd) disperse() {
	c.signal(syscall.SIGKILL)
	<-c.done
}

// attackBy lets strangers come until disperse is called, and waits for them for some seconds. Their machines are
// others: here they get what the server and the honest clients leave.
func (s *server) attackBy(count int, names ...string) crowd {
	s.t.Helper()
	order := append([]string{s.s3, s.admin, s.rpc(), strconv.Itoa(count)}, names...)
	cmd := exec.CommandContext(context.WithoutCancel(s.t.Context()), "nice", "-n", "19", os.Args[0])
	cmd.Env = append(os.Environ(), crowdEnv+"="+strings.Join(order, ","))
	out, err := cmd.StdoutPipe()
	must(s.t, err)
	p := spawn(s.t, cmd)
	came := make(chan struct{})
	go func() {
		defer close(came)
		for lines := bufio.NewScanner(out); lines.Scan() && lines.Text() != allCame; {
		}
	}()
	select {
	case <-came:
	case <-time.After(10 * time.Second):
	}
	return crowd{p}
}

// most keeps the largest anonymous memory of the server until stop is called.
func (s *server) most() (stop func() int64) {
	done, result := make(chan struct{}), make(chan int64, 1)
	go func() {
		var most int64
		for {
			most = max(most, s.anonymousMemory())
			select {
			case <-done:
				result <- most
				return
			case <-time.After(100 * time.Millisecond):
			}
		}
	}()
	end := sync.OnceValue(func() int64 { close(done); return <-result })
	s.t.Cleanup(func() { end() }) // before the server is gone, also when the test breaks off
	return end
}

// checked asks for the health of the server all the time, as a load balancer does, and gives the longest that one
// answer took.
func (s *server) checked() (stop func() time.Duration) {
	done, result := make(chan struct{}), make(chan time.Duration)
	go func() {
		var slowest time.Duration
		for {
			began := time.Now()
			if !s.healthy() {
				s.t.Errorf("a health check was not answered with 200 after %s", time.Since(began))
			}
			slowest = max(slowest, time.Since(began))
			select {
			case <-done:
				result <- slowest
				return
			case <-time.After(50 * time.Millisecond):
			}
		}
	}()
	return func() time.Duration { close(done); return <-result }
}

// work lets honest clients write and read for a while, and gives their requests per second. No request may fail.
func (s *server) work(clients int, lasts time.Duration) float64 {
	s.t.Helper()
	var done atomic.Int64
	var wait sync.WaitGroup
	const size = 100_000
	began := time.Now()
	for i := range clients {
		client := s.minioClient()
		wait.Go(func() {
			for n := 0; time.Since(began) < lasts; n++ {
				key := fmt.Sprintf("honest/%d/%d", i, n%10)
				if err := put(s.t.Context(), client, key, size); err != nil {
					s.t.Errorf("put: %v", err)
					return
				}
				o, err := client.GetObject(s.t.Context(), bucket, key, minio.GetObjectOptions{})
				if err == nil {
					_, err = io.Copy(io.Discard, o)
					err = errors.Join(err, o.Close())
				}
				if err != nil {
					s.t.Errorf("get: %v", err)
					return
				}
				done.Add(2)
			}
		})
	}
	wait.Wait()
	return float64(done.Load()) / time.Since(began).Seconds()
}

// Strangers of each kind come in numbers. The memory stays within its setting, health checks are answered, and honest
// clients are served.
func TestStrangersCostABoundedShare(t *testing.T) {
	const memory = 192 << 20
	for name := range attacks {
		t.Run(name, func(t *testing.T) {
			s := start(t, with("--memory", "192MiB"))
			stop := s.most()
			defer s.attackBy(pick(400, 3000), name).disperse()
			healthy := s.checked()
			rate := s.work(4, time.Duration(pick(1, 15))*time.Second)
			if rate < float64(pick(2, 20)) {
				t.Errorf("honest clients get %.0f requests/s done", rate)
			}
			if slowest := healthy(); slowest > time.Second {
				t.Errorf("a health check took %s", slowest)
			}
			most := stop()
			t.Logf("%.0f requests/s, at most %d MiB", rate, most>>20)
			if most > memory {
				t.Errorf("%d MiB of memory, of which %d are allowed", most>>20, memory>>20)
			}
		})
	}
}

// Chunks that are signed as a whole have to be kept until their end: who has a key cannot fill the memory by never
// sending that.
func TestUnfinishedSignedChunksStayWithinTheMemory(t *testing.T) {
	s := start(t, with("--memory", "192MiB"))
	stop := s.most()
	var wait sync.WaitGroup
	for i := range 100 {
		r := rawRequest{
			method: http.MethodPut, target: fmt.Sprintf("/%s/%d", bucket, i),
			payloadHash: "STREAMING-AWS4-HMAC-SHA256-PAYLOAD",
		}
		r.set("x-amz-decoded-content-length", "16000000")
		r.set("Content-Length", "16000100")
		head := append(r.head(s.s3), "f42400;chunk-signature="+strings.Repeat("0", 64)+"\r\n"...)
		conn, err := dial(t, s.s3)
		must(t, err)
		defer conn.Close()
		wait.Go(func() {
			_ = conn.SetWriteDeadline(time.Now().Add(3 * time.Second))
			_, _ = conn.Write(append(head, make([]byte, 15_000_000)...)) // as much as is taken
		})
	}
	wait.Wait()
	must(t, put(t.Context(), s.minioClient(), "honest", 100_000))
	most := stop()
	t.Logf("at most %d MiB", most>>20)
	if most > 192<<20 {
		t.Errorf("%d MiB of memory, of which 192 are allowed", most>>20)
	}
}

// Thousands of strangers of all kinds, and 16 honest clients, who lose less than a fifth of their speed. The strangers
// are stopped and go on by turns, so that other work on this machine slows down both alike. Real attackers bring their
// own processors, so the share that their process takes here is not held against the server.
func TestHonestClientsHardlyNoticeThousandsOfStrangers(t *testing.T) {
	s := start(t)
	count, rounds, lasts := pick(1000, 5000), pick(2, 15), 2*time.Second
	s.work(16, lasts) // warms up
	stop := s.most()
	c := s.attackBy(count, slices.Sorted(maps.Keys(attacks))...)
	healthy := s.checked()
	var alone, among float64
	usedBefore := c.processorTime(t)
	for range rounds {
		c.signal(syscall.SIGSTOP)
		alone += s.work(16, lasts)
		c.signal(syscall.SIGCONT)
		among += s.work(16, lasts)
	}
	taken := (c.processorTime(t) - usedBefore).Seconds() / (lasts.Seconds() * float64(rounds*runtime.NumCPU()))
	if slowest := healthy(); slowest > time.Second {
		t.Errorf("a health check took %s", slowest)
	}
	c.disperse()
	most := stop()
	t.Logf("%.0f requests/s alone, %.0f among %d attackers who took %.0f %% of the processors; at most %d MiB",
		alone/float64(rounds), among/float64(rounds), count, 100*taken, most>>20)
	// A short run on a busy machine only shows that nobody is shut out.
	if least := float64(pick(50, 80)) / 100; among < least*alone*(1-taken) {
		t.Errorf("honest clients lost more than %.0f %%", 100-100*least)
	}
	if most > 384<<20 {
		t.Errorf("%d MiB of memory, of which 384 are allowed", most>>20)
	}
}
