//go:build cluster

package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"grange/test/cluster/fleet"
)

// environment is how S3 clients of all kinds find a node.
func environment(n *fleet.Node) []string {
	return []string{
		"AWS_ACCESS_KEY_ID=" + fleet.AccessKey, "AWS_SECRET_ACCESS_KEY=" + fleet.SecretKey, "AWS_DEFAULT_REGION=" +
			fleet.Region,
		"AWS_ENDPOINT_URL=" + n.URL(), "AWS_EC2_METADATA_DISABLED=true", "PYTHONDONTWRITEBYTECODE=1",
		"RCLONE_CONFIG=/dev/null", "RCLONE_CONFIG_GRANGE_TYPE=s3", "RCLONE_CONFIG_GRANGE_PROVIDER=Other",
		"RCLONE_CONFIG_GRANGE_ACCESS_KEY_ID=" + fleet.AccessKey, "RCLONE_CONFIG_GRANGE_SECRET_ACCESS_KEY=" + fleet.SecretKey,
		"RCLONE_CONFIG_GRANGE_ENDPOINT=" + n.URL(), "RCLONE_CONFIG_GRANGE_REGION=" + fleet.Region,
		"RESTIC_REPOSITORY=s3:" + n.URL() + "/restic", "RESTIC_PASSWORD=correct horse", "RESTIC_PROGRESS_FPS=0",
	}
}

// person does a client's work in the town of a node, and stops at the first thing that goes wrong.
type person struct {
	t    *testing.T
	node *fleet.Node
	err  error
}

// run runs a program to its end, unless something went wrong before.
func (p *person) run(name string, args ...string) string {
	if p.err != nil {
		return ""
	}
	path, err := exec.LookPath(name)
	if err != nil {
		p.err = fmt.Errorf("%w; run scripts/test-deps", err)
		return ""
	}
	ctx, cancel := context.WithTimeout(p.t.Context(), 15*time.Minute)
	defer cancel()
	began := time.Now()
	out, err := p.node.Command(ctx, environment(p.node), path, args...).CombinedOutput()
	if err != nil {
		said := string(out)
		p.err = fmt.Errorf("%s %s at node %d, after %v: %w: %s", name, strings.Join(args, " "), p.node.Number,
			time.Since(began), err, said[max(0, len(said)-3000):])
	}
	return string(out)
}

// killer kills one node after the other, every so often, and starts it again after some seconds. It gives how many it
// killed when ctx ends.
func killer(ctx context.Context, t *testing.T, f *fleet.Fleet, every, down time.Duration) (kills int, err error) {
	random := rand.New(rand.NewPCG(*seedFlag, 6))
	for {
		select {
		case <-ctx.Done():
			return kills, nil
		case <-time.After(every - down):
		}
		n := f.Node(1 + random.IntN(len(f.Nodes)))
		if err := n.Kill(); err != nil {
			return kills, err
		}
		kills++
		select {
		case <-ctx.Done():
		case <-time.After(down):
		}
		if err := n.Start(context.WithoutCancel(ctx)); err != nil {
			return kills, err
		}
		t.Logf("kill %d: node %d is back", kills, n.Number)
	}
}

