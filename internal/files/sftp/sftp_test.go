package sftp

import (
	"bytes"
	"crypto/ed25519"
	"errors"
	"io"
	"io/fs"
	"math/rand/v2"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	wire "github.com/pkg/sftp"
	"golang.org/x/crypto/ssh"

	"grange/internal/files"
	"grange/internal/files/filestest"
)

// world has ada logged in at the node without replicas.
type world struct {
	*filestest.World
	server  *Server
	address string
	ssh     *ssh.Client
	sftp    *wire.Client
}

func newWorld(t *testing.T) *world {
	t.Parallel()
	return newSerialWorld(t)
}

func newSerialWorld(t *testing.T) *world {
	w := &world{World: filestest.New(t)}
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	w.Must(err)
	w.server = New(Options{People: w.Far.People, Files: w.Far.Files, Catalog: w.Far.Parts.Catalog})
	w.address = l.Addr().String()
	go w.server.Serve(l, nil)
	t.Cleanup(func() { w.server.Close() })
	w.Must(w.logIn("ada", ssh.Password(filestest.Password)))
	return w
}

func (w *world) logIn(name string, by ssh.AuthMethod) error {
	host, err := HostKey(w.Context(), w.Parts.Catalog) // as another node has it
	w.Must(err)
	w.ssh, err = ssh.Dial("tcp", w.address, &ssh.ClientConfig{
		User: name, Auth: []ssh.AuthMethod{by}, HostKeyCallback: ssh.FixedHostKey(host.PublicKey()),
	})
	if err == nil {
		w.sftp, err = wire.NewClient(w.ssh)
	}
	return err
}

// begin writes a file, and leaves it open.
func (w *world) begin(path, text string) *wire.File {
	w.Helper()
	f, err := w.sftp.Create(path)
	w.Must(err)
	w.Must(second(f.Write([]byte(text))))
	return f
}

func (w *world) refuses(err error, why string) {
	w.Helper()
	if err == nil || !strings.Contains(err.Error(), why) {
		w.Errorf("got %v, want %q", err, why)
	}
}

func second[T any](_ T, err error) error { return err }

// Writes that overlap, leave holes and come late give what they give on a disk, also across parts and versions.
func TestWritesInAnyOrderGiveWhatADiskGives(t *testing.T) {
	w, source := newWorld(t), rand.NewChaCha8([32]byte{})
	dice := rand.New(source)
	twin, err := os.Create(t.TempDir() + "/twin")
	w.Must(err)
	defer twin.Close()
	for _, round := range []struct{ writes, most int }{{50, 100}, {4500, 10}, {900, 100_000}, {20, 1000}} {
		f, err := w.sftp.OpenFile("/adas/f", os.O_RDWR|os.O_CREATE)
		w.Must(err)
		for n := range round.writes {
			data, offset := make([]byte, dice.IntN(round.most)), int64(n*round.most/4+dice.IntN(20*round.most))
			source.Read(data)
			w.Must(errors.Join(second(f.WriteAt(data, offset)), second(twin.WriteAt(data, offset))))
			if n%40 == 39 {
				w.Must(errors.Join(f.Truncate(offset+1), twin.Truncate(offset+1)))
			}
		}
		w.Must(f.Close())
		f, err = w.sftp.Open("/adas/f")
		w.Must(err)
		var got bytes.Buffer
		w.Must(second(io.Copy(&got, f)))
		if want, _ := os.ReadFile(twin.Name()); !bytes.Equal(got.Bytes(), want) {
			t.Fatalf("after %v: %d bytes differ from %d", round, got.Len(), len(want))
		}
	}
}

func TestBrokenUploadPublishesNothing(t *testing.T) {
	w := newWorld(t)
	w.Must(w.begin("/adas/old", "old").Close())
	long := w.begin("/adas/long", strings.Repeat("x", 41<<20))
	w.refuses(second(long.WriteAt([]byte("late"), 0)), "from their beginning")
	w.refuses(long.Close(), "from their beginning")
	deleted := w.begin("/adas/deleted", "half")
	w.Must(errors.Join(w.sftp.Remove("/adas/deleted"), deleted.Close()))
	w.begin("/adas/old", "half")
	w.begin("/adas/new", "half")
	w.ssh.Close()
	w.Must(w.logIn("ada", ssh.Password(filestest.Password)))
	resumed, err := w.sftp.OpenFile("/adas/old", os.O_WRONLY|os.O_APPEND)
	w.Must(err)
	w.refuses(second(resumed.Write([]byte("f"))), "send the whole file")
	w.refuses(w.sftp.Rename("/adas/old", "/adas/other"), "being written")
	w.ssh.Close()
	w.Must(w.server.Shutdown(t.Context()))
	w.Stores("old=old")
}

func TestStopWaitsForAFileOnItsWay(t *testing.T) {
	w := newWorld(t)
	f, stopped := w.begin("/adas/f", "whole"), make(chan error)
	w.Must(w.logIn("bob", ssh.Password(filestest.Password)))
	go func() { stopped <- w.server.Shutdown(t.Context()) }()
	w.ssh.Wait() // who does nothing is sent away
	head := make([]byte, 3)
	if _, err := f.ReadAt(head, 1); string(head) != "hol" {
		t.Errorf("read %q, %v", head, err)
	}
	w.Must(errors.Join(f.Close(), <-stopped))
	w.Stores("f=whole")
}

// impostor shows the public key of somebody else.
type impostor struct {
	ssh.Signer
	shown ssh.PublicKey
}

func (i impostor) PublicKey() ssh.PublicKey { return i.shown }

