package mailboxes_test

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"grange/internal/admin"
	"grange/internal/mail/mailbox"
	"grange/internal/migrate"
)

const sealedNotice = "cannot be opened: they were compared by the checksums"

func TestMaildirMovesWithUIDsFlagsAndSubscriptions(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	ada := w.newcomer("ada")
	w.folder("ada/Maildir", 1000, "3 first Sa", "700 second RFb", "0 unlisted")
	w.write("ada/Maildir/dovecot-keywords", "0 $Label1\n1 Urgent\n")
	w.folder("ada/Maildir/.Sent Items", 1001, "5 answer S")
	w.folder(`ada/Maildir/.&AMk-t&AOk-.v1\2e2`, 1002, "9 summer")
	var packed bytes.Buffer
	z := gzip.NewWriter(&packed)
	z.Write([]byte(mailAbout("summer")))
	z.Close()
	w.write(`ada/Maildir/.&AMk-t&AOk-.v1\2e2/cur/1556971200.Msummer.old:2,`, packed.String())
	w.write("ada/Maildir/subscriptions", "V\t2\n\nINBOX\nSent Items\n")
	w.folder("nobody/Maildir", 1)

	if got := w.sync(migrate.Preview, "omitted: nobody").messages().Created; got != 5 {
		t.Errorf("the preview counts %d messages, want 5", got)
	}
	if exists, _ := w.Mailboxes.Exists(t.Context(), ada); exists {
		t.Error("the preview has made a mailbox")
	}
	w.config.Skip = []string{"nobody"}
	w.sync(migrate.Verify, "never imported", "missing here")
	w.sync(migrate.Apply)
	wantLines(t, w.stored(ada),
		"INBOX 1000", `3 first \Seen $Label1`, `700 second \Answered \Flagged Urgent`, "local+512 unlisted",
		"Été/v1.2 1002 unsubscribed", "9 summer", "Sent Items 1001 sent", `5 answer \Seen`)
	if got := w.sync(migrate.Apply).messages(); got.Created != 0 || got.Unchanged != 5 {
		t.Errorf("the second run has done %+v", got)
	}
	w.sync(migrate.Verify)

	w.write("ada/Maildir/.Sent Items/cur/1556971200.Manswer.old:2,S", mailAbout("ANSWER"))
	w.sync(migrate.Verify, "different: ada: Sent Items: UID 5: the content differs")
}

func TestMaildirInTheFileSystemLayout(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	ada := w.newcomer("ada")
	w.folder("ada/Maildir/INBOX", 1000, "1 first")
	w.folder("ada/Maildir/Work/v1.2", 1001, "2 second")
	w.folder("ada/Maildir/Shared", 1002, "3 third")
	w.folder("ada/Maildir/Broken", 1003, "2 a", "1 b")
	w.write("ada/Maildir/subscriptions", "\ufeffinbox\r\nWork/v1.2\r\n")
	w.write("secret", "not hers")
	w.Must(os.Symlink(filepath.Join(w.dir, "secret"), filepath.Join(w.dir, "ada/Maildir/INBOX/cur/1.link:2,")))
	w.sync(migrate.Apply, `is called "Shared_" here`, "omitted: ada: Broken: dovecot-uidlist: the UID in line 3",
		"omitted: ada: INBOX: cur/1.link:2,")
	wantLines(t, w.stored(ada),
		"INBOX 1000", "1 first", "Shared_ 1002 unsubscribed", "3 third", "Work/v1.2 1001", "2 second")
}

func TestMailThatArrivesHereTakesNoUIDOfTheSource(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	ada := w.newcomer("ada")
	w.Deliver(ada, mailAbout("before"))
	w.folder("ada/Maildir", 1000, "1 a", "2 b")
	w.sync(migrate.Apply, "1 messages that were here before get new UIDs")
	w.Deliver(ada, mailAbout("between"))
	w.folder("ada/Maildir", 1000, "1 a", "2 b", "3 c")
	w.sync(migrate.Apply)
	wantLines(t, w.stored(ada), "INBOX 1000", "1 a", "2 b", "3 c", "local+1 before", "local+2 between")
	w.sync(migrate.Verify)
}

