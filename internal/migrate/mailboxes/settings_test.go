package mailboxes_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"grange/internal/cluster/catalog"
	"grange/internal/mail/mailbox"
	"grange/internal/mail/mailbox/filter"
	"grange/internal/mail/mailbox/mailboxtest"
	"grange/internal/mail/mta"
	"grange/internal/migrate"
	"grange/internal/migrate/mailboxes"
	"grange/internal/store/db"
)

func TestSieveScriptsMoveUnlessTheMemberHasHerOwn(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	_, box := w.Member("ada")
	w.config.Sieve = "{login}/sieve"
	w.folder("ada/Maildir", 1000)
	w.write("ada/sieve/main.sieve", "keep;")
	w.write("ada/sieve/other.sieve", `require ["include", "duplicate", "enotify", "editheader"];`)
	w.write("ada/sieve/fancy.sieve", `require "vnd.dovecot.pipe";`)
	w.Must(os.Symlink("sieve/main.sieve", filepath.Join(w.dir, "ada/.dovecot.sieve")))
	w.sync(migrate.Apply, `omitted: ada: Sieve script "fancy": Grange cannot run it`)
	w.Must(os.Remove(filepath.Join(w.dir, "ada/sieve/fancy.sieve")))
	w.Must(filter.Change(t.Context(), box, func(s *filter.Settings) error {
		s.Scripts["other"] = "# hers"
		return nil
	}))
	w.write("ada/sieve/main.sieve", "keep; stop;")
	w.write("ada/sieve/other.sieve", "stop;")
	w.sync(migrate.Verify, `different: ada: the active Sieve script "main"`, "conflict")
	w.sync(migrate.Apply, `conflict: ada: Sieve script "other"`)
	s, err := filter.Read(t.Context(), box)
	w.Must(err)
	wantLines(t, []string{s.Active, fmt.Sprint(s.Scripts)}, "main", "map[main:keep; stop; other:# hers]")
}

func TestScriptsFileIntoTheFoldersUnderTheirNewNames(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	ada := w.newcomer("ada")
	w.config.Sieve = "{login}/sieve"
	w.folder("ada/Maildir/.Work.&AMk-t&AOk-", 1000)
	const script = `require ["fileinto", "imap4flags"]; # fileinto
if header :is "subject" "Work.Été" { fileinto :flags "a" "%s" ; } else { FILEINTO "%s"; fileinto "No.Such"; }`
	w.write("ada/.dovecot.sieve", fmt.Sprintf(script, "Work.Été", "INBOX.Work.Été"))
	w.sync(migrate.Apply, "its fileinto commands get the names")
	w.sync(migrate.Verify)
	s, err := filter.ReadStored(t.Context(), w.Mailboxes, ada)
	w.Must(err)
	wantLines(t, []string{s.Scripts[s.Active]}, fmt.Sprintf(script, "Work/Été", "Work/Été"))
}

func (w *world) addresses() (lines []string) {
	all, err := w.MTA.AllAddresses(w.t.Context(), "")
	w.Must(err)
	for _, a := range all {
		lines = append(lines, fmt.Sprint(a.Address, " ", w.MTA.Called(a.Owner), " ", a.Forward, " ", a.MembersOnly))
	}
	return lines
}

