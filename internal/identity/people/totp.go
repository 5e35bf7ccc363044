package people

import (
	"bytes"
	"context"
	"fmt"
	"image/png"
	"strings"
	"time"

	"github.com/pquerna/otp"
	"github.com/pquerna/otp/hotp"
	"github.com/pquerna/otp/totp"

	"grange/internal/identity/audit"
	"grange/internal/lib/quorum"
)

// TOTP is a second factor: codes that an app makes from a secret and the time (RFC 6238).
type TOTP struct {
	Secret  string    `json:"secret"` // in base32
	Created time.Time `json:"created"`
}

const (
	codeLasts = 30 // seconds
	// codeSkew is how many codes before and after the present one are taken, for clocks that are off.
	codeSkew = 1
)

// NewTOTP is a second factor that is not set up yet.
type NewTOTP struct {
	Secret string // for who types it
	URL    string // for who opens it on a phone
	QR     []byte // for who takes a picture of it, as PNG
}

// secretSize is the length of a TOTP's secret, in bytes (RFC 4226, 4, R6).
const secretSize = 20

// NewTOTP draws a secret for an app. issuer is what the app shows it under.
func (p *Person) NewTOTP(issuer string) (*NewTOTP, error) {
	return p.totpOf(issuer, random(secretSize))
}

// SameTOTP shows a secret again that NewTOTP drew, so that a mistyped code takes no new picture.
func (p *Person) SameTOTP(issuer, secret string) (*NewTOTP, error) {
	raw, err := onPaper.DecodeString(secret)
	if err != nil || len(raw) != secretSize {
		return nil, refuse(CodeWrong, "this is no secret for codes: begin again")
	}
	return p.totpOf(issuer, raw)
}

func (p *Person) totpOf(issuer string, secret []byte) (*NewTOTP, error) {
	key, err := totp.Generate(totp.GenerateOpts{Issuer: issuer, AccountName: p.Name, Secret: secret, Period: codeLasts})
	if err != nil {
		return nil, fmt.Errorf("people: make a secret for codes: %w", err)
	}
	picture, err := key.Image(240, 240)
	if err != nil {
		return nil, fmt.Errorf("people: draw a QR code: %w", err)
	}
	var qr bytes.Buffer
	if err := png.Encode(&qr, picture); err != nil {
		return nil, err
	}
	return &NewTOTP{Secret: key.Secret(), URL: key.URL(), QR: qr.Bytes()}, nil
}

// stepOf finds the place in time of a code; 0 when it is none of now.
func stepOf(secret, code string, now time.Time) uint64 {
	code = strings.ReplaceAll(strings.TrimSpace(code), " ", "")
	step := uint64(now.Unix()) / codeLasts
	for at := step - codeSkew; at <= step+codeSkew; at++ {
		ok, err := hotp.ValidateCustom(
			code,
			at,
			secret,
			hotp.ValidateOpts{Digits: otp.DigitsSix, Algorithm: otp.AlgorithmSHA1},
		)
		if err == nil && ok {
			return at
		}
	}
	return 0
}

// SetTOTP asks for codes from now on, once she has shown one. An empty secret ends that. The password was asked for
// just before.
func (s *People) SetTOTP(ctx context.Context, by Actor, personID, secret, code string) (*Person, error) {
	if secret != "" && stepOf(secret, code, s.o.Now()) == 0 {
		return nil, refuse(CodeWrong, "the code is not the one that the app shows now: are the clocks right?")
	}
	return s.changePerson(ctx, by, personID, func(e *edit, p *Person) error {
		if secret == "" {
			p.TOTP = nil
			e.note(audit.Entry{Action: audit.CodesOff, Person: p.ID, Name: p.Name})
			return nil
		}
		p.TOTP = &TOTP{Secret: secret, Created: e.now}
		e.note(audit.Entry{Action: audit.CodesOn, Person: p.ID, Name: p.Name})
		return nil
	})
}

// usedCode is the latest code that was taken.
type usedCode struct {
	Step uint64 `json:"step"`
}

// opensWithCode takes a code, each one once in the whole cluster.
func (s *People) opensWithCode(ctx context.Context, p *Person, code string) (bool, error) {
	if p.TOTP == nil {
		return false, nil
	}
	step := stepOf(p.TOTP.Secret, code, s.o.Now())
	if step == 0 || s.outage.codeWasUsed(p.ID, step) {
		return false, nil
	}
	if quorum.IsStale(ctx) {
		return s.useCodeInOutage(ctx, p.ID, step)
	}
	items, err := s.itemsOf(ctx, p.ID)
	if err != nil {
		return false, err
	}
	isFresh := false
	_, err = usedCodeTable.Upsert(ctx, items, "", func(last *usedCode, _ bool) error {
		isFresh = step > last.Step
		last.Step = max(last.Step, step)
		return nil
	})
	if err != nil {
		return false, fmt.Errorf("mark the TOTP code as used: %w", err)
	}
	return isFresh, nil
}
