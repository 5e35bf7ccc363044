package sftp

import (
	"testing"

	"golang.org/x/crypto/ssh"

	"grange/internal/files/filestest"
	"grange/internal/lib/panics/panicstest"
)

func TestPanicEndsTheSessionAndPublishesNoOpenFile(t *testing.T) {
	w := newSerialWorld(t)
	w.Must(w.begin("/adas/old", "old").Close())
	open := w.begin("/adas/old", "half")
	injection := panicstest.Inject(t, "sftp.(*session)")
	if err := w.sftp.Mkdir("/adas/folder"); err == nil || injection.Hits() == 0 {
		t.Fatalf("after %d panics: %v", injection.Hits(), err)
	}
	injection.Stop()
	if open.Close() == nil {
		t.Error("the client was told that its file is stored")
	}
	w.Must(w.logIn("ada", ssh.Password(filestest.Password)))
	w.Must(w.begin("/adas/new", "new").Close())
	w.Stores("new=new old=old")
}
