package mailbox

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"slices"
	"strings"
	"time"

	"grange/internal/identity/people"
	"grange/internal/lib/format"
	"grange/internal/lib/id"
	"grange/internal/lib/phrase"
	"grange/internal/mail/message"
)

// An operator moves a mailbox in from another server with an Importer, in any number of runs.
//
// Each folder of the source has a link to a folder here, and each link has a ledger with a record for every message
// that was copied. A record holds the flags that the source had then, so a later run can tell a change at the source
// from one that the member made here. Entries and their records are written in one transaction.
//
// A folder adopts the UIDVALIDITY and the UIDs of its source. Three rules keep a UID from naming two messages:
//
//   - The UIDs below importedUIDs.Reserved, which is far above the source's UIDNEXT, are the source's. Mail that
//     arrives here gets higher ones. What was here before the first run is renumbered to there.
//   - Until the first copy is complete, the folder has a UIDVALIDITY of its own. A client that knows the source's would
//     take the missing messages for deleted.
//   - UIDs must appear in ascending order (RFC 9051, 2.3.1.1). Once a client may have seen a UID of the upper range, a
//     late message of the source gets a new UID there too.

// Limits of one call of an Importer.
const (
	MaxImportMessages = 128
	MaxImportChanges  = 200
)

// UnnumberedKey is set in the key of a message that has no UID at its source. All other keys are UIDs.
const UnnumberedKey = 1 << 63

// ErrImportStale reports that the ledger is not as the caller has listed it.
var ErrImportStale = phrase.NewError(phrase.InUse, "mail.invalid",
	"the mailbox has changed since it was listed, as by another migration: run again")

// LinkID names the link between a folder of a source and a folder here.
type LinkID uint64

// SourceFolder is a folder of another server.
type SourceFolder struct {
	// Name is the name that the folder gets here.
	Name string `json:"name"`
	Role Role   `json:"role,omitempty"`
	// UIDValidity is 0 if the source has no UIDs.
	UIDValidity   uint32 `json:"uidvalidity,omitempty"`
	UIDNext       uint32 `json:"uidnext,omitempty"`
	HighestModSeq uint64 `json:"highestmodseq,omitempty,string"`
	Unsubscribed  bool   `json:"unsubscribed,omitempty"`
}

// SourceMailbox lists all folders of an account of another server.
type SourceMailbox struct {
	// Account is the login name there. It keeps apart the sources that are merged into one mailbox.
	Account string         `json:"account"`
	Folders []SourceFolder `json:"folders"`
}

// FolderLink is the state of the copy of a source's folder.
type FolderLink struct {
	// ID is 0 if the folder was never imported.
	ID LinkID `json:"id,omitempty,string"`
	// Records is the number of the next record of the ledger. Live counts the records that were not removed.
	Records uint32 `json:"records,omitempty"`
	Live    uint32 `json:"live,omitempty"`
	// Complete tells that the first copy has ended.
	Complete bool `json:"complete,omitempty"`
	// InboxValidity is the UIDVALIDITY that the source's inbox had when the link was made.
	InboxValidity uint32 `json:"inbox_uidvalidity,omitempty"`
	// Unsubscribed is what the source said when the subscription was last copied.
	Unsubscribed bool `json:"unsubscribed,omitempty"`

	// Folder, UIDValidity, UIDNext and Role are those of the folder here; zero if the member has deleted it.
	Folder      FolderID `json:"folder,omitempty"`
	UIDValidity uint32   `json:"uidvalidity,omitempty"`
	UIDNext     uint32   `json:"uidnext,omitempty"`
	Role        Role     `json:"role,omitempty"`
	// Adopts tells that the folder has, or will get, the source's UIDs.
	Adopts bool `json:"adopts,omitempty"`
	// Displaced counts the messages here that get, or just got, new UIDs to make way for the source's.
	Displaced int `json:"displaced,omitempty"`
	// Refusal says why the folder cannot be imported.
	Refusal string `json:"refusal,omitempty"`
}

// ImportState tells how far a mailbox is imported.
type ImportState struct {
	// Folders are in the order of SourceMailbox.Folders.
	Folders []FolderLink `json:"folders"`
	// Vanished are the account's links whose folders the source no longer has, or has with another UIDVALIDITY.
	Vanished []FolderLink `json:"vanished,omitempty"`
	// Sealed tells that the owner has logged in, so that operators cannot open the mailbox.
	Sealed bool `json:"sealed,omitempty"`
}

// RecordRef names a record of a ledger.
type RecordRef struct {
	Link   LinkID `json:"link,string"`
	Number uint32 `json:"number"`
	// Key must be the record's.
	Key uint64 `json:"key,string"`
}

// ImportMessage is a message of a source.
type ImportMessage struct {
	Key      uint64    `json:"key,string"`
	Size     int64     `json:"size"`
	Received time.Time `json:"received"`
	Flags    []string  `json:"flags,omitempty"`
	// Replaces is the record of the same message in the folder from which it was moved at the source. What the member has
	// done to that copy here is kept.
	Replaces *RecordRef      `json:"replaces,omitempty"`
	Content  message.Content `json:"-"`
}

// ImportBatch is the next messages of a folder.
type ImportBatch struct {
	Link LinkID `json:"link,string"`
	// At is the FolderLink.Records that the caller expects. It makes a repetition harmless.
	At       uint32          `json:"at"`
	Messages []ImportMessage `json:"messages"`
}

// ImportResult tells what became of a batch.
type ImportResult struct {
	// UIDs are in the order of the messages; 0: the member has moved or deleted the message here, so it was not stored.
	UIDs []uint32 `json:"uids"`
	// LostKeywords lists the keys of messages for whose keywords the mailbox has no room.
	LostKeywords []uint64 `json:"lost_keywords,omitempty"`
}

