package calendar

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strings"
	"time"

	"grange/internal/lib/id"
	"grange/internal/store"
	"grange/internal/store/db"
)

const (
	bucketPrefix = store.ServicePrefix + "calendars-"
	partition    = "home"
)

func bucketName(a id.Account) string { return bucketPrefix + hex.EncodeToString(a[:16]) }

// The keys of the items, or their beginnings.
const (
	rootKey      = "a/"
	headKeys     = "a/c/" // collection; read together with the root
	viewKeys     = "b/"   // collection of somebody else: what she calls it
	availableKey = "c"
	contentKeys  = "d/" // collection, then one of the letters below
	fileKeys     = "f/" // attachment
	chunkKeys    = "g/" // attachment, number
	usedKeys     = "l/" // link
	markKeys     = "m/" // kind, name: what a migration copied of a collection
	holderKeys   = "r/" // attachment, collection, name
	stampKeys    = "v/" // hash of what a message is about
	waitingKeys  = "w/" // stamp
	outboxKeys   = "x/" // stamp

	objects  = "o" // name
	uids     = "u" // hash of the UID
	timings  = "t" // name
	changes  = "s" // sequence number
	versions = "v" // sequence number: the object before that change
	blobs    = "p" // id, number of the chunk

	plans    = "r" // name: when to remind of an event
	dueTimes = "n" // due time, name: an index of the plans

	objectMarks = "m" // name: what a migration copied
	queue       = "q" // name: a migration's change that waits for the owner's key
)

func (h *head) key(table, rest string) string { return contentKeys + h.ID + "/" + table + "/" + rest }

func numbered(n int64) string { return fmt.Sprintf("%016x", n) }

func hashed(texts ...string) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q", texts))
	return hex.EncodeToString(sum[:16])
}

// NewID is a text that nobody guesses and nothing else has, for names and UIDs.
func NewID() string { return strings.ToLower(rand.Text()) }

// root is written by every change of an account.
type root struct {
	Owner string `json:"owner"`
	// Default is the calendar that invitations go to.
	Default string            `json:"default,omitempty"`
	Counts  map[string]counts `json:"counts"`
	// Clock is the last stamp: Unix microseconds, or more where a clock went back.
	Clock   int64          `json:"clock,omitempty"`
	Waiting int            `json:"waiting,omitempty"`
	Senders map[string]int `json:"senders,omitempty"` // bytes that wait, by a short hash
	// Locked counts those of the waiting messages that she could not open when she had so many Keys.
	Locked   int       `json:"locked,omitempty"`
	Keys     int       `json:"keys,omitempty"`
	Outgoing int       `json:"outgoing,omitempty"`
	Tidied   time.Time `json:"tidied,omitzero"`
	// Wake is no later than the first due time of the reminder plans, in Unix seconds; 0: there is none. Reminded counts
	// the reminders sent on RemindedDay, in days since 1970. All three need format.Five.
	Wake        int64 `json:"wake,omitempty"`
	Reminded    int   `json:"reminded,omitempty"`
	RemindedDay int64 `json:"reminded_day,omitempty"`
	// PlannedAt is the latest time from which reminders were planned, in Unix seconds. It needs format.Six.
	PlannedAt int64 `json:"planned_at,omitempty"`
}

// counts are of one collection.
type counts struct {
	Objects   int   `json:"n,omitempty"`
	Sequence  int64 `json:"s,omitempty"` // of the last change
	Forgotten int64 `json:"f,omitempty"` // changes up to this one
	Queued    int   `json:"q,omitempty"` // changes of a migration; it needs format.Five
}

// head is a collection.
type head struct {
	ID         string     `json:"id"`
	Kind       Kind       `json:"kind"`
	Name       string     `json:"name"`
	Properties Properties `json:"properties"`
	Created    time.Time  `json:"created"`
	Deleted    time.Time  `json:"deleted,omitzero"`
	// Purged ones are deleted for good: Tidy takes their items away.
	Purged bool `json:"purged,omitempty"`
	// Key seals the contents. If Private, it is itself sealed to the person.
	Key     []byte `json:"key,omitempty"`
	Private bool   `json:"private,omitempty"`
	Room    string `json:"room,omitempty"`
	Feed    *Feed  `json:"feed,omitempty"`
	// Planned says that all events have their reminder plans. Until then, those up to the name PlannedUpTo have. Both
	// need format.Five.
	Planned     bool   `json:"planned,omitempty"`
	PlannedUpTo string `json:"planned_up_to,omitempty"`
}

