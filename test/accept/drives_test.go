//go:build accept

package accept

import (
	"fmt"
	"html"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// drive is a server on which Carol has the bucket "drive", by WebDAV, by SFTP and by the key that S3 clients use.
type drive struct {
	*server
	dav, sftp, web, console string
}

const carolPassword = "river raid 1982"

func startDrive(t *testing.T) *drive {
	d := &drive{dav: freeAddress(t), sftp: freeAddress(t), web: freeAddress(t), console: freeAddress(t)}
	d.server = start(t, with("--dav-domain", "dav.test"),
		with("--dav-listen", d.dav, "--sftp-listen", d.sftp, "--web-listen", d.web, "--console-listen", d.console))
	file := filepath.Join(t.TempDir(), "password")
	writeFile(t, file, []byte(carolPassword))
	d.grange("person", "create", "carol", "--account", accessKey, "--password-file", file)
	d.grange("site", "create", "drive", "--account", accessKey)
	return d
}

func (d *drive) address() string { return "http://" + d.dav + "/files/drive/" }
func (d *drive) port() string    { return strings.TrimPrefix(d.sftp, "127.0.0.1:") }

// holds expects that S3 finds the files of a directory in the bucket, and no others.
func (d *drive) holds(want string) {
	d.t.Helper()
	got := d.t.TempDir()
	d.rclone("copy", "grange:drive", got)
	sameFiles(d.t, want, got)
}

func TestLitmusFindsNoFault(t *testing.T) {
	t.Parallel()
	d := startDrive(t)
	mustContain(t, d.page(d.web, "dav.test", "/files/"), "401 Please give your name") // at the front door
	litmus := d.client("litmus", "-k", d.address(), "carol", carolPassword)
	litmus.Dir = t.TempDir()
	out := mustRun(t, litmus)
	if strings.Count(out, " 0 failed. 100.0%") != 5 || strings.Contains(out, "WARNING") || strings.Contains(out, "SKIP") {
		t.Fail()
	}
	t.Log(out)
}

func TestDavfs2MountsABucket(t *testing.T) {
	if _, err := os.Stat("/dev/fuse"); err != nil || os.Getuid() != 0 {
		t.Skip("needs root and FUSE")
	}
	t.Parallel()
	d, want, dir := startDrive(t), t.TempDir(), t.TempDir()
	cache, err := os.MkdirTemp("/var/cache/davfs2", "") //nolint:usetesting // davfs2 runs as a user of its own
	must(t, err)
	defer os.RemoveAll(cache)
	must(t, os.Chmod(cache, 0o777))
	config := filepath.Join(t.TempDir(), "davfs2.conf")
	writeFile(t, config, []byte("delay_upload 0\ncache_dir "+cache+"\n"))
	mount := d.client("mount.davfs", d.address(), dir, "-o", "username=carol,conf="+config)
	mount.Stdin = strings.NewReader(carolPassword + "\n")
	mustRun(t, mount)
	defer exec.Command("umount", "-i", "-l", dir).Run()
	for _, root := range []string{want, dir} {
		writeFile(t, root+"/a/film", content("film", 9<<20))
		writeFile(t, root+"/a/letter", []byte("Dear"))
		writeFile(t, root+"/ü & +%20#", []byte("odd"))
		writeFile(t, root+"/empty", nil)
		writeFile(t, root+"/old/draft", []byte("x"))
		change(t, root+"/a/letter", func(f *os.File) error {
			_, err := f.WriteString(" all")
			return err
		})
		must(t, os.Rename(root+"/a", root+"/b"))
		must(t, os.RemoveAll(root+"/old"))
	}
	d.holds(want)

	change(t, dir+"/b/letter", func(*os.File) error {
		mustContain(t, d.fails("rclone", "deletefile", "--retries", "1", "grange:drive/b/letter"), "locked the file")
		return nil
	})
}

func TestGNOMEWorksInABucket(t *testing.T) {
	if !*full {
		t.Skip("make test-long: slow, or needs a large program")
	}
	withoutNetwork(t, func() {
		d, want := startDrive(t), t.TempDir()
		writeFile(t, want+"/new/film é", content("film", 3<<20))
		writeFile(t, want+"/new/note", []byte("second\n"))
		const script = `
			export LD_LIBRARY_PATH=$(echo $1/usr/lib/*-gnu $1/usr/lib/*-gnu/gvfs | tr ' ' :) PATH=$PATH:$1/usr/bin
			export GIO_EXTRA_MODULES=$(echo $1/usr/lib/*/gio/modules) GVFS_MOUNTABLE_DIR=$PWD XDG_RUNTIME_DIR=$PWD
			sed "s|/usr|$1/usr|" $1/usr/share/gvfs/mounts/dav.mount >dav.mount
			exec dbus-run-session -- sh -ec '
				$1/usr/libexec/gvfsd --no-fuse >/dev/null 2>&1 &
				gdbus wait --session org.gtk.vfs.Daemon
				echo "$4" | gio mount $2
				cd $3/new
				gio mkdir $2/drive/old
				gio copy film* $2/drive/old/
				echo first | gio save $2/drive/old/note
				echo second | gio save $2/drive/old/note
				gio copy $2/drive/old/note $2/drive/copy
				gio rename $2/drive/old new
				gio remove $2/drive/copy
				gio cat $2/drive/new/note
				gio list -l $2/drive/new
				gio mount -u $2' sh "$@"`
		gio := d.client("sh", "-ec", script, "sh", installed(t, "gvfs", "scripts/test-deps --full=true"),
			"dav://carol@"+d.dav+"/files", want, carolPassword)
		gio.Dir = t.TempDir()
		mustContain(t, mustRun(t, gio), "second", "film é\t3145728")
		d.holds(want)
	})
}

// Carol adds her key in the console, publishes with OpenSSH, and finds the same host key after a crash.
func TestSiteIsPublishedByOpenSSH(t *testing.T) {
	t.Parallel()
	d, home, site, back := startDrive(t), t.TempDir(), t.TempDir(), t.TempDir()
	d.run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", home+"/key")
	options := []string{
		"-F", "none", "-i", home + "/key", "-oPort=" + d.port(), "-oBatchMode=yes", "-oUserKnownHostsFile=" + home + "/known",
		"-oStrictHostKeyChecking=accept-new",
	}
	sftp := func(format string, args ...any) {
		t.Helper()
		cmd := d.client("sftp", append(options, "-b", "-", "carol@127.0.0.1:drive")...)
		cmd.Stdin = strings.NewReader(fmt.Sprintf(format, args...))
		mustRun(t, cmd)
	}
	mustContain(t, d.fails("sftp", append(options, "carol@127.0.0.1")...), "Permission denied")
	b, pages := new(login).browser(t, ""), "http://"+strings.Replace(d.console, "127.0.0.1", "localhost", 1)
	b.visit(http.MethodPost, pages+"/login", url.Values{"name": {"carol"}, "password": {carolPassword}})
	shown := b.visit(http.MethodPost, pages+"/devices/key", url.Values{"key": {string(readFile(t, home+"/key.pub"))}})
	mustContain(t, html.UnescapeString(shown.text), strings.Fields(d.run("ssh-keygen", "-lf", home+"/known"))[1])

	film, then := content("film", pick(50, 1000)<<20), time.Unix(1e9, 0)
	writeFile(t, site+"/news/index.html", []byte("News"))
	writeFile(t, site+"/film", film[:1<<20])
	must(t, os.Chtimes(site+"/news/index.html", then, then))
	for range 300 { // strangers who announce a long packet, and never send it, keep nobody out
		stranger, err := dial(t, d.sftp)
		must(t, err)
		defer stranger.Close()
		fmt.Fprint(stranger, "SSH-2.0-x\r\n\x00\x03\xff\xfc\x04")
	}
	sftp("put -pr %s/* .\nmkdir old\nrmdir old\ndf\nls -l", site)
	d.kill()
	d.start()
	writeFile(t, site+"/film", film)
	writeFile(t, site+"/index.html", []byte("Hello"))
	d.run("scp", append(options, "-s", site+"/index.html", "carol@127.0.0.1:drive/index.part")...)
	sftp("reput %s/film\nrename index.part index.html\nget -pr * %s", site, back)

	sameFiles(t, site, back)
	d.holds(site)
	if info, err := os.Stat(back + "/news/index.html"); err != nil || !info.ModTime().Equal(then) {
		t.Errorf("the date was not kept: %v, %v", info, err)
	}
	mustContain(t, d.page(d.web, "drive.localhost", "/"), "200 Hello")
	mustContain(t, d.page(d.web, "drive.localhost", "/news/"), "200 News")
	mustContain(t, d.fails("ssh", append(options, "carol@127.0.0.1", "id")...), "exec request failed")
}

// These are the tests that rclone's authors run against the servers that it supports.
func TestSuitesOfRclonePass(t *testing.T) {
	if !*full {
		t.Skip("make test-long: slow, or needs a large program")
	}
	withoutNetwork(t, func() {
		d, dir := startDrive(t), t.TempDir()
		must(t, os.MkdirAll(dir+"/fstest/testserver/init.d", 0o700)) // where they look for servers to start
		// Names are keys of S3, too, and so in UTF-8. rclone is told to escape other bytes, as it does for S3.
		account := "encoding = Slash,Dot,InvalidUtf8\nuser = carol\npass = " + d.run("rclone", "obscure", carolPassword)
		writeFile(t, dir+"/config", []byte("[webdav]\ntype = webdav\nvendor = rclone\nurl = http://"+d.dav+"/files/\n"+
			account+"[sftp]\ntype = sftp\nhost = 127.0.0.1\nport = "+d.port()+"\n"+account))
		for _, backend := range []string{"webdav", "sftp"} {
			suite := d.client(built(t, backend+".test"), "-test.v", "-test.run=^TestIntegration$", "-remote", backend+":drive")
			suite.Dir, suite.Env = dir, append(suite.Env, "RCLONE_CONFIG="+dir+"/config")
			out, err := suite.CombinedOutput()
			passed := strings.Count(string(out), "--- PASS")
			if err != nil || passed < 50 {
				t.Errorf("%s: %v\n%s", backend, err, out)
			}
			t.Logf("%s: %d passed, %d skipped", backend, passed, strings.Count(string(out), "--- SKIP"))
		}
	})
}
