package sigv4

import (
	"context"
	"crypto/hmac"
	"crypto/sha1" //nolint:gosec // what Signature Version 2 is made of
	"encoding/base64"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"
)

// The parameters of a query that is presigned by Signature Version 2.
const (
	paramV2Key       = "AWSAccessKeyId"
	paramV2Signature = "Signature"
	paramV2Expires   = "Expires" // seconds since 1970
)

// Version2 is what a Verifier has to know of its endpoint to verify Signature Version 2, by which "aws s3 presign" and
// boto3 still sign for some regions (S3 user guide, "Signing and authenticating REST requests (AWS Signature Version
// 2)").
//
// It covers less than Version 4: the host, headers without x-amz- and most of the query are not signed, and how long
// ago a URL was signed is not known.
type Version2 struct {
	// HostBucket returns the bucket that a request's host names, and the empty string if its path does.
	HostBucket func(host string) string
	// Signed reports whether a query parameter is signed. It has to hold for each that selects an operation or a version,
	// or changes headers of the answer: who has a URL must not make another request of it.
	Signed func(parameter string) bool
}

// verifyV2 is Verify for the forms of Signature Version 2.
func (v *Verifier) verifyV2(
	ctx context.Context, r *http.Request, t target, presigned bool, secret SecretFunc,
) (*Result, error) {
	if v.settings.Version2 == nil {
		return nil, unsupportedMechanism()
	}
	q := &requestV2{r: r, target: t, presigned: presigned, endpoint: v.settings.Version2}
	result := &Result{Version2: true, Presigned: presigned, Path: t.path, Query: t.values()}
	var signature string
	var refusal *Error
	if presigned {
		signature, refusal = v.queryV2(q, result)
	} else {
		signature, refusal = v.headerV2(q, result)
	}
	if refusal == nil {
		refusal = q.readHeaders()
	}
	if refusal == nil {
		refusal = q.checkQuery()
	}
	if refusal != nil {
		return nil, refusal
	}
	if sum := q.headers[contentSHA256Header]; sum != "" {
		if result.Payload, result.PayloadSHA256, refusal = parsePayload(sum); refusal != nil {
			return nil, refusal
		}
		if result.Payload.SignedChunks() {
			return nil, invalidArgument(contentSHA256Header, sum,
				"A request with a signature of version 2 cannot have signed chunks.")
		}
	}
	err := authenticateV2(ctx, secret, result.AccessKeyID, q.headers[tokenHeader], signature, q.stringToSign(false),
		q.stringToSign(true))
	if err != nil {
		return nil, err
	}
	return result, nil
}

// authenticateV2 proves the signature of a text. shown is that text as the client may see it.
func authenticateV2(
	ctx context.Context, of SecretFunc, accessKeyID, token, signature, text, shown string,
) error {
	if accessKeyID == "" || len(accessKeyID) > accessKeyIDMax || !printable(accessKeyID) {
		return unknownKey(accessKeyID[:min(len(accessKeyID), accessKeyIDMax)])
	}
	secret, err := lookUp(ctx, of, accessKeyID, token)
	if err != nil {
		return err
	}
	mac := hmac.New(sha1.New, []byte(secret))
	mac.Write([]byte(text))
	if !hmac.Equal([]byte(base64.StdEncoding.EncodeToString(mac.Sum(nil))), []byte(signature)) {
		return mismatch(accessKeyID, signature, shown, "")
	}
	return nil
}

// headerV2 reads "Authorization: AWS <access key>:<signature>" and the date.
func (v *Verifier) headerV2(q *requestV2, result *Result) (signature string, refusal *Error) {
	authorization, _, refusal := single(q.r.Header, "Authorization")
	if refusal != nil {
		return "", refusal
	}
	text := strings.TrimPrefix(authorization, mechanismV2)
	colon := strings.LastIndexByte(text, ':')
	if colon < 0 {
		return "", invalidArgument("Authorization", authorization,
			"AWS authorization header is invalid.  Expected AwsAccessKeyId:signature")
	}
	if result.Date, refusal = v.requestDate(q.r); refusal != nil {
		return "", refusal
	}
	if _, ok := q.r.Header["X-Amz-Date"]; !ok {
		q.date = q.r.Header.Get("Date")
	}
	result.AccessKeyID = text[:colon]
	return text[colon+1:], nil
}

