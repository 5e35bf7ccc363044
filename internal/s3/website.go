package s3

import (
	"bytes"
	"errors"
	"net/http"

	"grange/internal/web/website"
)

// websiteDocument is the name of the bucket's document.
const websiteDocument = "website"

func getBucketWebsite(c *call) error {
	text, ok := c.bucket.Config[websiteDocument]
	if !ok {
		return fail(NoSuchWebsiteConfiguration)
	}
	return c.sendStored(text)
}

func putBucketWebsite(c *call) error {
	config := new(website.Config)
	if _, err := c.requireXML(xmlBodyMax, config); err != nil {
		return err
	}
	err := config.Check()
	if invalid, ok := errors.AsType[*website.InvalidError](err); ok {
		return failf(InvalidArgument, "%s", invalid.Message)
	}
	if err != nil {
		return fail(MalformedXML)
	}
	return c.setDocument(websiteDocument, websiteText(config), http.StatusOK)
}

func deleteBucketWebsite(c *call) error {
	return c.setDocument(websiteDocument, nil, http.StatusNoContent)
}

// websiteText is the document as it is stored, and given back.
func websiteText(config *website.Config) []byte {
	d := newDocument("WebsiteConfiguration")
	defer d.free()
	if all := config.RedirectAll; all != nil {
		d.open("RedirectAllRequestsTo")
		d.text("HostName", all.HostName)
		d.optional("Protocol", all.Protocol)
		d.close("RedirectAllRequestsTo")
	}
	if config.Index != nil {
		d.open("IndexDocument")
		d.text("Suffix", config.Index.Suffix)
		d.close("IndexDocument")
	}
	if config.Error != nil {
		d.open("ErrorDocument")
		d.text("Key", config.Error.Key)
		d.close("ErrorDocument")
	}
	if len(config.Rules) > 0 {
		d.open("RoutingRules")
		for _, r := range config.Rules {
			d.routingRule(r)
		}
		d.close("RoutingRules")
	}
	d.close("WebsiteConfiguration")
	return bytes.Clone(d.b)
}

func (d *document) routingRule(r website.Rule) {
	d.open("RoutingRule")
	if c := r.Condition; c != nil {
		d.open("Condition")
		d.optional("KeyPrefixEquals", c.KeyPrefixEquals)
		d.optional("HttpErrorCodeReturnedEquals", c.ErrorCode)
		d.close("Condition")
	}
	d.open("Redirect")
	d.optional("Protocol", r.Redirect.Protocol)
	d.optional("HostName", r.Redirect.HostName)
	if p := r.Redirect.ReplaceKeyPrefixWith; p != nil {
		d.text("ReplaceKeyPrefixWith", *p)
	}
	if k := r.Redirect.ReplaceKeyWith; k != nil {
		d.text("ReplaceKeyWith", *k)
	}
	d.optional("HttpRedirectCode", r.Redirect.Status)
	d.close("Redirect")
	d.close("RoutingRule")
}

// optional writes an element unless it is empty.
func (d *document) optional(name, value string) {
	if value != "" {
		d.text(name, value)
	}
}
