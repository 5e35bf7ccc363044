package userdata_test

import (
	"cmp"
	"context"
	"errors"
	"io"
	"strings"
	"testing"

	"grange/internal/identity/audit"
	"grange/internal/identity/userdata"
	"grange/internal/store/db"
)

func sampleKind(name string, storage userdata.Storage) userdata.Kind {
	return userdata.TransientKind(name, name, storage, userdata.WithAccount)
}

func TestSilenceIsNoAnswer(t *testing.T) {
	other := sampleKind("other", userdata.Storage{Settings: []db.Schema{db.RawSetting("taken/")}})
	if err := (userdata.Kinds{other}).Validate(); err != nil {
		t.Fatal(err)
	}
	for want, spoil := range map[string]func(*userdata.Kind){
		"no Holdings":        func(k *userdata.Kind) { k.Holdings = nil },
		"no Grants":          func(k *userdata.Kind) { k.Grants = nil },
		"no Download":        func(k *userdata.Kind) { k.Download = nil },
		"no Export":          func(k *userdata.Kind) { k.Export = nil },
		"no Restore":         func(k *userdata.Kind) { k.Restore = nil },
		"no Erase":           func(k *userdata.Kind) { k.Erase = nil },
		"no Rotation":        func(k *userdata.Kind) { k.Settings = []db.Schema{db.RawSetting("secret/key")} },
		"the setting taken/": func(k *userdata.Kind) { k.Settings = other.Settings },
		"the name other":     func(k *userdata.Kind) { k.Name = other.Name },
	} {
		k := sampleKind("new", userdata.Storage{})
		spoil(&k)
		if err := (userdata.Kinds{other, k}).Validate(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestARowBelongsToTheMostSpecificDeclaration(t *testing.T) {
	all := userdata.Kinds{
		sampleKind("wide", userdata.Storage{Rows: userdata.RowsIn("_service-a-", "", userdata.Opaque("k"))}),
		sampleKind("prefix", userdata.Storage{Rows: userdata.RowsIn("_service-a-", "", userdata.Opaque("key/"))}),
		sampleKind("partition", userdata.Storage{Rows: userdata.RowsIn("_service-a-", "own", userdata.Opaque(""))}),
	}
	for want, row := range map[string][3]string{
		"wide": {"_service-a-1", "p", "k1"}, "prefix": {"_service-a-1", "p", "key/1"},
		"partition": {"_service-a-1", "own", "key/1"}, "": {"_service-b-1", "own", "key/1"},
	} {
		if got := cmp.Or(all.OfRow(row[0], row[1], row[2]).Kind, &userdata.Kind{}).Name; got != want {
			t.Errorf("%q: got %q, want %q", row, got, want)
		}
	}
}

func TestAFailingKindDoesNotStopTheOthers(t *testing.T) {
	var all userdata.Kinds
	erased := 0
	for _, err := range []error{io.ErrClosedPipe, nil} {
		all = append(all, userdata.Kind{
			Erase: userdata.EraseFunc(func(context.Context, audit.Actor, userdata.Owner) error {
				erased++
				return err
			}),
			Grants: userdata.GrantsFunc(func(context.Context, userdata.Owner) ([]userdata.Grant, error) {
				return []userdata.Grant{{}}, err
			}),
		})
	}
	if err := all.Erase(t.Context(), audit.Actor{}, userdata.Owner{}); erased != 2 || !errors.Is(err, io.ErrClosedPipe) {
		t.Errorf("erased %d kinds: %v", erased, err)
	}
	if grants, err := all.Grants(t.Context(), userdata.Owner{}); len(grants) != 2 || !errors.Is(err, io.ErrClosedPipe) {
		t.Errorf("listed %d grants: %v", len(grants), err)
	}
}