func (h *head) live() bool { return h != nil && h.Deleted.IsZero() }

// entry is an object.
type entry struct {
	ETag        string    `json:"etag"`
	ScheduleTag string    `json:"tag,omitempty"`
	UID         string    `json:"uid"` // hashed
	Modified    time.Time `json:"modified"`
	span
	Class class `json:"class,omitempty"`
	// Unasked says that it is an invitation which she has never accepted: nobody writes on her public page so.
	Unasked bool `json:"unasked,omitempty"`
	// Stray says that it has the UID of an event which who put it here could not change: see markStray.
	Stray bool `json:"stray,omitempty"`
	// Author is the id of who made it, and Organizer of the person in whose name invitations went from this copy.
	Author      string   `json:"author,omitempty"`
	Organizer   string   `json:"organizer,omitempty"`
	Attachments []string `json:"attachments,omitempty"`
	// Whole is the sealed card of a large contact, whose row holds an abridged one. It needs format.Five.
	Whole *blobRef `json:"whole,omitempty"`

	name string
	data []byte
}

// span is a Range in Unix seconds, which JSON can write for any year.
type span struct {
	First int64 `json:"first"`
	Last  int64 `json:"last"`
}

func (s span) touches(r Range) bool {
	return r.touches(Range{time.Unix(s.First, 0), time.Unix(s.Last, 0)})
}

// class is what others see of an event in a shared calendar (RFC 5545, 3.8.1.3).
type class int

const (
	public       class = iota
	confidential       // its times
	private            // nothing
)

// frame is a value: a record on one line, and any bytes.
func frame[T any](meta *T, body []byte) []byte {
	return append(append(bytes.TrimSpace(db.Encode(meta)), '\n'), body...)
}

func unframe[T any](value []byte) (meta *T, body []byte, err error) {
	line, body, _ := bytes.Cut(value, []byte{'\n'})
	meta, err = db.Decode[T](line, "a record of a calendar")
	return meta, body, err
}

// framed is a record as frame stores it.
type framed[T any] struct {
	meta *T
	body []byte
}

type frameCodec[T any] struct{}

func (frameCodec[T]) Encode(_ string, value *framed[T]) []byte { return frame(value.meta, value.body) }

func (frameCodec[T]) Decode(_ string, raw []byte) (*framed[T], error) {
	meta, body, err := unframe[T](raw)
	return &framed[T]{meta, body}, err
}

func framedTable[T any](prefix string) db.Table[framed[T]] {
	return db.Table[framed[T]]{Prefix: prefix, Codec: frameCodec[T]{}}
}

// rawRows reads records of any type by their full keys.
var rawRows = db.Table[[]byte]{Codec: db.Bytes{}}

// The "info" of HPKE for what is sealed to a person.
const (
	keyPlace     = "grange calendar: key"
	messagePlace = "grange calendar: message"
	linkPlace    = "grange calendar: link"
)

// sealOverhead is how many bytes sealing adds: the nonce and the tag.
const sealOverhead = 12 + 16

// sealer seals with a secret.
type sealer struct {
	secret []byte
	aead   cipher.AEAD
}

func newSealer(secret []byte) (*sealer, error) {
	key := sha256.Sum256(append([]byte("content "), secret...))
	block, err := aes.NewCipher(key[:])
	if err != nil {
		return nil, err
	}
	aead, err := cipher.NewGCMWithRandomNonce(block)
	return &sealer{secret, aead}, err
}

func (k *sealer) seal(plain []byte, place string) []byte {
	return k.aead.Seal(nil, nil, plain, []byte(place))
}

func (k *sealer) open(sealed []byte, place string) ([]byte, error) {
	plain, err := k.aead.Open(nil, nil, sealed, []byte(place))
	if err != nil {
		return nil, fmt.Errorf("%w: %w", store.ErrCorrupt, err)
	}
	return plain, nil
}

// tag stands for a content, and tells nothing about it.
func (k *sealer) tag(data []byte) string {
	mac := hmac.New(sha256.New, k.secret)
	mac.Write(data)
	return hex.EncodeToString(mac.Sum(nil)[:12])
}
