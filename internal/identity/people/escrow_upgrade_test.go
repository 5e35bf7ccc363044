package people

import (
	"errors"
	"testing"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index"
	"grange/internal/cluster/replica"
	"grange/internal/identity/password"
	"grange/internal/lib/format"
	"grange/internal/lib/id"
	memkv "grange/internal/lib/kv/mem"
	"grange/internal/raft/raftgroup"
	"grange/internal/raft/raftgroup/grouptest"
)

func TestEscrowBeginsWhenTheUpgradeIsFinished(t *testing.T) {
	ctx, disk := t.Context(), memkv.New()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	groups := grouptest.New(disk)
	groups.Add(id.SystemGroup, catalog.NewMachine(raftgroup.StateSpace(id.SystemGroup)))
	groups.Add(id.FirstIndexGroup, index.NewMachine(raftgroup.StateSpace(id.FirstIndexGroup)))
	client := catalog.NewClient(groups, disk, replica.Fence)
	first := catalog.Node{ID: id.Node{1}, Zone: "here", Format: format.Current}
	_, err := client.Init(ctx, catalog.InitOptions{First: first, IndexGroups: 1, Format: format.Four})
	must(err)
	s := New(Options{Catalog: client, Passwords: password.NewHasher(0), Now: time.Now})

	ada, _, err := s.Create(ctx, Actor{}, NewPerson{Name: "ada", Password: "analytical engine"})
	must(err)
	bob, _, err := s.Create(ctx, Actor{}, NewPerson{Name: "bob"})
	must(err)
	must(s.escrowMissingKeys(ctx))
	bob, err = s.Person(ctx, bob.ID)
	must(err)
	if bob.Key != nil || ada.Password.Portable != "" {
		t.Error("something of format 5 is stored while older programs may read it")
	}
	if _, err := s.ImportPeople(ctx, Actor{}, ImportOptions{}, nil); !errors.Is(err, format.ErrNotYet) {
		t.Errorf("an import: %v, want ErrNotYet", err)
	}

	must(client.RaiseFormat(ctx, format.Five))
	must(s.escrowMissingKeys(ctx))
	for personID, want := range map[string]bool{ada.ID: false, bob.ID: true} {
		p, err := s.Person(ctx, personID)
		must(err)
		if p.KeyInEscrow() != want {
			t.Errorf("the key of %s is in escrow: %t, want %t", p.Name, !want, want)
		}
	}
	hash, err := password.ParseHash(ada.exportedHash())
	must(err)
	if ok, err := s.o.Passwords.VerifyImported(ctx, hash, "analytical engine"); !ok {
		t.Errorf("the exported hash of a password from format 4 does not accept it: %v", err)
	}
}
