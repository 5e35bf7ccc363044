//go:build accept && compare

package accept

// The tests of the files compare_*.go only measure: scripts/compare.sh runs them, inside a network
// namespace, for docs/reference/benchmarks.md.

import (
	"encoding/json"
	"flag"
	"fmt"
	"net"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"syscall"
	"testing"
	"time"

	"grange/internal/ops/bench"
)

var (
	minioFlag  = flag.String("compare.minio", "", "the MinIO server")
	roundsFlag = flag.Int("compare.rounds", 3, "how many turns each server gets at each load")
)

// turn is the result of one load on one server.
type turn struct {
	operations int
	took       time.Duration
}

func (r turn) rate() float64 { return float64(r.operations) / r.took.Seconds() }

// comparison is one load that Grange and a peer get by turns.
type comparison struct {
	load, peer   string
	goal         float64
	grange       *server
	ours, theirs func() turn
}

// run prints the medians of both rates and of their ratios.
func (c comparison) run(t *testing.T) {
	var ours, theirs, ratios []float64
	var cpu time.Duration
	operations := 0
	for range *roundsFlag {
		syscall.Sync() // nobody pays for the other's writes
		before := c.grange.proc.processorTime(t)
		our := c.ours()
		cpu += c.grange.proc.processorTime(t) - before
		operations += our.operations

		resume := suspend(t, c.grange.proc)
		syscall.Sync()
		their := c.theirs()
		resume()
		ours = append(ours, our.rate())
		theirs = append(theirs, their.rate())
		ratios = append(ratios, our.rate()/their.rate())
	}
	fmt.Printf("%-30s Grange %8.0f/s  %-7s %8.0f/s  ratio %.2f (%.2f to %.2f), goal %.1f  Grange's CPU: %v each\n",
		c.load, median(ours), c.peer, median(theirs), median(ratios), slices.Min(ratios), slices.Max(ratios), c.goal,
		(cpu / time.Duration(operations)).Round(100*time.Nanosecond))
}

func median(values []float64) float64 { return slices.Sorted(slices.Values(values))[len(values)/2] }

// suspend keeps a server's background work out of the other's turn.
func suspend(t *testing.T, p *process) (resume func()) {
	must(t, p.cmd.Process.Signal(syscall.SIGSTOP))
	return func() { must(t, p.cmd.Process.Signal(syscall.SIGCONT)) }
}

func atoi(t *testing.T, text string) int {
	n, err := strconv.Atoi(text)
	must(t, err)
	return n
}

// startPeer runs another server until the test ends, and waits until it listens.
func startPeer(t *testing.T, cmd *exec.Cmd, address string) *process {
	log, err := os.Create(t.TempDir() + "/log")
	must(t, err)
	cmd.Stdout, cmd.Stderr = log, log
	p := spawn(t, cmd)
	t.Cleanup(func() {
		cmd.Process.Signal(syscall.SIGCONT)
		cmd.Process.Signal(syscall.SIGTERM)
		<-p.done
		if said, _ := os.ReadFile(log.Name()); t.Failed() {
			t.Logf("%s:\n%s", cmd.Path, tail(string(said), 20))
		}
		log.Close()
	})
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(50 * time.Millisecond) {
		c, err := net.Dial("tcp", address)
		if err == nil {
			c.Close()
			return p
		}
		if cmd.Process.Signal(syscall.Signal(0)) != nil || time.Now().After(deadline) {
			t.Fatalf("%s does not listen: %v", cmd.Path, err)
		}
	}
}

func TestCompareWithMinIO(t *testing.T) {
	if _, err := os.Stat(*minioFlag); err != nil {
		t.Fatalf("MinIO is missing. Install micromamba, which fetches conda-forge's minio-server, or put the program "+
			"at %s", *minioFlag)
	}
	s, address := start(t), freeAddress(t)
	cmd := exec.Command(*minioFlag, "server", t.TempDir(), "--address", address, "--quiet")
	cmd.Env = append(cleanEnv(t), "MINIO_ROOT_USER="+accessKey, "MINIO_ROOT_PASSWORD="+secretKey,
		"MINIO_BROWSER=off", "MINIO_UPDATE=off", "MINIO_SITE_REGION="+region)
	minio := startPeer(t, cmd, address)
	for _, load := range []struct {
		size, clients string
		goal          float64
	}{{"4KiB", "16", 4}, {"10MiB", "8", 1.2}} {
		put := func(endpoint string) turn {
			cmd := exec.Command(grangeBinary, "bench", "put", "--json", "--endpoint", "http://"+endpoint,
				"--size", load.size, "--concurrency", load.clients, "--duration", "4s", "--keep")
			cmd.Env = append(cleanEnv(t), "GRANGE_ACCESS_KEY="+accessKey, "GRANGE_SECRET_KEY="+secretKey)
			out, err := cmd.Output()
			must(t, err)
			var report bench.Report
			must(t, json.Unmarshal(out, &report))
			if row := report.Rows[0]; row.Errors > 0 {
				t.Fatalf("%d puts to %s failed: %s", row.Errors, endpoint, row.FirstError)
			}
			return turn{int(report.Rows[0].Count), time.Duration(report.Seconds * float64(time.Second))}
		}
		comparison{
			load: "put " + load.size + ", " + load.clients + " clients", peer: "MinIO", goal: load.goal, grange: s,
			ours: func() turn {
				defer suspend(t, minio)()
				return put(s.s3)
			},
			theirs: func() turn { return put(address) },
		}.run(t)
	}
}