func TestDeletedKeyEndsItsSessions(t *testing.T) {
	w, ctx := newWorld(t), t.Context()
	key, _ := ssh.NewSignerFromKey(ed25519.NewKeyFromSeed(make([]byte, 32)))
	other, _ := ssh.NewSignerFromKey(ed25519.NewKeyFromSeed(bytes.Repeat([]byte{1}, 32)))
	line := string(ssh.MarshalAuthorizedKey(key.PublicKey()))
	w.refuses(w.People.AddSSHKey(ctx, filestest.Operator, w.Ada.ID, `from="127.0.0.9" `+line), "one public key")
	w.Must(w.People.AddSSHKey(ctx, filestest.Operator, w.Ada.ID, line))
	w.refuses(w.logIn("bob", ssh.PublicKeys(key)), "handshake failed")
	w.refuses(w.logIn("ada", ssh.PublicKeys(other)), "handshake failed")
	w.refuses(w.logIn("ada", ssh.PublicKeys(impostor{other, key.PublicKey()})), "handshake failed")
	w.refuses(w.logIn("ada", ssh.Password("wrong")), "handshake failed")
	w.Must(w.logIn("ada", ssh.PublicKeys(key)))
	f := w.begin("/adas/f", "late")
	w.Must(w.logIn("ada", ssh.PublicKeys(key)))

	ada, err := w.People.Person(ctx, w.Ada.ID)
	w.Must(err)
	w.Must(w.People.DeleteAppPassword(ctx, filestest.Operator, ada.ID, ada.AppPasswords[0].ID))
	w.refuses(f.Close(), "")
	w.Stores("")
	w.ssh.Wait() // the one that asks for nothing ends, too
}

func TestLockedFileStays(t *testing.T) {
	w := newWorld(t)
	w.Must(errors.Join(w.begin("/adas/f", "1").Close(), w.begin("/more/g", "2").Close()))
	early := w.begin("/adas/f", "3")
	w.Must(w.Tree().Lock(t.Context(), &files.Lock{Key: "f"}, time.Hour))
	for n, err := range []error{
		early.Close(), second(w.sftp.Create("/adas/f")), w.sftp.Remove("/adas/f"), w.sftp.Truncate("/adas/f", 0),
		w.sftp.Rename("/adas/f", "/adas/h"), w.sftp.PosixRename("/more/g", "/adas/f"),
	} {
		if !errors.Is(err, fs.ErrPermission) {
			t.Errorf("way %d: got %v", n, err)
		}
	}
	w.Stores("f=1")
}

func TestNothingElseIsWithinReach(t *testing.T) {
	w := newWorld(t)
	w.Must(errors.Join(w.sftp.Mkdir("/adas/in"), w.begin("/adas/in/f", "1").Close(), w.begin("/adas/g", "2").Close()))
	w.refuses(w.sftp.RemoveDirectory("/adas/in"), "not empty")
	w.refuses(w.sftp.PosixRename("/adas/g", "/adas/in"), "of this name")
	w.refuses(w.sftp.Rename("/adas/g", "/adas/in/f"), "of this name")
	w.Must(w.logIn("bob", ssh.Password(filestest.Password)))
	w.refuses(second(w.sftp.Open("/choir/../adas/g")), "not exist")
	w.refuses(second(w.ssh.Dial("tcp", w.address)), "SFTP only")
	w.Must(w.begin("/choir/f", "").Close())
	w.refuses(w.sftp.PosixRename("/choir/f", "/adas/g"), "not exist")
	for range handlesMax {
		w.Must(second(w.sftp.Open("/choir/f")))
	}
	w.refuses(second(w.sftp.Open("/choir/f")), "too much")
	for range 15 {
		w.Must(second(w.ssh.NewSession()))
	}
	w.refuses(second(w.ssh.NewSession()), "Too many")
	w.Must(w.logIn("ada", ssh.Password(filestest.Password)))
}

// The library runs requests in goroutines of its own, where a panic would end the node.
func TestGarbledRequestsEndOnlyTheirSession(t *testing.T) {
	w, dice := newWorld(t), rand.New(rand.NewPCG(1, 1))
	w.Must(w.begin("/adas/f", "text").Close())
	fields := []string{
		"\x00\x00\x00\x07/adas/f", "\x00\x00\x00\x05/adas", "\x00\x00\x00\x011", "\x00\x00\x00\x012", "\x00\x00\x00\x013",
		"\x00\x00\x00\x00", "\x00\x00\x00\x01", "\xff\xff\xff\xff", "\x7f\xff\xff\xff", "\x00\x00\x00\x08",
	}
	packet := func(kind int, body string) string {
		return string([]byte{0, 0, 0, byte(5 + len(body)), byte(kind), 0, 0, 0, 1}) + body
	}
	opens := packet(3, fields[0]+fields[6]+fields[5]) + packet(3, fields[0]+"\x00\x00\x00\x0b"+fields[5]) +
		packet(11, fields[1])
	for range 1500 {
		body := fields[dice.IntN(5)]
		for range dice.IntN(6) {
			body += fields[4+dice.IntN(6)]
		}
		channel, requests, err := w.ssh.OpenChannel("session", nil)
		w.Must(err)
		go ssh.DiscardRequests(requests)
		channel.SendRequest("subsystem", true, []byte("\x00\x00\x00\x04sftp"))
		io.WriteString(channel, opens+packet(dice.IntN(13), body))
		channel.CloseWrite()
		w.Must(second(io.Copy(io.Discard, channel)))
	}
	w.Must(second(w.sftp.Stat("/adas/f")))
}
