package mailbox_test

import (
	"errors"
	"fmt"
	"testing"

	"grange/internal/identity/people"
	"grange/internal/identity/userdata"
	"grange/internal/mail/mailbox"
	"grange/internal/mail/mailbox/mailboxtest"
)

func TestACLsAndMetadataMoveToAnotherCluster(t *testing.T) {
	ctx := t.Context()
	old, next := mailboxtest.New(t), mailboxtest.New(t)
	ada := old.Person("ada")
	choir := old.Group("choir", ada)
	next.Group("choir", next.Person("ada"))
	group := choir.Exported()
	group.Merge = true
	_, err := next.People.ImportGroups(ctx, mailboxtest.Operator, people.ImportOptions{}, []people.ImportedGroup{group})
	next.Must(err)
	_, err = next.People.ImportPeople(ctx, mailboxtest.Operator, people.ImportOptions{},
		[]people.ImportedPerson{{Name: "ada", Identity: ada.ExternalIdentity(), Merge: true}})
	next.Must(err)
	transfer := func(w *mailboxtest.World, uuid string) *userdata.Transfer {
		o, err := w.People.OwnerByUUID(ctx, uuid)
		w.Must(err)
		return &userdata.Transfer{By: mailboxtest.Operator, Owner: o}
	}
	open := func(w *mailboxtest.World) (own, shared *mailbox.Mailbox) {
		login, own := w.LogIn("ada")
		groups, err := login.Shared(t.Context())
		w.Must(err)
		w.View(own)
		w.View(groups[0])
		return own, groups[0]
	}
	own, shared := open(old)
	inbox := old.View(shared).ByName("INBOX").ID
	old.Must(shared.SetACL(ctx, inbox, mailbox.Members, new(mailbox.Rights(""))))
	old.Must(shared.SetACL(ctx, inbox, ada.ID, new(mailbox.Rights("lr"))))
	old.Must(shared.SetMetadata(ctx, inbox, mailbox.Metadata{"/private/a": {1}, "/shared/b": {2}}))
	old.Must(own.SetMetadata(ctx, mailbox.ServerMetadata, mailbox.Metadata{"/private/c": {3}}))

	hers := transfer(old, ada.UUID())
	_, err = old.Mailboxes.Kinds(nil).SettingsOf(hers.Owner)[0].Export(ctx, hers)
	if !errors.Is(err, people.ErrKeyClosed) {
		t.Errorf("her metadata without the recovery key: %v", err)
	}
	text, err := old.People.SetAssociationKey(ctx, mailboxtest.Operator)
	old.Must(err)
	hers.RecoveryKey, err = people.ParseAssociationKey(text)
	old.Must(err)
	session, err := old.People.LogIn(ctx, mailboxtest.Attempt("ada", mailboxtest.Password))
	old.Must(err)
	status, err := old.People.RecoveryKeyStatus(session.Person)
	old.Must(err)
	old.Must(old.People.AnswerRecoveryKey(ctx, session, hers.By, people.RecoveryKeyAnswer{Key: status.Key, Allow: true}))

	nextOwn, nextShared := open(next)
	for uuid, from := range map[string]*userdata.Transfer{ada.UUID(): hers, choir.UUID(): transfer(old, choir.UUID())} {
		to := transfer(next, uuid)
		for i, setting := range old.Mailboxes.Kinds(nil).SettingsOf(from.Owner) {
			value, err := setting.Export(ctx, from)
			old.Must(err)
			for _, want := range []bool{true, false} {
				changed, err := next.Mailboxes.Kinds(nil).SettingsOf(to.Owner)[i].Import(ctx, to, value)
				if changed != want || err != nil {
					t.Errorf("%s %s: changed %v, want %v: %v", setting.Name, value, changed, want, err)
				}
			}
		}
	}
	for was, is := range map[*mailbox.Mailbox]*mailbox.Mailbox{own: nextOwn, shared: nextShared} {
		if got, want := fmt.Sprint(is.Metadata(ctx)), fmt.Sprint(was.Metadata(ctx)); got != want {
			t.Errorf("got the metadata %s, want %s", got, want)
		}
	}
	acl := next.View(nextShared).ByName("INBOX").ACL
	if len(acl) != 2 || acl[transfer(next, ada.UUID()).Owner.ID] != "lr" {
		t.Errorf("got the ACL %v", acl)
	}
}
