package acl

import (
	"bytes"
	"errors"
	"slices"
	"testing"

	"grange/internal/lib/id"
)

var (
	alice = id.Account{1}
	bob   = id.Account{2}
)

func to(a id.Account, p Permission) Grant { return Grant{Grantee{Kind: Account, Account: a}, p} }
func toGroup(k Kind, p Permission) Grant  { return Grant{Grantee{Kind: k}, p} }

func TestAllows(t *testing.T) {
	key := Who{Account: alice, Whole: true}
	narrowed := Who{Account: alice}
	nobody := Who{Anonymous: true}
	cases := map[string]struct {
		list   List
		who    Who
		ask    Permission
		ignore bool
		want   bool
	}{
		"what was given":                            {List{to(alice, Read)}, key, Read, false, true},
		"something else":                            {List{to(alice, Read)}, key, ReadACP, false, false},
		"anything, with full control":               {List{to(alice, FullControl)}, key, WriteACP, false, true},
		"what was given to another":                 {List{to(bob, FullControl)}, key, Read, false, false},
		"what was given to the account, narrowed":   {List{to(alice, Read)}, narrowed, Read, false, false},
		"what was given to the zero account":        {List{to(id.Account{}, Read)}, nobody, Read, false, false},
		"what everyone has":                         {List{toGroup(AllUsers, Read)}, nobody, Read, false, true},
		"what everyone has, when it is ignored":     {List{toGroup(AllUsers, Read)}, key, Read, true, false},
		"what keys have, with one":                  {List{toGroup(AuthenticatedUsers, Read)}, narrowed, Read, false, true},
		"what keys have, without one":               {List{toGroup(AuthenticatedUsers, Read)}, nobody, Read, false, false},
		"what keys have, when it is ignored":        {List{toGroup(AuthenticatedUsers, Read)}, key, Read, true, false},
		"what was given by name, public is ignored": {List{to(alice, Read)}, key, Read, true, true},
		"what the delivery of logs has":             {List{toGroup(LogDelivery, FullControl)}, key, Write, false, false},
		"of an empty list":                          {nil, key, Read, false, false},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			if got := c.list.Allows(c.who, c.ask, c.ignore); got != c.want {
				t.Errorf("got %t, want %t", got, c.want)
			}
		})
	}
}

func TestWhatAListIs(t *testing.T) {
	cases := map[string]struct {
		list         List
		public, only bool
	}{
		"private":            {Private(alice), false, true},
		"empty":              {nil, false, true},
		"shared":             {List{to(alice, FullControl), to(bob, Read)}, false, false},
		"everyone":           {List{toGroup(AllUsers, ReadACP)}, true, false},
		"everyone with keys": {List{toGroup(AuthenticatedUsers, Read)}, true, false},
		"logs":               {List{toGroup(LogDelivery, Write)}, false, false},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			if c.list.Public() != c.public || c.list.Only(alice) != c.only {
				t.Errorf("public %t, only %t", c.list.Public(), c.list.Only(alice))
			}
		})
	}
}

func TestCanned(t *testing.T) {
	all := to(alice, FullControl)
	cases := map[string]List{
		"private": {all}, "aws-exec-read": {all}, "public-read": {all, toGroup(AllUsers, Read)},
		"public-read-write":  {all, toGroup(AllUsers, Read), toGroup(AllUsers, Write)},
		"authenticated-read": {all, toGroup(AuthenticatedUsers, Read)},
		"bucket-owner-read":  {all, to(bob, Read)}, "bucket-owner-full-control": {all, to(bob, FullControl)},
		"log-delivery-write": {all, toGroup(LogDelivery, Write), toGroup(LogDelivery, ReadACP)},
	}
	for name, want := range cases {
		if got, ok := Canned(name, alice, bob); !ok || !slices.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", name, got, want)
		}
		if own, _ := Canned(name, alice, alice); len(own) > len(want) || own[0] != all {
			t.Errorf("%s in the owner's bucket: %v", name, own)
		}
	}
	if _, ok := Canned("", alice, bob); ok {
		t.Error("no name is a list")
	}
}

func TestNamesOfPermissionsAndGroups(t *testing.T) {
	for p := Read; p <= FullControl; p++ {
		if got, ok := ParsePermission(p.String()); !ok || got != p {
			t.Errorf("%v: got %v, %t", p, got, ok)
		}
	}
	for _, name := range []string{"", "read", "permission 0"} {
		if p, ok := ParsePermission(name); ok {
			t.Errorf("%q is %v", name, p)
		}
	}
	for k := AllUsers; k <= LogDelivery; k++ {
		if got, ok := ParseGroup(Grantee{Kind: k}.URI()); !ok || got.Kind != k {
			t.Errorf("%v: got %v, %t", k, got, ok)
		}
	}
	if _, ok := ParseGroup(""); ok || (Grantee{Kind: Account}).URI() != "" {
		t.Error("an account is a group")
	}
}

// TestStoredListsAreReadAsEver has the bytes of format 1.
func TestStoredListsAreReadAsEver(t *testing.T) {
	list := List{to(alice, FullControl), toGroup(AllUsers, Read)}
	stored := append([]byte{1, 0x0a, 0x26, 0x08, 1, 0x12, 32, 1}, make([]byte, 31)...)
	stored = append(stored, 0x18, 5, 0x0a, 4, 0x08, 2, 0x18, 1)
	if got := Encode(list); !bytes.Equal(got, stored) {
		t.Errorf("got %x, want %x", got, stored)
	}
	if got, err := Decode(stored, bob); err != nil || !slices.Equal(got, list) {
		t.Errorf("got %v, %v", got, err)
	}
	if got, err := Decode(nil, bob); err != nil || !slices.Equal(got, Private(bob)) {
		t.Errorf("nothing stored: got %v, %v", got, err)
	}
	if got, err := Decode([]byte{1}, bob); err != nil || len(got) != 0 {
		t.Errorf("nobody: got %v, %v", got, err)
	}
	if _, err := Decode([]byte{2}, bob); !errors.Is(err, ErrNewer) {
		t.Errorf("a newer format: got %v", err)
	}
	for name, raw := range map[string][]byte{
		"half a grant": {1, 0x0a, 9}, "a grant of nothing": {1, 0x0a, 2, 0x08, 2}, "a grant to nobody": {1, 0x0a, 2, 0x18, 1},
		"an account of a byte": {1, 0x0a, 7, 0x08, 1, 0x12, 1, 1, 0x18, 1}, "an account of a group": {
			1, 0x0a, 7, 0x08, 2,
			0x12, 1, 1, 0x18, 1,
		},
		"101 grants": Encode(slices.Repeat(List{toGroup(AllUsers, Read)}, 101)),
	} {
		if _, err := Decode(raw, bob); !errors.Is(err, ErrCorrupt) {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func FuzzDecode(f *testing.F) {
	f.Add(Encode(Private(alice)))
	f.Add(Encode(List{to(bob, Read), toGroup(AuthenticatedUsers, WriteACP), toGroup(LogDelivery, Write)}))
	f.Fuzz(func(t *testing.T, raw []byte) {
		list, err := Decode(raw, alice)
		if err != nil {
			return
		}
		again, err := Decode(Encode(list), alice)
		if err != nil || !slices.Equal(again, list) {
			t.Errorf("%x: %v became %v, %v", raw, list, again, err)
		}
	})
}
