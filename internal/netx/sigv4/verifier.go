package sigv4

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"grange/internal/lib/lru"
)

// SecretFunc returns the secret of an access key. token is the session token (x-amz-security-token) that came with it,
// empty if there was none: the function says whether it belongs to the key. For a key that does not exist or is not
// active the error is ErrUnknownKey, for a token ErrInvalidToken or ErrExpiredToken. Every other error comes back from
// Verify wrapped, and says that nothing can be decided now.
type SecretFunc func(ctx context.Context, accessKeyID, token string) (string, error)

// Settings of a Verifier. The zero value is the default.
type Settings struct {
	// Region is the name that this endpoint goes by; "us-east-1" when empty.
	Region string
	// StrictRegion refuses signatures for another region. Without it any region is accepted, as clients are set up with
	// all sorts.
	StrictRegion bool
	// Service is the name of the service in the credential scope; "s3" when empty.
	Service string
	// MaxSkew is how far the date of a request may be from ours, to either side; 15 minutes when zero, as in S3.
	MaxSkew time.Duration
	// Now returns the wall-clock time; time.Now when nil.
	Now func() time.Time
	// KeysMax bounds the number of remembered signing keys, of some 400 bytes each; 1024 when zero.
	KeysMax int
	// Version2, if set, lets requests be signed by Signature Version 2 too.
	Version2 *Version2
}

func (s Settings) withDefaults() Settings {
	if s.Region == "" {
		s.Region = "us-east-1"
	}
	if s.Service == "" {
		s.Service = "s3"
	}
	if s.MaxSkew <= 0 {
		s.MaxSkew = 15 * time.Minute
	}
	if s.Now == nil {
		s.Now = time.Now
	}
	if s.KeysMax <= 0 {
		s.KeysMax = 1024
	}
	return s
}

// Result is what a verified request is known to be.
type Result struct {
	// AccessKeyID is who signed; empty when Anonymous.
	AccessKeyID string
	// Anonymous says that the request carries no credentials. Nothing about it is known to be true.
	Anonymous bool
	// Presigned says that the signature was in the query.
	Presigned bool
	// Version2 says that the signature is of version 2.
	Version2 bool
	// Payload and PayloadSHA256 are what is promised about the body. The sum is set for PayloadHash only.
	Payload       Payload
	PayloadSHA256 [sha256.Size]byte
	// SignedHeaders are the lower-case names of the signed headers, in the client's order.
	SignedHeaders []string
	// Date is when the request was signed, by the client's clock, in UTC; zero when Anonymous, and when a URL or a form
	// was signed by version 2, which do not tell.
	Date time.Time
	// Expires is when a presigned request ends to be valid; zero for other forms.
	Expires time.Time
	// Region is the one in the credential scope.
	Region string
	// Path is the path of the request, decoded once; empty for a POST policy.
	Path string
	// Query is the query of the request, decoded once; nil for a POST policy.
	Query url.Values

	scope string
	seed  string      // the verified signature
	key   *signingKey // a pointer, so that printing a Result does not show it
}

// Verifier verifies requests. It may be used concurrently.
type Verifier struct {
	settings Settings
	// keys caches signing keys, as deriving one costs four HMACs. Only keys that verified a signature enter it, so that
	// no one without a secret can evict others.
	keys *lru.Cache[keyID, *signingKey]
}

// New returns a verifier.
func New(settings Settings) *Verifier {
	settings = settings.withDefaults()
	return &Verifier{settings: settings, keys: &lru.Cache[keyID, *signingKey]{MaxCost: int64(settings.KeysMax)}}
}

// claim is what a signed request says about itself, before it is believed.
type claim struct {
	credential
	signedHeaders []string
	signature     string
	date          time.Time
	expires       time.Time // of presigned requests
	payload       string    // the last line of the canonical request
	token         string    // of a session; empty: none
	exempt        []string  // x-amz-* headers that need not be in signedHeaders
}

