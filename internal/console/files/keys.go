package files

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"grange/internal/cluster/catalog"
	"grange/internal/console/shell"
	"grange/internal/console/shell/spaces"
	"grange/internal/lib/id"
	"grange/internal/store"
)

// S3 is what members enter in programs that take an access key.
type S3 struct {
	URL    string // "": this node does not know one
	Region string
}

// keysMax is up to how many access keys members make for one account.
const keysMax = 100

// keyOwner is somebody with her access keys.
type keyOwner struct {
	spaces.Owner
	Keys []catalog.AccessKey
}

// BucketName is that of one of her buckets.
func (o keyOwner) BucketName(b id.Bucket) string {
	if i := slices.IndexFunc(o.Buckets, func(s store.Summary) bool { return s.Bucket.ID == b }); i >= 0 {
		return o.Buckets[i].Bucket.Name
	}
	return "…"
}

// Writes tells whether a grant lets a key change anything.
func (keyOwner) Writes(g catalog.Grant) bool { return g.Rights != catalog.Read }

// keyOwners are all whose keys who asks may see, make and delete.
func (c *request) keyOwners() ([]keyOwner, error) {
	owners, err := c.app.Spaces.Owners(c.Request)
	all := make([]keyOwner, len(owners))
	for i := 0; err == nil && i < len(all); i++ {
		all[i].Owner = owners[i]
		all[i].Keys, err = c.People.AccessKeys(c.Ctx, owners[i].Account.ID)
	}
	return all, err
}

// showKeys shows a page that is about all of them.
func showKeys(name string) func(*request) error {
	return func(c *request) error {
		all, err := c.keyOwners()
		if err != nil {
			return err
		}
		return c.Show(name, all)
	}
}

// createKey makes a key for what the form chooses: "ACCOUNT/" is all that the account has, "ACCOUNT/BUCKET" one bucket.
func createKey(c *request) error {
	all, err := c.keyOwners()
	if err != nil {
		return err
	}
	account, bucket, _ := strings.Cut(c.Field("opens"), "/")
	i := slices.IndexFunc(all, func(o keyOwner) bool { return o.Account.ID.String() == account })
	if i < 0 {
		return shell.ErrNoPage
	}
	whose, reads := &all[i], c.Field("reads") != ""
	if len(whose.Keys) >= keysMax {
		return shell.FormError("phrase.files.too-many")
	}
	o := catalog.KeyOptions{Name: strings.TrimSpace(c.Field("name")), Account: whose.Account.Name}
	o.Narrowed = bucket != "" || reads
	o.CreateBuckets = !o.Narrowed
	rights := catalog.Read | catalog.Write
	if reads {
		rights = catalog.Read
	}
	for _, b := range whose.Buckets {
		if o.Narrowed && (bucket == "" || bucket == b.Bucket.Name) {
			o.Scope = append(o.Scope, catalog.Grant{Bucket: b.Bucket.ID, Rights: rights})
		}
	}
	if bucket != "" && len(o.Scope) == 0 {
		return shell.ErrNoPage
	}
	k, err := c.People.CreateAccessKey(c.Ctx, c.Actor(), o)
	if errors.Is(err, catalog.ErrInvalid) {
		return shell.FormError("phrase.refused.TextInvalid")
	}
	if err != nil {
		return err
	}
	return c.ShowOnce("key", madeKey{c.app.S3, k.ID, k.Secret, bucket, whose.Account.Name})
}

// madeKey is a new key, with the lines that programs want of it.
type madeKey struct {
	S3
	ID, Secret string
	Bucket     string // "": it opens several
	account    string
}

// Rclone is a command that sets it up, and one that tries it.
func (k madeKey) Rclone() string {
	narrow := ""
	if k.Bucket != "" { // else it tries to make the bucket
		narrow = " no_check_bucket=true"
	}
	return fmt.Sprintf("rclone config create grange s3 provider=Other endpoint=%s region=%s access_key_id=%s "+
		"secret_access_key=%s%s\nrclone lsf grange:%s", k.URL, k.Region, k.ID, k.Secret, narrow, k.Bucket)
}

// Restic are the commands that begin a repository.
func (k madeKey) Restic() string {
	return fmt.Sprintf("export AWS_ACCESS_KEY_ID=%s\nexport AWS_SECRET_ACCESS_KEY=%s\nexport AWS_DEFAULT_REGION=%s\n"+
		"export RESTIC_REPOSITORY=s3:%s/%s/restic\nrestic init",
		k.ID, k.Secret, k.Region, k.URL, cmp.Or(k.Bucket, spaces.AsBucketName(k.account)+"-backups"))
}

// Server is the address in its parts, as Cyberduck asks for them.
func (k madeKey) Server() (*url.URL, error) { return url.Parse(k.URL) }

func deleteKey(c *request) error {
	all, err := c.keyOwners()
	if err != nil {
		return err
	}
	keyID := c.Field("key")
	for i := range all {
		if slices.ContainsFunc(all[i].Keys, func(k catalog.AccessKey) bool { return k.ID == keyID }) {
			if err := c.People.DeleteAccessKey(c.Ctx, c.Actor(), keyID); err != nil {
				return err
			}
			return c.Done("key-deleted", "/keys")
		}
	}
	return shell.ErrNoPage
}
