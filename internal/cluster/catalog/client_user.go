package catalog

import (
	"context"

	"grange/internal/cluster/catalog/catalogpb"
	"grange/internal/lib/id"
)

// CreateUser makes a user without any policy, who may do nothing. It is ErrExists when the account has a user of that
// name.
func (c *Client) CreateUser(ctx context.Context, a id.Account, name string) (User, error) {
	return c.changeUser(ctx, &catalogpb.Command{Change: &catalogpb.Command_CreateUser{
		CreateUser: &catalogpb.CreateUser{Account: a[:], Name: name, Id: newUserID()},
	}})
}

// DeleteUser removes a user and its policies. It is ErrInUse while the user has keys.
func (c *Client) DeleteUser(ctx context.Context, a id.Account, name string) error {
	return c.do(ctx, &catalogpb.Command{Change: &catalogpb.Command_DeleteUser{
		DeleteUser: &catalogpb.DeleteUser{Account: a[:], Name: name},
	}})
}

// SetUserPolicy sets a policy of a user; nil deletes it. The caller has read the document: what cannot be read allows
// nothing, and closes everything to the user.
func (c *Client) SetUserPolicy(ctx context.Context, a id.Account, user, name string, document []byte) (User, error) {
	return c.changeUser(ctx, &catalogpb.Command{Change: &catalogpb.Command_SetUserPolicy{
		SetUserPolicy: &catalogpb.SetUserPolicy{Account: a[:], User: user, Name: name, Document: document},
	}})
}

func (c *Client) changeUser(ctx context.Context, cmd *catalogpb.Command) (User, error) {
	r, err := c.propose(ctx, cmd)
	if err != nil {
		return User{}, err
	}
	return fromUser(r.GetUser())
}
