package auth

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/netx/s3sign"
	"grange/internal/netx/sigv4"
	"grange/internal/store/access"
	"grange/internal/store/storetest"
)

// Only who has the secret of a key is its owner, and nobody is when the key is disabled.
func TestSignIn(t *testing.T) {
	parts := storetest.New(t)
	key, _, err := parts.Catalog.ImportKey(t.Context(), "AKADA", "a-secret-for-tests", catalog.KeyOptions{Account: "ada"})
	if err != nil {
		t.Fatal(err)
	}
	signatures := NewSignatures(new(access.Cache), sigv4.Settings{Service: "s3", Now: time.Now})
	signIn := func(secret string) (*access.Principal, error) {
		s := s3sign.Signer{AccessKey: key.ID, SecretKey: secret, Region: "grange"}
		r := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/box", nil)
		authorization, date := s.Header(r.Method, r.Host, "/box", "", s3sign.UnsignedPayload, time.Now())
		if secret != "" {
			r.Header.Set("Authorization", authorization)
			r.Header.Set("X-Amz-Date", date)
			r.Header.Set("X-Amz-Content-Sha256", s3sign.UnsignedPayload)
		}
		who, _, err := signatures.SignIn(t.Context(), parts.Store, r)
		return who, err
	}
	who, err := signIn(key.Secret)
	if err != nil || who.Account != key.Account || who.Credential.ID != key.ID {
		t.Errorf("the owner of the key: %+v, %v", who, err)
	}
	if who, err = signIn(""); err != nil || !who.IsAnonymous() {
		t.Errorf("without a signature: %+v, %v", who, err)
	}
	mismatch := &sigv4.Error{Code: sigv4.SignatureDoesNotMatch}
	if who, err = signIn("another-secret"); who != nil || !errors.Is(err, mismatch) {
		t.Errorf("with another secret: %+v, %v", who, err)
	}
	if _, err = parts.Catalog.UpdateKey(t.Context(), key.ID, catalog.KeyUpdate{Disabled: new(true)}); err != nil {
		t.Fatal(err)
	}
	if who, err = signIn(key.Secret); who != nil || !errors.Is(err, &sigv4.Error{Code: sigv4.InvalidAccessKeyID}) {
		t.Errorf("with a key that is disabled: %+v, %v", who, err)
	}
}
