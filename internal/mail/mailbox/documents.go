package mailbox

import (
	"bytes"
	"context"
	"errors"

	"grange/internal/store"
	"grange/internal/store/record"
)

// Document reads something small that a frontend keeps in a mailbox, sealed as the mail is. It is empty when there is
// none, or it is sealed to a key that the person has lost. Names are constants of the program, never a client's choice.
func (m *Mailbox) Document(ctx context.Context, name string) ([]byte, error) {
	h, err := m.permit(ctx)
	if err != nil {
		return nil, err
	}
	data, _, err := m.readDocument(ctx, h, documentPrefix+name)
	return data, err
}

func (m *Mailbox) readDocument(ctx context.Context, h *handle, key string) (data []byte, revision uint64, err error) {
	i, err := h.s.o.Store.Item(ctx, h.bucket, partition, key, store.ItemReader{})
	if errors.Is(err, store.ErrNoItem) {
		return nil, 0, nil
	}
	if err != nil {
		return nil, 0, err
	}
	if data, err = m.login.keys.unbox(valueOf(i), key); errors.Is(err, errClosed) {
		err = nil
	}
	return data, i.Revision, err
}

// ChangeDocument replaces a document by what f makes of it, in one step. f may be called several times, and does not
// change what it gets. More than DocumentMax bytes are ErrLimit.
func (m *Mailbox) ChangeDocument(ctx context.Context, name string, f func(old []byte) ([]byte, error)) error {
	h, err := m.permit(ctx)
	if err != nil {
		return err
	}
	k, err := h.dataKey()
	if err != nil {
		return err
	}
	for key := documentPrefix + name; ; {
		old, revision, err := m.readDocument(ctx, h, key)
		if err != nil {
			return err
		}
		data, err := f(old)
		if err != nil || bytes.Equal(old, data) {
			return err
		}
		if len(data) > DocumentMax {
			return ErrLimit
		}
		err = h.items().Change(ctx, store.ItemWrite{Key: key, Data: k.box(data, key), Condition: record.AsRead(revision)})
		if !errors.Is(err, store.ErrPrecondition) {
			return err
		}
	}
}
