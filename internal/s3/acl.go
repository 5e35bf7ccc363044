package s3

import (
	"encoding/xml"
	"errors"
	"net/http"
	"slices"
	"strings"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/id"
	"grange/internal/store/access"
	"grange/internal/store/access/acl"
)

// Headers of access control lists (S3: "Access control list (ACL) overview"), as net/http writes them.
const (
	cannedHeader    = "X-Amz-Acl"
	grantHeader     = "X-Amz-Grant-"
	ownershipHeader = "X-Amz-Object-Ownership"
)

// idleACLs are the canned lists that a client may name also where lists do not count: what they say holds there.
var idleACLs = []string{acl.PrivateName, acl.BucketOwnerReadName, acl.BucketOwnerFullName}

// grantHeaders are the headers that give a permission to those whom they name.
var grantHeaders = map[string]acl.Permission{
	grantHeader + "Read": acl.Read, grantHeader + "Write": acl.Write, grantHeader + "Read-Acp": acl.ReadACP,
	grantHeader + "Write-Acp": acl.WriteACP, grantHeader + "Full-Control": acl.FullControl,
}

// askedACL is the list that the headers of a request ask for.
type askedACL struct {
	canned string   // the name of a canned list
	grants acl.List // in headers
}

func (a *askedACL) none() bool { return a.canned == "" && len(a.grants) == 0 }

// idle tells whether the headers ask for what holds also where lists do not count.
func (a *askedACL) idle() bool {
	return len(a.grants) == 0 && (a.canned == "" || slices.Contains(idleACLs, a.canned))
}

// list is the list of what the owner owns in a bucket of bucketOwner.
func (a *askedACL) list(owner, bucketOwner id.Account) acl.List {
	if len(a.grants) > 0 {
		return a.grants
	}
	l, _ := acl.Canned(a.canned, owner, bucketOwner) // the name is known
	return l
}

// aclHeaders reads x-amz-acl and x-amz-grant-….
func (c *call) aclHeaders() (a askedACL, err error) {
	a.canned = c.r.Header.Get(cannedHeader)
	if c.rules != nil && !c.rules.ListsCount() && c.givesGrants() {
		return a, fail(AccessControlListNotSupported)
	}
	if _, known := acl.Canned(a.canned, id.Account{}, id.Account{}); a.canned != "" && !known {
		return a, invalidArgument("x-amz-acl", a.canned, "Invalid canned ACL")
	}
	for _, name := range grantHeaderNames {
		for _, text := range c.r.Header[name] {
			if err := c.addGrants(&a.grants, text, grantHeaders[name]); err != nil {
				return a, err
			}
		}
	}
	switch {
	case a.canned != "" && len(a.grants) > 0:
		return a, failf(InvalidRequest, "Specifying both Canned ACLs and Header Grants is not allowed")
	case len(a.grants) > acl.GrantsMax:
		return a, fail(MalformedACL)
	}
	return a, nil
}

func (c *call) givesGrants() bool {
	return slices.ContainsFunc(grantHeaderNames, func(name string) bool { return len(c.r.Header[name]) > 0 })
}

// grantHeaderNames are the grantHeaders in a fixed order, which is that of the grants.
var grantHeaderNames = func() (names []string) {
	for name := range grantHeaders {
		names = append(names, name)
	}
	slices.Sort(names)
	return names
}()

// addGrants reads one header: id="…", uri="…", emailAddress="…".
func (c *call) addGrants(l *acl.List, text string, p acl.Permission) error {
	for item := range strings.SplitSeq(text, ",") {
		kind, value, ok := strings.Cut(strings.TrimSpace(item), "=")
		value = strings.Trim(strings.TrimSpace(value), `"`)
		if !ok {
			return invalidArgument("x-amz-grant", item, "Argument format not recognized")
		}
		var g acl.Grantee
		var err error
		switch strings.ToLower(strings.TrimSpace(kind)) {
		case "id":
			g, err = c.account(value)
		case "uri":
			g, err = group(value)
		case "emailaddress":
			err = fail(UnresolvableGrantByEmailAddress)
		default:
			err = invalidArgument("x-amz-grant", item, "Argument format not recognized")
		}
		if err != nil {
			return err
		}
		*l = append(*l, acl.Grant{Grantee: g, Permission: p})
	}
	return nil
}

// account is a grantee by its canonical id, which must exist.
func (c *call) account(text string) (g acl.Grantee, err error) {
	unknown := invalidArgument("CanonicalUser/ID", text, "Invalid id")
	account, err := id.ParseAccount(text)
	if err != nil {
		return g, unknown.because(err)
	}
	if _, err := c.store.Account(c.ctx, account); errors.Is(err, catalog.ErrNotFound) {
		return g, unknown.because(err)
	} else if err != nil {
		return g, err
	}
	return acl.Grantee{Kind: acl.Account, Account: account}, nil
}

