package s3

import (
	"encoding/xml"
	"net/http"

	"grange/internal/store/access"
)

func getPublicAccessBlock(c *call) error {
	if !c.rules.BlockSet {
		return fail(NoSuchPublicAccessBlockConfiguration)
	}
	b := c.rules.Block
	d := newDocument("PublicAccessBlockConfiguration")
	d.bool("BlockPublicAcls", b.BlockPublicACLs)
	d.bool("IgnorePublicAcls", b.IgnorePublicACLs)
	d.bool("BlockPublicPolicy", b.BlockPublicPolicy)
	d.bool("RestrictPublicBuckets", b.RestrictPublicBuckets)
	d.close("PublicAccessBlockConfiguration")
	return c.send(d)
}

// blockRequest is the document of PutPublicAccessBlock. What it leaves out is off.
type blockRequest struct {
	XMLName               xml.Name `xml:"PublicAccessBlockConfiguration"`
	BlockPublicACLs       string   `xml:"BlockPublicAcls"`
	IgnorePublicACLs      string   `xml:"IgnorePublicAcls"`
	BlockPublicPolicy     string   `xml:"BlockPublicPolicy"`
	RestrictPublicBuckets string   `xml:"RestrictPublicBuckets"`
}

func putPublicAccessBlock(c *call) error {
	var request blockRequest
	if _, err := c.requireXML(xmlBodyMax, &request); err != nil {
		return err
	}
	var b access.PublicAccessBlock
	for _, setting := range []struct {
		text string
		to   *bool
	}{
		{request.BlockPublicACLs, &b.BlockPublicACLs},
		{request.IgnorePublicACLs, &b.IgnorePublicACLs},
		{request.BlockPublicPolicy, &b.BlockPublicPolicy},
		{request.RestrictPublicBuckets, &b.RestrictPublicBuckets},
	} {
		switch setting.text {
		case "true", "TRUE", "True":
			*setting.to = true
		case "", "false", "FALSE", "False":
		default:
			return fail(MalformedXML)
		}
	}
	return c.setDocument(access.PublicAccessBlockDocument, b.Encode(), http.StatusOK)
}

func deletePublicAccessBlock(c *call) error {
	return c.setDocument(access.PublicAccessBlockDocument, access.Removed(), http.StatusNoContent)
}

func getOwnershipControls(c *call) error {
	if !c.rules.OwnerSet {
		return fail(OwnershipControlsNotFound)
	}
	d := newDocument("OwnershipControls")
	d.open("Rule")
	d.text("ObjectOwnership", string(c.rules.Ownership))
	d.close("Rule")
	d.close("OwnershipControls")
	return c.send(d)
}

// ownershipRequest is the document of PutBucketOwnershipControls.
type ownershipRequest struct {
	XMLName xml.Name           `xml:"OwnershipControls"`
	Rules   []access.Ownership `xml:"Rule>ObjectOwnership"`
}

func putOwnershipControls(c *call) error {
	var request ownershipRequest
	if _, err := c.requireXML(xmlBodyMax, &request); err != nil {
		return err
	}
	if len(request.Rules) != 1 || !request.Rules[0].Known() {
		return fail(MalformedXML)
	}
	if request.Rules[0] == access.BucketOwnerEnforced && !c.rules.ACL.Only(c.bucket.Account) {
		return fail(InvalidBucketACLWithObjectOwnership)
	}
	return c.setDocument(access.OwnershipDocument, request.Rules[0].Encode(), http.StatusOK)
}

func deleteOwnershipControls(c *call) error {
	return c.setDocument(access.OwnershipDocument, access.Removed(), http.StatusNoContent)
}
