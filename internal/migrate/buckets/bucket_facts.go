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

// The facts of a bucket. The first word of a name is its kind.
const (
	aliasFact    = "alias"   // NAME, or NAME KEY
	rightsFact   = "rights"  // KEY
	settingFact  = "setting" // an admin.Setting
	domainFact   = "domain"  // HOST
	passwordFact = "password"
	frozenFact   = "offline"
	quotaFact    = "quota"
	aclFact      = "acl"
)

var allRights = []admin.Right{admin.ReadRight, admin.WriteRight, admin.OwnerRight}

func bucketFacts(b admin.BucketDetails) facts {
	f := facts{passwordFact: b.PasswordHash, frozenFact: b.Frozen, aclFact: aclFactValue(b.ACL)}
	if !catalog.IsUnnamedBucket(b.Name) {
		f[aliasFact+" "+b.Name] = yes
	}
	for _, alias := range b.Aliases {
		f[strings.TrimSpace(aliasFact+" "+alias.Name+" "+alias.Key)] = yes
	}
	for _, grant := range b.Rights {
		isLacking := func(r admin.Right) bool { return !slices.Contains(grant.Rights, r) }
		held := slices.DeleteFunc(slices.Clone(allRights), isLacking)
		f[rightsFact+" "+grant.Key] = strings.Trim(fmt.Sprint(held), "[]")
	}
	for name, document := range b.Settings {
		f[settingFact+" "+string(name)] = document
	}
	for _, domain := range b.Domains {
		f[domainFact+" "+domain] = yes
	}
	if b.Quota != (admin.Quota{}) {
		f[quotaFact] = fmt.Sprint(b.Quota.Bytes, b.Quota.Objects)
	}
	return f
}

// wantedFacts are those of the source's bucket. A site gets a name below the cluster's web domain by an alias.
func (b *bucketSync) wantedFacts() facts {
	wanted := admin.BucketDetails{
		Bucket: admin.Bucket{Name: b.from.Name, Quota: b.from.Quota}, Aliases: slices.Clone(b.from.Aliases),
		Rights: b.from.Rights, Settings: maps.Clone(b.from.Settings), PasswordHash: b.from.PasswordHash,
		Frozen: b.from.Frozen, ACL: b.acl,
	}
	if policy, ok := wanted.Settings[admin.PolicySetting]; ok {
		wanted.Settings[admin.PolicySetting] = b.accountIDs.Replace(policy)
	}
	for _, domain := range b.from.Domains {
		if label, ok := strings.CutSuffix(domain, "."+b.here.WebDomain); ok {
			wanted.Aliases = append(wanted.Aliases, admin.BucketAlias{Name: label})
		} else {
			wanted.Domains = append(wanted.Domains, domain)
		}
	}
	return bucketFacts(wanted)
}

// factRank orders the writes: what another fact needs comes first, and names change last, additions before removals.
func factRank(name, value string) int {
	kind, subject, _ := strings.Cut(name, " ")
	switch {
	case kind == aliasFact && catalog.IsHexID(subject), kind == domainFact && value == "":
		return 0
	case subject == string(admin.VersioningSetting), subject == string(admin.PublicBlockSetting):
		return 1
	case kind == settingFact:
		return 2
	case kind != aliasFact:
		return 3
	case value != "":
		return 4
	default:
		return 5
	}
}

// factMerge is the merge of the bucket's facts, but for those that skips names.
func (b *bucketSync) factMerge(ctx context.Context, skips func(name string) bool) *factMerge {
	read := func(c *adminclient.Client) (facts, error) {
		here, err := b.lookUp(ctx, c)
		if err == nil {
			b.here = here
			b.record.Name = here.Name
		}
		return bucketFacts(here), err
	}
	m := &factMerge{
		item: b.item, table: bucketRecords, id: b.from.ID, record: b.record, want: b.wantedFacts(),
		have: bucketFacts(b.here), rank: factRank, read: read,
		skips: func(name string) bool { return skips(name) || b.isUnmanaged(name) },
		check: func(name, value string) error { return b.checkFact(ctx, name, value) },
	}
	m.write = func(c *adminclient.Client, name, value string) error {
		if name == aclFact && value != "" && slices.ContainsFunc(m.failed, restrictsACLs) {
			return errUnrestrictedACL
		}
		err := b.writeFact(ctx, c, name, value)
		if err == nil && strings.HasPrefix(name, aliasFact) && b.from.garageID() != "" {
			_, err = read(c) // an alias may have become the bucket's name
		}
		return err
	}
	return m
}

