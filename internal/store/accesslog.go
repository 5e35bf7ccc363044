package store

import (
	"bytes"
	"context"
	"fmt"

	"grange/internal/cluster/index/object"
	"grange/internal/store/accesslog"
)

// WriteLog writes lines of a bucket's log where they are to go. ErrNoBucket reports that they can go nowhere: the
// target is gone, or is another account's by now.
func (s *Store) WriteLog(ctx context.Context, lines *accesslog.Batch) error {
	config, err := accesslog.Decode(lines.Config)
	if err != nil {
		return err
	}
	b, err := s.Bucket(ctx, config.Target)
	if err != nil {
		return err
	}
	if b.Account.String() != lines.Source.Account {
		return fmt.Errorf("%w of that account: %s", ErrNoBucket, config.Target)
	}
	_, err = s.PutObject(ctx, b, PutOptions{
		Key:  lines.Key(config, s.now()),
		Meta: object.Meta{Owner: b.Account, Headers: map[string]string{"content-type": "text/plain"}},
		Body: bytes.NewReader(lines.Lines), Size: int64(len(lines.Lines)),
		Encryption: Encryption{Account: b.Account},
	})
	return err
}
