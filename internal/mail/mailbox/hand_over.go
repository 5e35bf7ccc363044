package mailbox

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"grange/internal/cluster/catalog"
	"grange/internal/identity/people"
	"grange/internal/identity/userdata"
	"grange/internal/store/db"
)

// handOverMark says that the messages of a group's mailbox have a copy at a new owner. It needs format 6.
type handOverMark struct {
	UpTo MessageID `json:"up_to"`
}

var handOverMarks = db.Table[handOverMark]{Prefix: "handed-over"} // one row in the partition of settings

// holdings lists a group's mailbox while it has messages that were not handed over. A person's is sealed to her.
func (s *Service) holdings(ctx context.Context, o userdata.Owner) ([]userdata.Holding, error) {
	if !o.IsGroup || !s.o.Store.HasServiceBucket(bucketName(o.Account)) {
		return nil, nil
	}
	b, err := s.o.Store.ServiceBucket(ctx, bucketName(o.Account), o.Account)
	if err != nil {
		return nil, err
	}
	stored, err := OpenBackup(ctx, s.o.Store, b)
	if err != nil {
		return nil, err
	}
	mark, err := handOverMarks.Get(ctx, stored.source.settings(), "")
	if err != nil && !errors.Is(err, db.ErrNotFound) {
		return nil, err
	}
	isEmpty := !slices.ContainsFunc(stored.folders(), func(f *folder) bool { return f.Len() > 0 })
	if isEmpty || mark != nil && mark.UpTo == stored.index.LastMessage {
		return nil, nil
	}
	return []userdata.Holding{{
		Type: userdata.Mailbox, Name: o.Name, NeedsAccount: true,
		HandOver: func(ctx context.Context, _ people.Actor, to userdata.Owner) error {
			return s.handOver(ctx, b, o.Name, to)
		},
	}}, nil
}

// handOver copies a group's mail below a folder of a new owner. In a group's mailbox only the managers see that folder.
func (s *Service) handOver(ctx context.Context, b *catalog.Bucket, under string, to userdata.Owner) error {
	stored, err := OpenBackup(ctx, s.o.Store, b)
	if err != nil {
		return err
	}
	var unreadable error
	o := RestoreOptions{Owner: ownerFor(to), Under: under, Unreadable: func(err error) { unreadable = err }}
	_, err = s.Restore(ctx, stored, o)
	if errors.Is(err, ErrExists) { // the group's members read a folder of that name
		o.Under = fmt.Sprint(under, "-", uint64(b.ID))
		_, err = s.Restore(ctx, stored, o)
	}
	if err := cmp.Or(asStoreError(err), unreadable); err != nil {
		return fmt.Errorf("copy the mail: %w", err)
	}
	return handOverMarks.Set(ctx, stored.source.settings(), "", &handOverMark{stored.index.LastMessage})
}
