package address

import (
	"bytes"
	"crypto/ed25519"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"grange/internal/lib/id"
	"grange/internal/lib/kv"
	"grange/internal/lib/kv/mem"
)

var cluster = [16]byte{'c'}

func key(n byte) ed25519.PrivateKey { return ed25519.NewKeyFromSeed(bytes.Repeat([]byte{n}, 32)) }

// open opens the book of node n in a cluster of the nodes 1 to 3, and counts how often it tells of a change.
func open(t *testing.T, n byte, store kv.Store) (b *Book, changes *int) {
	t.Helper()
	members := []id.Node{
		sign(key(1), cluster, 1, nil).Node, sign(key(2), cluster, 1, nil).Node,
		sign(key(3), cluster, 1, nil).Node,
	}
	changes = new(int)
	b, err := Open(Options{
		Key: key(n), Cluster: cluster, Store: store,
		Member: func(n id.Node) bool { return slices.Contains(members, n) }, Changed: func() { *changes++ },
	})
	if err != nil {
		t.Fatal(err)
	}
	return b, changes
}

func accept(t *testing.T, b *Book, r Record, want bool) {
	t.Helper()
	if news, err := b.Accept(r.Bytes()); news != want || err != nil {
		t.Errorf("record %d of node %s: got %v, %v, want %v", r.Counter, r.Node.Short(), news, err, want)
	}
}

func TestOlderRecordNeverTakesThePlaceOfANewerOne(t *testing.T) {
	b, changes := open(t, 1, mem.New())
	older, newer := sign(key(2), cluster, 5, []string{"old.example:3901"}), sign(key(2), cluster, 6,
		[]string{"new.example:3901", "10.0.0.2:3901"})
	accept(t, b, newer, true)
	accept(t, b, older, false)
	accept(t, b, newer, false)
	if got := b.Addresses(newer.Node); !slices.Equal(got, newer.Addresses) || *changes != 1 {
		t.Errorf("got %v after %d changes, want %v after one", got, *changes, newer.Addresses)
	}
}

func TestRecordThatItsNodeDidNotSignIsRefused(t *testing.T) {
	b, changes := open(t, 1, mem.New())
	genuine := sign(key(2), cluster, 5, []string{"bob.example:3901"})
	for i := range genuine.Bytes() {
		forged := slices.Clone(genuine.Bytes())
		forged[i] ^= 1
		if news, _ := b.Accept(forged); news {
			t.Fatalf("a record with another byte %d was taken", i)
		}
	}
	if _, err := b.Accept(sign(key(2), [16]byte{'o'}, 5, []string{"bob.example:3901"}).Bytes()); !errors.Is(err,
		ErrBadRecord) {
		t.Errorf("a record for another cluster: got %v, want ErrBadRecord", err)
	}
	if *changes > 0 || len(b.Counters()) > 0 {
		t.Errorf("%d changes, %d records", *changes, len(b.Counters()))
	}
}

func TestOfStrangersNothingIsKept(t *testing.T) {
	b, _ := open(t, 1, mem.New())
	for n := range byte(200) {
		r := sign(key(n+10), cluster, 5, []string{"stranger.example:3901"})
		accept(t, b, r, false)
		b.Reached(r.Node, "stranger.example:3901")
	}
	if len(b.mu.of) != 0 {
		t.Errorf("%d strangers are in the book", len(b.mu.of))
	}
}

func TestAddressesAreThereAfterARestart(t *testing.T) {
	store := mem.New()
	b, _ := open(t, 1, store)
	b.SetOwn([]string{"ada.example:3901"})
	bob, cleo := sign(key(2), cluster, 5, []string{"10.0.0.2:3901"}), sign(key(3), cluster, 1, nil).Node
	accept(t, b, bob, true)
	b.Reached(bob.Node, "bob.example:3901")
	b.Reached(cleo, "10.0.0.3:3901")
	if err := b.Save(); err != nil {
		t.Fatal(err)
	}
	again, _ := open(t, 1, store)
	if got := again.Addresses(bob.Node); !slices.Equal(got, []string{"bob.example:3901", "10.0.0.2:3901"}) {
		t.Errorf("bob: got %v, want first where he was reached, then what he says", got)
	}
	if got := again.Addresses(cleo); !slices.Equal(got, []string{"10.0.0.3:3901"}) {
		t.Errorf("cleo: got %v", got)
	}
	if own := again.Own(); own.Counter != b.Own().Counter || again.SetOwn([]string{"ada.example:3901"}) {
		t.Error("an address that is the same was told anew")
	}
	accept(t, again, bob, false)
}

