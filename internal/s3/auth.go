package s3

import (
	"context"
	"net/http"
	"slices"
	"strings"
)

// authenticate finds out who sent the request. From here on its path and its query are those that were signed.
func (c *call) authenticate(ctx context.Context) error {
	r := c.r
	if r.Method == http.MethodOptions {
		r = withoutCredentials(r)
	}
	who, auth, err := c.server.signatures.SignIn(ctx, c.store, r)
	if err != nil {
		return err
	}
	c.who, c.auth, c.query = who, auth, auth.Query
	if auth.Presigned {
		c.takeHeadersFromQuery()
	}
	return nil
}

// withoutCredentials is a browser's question about a request: it may have the query of a presigned URL, which is signed
// for the request and not for the question.
func withoutCredentials(r *http.Request) *http.Request {
	bare := r.Clone(r.Context())
	bare.RequestURI, bare.URL.RawQuery = bare.URL.EscapedPath(), ""
	bare.Header.Del("Authorization")
	return bare
}

// takeHeadersFromQuery honours x-amz-* headers that a presigned URL carries in its query, as AWS does: x-amz-acl,
// x-amz-meta-… and others. They are signed there. A header of the same name that was sent too must be signed and
// counts. A checksum counts as a header alone: the AWS SDK for JavaScript v3 puts that of an empty body into the query,
// since it signs before there is one.
func (c *call) takeHeadersFromQuery() {
	for name, values := range c.query {
		header := http.CanonicalHeaderKey(name)
		content := c.auth.Version2 && (header == "Content-Type" || header == "Content-Md5") // which that version signs
		if !strings.HasPrefix(header, "X-Amz-") && !content || signatureParams[header] || c.r.Header[header] != nil {
			continue
		}
		lower := strings.ToLower(name)
		if (isChecksum(lower) || lower == "x-amz-sdk-checksum-algorithm") && !slices.Contains(c.auth.SignedHeaders, lower) {
			continue
		}
		c.r.Header[header] = values
	}
}

// signatureParams are the query parameters of a presigned URL that belong to the signature.
var signatureParams = map[string]bool{
	"X-Amz-Algorithm": true, "X-Amz-Credential": true, "X-Amz-Date": true, "X-Amz-Expires": true,
	"X-Amz-Signedheaders": true,
	"X-Amz-Signature":     true, "X-Amz-Security-Token": true, "X-Amz-Content-Sha256": true,
}
