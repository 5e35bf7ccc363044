package s3

import (
	"errors"
	"net/http"

	"grange/internal/cluster/catalog"
	"grange/internal/lib/id"
	"grange/internal/store/access"
	"grange/internal/store/access/policy"
)

func getBucketPolicy(c *call) error {
	text, ok := c.bucket.Config[access.PolicyDocument]
	if !ok {
		return fail(NoSuchBucketPolicy)
	}
	c.set("Content-Type", "application/json")
	c.set("Content-Length", itoa(len(text)))
	c.w.WriteHeader(http.StatusOK)
	_, _ = c.w.Write(text) // a client that is gone needs no error
	return nil
}

func putBucketPolicy(c *call) error {
	u, err := c.newUpload()
	if err != nil {
		return err
	}
	text, err := u.readAll(xmlBodyMax)
	if err != nil {
		return err
	}
	if len(text) == 0 {
		return fail(MissingRequestBody)
	}
	p, err := policy.Parse(text)
	if err == nil {
		err = p.Check(c.bucket.Name, access.Vocabulary)
	}
	if err == nil {
		err = c.checkPrincipals(p)
	}
	if refused, ok := errors.AsType[*policy.Error](err); ok {
		return failf(MalformedPolicy, "%s", refused.Message)
	}
	if err != nil {
		return err
	}
	if c.rules.Block.BlockPublicPolicy && p.Public() {
		return fail(AccessDenied).because(errors.New("the policy is public, and BlockPublicPolicy is on"))
	}
	return c.setDocument(access.PolicyDocument, text, http.StatusNoContent)
}

// checkPrincipals refuses a policy that names accounts or users that do not exist, as AWS does.
func (c *call) checkPrincipals(p *policy.Policy) error {
	for _, text := range p.Accounts() {
		account, err := id.ParseAccount(text)
		if err != nil {
			return &policy.Error{Message: policy.InvalidPrincipal}
		}
		if _, err = c.store.Account(c.ctx, account); errors.Is(err, catalog.ErrNotFound) {
			return &policy.Error{Message: policy.InvalidPrincipal}
		} else if err != nil {
			return err
		}
	}
	for _, arn := range p.Users() {
		account, name, ok := policy.SplitUserARN(arn)
		owner, err := id.ParseAccount(account)
		if !ok || err != nil {
			return &policy.Error{Message: policy.InvalidPrincipal}
		}
		if _, err = c.store.User(c.ctx, owner, name); errors.Is(err, catalog.ErrNotFound) {
			return &policy.Error{Message: policy.InvalidPrincipal}
		} else if err != nil {
			return err
		}
	}
	return nil
}

func deleteBucketPolicy(c *call) error {
	return c.setDocument(access.PolicyDocument, nil, http.StatusNoContent)
}

func getBucketPolicyStatus(c *call) error {
	if c.rules.Policy == nil {
		return fail(NoSuchBucketPolicy)
	}
	d := newDocument("PolicyStatus")
	d.bool("IsPublic", c.rules.Policy.Public())
	d.close("PolicyStatus")
	return c.send(d)
}

// setDocument stores a document of the bucket, or removes it.
func (c *call) setDocument(name string, content []byte, status int) error {
	if err := c.store.SetDocument(c.ctx, c.bucket, name, content); err != nil {
		return err
	}
	return c.empty(status)
}