func TestAliasesOfAVirtualTable(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.newcomer("ada")
	w.Member("bob")
	w.newcomer("cy")
	w.config = mailboxes.Config{Aliases: "virtual", ForwardOnly: []string{"chair@example.org"}}
	w.write("virtual", strings.ReplaceAll("\ufeff"+`# Aliases
@example.org       bob
Lovelace@Example.org ada@example.org
chair@example.org  cy@example.org
board@example.org  ada@example.org,
	# and
	bob@example.org zoe@far.test
ada@example.org    ada@example.org, ada@far.test
bob@example.org    bob@example.org, bob@far.test
board@example.org  nobody@far.test
zoe@far.test       ada
list@example.org   |/usr/bin/mailman
who@example.org    nobody
example.net        anything
cyril@example.org  cy@example.org
`, "\n", "\r\n"))
	findings := []string{
		"line 10): an earlier line", "far.test is no mail domain here", "is no address or user name",
		"nobody is no person", "conflict: bob@example.org: it is not forwarded",
	}
	w.sync(migrate.Preview, findings...)
	wantLines(t, w.addresses(), "ada@example.org ada [] false", "bob@example.org bob [] false",
		"cy@example.org cy [] false")
	for range 2 {
		w.sync(migrate.Apply, findings...)
		wantLines(t, w.addresses(),
			"*@example.org  [bob@example.org] false", "ada@example.org ada [ada@far.test] false",
			"board@example.org  [ada@example.org bob@example.org zoe@far.test] false", "bob@example.org bob [] false",
			"chair@example.org  [cy@example.org] false", "cy@example.org cy [] false", "cyril@example.org cy [] false",
			"lovelace@example.org  [ada@example.org] false")
	}
}

func TestThePlanSteersTheCutover(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	ada, bob := w.newcomer("ada"), w.newcomer("bob")
	w.newcomer("new") // who has no mailbox at the old server
	w.folder("ada/Maildir", 1000, "1 a")
	w.folder("bob/Maildir", 1000, "1 b")
	wantHeld := func(want ...string) {
		t.Helper()
		all, err := w.MTA.Cutovers(t.Context())
		w.Must(err)
		var got []string
		for _, c := range all {
			got = append(got, c.OldServer)
			for _, o := range []mailbox.Owner{ada, bob} {
				if strings.Contains(fmt.Sprint(c.Held), o.Person) {
					got = append(got, w.MTA.Called(mta.Owner(o)))
				}
			}
			got = append(got, fmt.Sprint(len(c.Held)))
		}
		wantLines(t, got, want...)
	}
	w.config.Cutover = &mailboxes.CutoverConfig{Domains: []string{"Example.org"}, OldServer: "smtp://mx.old.test"}
	w.sync(migrate.Preview, "would be passed on")
	wantHeld()
	w.config.Only = []string{"ada"}
	w.sync(migrate.Apply)
	wantHeld("smtp://mx.old.test:25", "ada", "bob", "2")
	w.config.Only = nil
	w.sync(migrate.Apply)
	w.config.Cutover.Switched = []string{"ada"}
	w.sync(migrate.Verify, "different: ada: the cut-over is not as the plan says")
	w.sync(migrate.Apply)
	wantHeld("smtp://mx.old.test:25", "bob", "1")

	w.config.Cutover.Finished = true
	w.write("bob/Maildir/grange-mailbox.json", "damaged")
	w.sync(migrate.Apply, "omitted: bob", "the cut-over goes on")
	wantHeld("smtp://mx.old.test:25", "bob", "1")
	w.Must(os.Remove(filepath.Join(w.dir, "bob/Maildir/grange-mailbox.json")))
	w.sync(migrate.Apply, "the cut-over has ended")
	w.sync(migrate.Apply)
	wantHeld()
}

