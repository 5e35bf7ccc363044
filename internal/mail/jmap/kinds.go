package jmap

import (
	"context"

	"grange/internal/identity/people"
	"grange/internal/identity/userdata"
	"grange/internal/mail/mailbox"
	"grange/internal/store/db"
)

// Kinds declares what JMAP clients store besides mail.
func (p *Pusher) Kinds(mailboxes *mailbox.Service) userdata.Kinds {
	return userdata.Kinds{
		mailboxes.DocumentKind("mail-identity", "Sender identities of JMAP clients", identitiesDocument,
			userdata.LeftOut("members set them again in their mail apps")),
		userdata.TransientKind("mail-push", "Push subscriptions of mail apps",
			userdata.Storage{Rows: userdata.RowsIn(pushBucket, pushPartition, subscriberTable)}, userdata.EraseFunc(p.erase)),
	}
}

func (p *Pusher) erase(ctx context.Context, _ people.Actor, o userdata.Owner) error {
	return userdata.InPartition(ctx, p.o.Store, pushBucket, pushPartition, func(rows db.Partition) error {
		return subscriberTable.DeleteWhere(ctx, rows, func(_ string, s *pushSubscriber) bool { return s.Person == o.ID })
	})
}
