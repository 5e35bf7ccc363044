package buckets

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"grange/internal/admin"
	"grange/internal/admin/adminclient"
	"grange/internal/cluster/catalog"
	"grange/internal/migrate"
)

// readClusterInventory reads the manifest of an export from the cluster.
func readClusterInventory(ctx context.Context, run *migrate.Run) (listed *inventory, err error) {
	listed = &inventory{Version: exportVersion}
	listed.Accounts, err = migrate.Call(ctx, run.Target, func(c *adminclient.Client) ([]sourceAccount, error) {
		return readAccounts(ctx, c)
	})
	if err != nil {
		return nil, fmt.Errorf("read the accounts: %w", err)
	}
	listed.Keys, err = migrate.Call(ctx, run.Target, func(c *adminclient.Client) ([]admin.Key, error) {
		return readKeys(ctx, c, listed.Accounts)
	})
	if err != nil {
		return nil, fmt.Errorf("read the access keys: %w", err)
	}
	if listed.Buckets, err = readBuckets(ctx, run); err != nil {
		return nil, fmt.Errorf("read the buckets: %w", err)
	}
	return listed, nil
}

// dropUnusedAccounts leaves out the account of a member who has nothing here, which comes back with the member, unless
// a policy or an access control list needs its ID.
func dropUnusedAccounts(listed *inventory) {
	isInACL := map[string]bool{}
	var policies strings.Builder
	isUsed := map[string]bool{}
	for _, key := range listed.Keys {
		isUsed[key.Account] = true
	}
	for _, b := range listed.Buckets {
		isUsed[b.Account] = true
		maps.Copy(isInACL, b.aclAccounts)
		policies.WriteString(b.Settings[admin.PolicySetting])
	}
	for _, a := range listed.Accounts {
		for _, user := range a.Users {
			isUsed[a.Name] = true
			for _, document := range user.Policies {
				policies.Write(document)
			}
		}
	}
	listed.Accounts = slices.DeleteFunc(listed.Accounts, func(a sourceAccount) bool {
		return (a.Member || a.Closed) && !isUsed[a.Name] && !isInACL[a.ID] && !strings.Contains(policies.String(), a.ID)
	})
}

func readAccounts(ctx context.Context, c *adminclient.Client) ([]sourceAccount, error) {
	isMember, err := readMemberNames(ctx, c)
	if err != nil {
		return nil, err
	}
	all, err := c.Accounts(ctx)
	if err != nil {
		return nil, err
	}
	var accounts []sourceAccount
	for _, a := range all {
		if a.Name != systemAccount {
			accounts = append(accounts, sourceAccount{Account: a, Member: isMember[a.Name]})
		}
	}
	return accounts, forEach(ctx, maxParallelBuckets, accounts, func(ctx context.Context, a *sourceAccount) error {
		users, err := c.Users(ctx, a.Name)
		if err != nil {
			return err
		}
		for _, listed := range users {
			user, err := readUser(ctx, c, a.Name, listed.Name)
			if err != nil {
				return err
			}
			a.Users = append(a.Users, user)
		}
		return nil
	})
}

// systemAccount owns the buckets of the cluster itself.
const systemAccount = "_system"

// readMemberNames returns the names of people and groups, which their accounts have too.
func readMemberNames(ctx context.Context, c *adminclient.Client) (map[string]bool, error) {
	people, err := c.People(ctx, "")
	if err != nil {
		return nil, err
	}
	groups, err := c.PeopleGroups(ctx)
	names := map[string]bool{}
	for _, person := range people {
		names[person.Name] = true
	}
	for _, group := range groups {
		names[group.Name] = true
	}
	return names, err
}

// readKeys reads all keys with their secrets. One that is refused for a reason that no export keeps is disabled in it.
func readKeys(ctx context.Context, c *adminclient.Client, accounts []sourceAccount) ([]admin.Key, error) {
	keys, err := c.Keys(ctx, "")
	if err != nil {
		return nil, err
	}
	isClosed := map[string]bool{}
	for _, a := range accounts {
		isClosed[a.Name] = a.Closed && !a.Member
	}
	err = forEach(ctx, maxParallelBuckets, keys, func(ctx context.Context, key *admin.Key) (err error) {
		*key, err = c.Key(ctx, key.ID, true)
		key.Scope = nil
		key.Disabled = key.Disabled || key.Lapsed || isClosed[key.Account]
		return ignoreNotFound(err)
	})
	return slices.DeleteFunc(keys, func(k admin.Key) bool { return k.ID == "" }), err
}

func readBuckets(ctx context.Context, run *migrate.Run) (buckets []*sourceBucket, err error) {
	all, err := migrate.Call(ctx, run.Target, func(c *adminclient.Client) ([]admin.Bucket, error) {
		return c.Buckets(ctx, "")
	})
	if err != nil {
		return nil, err
	}
	for _, b := range all {
		if !strings.HasPrefix(b.Name, catalog.SystemBucket) {
			buckets = append(buckets, &sourceBucket{Name: b.Name})
		}
	}
	err = forEach(ctx, maxParallelBuckets, buckets, func(ctx context.Context, b **sourceBucket) error {
		details, err := migrate.Call(ctx, run.Target, func(c *adminclient.Client) (admin.BucketDetails, error) {
			return c.BucketDetails(ctx, (*b).Name)
		})
		if errors.Is(err, errNotFound) { // it was deleted during the export
			*b = nil
			return nil
		}
		if err == nil {
			*b = exportedBucket(run.Report, details)
		}
		return err
	})
	return slices.DeleteFunc(buckets, func(b *sourceBucket) bool { return b == nil }), err
}

// exportedBucket is a bucket's entry in the manifest. It names what that leaves out.
func exportedBucket(report *migrate.Report, d admin.BucketDetails) *sourceBucket {
	item := "bucket " + d.Name
	for _, name := range d.OtherSettings {
		if name != aclFact || d.ACL == nil {
			report.Omit(item+": setting "+name, "it is not exported")
		}
	}
	if older := d.Versions - d.Objects; older > 0 || d.Uploads > 0 {
		report.Notice(item, fmt.Sprintf("only current objects are exported, not its earlier versions and "+
			"deletions (%d) or unfinished uploads (%d)", older, d.Uploads))
	}
	b := &sourceBucket{
		ID: fmt.Sprintf("export/%s/%d", d.Name, d.Created.UnixMilli()), Name: d.Name, Account: d.Account,
		Aliases: d.Aliases, Rights: d.Rights, Quota: d.Quota, Settings: d.Settings, Domains: d.Domains,
		PasswordHash: d.PasswordHash, Frozen: d.Frozen, ACL: d.ACL,
	}
	if d.ACL != nil {
		b.noteACL("", d.ACL.Grants)
	}
	if b.Settings == nil {
		b.Settings = map[admin.Setting]string{}
	}
	if b.Settings[admin.PublicBlockSetting] == "" {
		b.Settings[admin.PublicBlockSetting] = noDocument
	}
	return b
}
