//go:build accept

package main

import (
	"bufio"
	"errors"
	"net/http/httptest"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"
)

// A member sends, finds, shares and restores files, publishes a site and makes a key, on three real nodes. The one that
// her browser talks to is killed in the middle of an upload. With -console.full that is 5,000 files and one of 5 GB.
func TestMemberKeepsHerFilesWhileANodeIsKilled(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	c.grange("mail", "domain", "add", "barn.example")
	c.grange("mail", "address", "add", "bob@barn.example", "--person", "bob")
	browse(t, "member.js", c)
}

// "make run" ends with a link, and whoever follows it has a file up and down again a few clicks later.
func TestNewcomerFollowsTheLinkOfMakeRun(t *testing.T) {
	t.Parallel()
	free := httptest.NewServer(nil)
	free.Close()
	run := exec.CommandContext(t.Context(), "../../tools/run.sh", build(t))
	run.Env = append(os.Environ(), "GRANGE_RUN_DIR="+t.TempDir(), "GRANGE_CONSOLE_LISTEN="+free.Listener.Addr().String())
	for _, service := range []string{"S3", "RPC", "WEB", "ADMIN", "K2V", "SMTP", "SUBMISSION", "IMAP", "DAV", "SFTP"} {
		run.Env = append(run.Env, "GRANGE_"+service+"_LISTEN=127.0.0.2:0")
	}
	run.Stderr, run.Cancel = t.Output(), func() error { return run.Process.Signal(syscall.SIGTERM) }
	said, err := run.StdoutPipe()
	if err = errors.Join(err, run.Start()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { run.Wait() })
	defer time.AfterFunc(3*time.Minute, func() { said.Close() }).Stop()
	for lines := bufio.NewScanner(said); lines.Scan(); {
		if strings.Contains(lines.Text(), "/recover/") {
			browse(t, "newcomer.js", places{Link: strings.TrimSpace(lines.Text())})
			return
		}
	}
	t.Fatal("no link was printed")
}
