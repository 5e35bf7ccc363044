package notify

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"grange/internal/lib/id"
	"grange/internal/lib/redact"
)

var (
	// ErrInvalid reports what a target cannot be; the message says what it can.
	ErrInvalid = errors.New("notify: invalid target")
	// ErrStored reports a stored target that this program cannot read.
	ErrStored = errors.New("notify: unreadable target")
)

const (
	// NameMax is the longest name of a target, in bytes.
	NameMax = 64
	urlMax  = 2048

	settings     = "webhook/"
	format       = 1
	secretPrefix = "whsec_"
)

// Target is a webhook: an address that gets events by POST.
type Target struct {
	Name string `json:"-"`
	URL  string `json:"url"`
	// Secret, if there is one, signs what is sent. It has the form of Standard Webhooks: "whsec_" and 24 to 64 bytes in
	// Base64.
	Secret string `json:"secret,omitempty"`
	// Accounts are the ids of those whose buckets may have the target told, or AllAccounts. None: it is from before there
	// was a choice, and only buckets that have it told already may go on.
	Accounts []string `json:"accounts,omitempty"`
}

// AllAccounts in the place of an account's id stands for every account.
const AllAccounts = "*"

// Serves tells whether buckets of the account may have the target told. known is false when that was never decided.
func (t *Target) Serves(a id.Account) (serves, known bool) {
	return slices.Contains(t.Accounts, AllAccounts) || slices.Contains(t.Accounts, a.String()), len(t.Accounts) > 0
}

// stored is the form of a target in the catalog.
type stored struct {
	Format int `json:"format"`
	Target
}

// Setting is the name of the catalog's setting that holds the target of that name.
func Setting(name string) string { return settings + name }

// SettingsFrom is behind which setting those of targets begin; IsSetting tells whether one is of a target, and of
// which.
const SettingsFrom = settings

// IsSetting tells the name of the target that a setting is of.
func IsSetting(setting string) (name string, ok bool) { return strings.CutPrefix(setting, settings) }

// Encode is the form in which the target is stored.
func (t *Target) Encode() []byte {
	text, err := json.Marshal(stored{format, *t})
	if err != nil {
		panic(fmt.Sprintf("notify: encode: %v", err)) // nothing in it can fail
	}
	return text
}

// Decode reads what Encode wrote. The error is ErrStored.
func Decode(name string, text []byte) (*Target, error) {
	var s stored
	if err := json.Unmarshal(text, &s); err != nil {
		return nil, fmt.Errorf("%w %q: %w", ErrStored, name, err)
	}
	if s.Format != format {
		return nil, fmt.Errorf("%w %q: format %d, this program knows %d", ErrStored, name, s.Format, format)
	}
	s.Name = name
	return &s.Target, nil
}

// Check tells whether there can be such a target. The error is ErrInvalid.
func (t *Target) Check() error {
	if !validName(t.Name) {
		return fmt.Errorf("%w: name %q: 1 to %d letters, digits, dots, hyphens and underscores", ErrInvalid, t.Name, NameMax)
	}
	u, err := url.Parse(t.URL)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" || len(t.URL) > urlMax {
		return fmt.Errorf("%w: URL %q: use something like https://example.org/events", ErrInvalid, redact.URL(t.URL))
	}
	if t.Secret == "" {
		return nil
	}
	if key, err := t.Key(); err != nil || len(key) < 24 || len(key) > 64 {
		return fmt.Errorf("%w: the secret must be %q and then 24 to 64 bytes in Base64", ErrInvalid, secretPrefix)
	}
	return nil
}

// Key is the secret as bytes.
func (t *Target) Key() ([]byte, error) {
	text, ok := strings.CutPrefix(t.Secret, secretPrefix)
	if !ok {
		return nil, fmt.Errorf("%w: the secret does not begin with %q", ErrInvalid, secretPrefix)
	}
	return base64.StdEncoding.DecodeString(text)
}

// NewSecret is a secret of these random bytes.
func NewSecret(random []byte) string { return secretPrefix + base64.StdEncoding.EncodeToString(random) }

func validName(name string) bool {
	const allowed = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_"
	return name != "" && len(name) <= NameMax && strings.Trim(name, allowed) == ""
}