// A data directory that was restored from a backup, or a clock that went back, must not make a node unheard.
func TestNodeThatForgotItsOwnRecordSaysItAnewAboveTheOldOne(t *testing.T) {
	b, _ := open(t, 1, mem.New())
	b.SetOwn([]string{"ada.example:3901"})
	later := sign(key(1), cluster, b.Own().Counter+1_000_000_000, []string{"old.example:3901"})
	accept(t, b, later, true)
	if own := b.Own(); own.Counter <= later.Counter || !slices.Equal(own.Addresses, []string{"ada.example:3901"}) {
		t.Errorf("got record %d with %v, want the present address above %d", own.Counter, own.Addresses, later.Counter)
	}
}

func TestNumbersOfThisNodeAreNoneOfOthers(t *testing.T) {
	b, _ := open(t, 1, mem.New())
	b.SetOwn([]string{"192.168.1.10:3901"})
	bob := sign(key(2), cluster, 5, []string{"192.168.1.10:3901", "bob.example:3901"})
	accept(t, b, bob, true)
	if got := b.Addresses(bob.Node); !slices.Equal(got, []string{"bob.example:3901"}) {
		t.Errorf("got %v: the node would dial itself", got)
	}
}

func TestNamesOutliveNumbersInTheMemoryOfWhereANodeWas(t *testing.T) {
	b, _ := open(t, 1, mem.New())
	bob := sign(key(2), cluster, 5, nil).Node
	b.Reached(bob, "bob.example:3901")
	for i := range 20 {
		b.Reached(bob, fmt.Sprintf("10.0.0.%d:3901", i))
	}
	if got := b.Addresses(bob); !slices.Equal(got, []string{"10.0.0.19:3901", "10.0.0.18:3901", "bob.example:3901"}) {
		t.Errorf("got %v", got)
	}
}

func TestRecordsHaveABound(t *testing.T) {
	var many []string
	for i := range 100 {
		many = append(many, fmt.Sprintf("%s%d.example:3901", strings.Repeat("x", 200), i))
	}
	r := sign(key(1), cluster, 1, many)
	if len(r.Addresses) == 0 || len(r.Addresses) > RecordMax || len(r.Bytes()) > recordBytesMax {
		t.Errorf("%d addresses in %d bytes", len(r.Addresses), len(r.Bytes()))
	}
	if _, err := parse(r.Bytes()); err != nil {
		t.Error(err)
	}
}

func TestWhoMayReachAnAddress(t *testing.T) {
	for address, want := range map[string]Reach{
		"ada.example.org:3901": Named, "8.8.8.8:3901": Public, "[2a01:4f8::1]:3901": Public, "100.64.3.4:3901": Carrier,
		"100.128.0.1:3901":  Public,
		"192.168.1.10:3901": Private, "10.0.0.1:3901": Private, "172.16.0.1:3901": Private, "[fd12::1]:3901": Private,
		"raspberrypi:3901": Private,
		"nas.local:3901":   Private, "169.254.1.1:3901": Link, "[fe80::1]:3901": Link, "127.0.0.1:3901": Loopback,
		"[::1]:3901":     Loopback,
		"localhost:3901": Loopback, "[::ffff:192.168.1.1]:3901": Private,
	} {
		if got := Of(address); got != want {
			t.Errorf("%s: got %d, want %d", address, got, want)
		}
		if why, ok := OtherHomes(address); ok != (want <= Public) || ok == (why != "") {
			t.Errorf("%s: reached from other homes: %v, %q", address, ok, why)
		}
	}
}

func TestWhatCannotBeDialledIsNoAddress(t *testing.T) {
	for _, text := range []string{
		"", "ada", ":3901", "ada:", "ada:0", "ada:99999", "ada:http", "0.0.0.0:3901", "[::]:3901", "255.255.255.255:3901",
		"224.0.0.1:3901",
		"a da:3901", "ada\n:3901", "ada:3901:1", strings.Repeat("x", 251) + ":3901",
	} {
		if Valid(text) {
			t.Errorf("%q is taken for an address", text)
		}
	}
}

func FuzzRecord(f *testing.F) {
	f.Add(sign(key(1), cluster, 1, []string{"ada.example:3901"}).Bytes())
	f.Add(entry{record: sign(key(1), cluster, 1, nil), reached: []string{"10.0.0.1:3901"}}.encode())
	f.Fuzz(func(t *testing.T, raw []byte) {
		if r, err := parse(raw); err == nil && !bytes.Equal(r.Bytes(), raw) {
			t.Error("a record is not what was read")
		}
		if e, err := decodeEntry(raw); err == nil && !bytes.Equal(e.encode(), raw) {
			t.Error("an entry is not what was read")
		}
	})
}
