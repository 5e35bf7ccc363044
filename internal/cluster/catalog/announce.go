package catalog

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"grange/internal/cluster/catalog/catalogpb"
	"grange/internal/lib/id"
)

// Requests are decided by what their node remembers of the catalog, so that they cost no round trip to its group; see
// the package comment, "Decisions without asking". This file is the catalog's side of it.

// announcementsMax bounds the changes that are under way at a time.
const announcementsMax = 1000

// announceAttempts is how often a change is announced again that was taken for lost. One is lost after withdrawAfter.
const announceAttempts = 3

// withdrawAfter is how long a change may be under way before it is taken for lost.
const withdrawAfter = time.Minute

// errWithdrawn reports that the announcement of a change is gone.
var errWithdrawn = errors.New("catalog: the change took too long and was given up")

// Basis is what a decision about a request may rest on without asking the group: the revision of this state, or of an
// older one. ok is false while a change is under way that could turn the decision around. What is read after it is at
// least as new.
func (v View) Basis() (revision uint64, ok bool, err error) {
	b, err := v.basis()
	if err != nil || b.revision == 0 {
		return 0, false, err
	}
	return b.revision, !b.announced, nil
}

// narrows tells whether a command can take back what was allowed before, or change what is written or shown for those
// who are allowed, as a Grant does: who could read an object may now see its lock, too. Whatever is not listed does.
func narrows(cmd *catalogpb.Command) bool {
	switch cmd.GetChange().(type) {
	case *catalogpb.Command_Announce, *catalogpb.Command_Withdraw:
		return false
	case *catalogpb.Command_Init, *catalogpb.Command_RaiseFormat, *catalogpb.Command_PutNode,
		*catalogpb.Command_UpdateNode,
		*catalogpb.Command_RemoveNode, *catalogpb.Command_CreateGroup, *catalogpb.Command_AddMember,
		*catalogpb.Command_PromoteMember,
		*catalogpb.Command_RemoveMember, *catalogpb.Command_SetLayout, *catalogpb.Command_RetireLayouts,
		*catalogpb.Command_ProveLayout, *catalogpb.Command_StageCopies, *catalogpb.Command_Recover,
		*catalogpb.Command_NameNode:
		return false // machines
	case *catalogpb.Command_CreateAccount, *catalogpb.Command_CreateUser, *catalogpb.Command_CreateKey,
		*catalogpb.Command_CreateBucket, *catalogpb.Command_Ensure:
		return false // only more is there: who does not know it asks
	case *catalogpb.Command_RaiseGeneration:
		return false // it takes no right away, and a recovery raises it before the index groups are reachable
	case *catalogpb.Command_DeleteBucket:
		return false // the index groups themselves refuse what concerns a deleted bucket
	case *catalogpb.Command_ChooseCopies:
		return false // it is a layout, and records of blocks that were placed by an older one are refused
	case *catalogpb.Command_SetSetting:
		// Others decide about no request, but for the key of sessions, which is set once, and for CreateBucket, which asks
		// the group.
		s := cmd.GetSetSetting()
		isNew := s.Expected != nil && s.GetExpected() == 0
		return strings.HasPrefix(s.GetName(), KeySettings) ||
			!isNew && (strings.HasPrefix(s.GetName(), PeopleSettings) || strings.HasPrefix(s.GetName(), RouteSettings))
	case *catalogpb.Command_Batch:
		return slices.ContainsFunc(cmd.GetBatch().GetChanges(), narrows)
	default:
		return true
	}
}

// narrow carries out a change that narrows: it is announced, then every index group concerned refuses what was decided
// before the announcement, and then it is made.
func (c *Client) narrow(ctx context.Context, cmd *catalogpb.Command) (*catalogpb.Result, error) {
	for attempt := 1; ; attempt++ {
		announced,
			err := c.send(ctx, &catalogpb.Command{Change: &catalogpb.Command_Announce{Announce: &catalogpb.Announce{}}})
		if err != nil {
			return nil, err
		}
		if err := c.raiseFences(ctx, cmd, announced.GetNumber()); err != nil {
			return nil, err
		}
		cmd.Announced = announced.GetNumber()
		r, err := c.send(ctx, cmd)
		if !errors.Is(err, errWithdrawn) || attempt == announceAttempts {
			return r, err
		}
	}
}

