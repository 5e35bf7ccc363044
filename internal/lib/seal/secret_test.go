package seal_test

import (
	"bytes"
	"errors"
	"testing"

	"grange/internal/lib/seal"
)

func TestSecretsOpenOnlyInTheirPlaceAndWithTheirKey(t *testing.T) {
	old, fresh := seal.NewKey(), seal.NewKey()
	before, after := seal.NewRing(old), seal.NewRing(fresh, old)
	plain := []byte("a secret of an access key")
	sealed := before.SealSecret(plain, "key/AKIA")
	if bytes.Contains(sealed, plain[:8]) {
		t.Error("the secret can be read")
	}
	if !bytes.Equal(sealed, before.SealSecret(plain, "key/AKIA")) ||
		bytes.Equal(sealed, before.SealSecret(plain, "key/AKIB")) {
		t.Error("the same secret is to give the same bytes in the same place only")
	}
	if got, err := after.OpenSecret(sealed, "key/AKIA"); err != nil || !bytes.Equal(got, plain) {
		t.Errorf("with the older key of a ring: got %q, %v", got, err)
	}
	if after.IsNewest(sealed) || !before.IsNewest(sealed) {
		t.Error("which key sealed it is not told")
	}
	changed := bytes.Clone(sealed)
	changed[len(changed)-1]++
	for what, c := range map[string]struct {
		ring   *seal.Ring
		sealed []byte
		place  string
		want   error
	}{
		"another place":   {before, sealed, "key/AKIB", seal.ErrWrongKey},
		"another key":     {seal.NewRing(fresh), sealed, "key/AKIA", seal.ErrUnknownKey},
		"changed":         {before, changed, "key/AKIA", seal.ErrWrongKey},
		"cut short":       {before, sealed[:20], "key/AKIA", seal.ErrEnvelope},
		"nothing":         {before, nil, "key/AKIA", seal.ErrEnvelope},
		"a newer version": {before, append([]byte{9}, sealed[1:]...), "key/AKIA", seal.ErrVersion},
	} {
		if _, err := c.ring.OpenSecret(c.sealed, c.place); !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v", what, err, c.want)
		}
	}
}
