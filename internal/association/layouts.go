package association

import (
	"context"
	"errors"

	"grange/internal/lib/format"
	"grange/internal/lib/table"
	"grange/internal/store/db"
)

// maxLayouts is how many headers are remembered for each kind of file.
const maxLayouts = 20

// layoutList has the choices that officers made for earlier files, the latest first.
type layoutList struct {
	Layouts []table.Layout `json:"layouts"`
}

var layoutTable = db.Table[layoutList]{Prefix: "layouts/"} // by kind of file

// Layouts returns the remembered choices for a kind of file, such as "register".
func (t *Step) Layouts(ctx context.Context, kind string) ([]table.Layout, error) {
	list, err := layoutTable.Get(ctx, t, kind)
	if errors.Is(err, ErrNotFound) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	return list.Layouts, nil
}

// RememberLayout keeps the choices of a file that is being imported, for the next file with its header.
func (t *Step) RememberLayout(ctx context.Context, kind string, file *table.Table) error {
	layout := file.Layout()
	if layout.IsZero() && !file.Remembered {
		return nil
	}
	if present, err := t.s.Catalog.View().Format(); err != nil || present < format.Five {
		return err
	}
	layouts, err := t.Layouts(ctx, kind)
	if err == nil {
		layoutTable.Put(t.Txn, kind, &layoutList{table.Remember(layouts, layout, maxLayouts)})
	}
	return err
}
