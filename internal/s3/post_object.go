package s3

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"mime"
	"mime/multipart"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"grange/internal/cluster/index/object"
	"grange/internal/lib/checksum"
	"grange/internal/s3/postpolicy"
	"grange/internal/store"
	"grange/internal/store/access"
)

const (
	formFieldsMax = 20 << 10 // of all fields before the file, in bytes (S3: "POST Object", "Form fields")
	formHeadMax   = 64 << 10 // of all that comes before the file, the headers of the fields included
	formPartsMax  = 1000
)

// postForm is a browser's upload form up to its file.
type postForm struct {
	fields map[string]string // by lower-case name
	file   *multipart.Part
	name   string // of the file, as the browser told
}

// postObject stores the file of a browser's form (S3: "POST Object"). Who sends it, and what it may do, stands in the
// form: nothing that the request's own headers say of an object or of a sender counts.
func postObject(c *call) error {
	var form *postForm
	err := c.share.FromStranger(func() (err error) {
		form, err = c.readForm()
		return err
	})
	if err != nil {
		return err
	}
	policy, err := c.authenticateForm(form.fields)
	if err != nil {
		return err
	}
	if c.object, err = form.key(); err != nil {
		return err
	}
	if err := c.takeForm(form.fields); err != nil {
		return err
	}
	if err := c.permitAll(access.PutObject, writeAlso); err != nil {
		return err
	}
	c.share.Permit(c.ctx)
	if err := c.share.Take(formHeadMax); err != nil {
		return err
	}
	return c.storeForm(form, policy)
}

// readForm reads the fields up to the file, which must come last: what follows it is not looked at.
func (c *call) readForm() (*postForm, error) {
	kind, params, err := mime.ParseMediaType(c.r.Header.Get("Content-Type"))
	if err != nil || kind != "multipart/form-data" || params["boundary"] == "" {
		return nil, failf(PreconditionFailed, "At least one of the pre-conditions you specified did not hold").
			with("Condition", "Bucket POST must be of the enclosure-type multipart/form-data")
	}
	head := &io.LimitedReader{R: c.body.From(c.r.Body), N: formHeadMax}
	r := multipart.NewReader(head, params["boundary"])
	form := &postForm{fields: map[string]string{}}
	for left, parts := formFieldsMax, 0; ; parts++ {
		part, err := r.NextRawPart()
		switch {
		case err != nil && head.N <= 0:
			return nil, fail(MaxPostPreDataLengthExceeded)
		case errors.Is(err, io.EOF):
			return nil, failf(InvalidArgument, "POST requires exactly one file upload per request.").with("ArgumentName",
				"file").with("ArgumentValue", "0")
		case err != nil || parts == formPartsMax:
			return nil, fail(MalformedPOSTRequest).because(err)
		}
		name := strings.ToLower(part.FormName())
		if name == "file" {
			head.N = math.MaxInt64
			form.file, form.name = part, part.FileName()
			return form, nil
		}
		value, err := io.ReadAll(io.LimitReader(part, int64(left)+1))
		if err != nil {
			return nil, fail(MalformedPOSTRequest).because(err)
		}
		if left -= len(name) + len(value); left < 0 {
			return nil, fail(MaxPostPreDataLengthExceeded)
		}
		if _, twice := form.fields[name]; twice || name == "" {
			return nil, fail(MalformedPOSTRequest)
		}
		form.fields[name] = string(value)
	}
}

// key is the object's key. ${filename} in it stands for the file's own name.
func (f *postForm) key() (string, error) {
	key, ok := f.fields["key"]
	if !ok {
		return "",
			invalidArgument("key", "",
				"Bucket POST must contain a field named 'key'.  If it is specified, please check the order of the fields.")
	}
	key = strings.ReplaceAll(key, "${filename}", f.name)
	f.fields["key"] = key
	switch {
	case key == "":
		return "", fail(UserKeyMustBeSpecified)
	case len(key) > object.KeyMax:
		return "", keyTooLong(key)
	}
	return key, nil
}

// authenticateForm finds out who signed the form's policy, and reads it. A form without a signature is anonymous and
// has no policy, whoever signed the request around it: that signature need not cover the body.
func (c *call) authenticateForm(fields map[string]string) (*postpolicy.Policy, error) {
	who, auth, err := c.server.signatures.SignInByForm(c.ctx, c.store, fields)
	if err != nil {
		return nil, err
	}
	c.who, c.auth, c.form = who, auth, true
	if auth.Anonymous {
		return nil, nil //nolint:nilnil // nothing to hold against the form
	}
	p, err := postpolicy.Parse(fields["policy"])
	if invalid, ok := errors.AsType[*postpolicy.InvalidError](err); ok {
		return nil, failf(InvalidPolicyDocument, "%s", invalid.Message)
	}
	return p, err
}

// formHeaders are the fields that stand for a header of the same name, besides x-amz-….
var formHeaders = []string{
	"content-type", "content-encoding", "content-disposition", "content-language",
	"cache-control", "expires",
}