func TestAnExportReadsBackEqual(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	ada := w.newcomer("ada")
	bob, _ := w.Member("bob")
	board := mailbox.Owner{Group: w.Group("board", bob).ID}
	_, err := w.MTA.AddAddress(t.Context(), mailboxtest.Operator, "board@example.org", mta.Owner(board),
		mta.AddressSettings{MembersOnly: true})
	w.Must(err)
	w.Address("*@example.org", mta.Owner{}, "ada@example.org")
	w.Address("chair@example.org", mta.Owner{}, "ada@example.org")
	w.config.Only, w.config.Sieve = []string{"ada"}, "{login}/sieve"
	w.folder("ada/Maildir", 1000, "4 a S")
	w.folder("ada/Maildir/.Sent Items", 1001, "9 b")
	w.write("ada/Maildir/subscriptions", "INBOX\n")
	w.write("ada/.dovecot.sieve", "keep;")
	w.sync(migrate.Apply)
	w.Deliver(mailbox.Owner{Person: bob.ID}, mailAbout("sealed"))
	w.Deliver(board, "Subject: bare\n\nline feeds\n")
	var keywords []string
	for i := range 30 {
		keywords = append(keywords, fmt.Sprint("k", i))
	}
	for _, name := range []string{"../../../escaped", "..", "a.b/cur", `back\2eslash`, strings.Repeat("é", 250)} {
		w.Must(w.Mailboxes.Deliver(t.Context(), ada, mailbox.Delivery{
			Folder: name, Create: true, NewMessage: mailbox.NewMessage{Content: strings.NewReader(""), Flags: keywords},
		}))
	}
	rules := filter.RuleImport{RuleSet: filter.RuleSet{
		Rules: []filter.Rule{{
			Field: filter.From, Contains: "bank", Folder: w.folderID(ada, "a.b/cur"), Flags: mailbox.Flagged,
			Forward: "chair@example.org",
		}},
		Vacation: filter.Vacation{Enabled: true, Text: "Back in May"},
	}}
	_, err = filter.ImportRules(t.Context(), w.Mailboxes, ada, &rules)
	w.Must(err)

	second := newWorld(t)
	var entries []mailboxes.Config
	w.wantFindings(w.withRun(migrate.Apply, func(run *migrate.Run) (err error) {
		entries, err = mailboxes.Export(t.Context(), run, second.dir)
		return err
	}), "omitted: bob: the mailbox is sealed")
	for dir, want := range map[string]int{".": 1, "mail": 3, "mail/people": 1, "mail/people/ada": 3} {
		if found, _ := os.ReadDir(filepath.Join(second.dir, dir)); len(found) != want {
			t.Errorf("%s has %v, want %d entries", dir, found, want)
		}
	}
	newAda := second.newcomer("ada")
	second.newcomer("bob")
	newBoard := mailbox.Owner{Group: second.Group("board").ID}
	for _, second.config = range entries {
		second.sync(migrate.Apply)
		second.sync(migrate.Verify)
	}
	sorted := func(lines []string) map[string]bool {
		set := map[string]bool{}
		for i := 0; i < len(lines); i += 2 { // each folder has one message
			set[lines[i]+": "+lines[i+1]] = true
		}
		return set
	}
	wantLines(t, []string{fmt.Sprint(sorted(second.stored(newAda)))}, fmt.Sprint(sorted(w.stored(ada))))
	wantLines(t, second.stored(newBoard), w.stored(board)...)
	wantLines(t, second.addresses(), w.addresses()...)
	s, err := filter.ReadStored(t.Context(), second.Mailboxes, newAda)
	w.Must(err)
	wantLines(t, []string{s.Scripts[s.Active]}, "keep;")
	rules.Rules[0].Folder = second.folderID(newAda, "a.b/cur")
	wantLines(t, []string{fmt.Sprint(s.Rules, s.Vacation)}, fmt.Sprint(rules.Rules, rules.Vacation))
}

func TestTheAddressOfAGroupThatAnEarlierReleaseDeletedIsNoAliasInAnExport(t *testing.T) {
	w, second := newWorld(t), newWorld(t)
	choir := w.Group("choir")
	w.Address("choir@example.org", mta.Owner{Group: choir.ID})
	w.Must(db.RawSetting(catalog.PeopleSettings+"group/").Set(t.Context(), w.Catalog, choir.ID, nil))
	w.Group("board") // any change of people
	second.Group("board")
	var entries []mailboxes.Config
	w.wantFindings(w.withRun(migrate.Apply, func(run *migrate.Run) (err error) {
		entries, err = mailboxes.Export(t.Context(), run, second.dir)
		return err
	}), "choir@example.org: its owner was erased or deleted")
	for _, second.config = range entries {
		second.sync(migrate.Apply)
	}
}
