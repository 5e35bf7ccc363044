package mailbox

import (
	"bytes"
	"context"
	"errors"

	"grange/internal/store/db"
)

// Document reads something small that a frontend keeps in a mailbox, sealed as the mail is. It is empty when there is
// none, or it is sealed to a key that the person has lost. Names are constants of the program, never a client's choice.
func (m *Mailbox) Document(ctx context.Context, name string) ([]byte, error) {
	h, err := m.permit(ctx)
	if err != nil {
		return nil, err
	}
	return m.readDocument(ctx, h.items(), documentPrefix+name)
}

func (m *Mailbox) readDocument(ctx context.Context, from db.Source, key string) ([]byte, error) {
	sealed, err := rawRows.Get(ctx, from, key)
	if errors.Is(err, db.ErrNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	data, err := m.login.keys.unbox(*sealed, key)
	if errors.Is(err, errClosed) {
		return nil, nil
	}
	return data, err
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
	key := documentPrefix + name
	return db.Transact(ctx, h.items(), func(rows *db.Txn) error {
		old, err := m.readDocument(ctx, rows, key)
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
		rows.Put(key, k.box(data, key))
		return nil
	})
}