func group(uri string) (acl.Grantee, error) {
	g, ok := acl.ParseGroup(uri)
	if !ok {
		return g, invalidArgument("Group/URI", uri, "Invalid group uri")
	}
	return g, nil
}

// newObjectACL finds who is to own a new object, and its list in stored form (S3: "Controlling ownership of objects").
func (c *call) newObjectACL() (owner id.Account, stored []byte, err error) {
	asked, err := c.aclHeaders()
	if err != nil {
		return owner, nil, err
	}
	owner = c.newOwner(asked.canned)
	if !c.rules.ListsCount() {
		if !asked.idle() {
			return owner, nil, fail(AccessControlListNotSupported)
		}
		return owner, nil, nil
	}
	if asked.none() || asked.canned == acl.PrivateName {
		return owner, nil, nil
	}
	list := asked.list(owner, c.bucket.Account)
	return owner, acl.Encode(list), c.refusePublic(list)
}

// newOwner is who is to own a new object that comes with a canned list. What nobody wrote is the bucket's.
func (c *call) newOwner(canned string) id.Account {
	given := c.rules.Ownership == access.BucketOwnerPreferred && canned == acl.BucketOwnerFullName
	if c.who.IsAnonymous() || given || !c.rules.ListsCount() {
		return c.bucket.Account
	}
	return c.who.Account
}

// ownerOf is who owns an object of which the account is written down as the owner: where lists do not count, the
// bucket's.
func (c *call) ownerOf(recorded id.Account) id.Account {
	if !c.rules.ListsCount() {
		return c.bucket.Account
	}
	return recorded
}

// refusePublic refuses a list that is public where such lists are blocked.
func (c *call) refusePublic(l acl.List) error {
	if c.rules.Block.BlockPublicACLs && l.Public() {
		return fail(AccessDenied).because(errors.New("the access control list is public, and BlockPublicAcls is on"))
	}
	return nil
}

func getBucketACL(c *call) error {
	list := c.rules.ACL
	if !c.rules.ListsCount() {
		list = acl.Private(c.bucket.Account)
	}
	return c.sendACL(c.bucket.Account, list)
}

func getObjectACL(c *call) error {
	o, err := c.openObject()
	if err != nil {
		return err
	}
	defer o.Close()
	c.setVersion(&o.Version)
	if !c.rules.ListsCount() {
		return c.sendACL(c.bucket.Account, acl.Private(c.bucket.Account))
	}
	facts := c.server.factsOf(&o.Version)
	return c.sendACL(facts.Owner, facts.ACL)
}

func (c *call) sendACL(owner id.Account, l acl.List) error {
	d := newDocument("AccessControlPolicy")
	d.owner("Owner", owner, c.displayName(owner))
	d.open("AccessControlList")
	for _, g := range l {
		d.open("Grant")
		if uri := g.Grantee.URI(); uri != "" {
			d.b = append(d.b, `<Grantee xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:type="Group">`...)
			d.text("URI", uri)
		} else {
			d.b = append(d.b, `<Grantee xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:type="CanonicalUser">`...)
			d.text("ID", g.Grantee.Account.String())
			d.text("DisplayName", c.displayName(g.Grantee.Account))
		}
		d.close("Grantee")
		d.text("Permission", g.Permission.String())
		d.close("Grant")
	}
	d.close("AccessControlList")
	d.close("AccessControlPolicy")
	return c.send(d)
}

func putBucketACL(c *call) error {
	list, err := c.newACL(c.bucket.Account)
	if err != nil {
		return err
	}
	if !c.rules.ListsCount() {
		return c.empty(http.StatusOK)
	}
	return c.setDocument(access.ACLDocument, acl.Encode(list), http.StatusOK)
}

func putObjectACL(c *call) error {
	version, err := c.versionParam()
	if err != nil {
		return err
	}
	o, err := c.openObject()
	if err != nil {
		return err
	}
	o.Close()
	list, err := c.newACL(c.ownerOf(o.Meta.Owner))
	if err != nil {
		return err
	}
	if !c.rules.ListsCount() {
		c.setVersion(&o.Version)
		return c.empty(http.StatusOK)
	}
	v, err := c.store.SetACL(c.ctx, c.bucket, c.object, version, acl.Encode(list))
	return c.updated(version, &v, err, http.StatusOK)
}

