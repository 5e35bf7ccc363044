package oidc_test

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"
)

// Clients remember the keys that they have fetched: each is published for a day before it signs, and as long after as
// somebody may show a token that it has signed.
func TestKeysFollowEachOther(t *testing.T) {
	w := newWorld(t, 3)
	published := func() (ids []string) {
		var set jose.JSONWebKeySet
		w.must(json.Unmarshal([]byte(w.get(w.URL+"/oauth/keys").text), &set))
		for _, k := range set.Keys {
			if !k.IsPublic() || k.Algorithm != "RS256" || k.Use != "sig" {
				t.Errorf("key %s: %s for %s", k.KeyID, k.Algorithm, k.Use)
			}
			ids = append(ids, k.KeyID)
		}
		return ids
	}
	signs := func() string {
		_, header := w.verify(w.enter().ID)
		return header.KeyID
	}
	first := signs()
	if ids := published(); len(ids) != 1 || ids[0] != first {
		t.Fatalf("at first %v are published, and %s signs", ids, first)
	}
	w.Pass(89*24*time.Hour + time.Minute)
	ids := published()
	if len(ids) != 2 || signs() != first {
		t.Fatalf("before the change %v are published, and %s signs", ids, signs())
	}
	w.Pass(24 * time.Hour)
	if got := signs(); got != ids[1] {
		t.Errorf("after the change %s signs, want %s", got, ids[1])
	}
	for range 5 {
		w.Pass(90 * 24 * time.Hour)
		published()
	}
	if ids := published(); len(ids) != 4 {
		t.Errorf("after years %d keys are published, want 4: half a year, the present one and the next", len(ids))
	}
}

func TestTokensAreSignedAfterTheClockWasAhead(t *testing.T) {
	w := newWorld(t, 3)
	w.Pass(365 * 24 * time.Hour)
	w.get(w.URL + "/oauth/keys")
	w.Pass(-365 * 24 * time.Hour)
	w.verify(w.enter().ID)
}