// isUnmanaged reports a setting that the source did not tell, and the rights and aliases of a key that did not move.
func (b *bucketSync) isUnmanaged(name string) bool {
	kind, subject, _ := strings.Cut(name, " ")
	switch kind {
	case settingFact:
		return slices.Contains(b.from.unreadable, admin.Setting(subject))
	case aclFact:
		return b.acl == nil
	case rightsFact:
		return b.isBlocked("key " + subject)
	case aliasFact:
		_, key, _ := strings.Cut(subject, " ")
		return b.isBlocked("key "+key) || b.isBlocked("aliases of "+key)
	default:
		return false
	}
}

func (b *bucketSync) writeFact(ctx context.Context, c *adminclient.Client, name, value string) (err error) {
	bucket := b.here.Name
	switch kind, subject, _ := strings.Cut(name, " "); kind {
	case aliasFact:
		alias, key, _ := strings.Cut(subject, " ")
		if value == "" {
			return ignoreNotFound(c.RemoveBucketAlias(ctx, bucket, alias, key))
		}
		return c.AddBucketAlias(ctx, bucket, admin.BucketAlias{Name: alias, Key: key})
	case rightsFact:
		return b.writeRights(ctx, c, subject, strings.Fields(value))
	case settingFact:
		if value == noDocument {
			value = ""
		}
		return c.SetBucketSetting(ctx, bucket, admin.Setting(subject), admin.BucketSetting{Document: value})
	case domainFact:
		change := admin.SiteChange{AddDomains: []string{subject}}
		if value == "" {
			change = admin.SiteChange{RemoveDomains: []string{subject}}
		}
		_, err = c.ChangeSite(ctx, bucket, change)
	case passwordFact:
		err = c.ImportSitePassword(ctx, bucket, admin.SitePasswordHash{Hash: value})
	case aclFact:
		err = c.ImportBucketACL(ctx, bucket, *b.acl)
	case frozenFact:
		_, err = c.ChangeSite(ctx, bucket, admin.SiteChange{Frozen: &value})
	case quotaFact:
		_, err = c.SetQuota(ctx, bucket, b.from.Quota)
	}
	return err
}

// writeRights revokes before it grants, so that the key never has more than on either side.
func (b *bucketSync) writeRights(ctx context.Context, c *adminclient.Client, key string, wanted []string) error {
	had := strings.Fields(bucketFacts(b.here)[rightsFact+" "+key])
	var granted, revoked []admin.Right
	for _, right := range allRights {
		if slices.Contains(wanted, string(right)) {
			granted = append(granted, right)
		} else if slices.Contains(had, string(right)) {
			revoked = append(revoked, right)
		}
	}
	if len(revoked) > 0 {
		if _, err := c.Revoke(ctx, b.here.Name, key, revoked); err != nil {
			return err
		}
	}
	if len(granted) == 0 {
		return nil
	}
	_, err := c.Grant(ctx, b.here.Name, key, granted)
	return err
}

// previewNewFacts names the aliases and domains that a new bucket could not get.
func (b *bucketSync) previewNewFacts(ctx context.Context) error {
	m := b.factMerge(ctx, func(string) bool { return false })
	return b.checkFacts(m, slices.Sorted(maps.Keys(m.want)))
}

// checkFact foresees the refusal of a global alias or a domain.
func (b *bucketSync) checkFact(ctx context.Context, name, value string) error {
	kind, subject, _ := strings.Cut(name, " ")
	switch {
	case value == "":
		return nil
	case kind == domainFact && b.siteDomains[subject] != "":
		return conflict("the site %s has this domain", b.siteDomains[subject])
	case kind != aliasFact || strings.Contains(subject, " ") || catalog.IsHexID(subject):
		return nil
	}
	if err := catalog.ValidBucketName(subject); err != nil {
		return errors.New(strings.TrimPrefix(err.Error(), "catalog: "))
	}
	other, err := migrate.Call(ctx, b.run.Target, func(c *adminclient.Client) (admin.BucketDetails, error) {
		return c.BucketDetails(ctx, subject)
	})
	if err == nil {
		return conflict("the bucket %s has this name", other.Name)
	}
	return ignoreNotFound(err)
}