func TestLateMailIsRenumberedOnceAClientMayHaveSeenHigherUIDs(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	p, box := w.Member("ada")
	ada := mailbox.Owner{Person: p.ID}
	w.folder("ada/Maildir", 1000, "1 a")
	w.sync(migrate.Apply)
	w.folder("ada/Maildir", 1000, "1 a", "2 b")
	w.sync(migrate.Apply)
	if f := w.View(box).ByRole(mailbox.Inbox); f.UIDNext != 3 || f.ModSeq < 1<<32 || f.Recent != 3 {
		t.Errorf("got UIDNEXT %d, HIGHESTMODSEQ %d and recent mail from %d on", f.UIDNext, f.ModSeq, f.Recent)
	}
	w.Deliver(ada, mailAbout("here"))
	w.folder("ada/Maildir", 1000, "1 a", "2 b", "3 c")
	w.sync(migrate.Apply, "notice: ada: INBOX: UID 3: new UIDs")
	w.folder("ada/Maildir", 1000, "1 a", "2 b", "3 c S")
	w.sync(migrate.Apply)
	wantLines(t, w.seenBy(box), "INBOX 1000", "1 a", "2 b", "local+0 here", `local+1 c \Seen`)
	w.sync(migrate.Verify, "UID 3: equal, but under new UIDs", sealedNotice)
}

func TestAUIDValidityUnderWhichClientsKnowOtherMailIsNotAdopted(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	p, box := w.Member("ada")
	w.Deliver(mailbox.Owner{Person: p.ID}, mailAbout("here"))
	same := w.View(box).ByRole(mailbox.Inbox).UIDValidity
	w.folder("ada/Maildir", same, "1 a")
	w.sync(migrate.Apply, "the folder has new ones")
	if f := w.View(box).ByRole(mailbox.Inbox); f.UIDValidity == same || f.Len() != 2 {
		t.Errorf("got %d messages under UIDVALIDITY %d, want 2 under another one", f.Len(), f.UIDValidity)
	}
}

func TestWhatTheMemberHasCopiedHerselfIsNotDoubled(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	_, box := w.Member("ada")
	_, err := box.Append(t.Context(), w.View(box).ByRole(mailbox.Inbox).ID, mailbox.NewMessage{
		Content: strings.NewReader(mailAbout("b")), Received: sourceDate, Flags: []string{`\Flagged`},
	})
	w.Must(err)
	w.folder("ada/Maildir", 1000, "1 a", "2 b S")
	w.sync(migrate.Apply, "were here before")
	wantLines(t, w.seenBy(box), "INBOX 1000", "1 a", `2 b \Flagged \Seen`)
}

func TestCatchingUpKeepsWhatTheMemberDidHere(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	_, box := w.Member("ada")
	w.folder("ada/Maildir", 1000, "1 read", "2 expunged", "3 starred", "4 filed", "5 starredAndFiled", "6 deletedHere",
		"7 deletedAndFiled", "8 both S")
	w.folder("ada/Maildir/.Old", 1001, "1 renamed")
	w.sync(migrate.Apply)
	inbox := w.View(box).ByRole(mailbox.Inbox).ID
	_, err := box.SetFlags(t.Context(), inbox, []uint32{3, 5, 8}, mailbox.FlagChange{Add: []string{`\Flagged`}})
	w.Must(err)
	_, err = box.Expunge(t.Context(), inbox, []uint32{6, 7}, 0)
	w.Must(err)

	w.folder("ada/Maildir", 1000, "1 read S", "6 deletedHere S", "8 both R")
	w.folder("ada/Maildir/.Work", 1002, "1 filed", "2 starredAndFiled S", "3 deletedAndFiled")
	w.Must(os.Rename(filepath.Join(w.dir, "ada/Maildir/.Old"), filepath.Join(w.dir, "ada/Maildir/.New")))
	w.sync(migrate.Verify, "the flags differ", "gone from the source", "never imported", "missing here",
		"the member has changed", sealedNotice)
	w.sync(migrate.Apply, "conflict: ada: INBOX: UID 3: deleted at the source, but kept")
	wantLines(t, w.seenBy(box),
		"INBOX 1000", `1 read \Seen`, `3 starred \Flagged`, `8 both \Answered \Flagged`,
		"New 1001", "1 renamed", "Work 1002", "1 filed", `2 starredAndFiled \Flagged \Seen`)
	if w.View(box).ByName("Old") != nil {
		t.Error("the folder that was renamed at the source is still here")
	}
	w.sync(migrate.Verify, "the member has changed", sealedNotice)
}