// queryV2 reads the parameters of a presigned URL. Version 2 knows no longest time; that of version 4 holds for both,
// so that what leaks ends.
func (v *Verifier) queryV2(q *requestV2, result *Result) (signature string, refusal *Error) {
	values := map[string]string{}
	for _, p := range q.target.query {
		if p.name != paramV2Key && p.name != paramV2Signature && p.name != paramV2Expires {
			continue
		}
		if _, again := values[p.name]; again || p.value == "" {
			return "", invalidArgument(p.name, p.value, "The parameter must be given once.")
		}
		values[p.name] = p.value
	}
	if len(values) < 3 {
		return "",
			refuse(AccessDenied, "Query-string authentication requires the Signature, Expires and AWSAccessKeyId parameters")
	}
	q.date = values[paramV2Expires]
	seconds, err := strconv.ParseInt(q.date, 10, 64)
	if err != nil || seconds < 0 {
		return "", refuse(AccessDenied, "Invalid date (should be seconds since epoch): "+q.date)
	}
	result.Expires = time.Unix(seconds, 0).UTC()
	switch now := v.settings.Now(); {
	case now.After(result.Expires):
		return "", expired(result.Expires, now)
	case result.Expires.After(now.Add(expiresMax*time.Second + v.settings.MaxSkew)):
		return "", refuse(AccessDenied, "Expires must be less than a week from now")
	}
	result.AccessKeyID = values[paramV2Key]
	return strings.ReplaceAll(values[paramV2Signature], " ", "+"), nil // some clients do not escape the "+" of base64
}

// requestV2 is a request on its way to its string to sign.
type requestV2 struct {
	r         *http.Request
	target    target
	presigned bool
	endpoint  *Version2
	date      string            // the line of the date
	headers   map[string]string // those that are signed, by lower-case name, several values joined
}

func signedV2(header string) bool {
	return strings.HasPrefix(header, "x-amz-") || header == "content-md5" || header == "content-type"
}

// readHeaders collects the signed headers. A presigned URL gives those that it was signed with in its query, and there
// they count unless a header of the name was sent.
func (q *requestV2) readHeaders() *Error {
	q.headers = make(map[string]string)
	for name, values := range q.r.Header {
		if name = strings.ToLower(name); signedV2(name) {
			trimmed := make([]string, len(values))
			for i, v := range values {
				trimmed[i] = strings.TrimSpace(v)
			}
			q.headers[name] = strings.Join(trimmed, ",")
		}
	}
	if !q.presigned {
		return nil
	}
	given := make(map[string]bool)
	for _, p := range q.target.query {
		name := strings.ToLower(p.name)
		if !signedV2(name) {
			continue
		}
		if given[name] || strings.ContainsAny(p.value, "\r\n") { // which would be another line of the string to sign
			return invalidArgument(p.name, p.value, "The parameter must be given once, in one line.")
		}
		given[name] = true
		if _, sent := q.headers[name]; !sent {
			q.headers[name] = strings.TrimSpace(p.value)
		}
	}
	return nil
}

// stringToSign builds the text that is signed. With redact, values of secretHeaders are blanked; such a text is only
// for showing.
func (q *requestV2) stringToSign(redact bool) string {
	var b strings.Builder
	for _, line := range []string{q.r.Method, q.headers["content-md5"], q.headers["content-type"], q.date} {
		b.WriteString(line)
		b.WriteByte('\n')
	}
	for _, name := range slices.Sorted(maps.Keys(q.headers)) {
		if !strings.HasPrefix(name, "x-amz-") {
			continue
		}
		value := q.headers[name]
		if redact && slices.Contains(secretHeaders, name) {
			value = "***"
		}
		b.WriteString(name + ":" + value + "\n")
	}
	if bucket := q.endpoint.HostBucket(q.r.Host); bucket != "" {
		b.WriteString("/" + bucket)
	}
	b.WriteString(q.target.rawPath)
	for i, p := range q.signedQuery() {
		b.WriteByte("?&"[min(i, 1)])
		b.WriteString(p.name)
		if p.value != "" {
			b.WriteString("=" + p.value)
		}
	}
	return b.String()
}

// signedQuery is the part of the query that is signed, sorted by name.
func (q *requestV2) signedQuery() (signed []param) {
	for _, p := range q.target.query {
		if q.endpoint.Signed(p.name) {
			signed = append(signed, p)
		}
	}
	slices.SortStableFunc(signed, func(a, b param) int { return strings.Compare(a.name, b.name) })
	return signed
}

// checkQuery refuses a value that hides a parameter: the string to sign has values as they are, so that "a=1&b=2" and
// "a=1%26b%3D2" look the same in it, and who has a URL with the one could send the other.
func (q *requestV2) checkQuery() *Error {
	for _, p := range q.signedQuery() {
		for _, rest := range strings.Split(p.value, "&")[1:] {
			if name, _, _ := strings.Cut(rest, "="); q.endpoint.Signed(name) {
				return invalidArgument(p.name, p.value, "The parameter must not contain another one.")
			}
		}
	}
	return nil
}
