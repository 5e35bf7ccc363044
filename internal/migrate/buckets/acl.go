package buckets

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"grange/internal/admin"
	"grange/internal/migrate"
)

var errUnrestrictedACL = errors.New("its access control list could allow more than at the source, " +
	"since the bucket's policy, public access block or object ownership did not move")

// restrictsACLs reports a fact that can deny what an access control list allows.
func restrictsACLs(fact string) bool {
	setting := admin.Setting(strings.TrimPrefix(fact, settingFact+" "))
	return fact == aclFact || setting == admin.PolicySetting || setting == admin.PublicBlockSetting
}

// aclFactValue is empty where ACLs are disabled.
func aclFactValue(list *admin.BucketACL) string {
	if list == nil || list.Ownership == "" {
		return ""
	}
	return fmt.Sprint(*list)
}

// noteACL keeps the accounts that a list names in the export's manifest. The owner may be empty.
func (b *sourceBucket) noteACL(owner string, grants []admin.ACLGrant) {
	if b.aclAccounts == nil {
		b.aclAccounts = map[string]bool{}
	}
	b.aclAccounts[owner] = true
	for _, grant := range grants {
		b.aclAccounts[grant.Account] = true
	}
}

// mapGrants gives grants the IDs that their accounts have here. It drops and reports those of any other account.
func (s *syncer) mapGrants(item string, grants []admin.ACLGrant) (mapped []admin.ACLGrant) {
	for _, grant := range grants {
		here, ok := s.movedAccounts[grant.Account]
		if !ok && grant.Account != "" {
			s.reportUnmapped(item, grant.Account, "its grant of "+grant.Permission+" is dropped")
			continue
		}
		grant.Account = here
		mapped = append(mapped, grant)
	}
	return mapped
}

func (s *syncer) reportUnmapped(item, account, consequence string) {
	if s.run.Mode != migrate.Preview { // which has made no account yet
		s.run.Omit(item, fmt.Sprintf("account %s did not move: %s", account, consequence))
	}
}

func (s *syncer) mapBucketACL(item string, list *admin.BucketACL) *admin.BucketACL {
	if list == nil {
		return nil
	}
	return &admin.BucketACL{Ownership: list.Ownership, Grants: s.mapGrants(item, list.Grants)}
}

func (s *syncer) mapObjectACL(item string, list *admin.ObjectACL) *admin.ObjectACL {
	if list == nil {
		return nil
	}
	owner, ok := s.movedAccounts[list.Owner]
	if !ok && list.Owner != "" {
		s.reportUnmapped(item, list.Owner, "the bucket's account owns the object in its place")
	}
	return &admin.ObjectACL{Owner: owner, Grants: s.mapGrants(item, list.Grants)}
}

// isSameACL compares the lists where the source tells them, and otherwise whether there is one.
func isSameACL(want, got *admin.ObjectInfo) bool {
	if want.ACL == nil {
		return want.HasACL == got.HasACL
	}
	return got.ACL != nil && want.ACL.Owner == got.ACL.Owner && slices.Equal(want.ACL.Grants, got.ACL.Grants)
}
