package session

import (
	"encoding/base64"
	"errors"
	"strings"
	"testing"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/id"
)

var issued = time.UnixMilli(1_800_000_000_123).UTC()

func sample() (*catalog.AccessKey, *Session) {
	k := &catalog.AccessKey{ID: "KEY", Secret: "secret", Account: id.Account{1}, User: "ann", Created: issued}
	return k, New(k, issued, issued.Add(time.Hour), []byte(`{"Statement":[]}`))
}

func TestTokensComeBackAsTheyWere(t *testing.T) {
	k, s := sample()
	cluster := NewKey()
	c := cluster.Seal(s)
	if len(c.AccessKeyID) != idLength || len(c.Secret) != secretLen {
		t.Errorf("id %q, secret of %d characters", c.AccessKeyID, len(c.Secret))
	}
	got, secret, err := cluster.Open(c.AccessKeyID, c.Token)
	if err != nil || secret != c.Secret {
		t.Fatalf("open: %v, the secret is the same: %t", err, secret == c.Secret)
	}
	if got.AccessKeyID != "KEY" || !got.Issued.Equal(s.Issued) || !got.Expires.Equal(s.Expires) ||
		string(got.Policy) != string(s.Policy) || !got.Of(k) {
		t.Errorf("got %+v, want %+v", got, s)
	}
	if again := cluster.Seal(s); again.Token == c.Token || again.Secret == c.Secret || again.AccessKeyID == c.AccessKeyID {
		t.Error("two sessions share something")
	}
	stored, err := ParseKey(cluster[:])
	if err != nil || *stored != *cluster {
		t.Errorf("the key comes back: %v", err)
	}
}

func TestForeignTokensAreRefused(t *testing.T) {
	_, s := sample()
	cluster := NewKey()
	c, other := cluster.Seal(s), cluster.Seal(s)
	changed := func(at int) string {
		raw, err := base64.RawURLEncoding.DecodeString(c.Token)
		if err != nil {
			t.Fatal(err)
		}
		raw[(at+len(raw))%len(raw)] ^= 1
		return base64.RawURLEncoding.EncodeToString(raw)
	}
	cases := map[string]struct {
		key       *Key
		id, token string
	}{
		"nothing":                {cluster, c.AccessKeyID, ""},
		"a word":                 {cluster, c.AccessKeyID, "hello"},
		"a token of AWS":         {cluster, c.AccessKeyID, "IQoJb3JpZ2luX2VjEJr//////////wEaCXVzLWVhc3QtMSJH+/="},
		"another version":        {cluster, c.AccessKeyID, changed(0)},
		"another salt":           {cluster, c.AccessKeyID, changed(5)},
		"another content":        {cluster, c.AccessKeyID, changed(headSize + 3)},
		"another tag":            {cluster, c.AccessKeyID, changed(-1)},
		"cut":                    {cluster, c.AccessKeyID, c.Token[:len(c.Token)-4]},
		"head alone":             {cluster, c.AccessKeyID, c.Token[:44]},
		"of another session":     {cluster, c.AccessKeyID, other.Token},
		"of another cluster":     {NewKey(), c.AccessKeyID, c.Token},
		"for the key of a start": {cluster, "KEY", c.Token},
		"very long":              {cluster, c.AccessKeyID, strings.Repeat("A", tokenMax+1)},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			if s, secret, err := tc.key.Open(tc.id, tc.token); !errors.Is(err, ErrInvalid) || s != nil || secret != "" {
				t.Errorf("got %+v, %v", s, err)
			}
		})
	}
}

// TestAnotherKeyUnderTheSameNameHasNoSessions: what revokes an access key revokes its sessions, even if its id comes
// back.
func TestAnotherKeyUnderTheSameNameHasNoSessions(t *testing.T) {
	for name, change := range map[string]func(*catalog.AccessKey){
		"another secret":  func(k *catalog.AccessKey) { k.Secret = "other" },
		"another account": func(k *catalog.AccessKey) { k.Account = id.Account{2} },
		"another user":    func(k *catalog.AccessKey) { k.User = "" },
		"imported again":  func(k *catalog.AccessKey) { k.Created = issued.Add(time.Minute) },
		"another id":      func(k *catalog.AccessKey) { k.ID = "KEY2" },
	} {
		k, s := sample()
		if !s.Of(k) {
			t.Fatal("not of its own key")
		}
		if change(k); s.Of(k) {
			t.Errorf("%s: the session goes on", name)
		}
	}
}

// FuzzOpen gives the decoder any token: it never panics, and takes none but those that were sealed.
func FuzzOpen(f *testing.F) {
	_, s := sample()
	cluster := &Key{1, 2, 3}
	c := cluster.Seal(s)
	f.Add(c.AccessKeyID, c.Token)
	f.Add(c.AccessKeyID, c.Token[:60])
	f.Add("", "")
	f.Add("KEY", "AQ")
	f.Fuzz(func(t *testing.T, keyID, token string) {
		got, _, err := cluster.Open(keyID, token)
		// Each process of the fuzzer seals the sample under an id of its own, so the seed's id may be another than c's.
		if err == nil && (got.AccessKeyID != s.AccessKeyID || !got.Expires.Equal(s.Expires)) {
			t.Errorf("took %q with %q: %+v", token, keyID, got)
		}
		if _, _, withOurs := cluster.Open(c.AccessKeyID, token); err == nil && withOurs == nil && keyID != c.AccessKeyID {
			t.Errorf("took %q with both %q and %q", token, keyID, c.AccessKeyID)
		}
		if err != nil && !errors.Is(err, ErrInvalid) {
			t.Errorf("an error of another kind: %v", err)
		}
	})
}
