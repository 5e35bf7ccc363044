package userdata

import (
	"context"
	"fmt"
	"slices"

	"grange/internal/identity/audit"
)

// HoldingType says what a Holding is.
type HoldingType string

// The types of holdings.
const (
	ManagerRole HoldingType = "manager" // of a group that has no other
	Office      HoldingType = "office"  // of the association, with no other holder
	Folder      HoldingType = "folder"
	Bucket      HoldingType = "bucket"      // that others use by S3
	GroupShare  HoldingType = "group-share" // that she has issued in a group's folder
	LockedFiles HoldingType = "locked-files"
	Site        HoldingType = "site"
	Calendar    HoldingType = "calendar"
	AddressBook HoldingType = "address-book"
	MailingList HoldingType = "list" // that has no other owner
	Mailbox     HoldingType = "mailbox"
	MailAddress HoldingType = "address"
	MailDomain  HoldingType = "mail-domain"
	MailForward HoldingType = "forward" // that she has set up for a group or the association
	AccessKey   HoldingType = "access-key"
)

// Holding is something that is lost to others when its owner leaves. Of a person that is what she shares or manages
// alone, and never her private data. Of a group it is all that the group has.
type Holding struct {
	Type HoldingType
	// ID is unique among the holdings of one owner. A service sets anything that is unique within the type, and
	// Kinds.Holdings replaces it with a hash.
	ID string
	// Name is what its users call it.
	Name string
	// Users are the ids of the people and groups that lose it. Public says that visitors do.
	Users  []string
	Public bool
	// NeedsPerson says that no group can take it. NeedsAccount says that the recipient stores it.
	NeedsPerson, NeedsAccount bool
	// CheckRecipient tells why a person or a group cannot take it now, before anything is handed over. It may be nil.
	CheckRecipient func(to Owner) error
	// HandOver gives it to an active person or a group, after which it is no longer listed. It does not check the actor's
	// rights, and may be repeated after a failure. nil: it cannot be handed over.
	HandOver func(ctx context.Context, by audit.Actor, to Owner) error
}

// HoldingsDuty is a HoldingsFunc or NotApplicable.
type HoldingsDuty interface{ answersHoldings() }

// HoldingsFunc lists an owner's holdings of one kind.
type HoldingsFunc func(context.Context, Owner) ([]Holding, error)

func (HoldingsFunc) answersHoldings()  {}
func (NotApplicable) answersHoldings() {}

// Holdings lists what is lost when an owner leaves, in the order in which to hand it over.
func (all Kinds) Holdings(ctx context.Context, o Owner) (holdings []Holding, _ error) {
	for i := range all {
		list, ok := all[i].Holdings.(HoldingsFunc)
		if !ok {
			continue
		}
		found, err := list(ctx, o)
		if err != nil {
			return nil, fmt.Errorf("list the %s holdings of %s: %w", all[i].Name, o.Name, err)
		}
		for _, h := range found {
			h.ID = publicID(string(h.Type), h.ID)
			h.Users = slices.Compact(slices.Sorted(slices.Values(h.Users)))
			holdings = append(holdings, h)
		}
	}
	return holdings, nil
}