// raiseFences makes the index groups that the change concerns refuse commands that were decided on an older revision.
func (c *Client) raiseFences(ctx context.Context, cmd *catalogpb.Command, revision uint64) error {
	if here, err := c.view.Revision(); err != nil {
		return err
	} else if here < revision { // another node carried the announcement out: there may be groups that are not known here
		if _, err := c.Read(ctx); err != nil {
			return err
		}
	}
	groups, err := c.concerned(cmd)
	if err != nil {
		return err
	}
	together, ctx := errgroup.WithContext(ctx)
	for _, g := range groups {
		together.Go(func() error {
			if _, err := c.proposer.Propose(ctx, g, c.fence(revision)); err != nil {
				return fmt.Errorf("change catalog: tell group %d: %w", g, err)
			}
			return nil
		})
	}
	return together.Wait()
}

// concerned lists the index groups whose requests the change can be about: those of its bucket, or all.
func (c *Client) concerned(cmd *catalogpb.Command) ([]id.Group, error) {
	var bucket uint64
	switch k := cmd.GetChange().(type) {
	case *catalogpb.Command_SetDocument:
		bucket = k.SetDocument.GetBucket()
	case *catalogpb.Command_SetLimits:
		bucket = k.SetLimits.GetBucket()
	case *catalogpb.Command_Grant:
		bucket = k.Grant.GetBucket()
	case *catalogpb.Command_Revoke:
		bucket = k.Revoke.GetBucket()
	case *catalogpb.Command_Batch:
		if changes := k.Batch.GetChanges(); !slices.ContainsFunc(changes[1:], narrows) {
			return c.concerned(changes[0])
		}
		return c.indexGroups()
	default:
		return c.indexGroups()
	}
	b, err := c.view.bucket(id.Bucket(bucket))
	if ok, err := found(err); err != nil || !ok {
		return nil, err
	}
	var groups []id.Group
	for _, r := range b.Ranges {
		if !slices.Contains(groups, r.Group) {
			groups = append(groups, r.Group)
		}
	}
	return groups, nil
}

func (c *Client) indexGroups() (groups []id.Group, err error) {
	all, err := c.view.Groups()
	for _, g := range all {
		if g.ID >= id.FirstIndexGroup {
			groups = append(groups, g.ID)
		}
	}
	return groups, err
}

// Withdrawer takes back the announcements of changes that never came, since their node stopped in between: until then
// every request asks the catalog's group. It runs where that group is led.
type Withdrawer struct {
	client *Client
	mu     struct {
		sync.Mutex
		seen map[uint64]time.Time
	}
}

// NewWithdrawer makes one; it remembers nothing yet.
func NewWithdrawer(c *Client) *Withdrawer { return &Withdrawer{client: c} }

// Look withdraws what has been announced for longer than a minute, by the looks that it had.
func (w *Withdrawer) Look(ctx context.Context) error {
	open, err := w.client.view.announced()
	if err != nil {
		return err
	}
	if lost := w.lost(open, time.Now()); len(lost) > 0 {
		return w.client.do(ctx,
			&catalogpb.Command{Change: &catalogpb.Command_Withdraw{Withdraw: &catalogpb.Withdraw{Announced: lost}}})
	}
	return nil
}

func (w *Withdrawer) lost(open []uint64, now time.Time) (lost []uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	seen := make(map[uint64]time.Time, len(open))
	for _, n := range open {
		first, ok := w.mu.seen[n]
		if !ok {
			first = now
		}
		seen[n] = first
		if now.Sub(first) > withdrawAfter {
			lost = append(lost, n)
		}
	}
	w.mu.seen = seen
	return lost
}