// takeForm puts what the form says of the object in the place of the request's headers.
func (c *call) takeForm(fields map[string]string) error {
	h := http.Header{}
	for name, value := range fields {
		switch {
		case strings.HasPrefix(name, "x-amz-") && !signatureParams[http.CanonicalHeaderKey(name)],
			slices.Contains(formHeaders, name):
			h.Set(name, value)
		case name == "acl":
			h.Set(cannedHeader, value)
		}
	}
	if text, ok := fields["tagging"]; ok {
		var request taggingRequest
		if err := decodeXML([]byte(text), &request); err != nil {
			return fail(MalformedXML).because(err)
		}
		tags, err := request.tags(tagsMax)
		if err != nil {
			return err
		}
		h.Set(taggingHeader, tagsText(tags))
	}
	for name := range c.r.Header {
		if strings.HasPrefix(name, "X-Amz-") || slices.Contains(formHeaders, strings.ToLower(name)) {
			delete(c.r.Header, name)
		}
	}
	maps.Copy(c.r.Header, h)
	return nil
}

// tagsText is the form of the header x-amz-tagging.
func tagsText(tags []object.Tag) string {
	v := url.Values{}
	for _, t := range tags {
		v.Set(t.Key, t.Value)
	}
	return v.Encode()
}

// storeForm holds the form against its policy and stores the file.
func (c *call) storeForm(form *postForm, policy *postpolicy.Policy) error {
	limits := &limited{src: form.file, most: math.MaxInt64}
	if policy != nil {
		err := policy.Check(form.fields, c.bucketName, c.server.now())
		if denied, ok := errors.AsType[*postpolicy.DeniedError](err); ok {
			return failf(AccessDenied, "%s", denied.Message)
		}
		limits.least, limits.most = policy.SizeMin, policy.SizeMax
	}
	meta, lock, err := c.newVersion()
	if err != nil {
		return err
	}
	encryption, err := c.newEncryption()
	if err != nil {
		return err
	}
	digests := &upload{}
	if err := digests.readChecksumHeaders(c); err != nil {
		return err
	}
	v, err := c.store.PutObject(c.ctx, c.bucket, store.PutOptions{
		Key: c.object, Meta: meta, Lock: lock, Body: limits, Size: -1, Sums: digests.sums(),
		Verify:     func(h *checksum.Hasher) (checksum.Value, error) { return digests.verify(h) },
		Encryption: encryption,
	})
	if err != nil {
		return err
	}
	c.setEnvelope(v.Meta.Envelope, encryption.Customer)
	return c.answerForm(form.fields, &v)
}

// limited is a file whose size the policy bounds.
type limited struct {
	src         io.Reader
	read        int64
	least, most int64
}

// Read implements io.Reader.
func (l *limited) Read(p []byte) (int, error) {
	n, err := l.src.Read(p)
	l.read += int64(n)
	switch {
	case l.read > l.most:
		return n, fail(EntityTooLarge).with("ProposedSize", fmt.Sprint(l.read)).with("MaxSizeAllowed", fmt.Sprint(l.most))
	case errors.Is(err, io.ErrUnexpectedEOF):
		return n, fail(MalformedPOSTRequest).because(err)
	case errors.Is(err, io.EOF) && l.read < l.least:
		return n, fail(EntityTooSmall).with("ProposedSize", fmt.Sprint(l.read)).with("MinSizeAllowed", fmt.Sprint(l.least))
	}
	return n, err
}

// answerForm answers as the form wants it: with a redirection of the browser, or with a status.
func (c *call) answerForm(fields map[string]string, v *object.Version) error {
	c.setETag(v.ETag)
	c.setNewVersion(v)
	c.setChecksum(v.Checksum)
	location := (&url.URL{Scheme: c.scheme(), Host: c.r.Host, Path: c.resource()}).String()
	target := fields["success_action_redirect"]
	if target == "" {
		target = fields["redirect"]
	}
	if u, err := url.Parse(target); target != "" && err == nil && (u.Scheme == "http" || u.Scheme == "https") {
		told := "bucket=" + url.QueryEscape(c.bucketName) + "&key=" + url.QueryEscape(c.object) + "&etag=" +
			url.QueryEscape(`"`+v.ETag+`"`)
		u.RawQuery = strings.TrimPrefix(u.RawQuery+"&"+told, "&") // in the order of S3, behind what the form says
		c.set("Location", u.String())
		return c.empty(http.StatusSeeOther)
	}
	c.set("Location", location)
	switch fields["success_action_status"] {
	case "200":
		return c.empty(http.StatusOK)
	case "201":
		d := bareDocument()
		defer d.free()
		d.open("PostResponse")
		d.text("Location", location)
		d.text("Bucket", c.bucketName)
		d.text("Key", c.object)
		d.etag(v.ETag)
		d.close("PostResponse")
		c.set("Content-Type", "application/xml")
		c.w.WriteHeader(http.StatusCreated)
		_, _ = c.w.Write(d.b) // a client that is gone needs no error
		return nil
	default:
		return c.empty(http.StatusNoContent)
	}
}

// scheme is that of the request's URL.
func (c *call) scheme() string {
	if c.r.TLS != nil {
		return "https"
	}
	return "http"
}
