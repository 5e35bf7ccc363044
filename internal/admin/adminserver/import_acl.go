package adminserver

import (
	"cmp"
	"fmt"
	"net/http"

	"grange/internal/admin"
	"grange/internal/cluster/catalog"
	objects "grange/internal/cluster/index/object"
	"grange/internal/lib/id"
	"grange/internal/store/access"
	"grange/internal/store/access/acl"
)

func toACLGrants(list acl.List) []admin.ACLGrant {
	grants := make([]admin.ACLGrant, len(list))
	for i, grant := range list {
		grants[i] = admin.ACLGrant{Group: grant.Grantee.URI(), Permission: grant.Permission.String()}
		if grant.Grantee.Kind == acl.Account {
			grants[i].Account = grant.Grantee.Account.String()
		}
	}
	return grants
}

// encodeACL checks grants and returns their stored form.
func encodeACL(grants []admin.ACLGrant) ([]byte, error) {
	if len(grants) > acl.GrantsMax {
		return nil, invalid("an access control list has at most %d grants", acl.GrantsMax)
	}
	list := make(acl.List, len(grants))
	for i, grant := range grants {
		permission, ok := acl.ParsePermission(grant.Permission)
		if !ok {
			return nil, invalid("an access control list has no permission %q", grant.Permission)
		}
		grantee, isGroup := acl.ParseGroup(grant.Group)
		if account, err := id.ParseAccount(grant.Account); err == nil && grant.Group == "" {
			grantee = acl.Grantee{Kind: acl.Account, Account: account}
		} else if !isGroup || grant.Account != "" {
			return nil, invalid("grant %d needs either an account's canonical ID or the URI of an S3 group", i+1)
		}
		list[i] = acl.Grant{Grantee: grantee, Permission: permission}
	}
	return acl.Encode(list), nil
}

// toBucketACL returns nil if the bucket's documents are damaged.
func toBucketACL(b *catalog.Bucket) *admin.BucketACL {
	switch rules := access.NewRules(nil, b); {
	case rules.Broken != nil:
		return nil
	case rules.ListsCount():
		return &admin.BucketACL{Ownership: string(rules.Ownership), Grants: toACLGrants(rules.ACL)}
	default:
		return &admin.BucketACL{}
	}
}

// toObjectACL returns nil for an object that is private to the bucket's account, and for a damaged list.
func toObjectACL(b *catalog.Bucket, meta *objects.Meta) *admin.ObjectACL {
	owner := cmp.Or(meta.Owner, b.Account)
	if len(meta.ACL) == 0 && (owner == b.Account || !access.NewRules(nil, b).ListsCount()) {
		return nil
	}
	list, err := acl.Decode(meta.ACL, owner)
	if err != nil {
		return nil
	}
	exported := &admin.ObjectACL{Grants: toACLGrants(list)}
	if owner != b.Account {
		exported.Owner = owner.String()
	}
	return exported
}

func setObjectACL(meta *objects.Meta, wanted *admin.ObjectACL) (err error) {
	if wanted == nil {
		return nil
	}
	if wanted.Owner != "" {
		if meta.Owner, err = id.ParseAccount(wanted.Owner); err != nil {
			return invalid("the owner %q is not a canonical ID", wanted.Owner)
		}
	}
	meta.ACL, err = encodeACL(wanted.Grants)
	return err
}

// importBucketACL writes the list before the ownership, so that an earlier list is never enabled.
func (s *Server) importBucketACL(r *http.Request, wanted admin.BucketACL) error {
	b, err := s.clientBucket(r)
	if err != nil {
		return err
	}
	var list, controls []byte
	if ownership := access.Ownership(wanted.Ownership); ownership != "" || len(wanted.Grants) > 0 {
		if ownership != access.ObjectWriter && ownership != access.BucketOwnerPreferred {
			return invalid("an access control list needs the ownership ObjectWriter or BucketOwnerPreferred")
		}
		controls = ownership.Encode()
		if list, err = encodeACL(wanted.Grants); err != nil {
			return err
		}
	}
	if err := s.o.Store.SetDocument(r.Context(), b, access.ACLDocument, list); err != nil {
		return fmt.Errorf("store the access control list: %w", err)
	}
	if err := s.o.Store.SetDocument(r.Context(), b, access.OwnershipDocument, controls); err != nil {
		return fmt.Errorf("store the object ownership: %w", err)
	}
	return nil
}
