package catalog

import (
	"grange/internal/cluster/catalog/catalogpb"
)

// BatchMax is the most changes of one batch.
const BatchMax = 100

// batch makes several changes or none. Each of them reads the catalog as it was before, so that no two may write the
// same record. The first may be one of keys, grants or users. The result is then that change's. If it imports a key
// that was there already, nothing is done.
func (t *tx) batch(c *catalogpb.Batch) (*catalogpb.Result, error) {
	if len(c.GetChanges()) > BatchMax {
		return nil, refuse(ErrLimit, "%d changes together: at most %d", len(c.GetChanges()), BatchMax)
	}
	result := new(catalogpb.Result)
	writer := make(map[string]int) // of a record: the number of the change
	for i, change := range c.GetChanges() {
		before := len(t.ops)
		var err error
		switch change.GetChange().(type) {
		case *catalogpb.Command_SetSetting, *catalogpb.Command_CreateAccount, *catalogpb.Command_UpdateAccount:
			_, err = t.apply(change)
		case *catalogpb.Command_CreateKey, *catalogpb.Command_UpdateKey, *catalogpb.Command_DeleteKey,
			*catalogpb.Command_Grant, *catalogpb.Command_Revoke,
			*catalogpb.Command_CreateUser, *catalogpb.Command_DeleteUser, *catalogpb.Command_SetUserPolicy:
			if i > 0 { // two of them could break what each has checked: a user deleted while it gets a key
				return nil, refuse(ErrInvalid, "a change of keys, grants or users must be the first of its batch")
			}
			result, err = t.apply(change)
		default:
			err = refuse(ErrInvalid, "a batch has a change that is made alone")
		}
		if err != nil || change.GetCreateKey() != nil && result.GetExisted() {
			return result, err
		}
		for _, o := range t.ops[before:] {
			if other, written := writer[string(o.key)]; written && other != i {
				return nil, refuse(ErrInvalid, "two changes of a batch are about the same thing")
			}
			writer[string(o.key)] = i
		}
	}
	result.Number = t.index
	return result, nil
}