// ImportRecord is a record of a ledger, and what has become of its message.
type ImportRecord struct {
	Number uint32 `json:"number"`
	Key    uint64 `json:"key,string"`
	// UID is that of the message here; 0: the member has moved or deleted it.
	UID      uint32 `json:"uid,omitempty"`
	Size     uint32 `json:"size"`
	Received int64  `json:"received"` // Unix seconds
	// Digest is that of the content as it was imported or, with Opened, as it is stored now. See DigestOf.
	Digest uint64 `json:"digest,string"`
	Opened bool   `json:"opened,omitempty"`
	// FlagSum is the FlagSum of the flags that the source had.
	FlagSum uint64 `json:"flag_sum,string"`
	// Changed tells that the member has changed the flags here.
	Changed bool `json:"changed,omitempty"`
}

// ImportRecords is a page of a ledger.
type ImportRecords struct {
	Records []ImportRecord `json:"records"`
	// Next is the number at which the next page begins; 0: this is the last.
	Next uint32 `json:"next,omitempty"`
}

// RecordChange is what happened to a message at the source.
type RecordChange struct {
	Number   uint32   `json:"number"`
	Key      uint64   `json:"key,string"`
	Flags    []string `json:"flags,omitempty"`
	Expunged bool     `json:"expunged,omitempty"`
}

// ImportUpdate brings a folder up to date with its source, but for new messages.
type ImportUpdate struct {
	Link    LinkID         `json:"link,string"`
	Changes []RecordChange `json:"changes,omitempty"`
	// Finish says that all messages below this UIDNEXT of the source were offered; 0: not yet.
	Finish uint32 `json:"finish,omitempty"`
	// Unlink removes a link without live records, and the folder if the import made it and nothing else ever was in it.
	Unlink bool `json:"unlink,omitempty"`
}

// UpdateResult tells what an ImportUpdate did not do.
type UpdateResult struct {
	// Kept lists the keys of expunged messages that stay, because the member has changed their flags here.
	Kept         []uint64 `json:"kept,omitempty"`
	LostKeywords []uint64 `json:"lost_keywords,omitempty"`
}

// DigestOf shortens a SHA-256 of a message to what a ledger keeps.
func DigestOf(sum hash.Hash) uint64 { return binary.BigEndian.Uint64(sum.Sum(nil)) }

// FlagSum is a checksum of a set of flags and keywords. Their order and the case of their letters do not count.
func FlagSum(flags []string) uint64 {
	names := strings.Fields(strings.ToLower(strings.Join(flags, " ")))
	slices.Sort(names)
	sum := sha256.Sum256([]byte(strings.Join(slices.Compact(names), " ")))
	return binary.BigEndian.Uint64(sum[:])
}

// Importer fills one mailbox for an operator. It needs no private key. Each method may be repeated after a failure.
type Importer struct {
	s     *Service
	by    people.Actor
	owner Owner
}

// Importer is for the mailbox of an owner. The caller has checked that the actor may manage people.
func (s *Service) Importer(by people.Actor, o Owner) *Importer {
	return &Importer{s: s, by: by, owner: o}
}

// open finds or makes the mailbox.
func (i *Importer) open(ctx context.Context) (*handle, error) {
	h, err := i.s.openUnless(ctx, i.owner, people.Erased)
	if err != nil {
		return nil, err
	}
	if !i.s.o.People.HasFormat(format.Five) {
		return nil, fmt.Errorf("import mail: %w", format.ErrNotYet)
	}
	return h, nil
}

// openStored finds a mailbox whatever the state of its owner, and makes none: the handle is nil then. The person is nil
// for a group.
func (s *Service) openStored(ctx context.Context, o Owner) (h *handle, owner *people.Person, err error) {
	var account id.Account
	if o.Group != "" {
		g, err := s.o.People.Group(ctx, o.Group)
		if err != nil {
			return nil, nil, orNoMailbox(err)
		}
		account = g.Account
	} else {
		owner, err = s.o.People.Person(ctx, o.Person)
		if err != nil {
			return nil, nil, orNoMailbox(err)
		}
		account = owner.Account
	}
	if account == (id.Account{}) || !s.o.Store.HasServiceBucket(bucketName(account)) {
		return nil, owner, nil
	}
	h, err = s.open(ctx, account, owner)
	return h, owner, err
}

// Exists tells whether a mailbox was ever made for an owner.
func (s *Service) Exists(ctx context.Context, o Owner) (bool, error) {
	h, _, err := s.openStored(ctx, o)
	return h != nil, err
}

// operatorKeys opens what an operator can open of a mailbox: a group's, one in escrow, or one whose owner has allowed
// the recovery key, which may be nil. Without her key the result opens nothing that is sealed, and program is nil.
func (s *Service) operatorKeys(
	ctx context.Context, by people.Actor, o Owner, recoveryKey []byte,
) (reader *Mailbox, program *people.Program, err error) {
	var private [][]byte
	if o.Group == "" {
		program, err = s.o.People.OpenPrivateKey(ctx, by, o.Person, recoveryKey)
		switch {
		case errors.Is(err, people.ErrKeyClosed):
			program = nil
		case err != nil:
			return nil, nil, fmt.Errorf("open the private key: %w", err)
		default:
			private = program.Person.PrivateKeys(program.Private)
		}
	}
	return &Mailbox{Owner: o, login: s.newLogin(nil, private, nil)}, program, nil
}

// neverLoggedIn tells that no client can have seen the mailbox.
func (h *handle) neverLoggedIn() bool { return h.person != nil && h.person.KeyInEscrow() }