// newACL reads the list that a PutBucketAcl or PutObjectAcl asks for, in its headers or its document. Where lists do
// not count it may only say what holds anyway.
func (c *call) newACL(owner id.Account) (acl.List, error) {
	asked, err := c.aclHeaders()
	if err != nil {
		return nil, err
	}
	var list acl.List
	if asked.none() {
		if list, err = c.readACL(owner); err != nil {
			return nil, err
		}
	} else {
		list = asked.list(owner, c.bucket.Account)
	}
	if !c.rules.ListsCount() && (!asked.idle() || !list.Only(c.bucket.Account)) {
		return nil, fail(AccessControlListNotSupported)
	}
	return list, c.refusePublic(list)
}

// aclRequest is the document of PutBucketAcl and PutObjectAcl.
type aclRequest struct {
	XMLName xml.Name `xml:"AccessControlPolicy"`
	Owner   *struct {
		ID string `xml:"ID"`
	} `xml:"Owner"`
	List *struct {
		Grants []struct {
			ID         string `xml:"Grantee>ID"`
			URI        string `xml:"Grantee>URI"`
			Email      string `xml:"Grantee>EmailAddress"`
			Permission string `xml:"Permission"`
		} `xml:"Grant"`
	} `xml:"AccessControlList"`
}

// readACL reads the document of a request. It cannot change the owner.
func (c *call) readACL(owner id.Account) (acl.List, error) {
	var request aclRequest
	if _, err := c.requireXML(xmlBodyMax, &request); err != nil {
		return nil, err
	}
	switch {
	case request.Owner != nil && request.Owner.ID != "" && request.Owner.ID != owner.String():
		return nil, fail(AccessDenied).because(errors.New("the list names another owner"))
	case request.List == nil || len(request.List.Grants) > acl.GrantsMax:
		return nil, fail(MalformedACL)
	}
	list := acl.List{}
	for _, g := range request.List.Grants {
		if !c.rules.ListsCount() && (g.ID != owner.String() || g.URI != "" || g.Permission != acl.FullControl.String()) {
			return nil, fail(AccessControlListNotSupported)
		}
		p, ok := acl.ParsePermission(g.Permission)
		var grantee acl.Grantee
		var err error
		switch {
		case !ok || g.ID != "" && g.URI != "":
			err = fail(MalformedACL)
		case g.ID != "":
			grantee, err = c.account(g.ID)
		case g.URI != "":
			grantee, err = group(g.URI)
		case g.Email != "":
			err = fail(UnresolvableGrantByEmailAddress)
		default:
			err = fail(MalformedACL)
		}
		if err != nil {
			return nil, err
		}
		list = append(list, acl.Grant{Grantee: grantee, Permission: p})
	}
	return list, nil
}

// opening is what a CreateBucket says about access to the new bucket.
type opening struct {
	open      bool             // as access.OpenBuckets says, but for what the request says
	ownership access.Ownership // "": the default
	asked     askedACL
}

// accessAtCreation reads the headers about ownership and list of a new bucket. What would make it public is refused
// where its public access block will be on.
func (c *call) accessAtCreation() (o opening, err error) {
	made, err := c.store.NewBuckets(c.ctx, c.who.Account)
	if err != nil {
		return o, err
	}
	o.open = made == access.OpenBuckets
	o.ownership = access.Ownership(c.r.Header.Get(ownershipHeader))
	if o.ownership != "" && !o.ownership.Known() {
		return o, invalidArgument("x-amz-object-ownership", string(o.ownership), "Invalid x-amz-object-ownership header")
	}
	if o.asked, err = c.aclHeaders(); err != nil {
		return o, err
	}
	if o.open && o.ownership == "" {
		o.ownership = access.ObjectWriter
	}
	list := o.asked.list(id.Account{}, id.Account{})
	enforced := o.ownership == "" || o.ownership == access.BucketOwnerEnforced
	switch {
	case enforced && !o.asked.idle():
		return o, fail(InvalidBucketACLWithObjectOwnership)
	case list.Public() && !o.open:
		return o, fail(InvalidBucketACLWithBlockPublicAccess)
	}
	return o, nil
}

// openNewBucket stores what a CreateBucket said. A client whose request ends before that finds a bucket that is closed.
func (c *call) openNewBucket(o opening) error {
	backend, owner := c.store, c.bucket.Account
	if o.open {
		if err := backend.SetDocument(c.ctx, c.bucket, access.PublicAccessBlockDocument, access.Removed()); err != nil {
			return err
		}
	}
	if o.ownership == "" || o.ownership == access.BucketOwnerEnforced {
		return nil
	}
	if err := backend.SetDocument(c.ctx, c.bucket, access.OwnershipDocument, o.ownership.Encode()); err != nil {
		return err
	}
	if o.asked.none() {
		return nil
	}
	return backend.SetDocument(c.ctx, c.bucket, access.ACLDocument, acl.Encode(o.asked.list(owner, owner)))
}