func TestANewUIDValidityAtTheSourceDoublesNothing(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	ada := w.newcomer("ada")
	w.folder("ada/Maildir", 1000, "5 a", "6 b", "7 c")
	w.sync(migrate.Apply)
	w.folder("ada/Maildir", 2000, "1 b", "2 a")
	w.sync(migrate.Apply, "were here before", "conflict: ada: a folder that the source no longer has: UID 7: not deleted")
	wantLines(t, w.stored(ada), "INBOX 2000", "1 b", "2 a", "local+7 c")
}

func TestASourceThatOutgrowsItsUIDsNamesNoMessageOfOurs(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	ada := w.newcomer("ada")
	w.folder("ada/Maildir", 1000, "1 a")
	w.sync(migrate.Apply)
	w.folder("ada/Maildir", 1000, "1 a", fmt.Sprint(localUID, " b"))
	w.sync(migrate.Apply)
	wantLines(t, w.stored(ada), "INBOX 1000", "1 a", "local+0 b")
	w.Deliver(ada, mailAbout("here"))
	w.folder("ada/Maildir", 1000, "1 a", fmt.Sprint(localUID, " b"), fmt.Sprint(2*localUID, " c"))
	w.sync(migrate.Apply, "the folder has new ones")
	if got := w.stored(ada); len(got) != 5 || got[0] == "INBOX 1000" {
		t.Errorf("got %q, want four messages under another UIDVALIDITY", got)
	}
}

func manyMessages(n int) (all []string) {
	for uid := 1; uid <= n; uid++ {
		all = append(all, fmt.Sprintf("%d m%d", uid, uid))
	}
	return all
}

func TestAnEmptiedSourceDoesNotEmptyTheMailbox(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	ada := w.newcomer("ada")
	w.folder("ada/Maildir", 1000, manyMessages(12)...)
	w.sync(migrate.Apply)
	w.folder("ada/Maildir", 2000)
	w.sync(migrate.Apply, "omitted: ada: the source has only 0 messages, and had 12 in an inbox of another UIDVALIDITY")
	w.folder("ada/Maildir", 1000)
	w.sync(migrate.Apply, "conflict: ada: the source has only 0 messages")
	if got := w.stored(ada); len(got) != 13 || got[0] != "INBOX 1000" {
		t.Errorf("got %q", got)
	}
	w.config.Deletions = "all"
	w.sync(migrate.Apply)
	wantLines(t, w.stored(ada))
}

func TestAnInterruptedCopyResumesAndLostAnswersDoubleNothing(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	ada := w.newcomer("ada")
	w.folder("ada/Maildir", 1000, manyMessages(300)...)
	var batches atomic.Int32
	w.setIntercept(func(api http.Handler, rw http.ResponseWriter, r *http.Request) {
		if r.URL.Path == admin.OpImportMailMessages.Path && batches.Add(1) > 1 {
			http.Error(rw, `{"code":"Invalid","message":"stopped"}`, http.StatusBadRequest)
			return
		}
		api.ServeHTTP(rw, r)
	})
	w.sync(migrate.Apply, "stopped")
	if got := w.stored(ada); len(got) != 1+mailbox.MaxImportMessages || got[0] == "INBOX 1000" {
		t.Errorf("got %d lines from %q on, want one batch under another UIDVALIDITY", len(got), got[0])
	}
	var writes atomic.Int32
	w.setIntercept(func(api http.Handler, rw http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost && writes.Add(1)%2 == 1 { // the node does the work, and dies
			api.ServeHTTP(httptest.NewRecorder(), r)
			panic(http.ErrAbortHandler)
		}
		api.ServeHTTP(rw, r)
	})
	w.sync(migrate.Apply)
	wantLines(t, w.stored(ada), append([]string{"INBOX 1000"}, manyMessages(300)...)...)
	w.sync(migrate.Verify)
}

func TestSealedSubscriptionsAreNotOverwritten(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	_, box := w.Member("ada")
	w.Must(box.ChangeSubscriptions(t.Context(), func(s *mailbox.Subscriptions) { s.SetName("Hers", true) }))
	w.folder("ada/Maildir", 1000)
	w.folder("ada/Maildir/.Old", 1001)
	w.write("ada/Maildir/subscriptions", "INBOX\n")
	w.sync(migrate.Apply, "omitted: ada: Old: the subscription cannot be changed")
	s, err := box.Subscriptions(t.Context())
	w.Must(err)
	wantLines(t, s.Names, "Hers")
}