// Verify authenticates a request in whichever form it came. It calls secret at most once: for the access key that must
// have signed. The body is not read; Result.Payload says how it is to be read. The error is an *Error when the request
// is refused, and another one when the secret could not be looked up.
func (v *Verifier) Verify(ctx context.Context, r *http.Request, secret SecretFunc) (*Result, error) {
	t, refusal := targetOf(r)
	if refusal != nil {
		return nil, refusal
	}
	if v.settings.Service != "s3" {
		t.signedPath = t.rawPath
	}
	form, refusal := formOf(r, t)
	if refusal != nil {
		return nil, refusal
	}
	var c claim
	switch form {
	case formAnonymous:
		return anonymous(r, t)
	case formHeaderV2, formQueryV2:
		return v.verifyV2(ctx, r, t, form == formQueryV2, secret)
	case formHeader:
		c, refusal = v.headerClaim(r)
	case formQuery:
		c, refusal = v.queryClaim(r, t)
	}
	if refusal != nil {
		return nil, refusal
	}
	payload, payloadSum, refusal := parsePayload(c.payload)
	if refusal != nil {
		return nil, refusal
	}
	if refusal := checkSigned(r, c.signedHeaders, c.exempt...); refusal != nil {
		return nil, refusal
	}
	canonical := canonicalRequest(r, t, c.signedHeaders, c.payload, false)
	text := stringToSign(c.date.Format(timeFormat), c.scope(), canonical)
	key, err := v.authenticate(ctx, secret, c.credential, c.token, c.signature, text)
	if errors.Is(err, errMismatch) {
		shown := canonicalRequest(r, t, c.signedHeaders, c.payload, true)
		return nil, mismatch(c.accessKeyID, c.signature, string(text), string(shown))
	}
	if err != nil {
		return nil, err
	}
	return &Result{
		AccessKeyID: c.accessKeyID, Presigned: form == formQuery,
		Payload: payload, PayloadSHA256: payloadSum,
		SignedHeaders: c.signedHeaders, Date: c.date, Expires: c.expires, Region: c.region,
		Path: t.path, Query: t.values(),
		scope: c.scope(), seed: c.signature, key: key,
	}, nil
}

// errMismatch says that the signature is not that of the text. The caller makes the *Error, as it knows what to show.
var errMismatch = errors.New("sigv4: signature mismatch")

// authenticate returns the signing key of the credential after it proved the signature of the text.
func (v *Verifier) authenticate(
	ctx context.Context, of SecretFunc, c credential, token, signature string, text []byte,
) (*signingKey, error) {
	secret, err := lookUp(ctx, of, c.accessKeyID, token)
	if err != nil {
		return nil, err
	}
	id := keyID{c, sha256.Sum256([]byte(secret))}
	key, remembered := v.keys.Get(id)
	if !remembered {
		key = deriveKey(secret, c)
	}
	if !hmac.Equal([]byte(key.sign(text)), []byte(signature)) {
		return nil, errMismatch
	}
	if !remembered {
		v.keys.Put(id, key)
	}
	return key, nil
}

// lookUp returns the secret of an access key.
func lookUp(ctx context.Context, of SecretFunc, accessKeyID, token string) (string, error) {
	secret, err := of(ctx, accessKeyID, token)
	switch {
	case errors.Is(err, ErrUnknownKey):
		return "", unknownKey(accessKeyID)
	case errors.Is(err, ErrInvalidToken):
		return "", refuse(InvalidToken, "The provided token is malformed or otherwise invalid.")
	case errors.Is(err, ErrExpiredToken):
		return "", refuse(ExpiredToken, "The provided token has expired.")
	case err != nil:
		return "", fmt.Errorf("look up access key %q: %w", accessKeyID, err)
	case secret == "": // anyone could sign with it
		return "", fmt.Errorf("look up access key %q: its secret is empty", accessKeyID)
	}
	return secret, nil
}

// anonymous makes the Result of a request without credentials. It may still promise the hash of its body, or have
// trailers; what it cannot have is chunks with signatures.
func anonymous(r *http.Request, t target) (*Result, error) {
	result := &Result{Anonymous: true, Path: t.path, Query: t.values()}
	value, ok, refusal := single(r.Header, contentSHA256Header)
	if refusal != nil {
		return nil, refusal
	}
	if !ok {
		return result, nil
	}
	payload, sum, refusal := parsePayload(value)
	if refusal != nil {
		return nil, refusal
	}
	if payload.SignedChunks() {
		return nil, invalidArgument(contentSHA256Header, value, "A request without a signature cannot have signed chunks.")
	}
	result.Payload, result.PayloadSHA256 = payload, sum
	return result, nil
}