// rclone, restic and boto3 do their work, each in another town and through the node there, while a node is killed every
// 20 seconds. They may use what retries they have, since a client of the very node that is killed loses its
// connections. Every byte is compared.
func TestRealClientsWhileNodesAreKilled(t *testing.T) {
	sideBySide(t, normalLoad)
	f := start(t, fleet.Config{Network: three(), Reads: []string{"index"}})
	makeBucket(t, f, "accept")
	random := rand.New(rand.NewPCG(*seedFlag, 5))
	tree, papers := filepath.Join(t.TempDir(), "tree"), filepath.Join(t.TempDir(), "papers")
	writeTree(t, random, tree, pick(80, 2000), pick(3, 30))
	writeTree(t, random, papers, pick(60, 2000), pick(3, 30))

	ctx, stop := context.WithCancel(t.Context())
	killed := make(chan error, 1)
	var kills int
	go func() {
		n, err := killer(ctx, t, f, pick(10*time.Second, 20*time.Second), 3*time.Second)
		kills = n
		killed <- err
	}()
	until := time.Now().Add(pick(12*time.Second, 3*time.Minute))
	work := map[string]func(p *person, round int){
		"rclone": func(p *person, round int) { rcloneWork(p, tree, t.TempDir(), round) },
		"restic": func(p *person, round int) { resticWork(p, papers, t.TempDir(), round) },
		"boto3": func(p *person, round int) {
			p.run(python(t), filepath.Join("py", "work.py"), "accept", fmt.Sprintf("boto/%d/", round), fmt.Sprint(pick(30, 400)),
				t.TempDir())
		},
	}
	var all sync.WaitGroup
	node := 0
	for name, do := range work {
		node++
		p := &person{t: t, node: f.Node(node)}
		all.Go(func() {
			round := 0
			for ; p.err == nil && (round == 0 || time.Now().Before(until)); round++ {
				do(p, round)
			}
			t.Logf("%s did its work %d times", name, round)
			if p.err != nil {
				t.Errorf("%s: %v", name, p.err)
			}
		})
	}
	all.Wait()
	stop()
	must(t, <-killed)
	if kills == 0 {
		t.Error("no node was killed")
	}
	must(t, f.Mend(t.Context()))
	must(t, f.Healthy(t.Context()))
}

// rcloneWork brings a tree up and down again, copies it within the store, and purges the copy.
func rcloneWork(p *person, tree, scratch string, round int) {
	base := fmt.Sprintf("grange:accept/rclone/%d/", round)
	p.run("rclone", "sync", tree, base+"tree", "--transfers", "4", "--s3-upload-cutoff", "5Mi", "--s3-chunk-size", "5Mi")
	p.run("rclone", "check", tree, base+"tree", "--download")
	p.run("rclone", "copy", base+"tree", base+"copy")
	p.run("rclone", "sync", base+"copy", filepath.Join(scratch, "down"))
	if p.err == nil {
		p.err = sameFiles(tree, filepath.Join(scratch, "down"))
	}
	p.run("rclone", "purge", base+"copy")
	if out := p.run("rclone", "lsf", "-R", base+"copy"); p.err == nil && strings.TrimSpace(out) != "" {
		p.err = fmt.Errorf("after purge there is still %q", out)
	}
}

// resticWork makes a backup, reads everything that is stored, and restores it.
func resticWork(p *person, papers, scratch string, round int) {
	if round == 0 {
		p.run("restic", "init")
	}
	if p.err == nil {
		p.err = os.WriteFile(filepath.Join(papers, "diary"), fmt.Appendf(nil, "day %d\n", round), 0o644)
	}
	p.run("restic", "backup", papers)
	if out := p.run("restic", "check", "--read-data"); p.err == nil && !strings.Contains(out, "no errors were found") {
		p.err = fmt.Errorf("restic check: %s", out)
	}
	var snapshots []struct {
		ID string `json:"id"`
	}
	if out := p.run("restic", "snapshots", "--json"); p.err == nil {
		p.err = json.Unmarshal([]byte(out), &snapshots)
	}
	if p.err == nil && len(snapshots) != round+1 {
		p.err = fmt.Errorf("restic has %d snapshots, want %d", len(snapshots), round+1)
	}
	if p.err != nil {
		return
	}
	p.run("restic", "restore", snapshots[round].ID, "--target", scratch)
	if p.err == nil {
		p.err = sameFiles(papers, filepath.Join(scratch, papers))
	}
}

// python is the interpreter that scripts/test-deps makes.
func python(t *testing.T) string {
	t.Helper()
	path, err := filepath.Abs(filepath.Join("..", "..", ".tools", "accept", "bin", "python"))
	must(t, err)
	return path
}
