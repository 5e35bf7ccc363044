package push

import (
	"bytes"
	"cmp"
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/ecdh"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"net/http" //nolint:depguard // it is a client of push services, and serves nothing
	"slices"
	"strings"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	"grange/internal/store/db"
)

const (
	sendTimeout = 10 * time.Second
)

func encode(b []byte) string { return base64.RawURLEncoding.EncodeToString(b) }

var keySetting = db.Setting[storedKey]{Prefix: "secret/push/key"}

type storedKey struct {
	Private []byte `json:"private"`
}

// key is that by which push services know the cluster. It is made when it is first needed.
func (s *Service) key(ctx context.Context) (*ecdsa.PrivateKey, error) {
	stored, err := keySetting.Get(s.o.Catalog.View(), "")
	if errors.Is(err, db.ErrNotFound) {
		stored, err = s.makeKey(ctx)
	}
	if err != nil {
		return nil, err
	}
	return ecdsa.ParseRawPrivateKey(elliptic.P256(), stored.Private)
}

func (s *Service) makeKey(ctx context.Context) (*storedKey, error) {
	made, err := ecdh.P256().GenerateKey(rand.Reader)
	if err != nil {
		return nil, err
	}
	return keySetting.GetOrCreate(ctx, s.o.Catalog, "", &storedKey{made.Bytes()})
}

// PublicKey is the one to which devices restrict their subscriptions (RFC 8292, 4).
func (s *Service) PublicKey(ctx context.Context) (string, error) {
	key, err := s.key(ctx)
	if err != nil {
		return "", err
	}
	public, err := key.PublicKey.Bytes()
	return encode(public), err
}

// authorization is the header of RFC 8292, 3.
func (s *Service) authorization(ctx context.Context, origin string) (string, error) {
	key, err := s.key(ctx)
	if err != nil {
		return "", err
	}
	header := new(jose.SignerOptions).WithType("JWT")
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.ES256, Key: key}, header)
	if err != nil {
		return "", err
	}
	token, err := jwt.Signed(signer).Claims(jwt.Claims{
		Audience: jwt.Audience{origin}, Subject: s.o.Contact, Expiry: jwt.NewNumericDate(s.o.Now().Add(12 * time.Hour)),
	}).Serialize()
	public, badKey := key.PublicKey.Bytes()
	return "vapid t=" + token + ", k=" + encode(public), cmp.Or(err, badKey)
}

// send reports whether the subscription may still exist (RFC 8030, 7.3). It follows no redirect.
func (s *Service) send(ctx context.Context, to *Subscription, topic string) (exists bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, sendTimeout)
	defer cancel()
	once, err := ecdh.P256().GenerateKey(rand.Reader)
	if err != nil {
		return true, err
	}
	salt := make([]byte, 16)
	rand.Read(salt)
	message := `<push-message xmlns="` + Namespace + `"><topic>` + topic + `</topic><content-update/></push-message>`
	body, err := encrypt(message, to, once, salt)
	if err != nil {
		return true, err
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, to.URL, bytes.NewReader(body))
	if err != nil {
		return true, ErrInvalid
	}
	proof, err := s.authorization(ctx, "https://"+strings.TrimSuffix(r.URL.Host, ":443"))
	if err != nil {
		return true, err
	}
	r.Header = http.Header{
		"Authorization": {proof}, "Content-Encoding": {"aes128gcm"}, "Content-Type": {`application/xml; charset="UTF-8"`},
		"Ttl":   {"86400"},
		"Topic": {digest(topic + string(to.Secret))}, // the push service must not see who shares a calendar
	}
	answer, err := s.o.Web.RoundTrip(r)
	if err != nil {
		return true, nil // a member's push service is not the operator's concern
	}
	defer answer.Body.Close()
	return answer.StatusCode != http.StatusNotFound && answer.StatusCode != http.StatusGone, nil
}

// encrypt makes one record of RFC 8188 with the keys of RFC 8291, 3.4.
func encrypt(message string, to *Subscription, once *ecdh.PrivateKey, salt []byte) ([]byte, error) {
	theirs, err := ecdh.P256().NewPublicKey(to.PublicKey)
	if err != nil {
		return nil, err
	}
	shared, err := once.ECDH(theirs)
	derive := func(secret, salt []byte, info string, length int) []byte {
		key, failure := hkdf.Key(sha256.New, secret, salt, info, length)
		err = cmp.Or(err, failure)
		return key
	}
	ours := once.PublicKey().Bytes()
	secret := derive(shared, to.Secret, "WebPush: info\x00"+string(to.PublicKey)+string(ours), 32)
	nonce := derive(secret, salt, "Content-Encoding: nonce\x00", 12)
	block, badKey := aes.NewCipher(derive(secret, salt, "Content-Encoding: aes128gcm\x00", 16))
	if err := cmp.Or(err, badKey); err != nil {
		return nil, err
	}
	gcm, err := cipher.NewGCM(block)
	if err != nil {
		return nil, err
	}
	header := slices.Concat(salt, []byte{0, 0, 0x10, 0, byte(len(ours))}, ours) // records have up to 4096 bytes
	return gcm.Seal(header, nonce, []byte(message+"\x02"), nil), nil
}
