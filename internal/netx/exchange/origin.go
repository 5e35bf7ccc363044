package exchange

import (
	"crypto/tls"
	"math"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"grange/internal/netx/sigv4"
	"grange/internal/store/access"
	"grange/internal/store/accesslog"
)

// Origin is how a request came and who sent it. It tells policies the condition keys that hold for any request
// (policy.Context), and begins the lines of access logs.
type Origin struct {
	Request *http.Request
	Who     *access.Principal
	Signed  *sigv4.Result
	ByForm  bool // the signature came in a form
	Region  string
	Now     time.Time
}

// Address is that of the client.
func Address(r *http.Request) string {
	host, _, err := net.SplitHostPort(r.RemoteAddr)
	if err != nil {
		return r.RemoteAddr
	}
	return host
}

// tlsVersions are the names that policies use.
var tlsVersions = map[uint16]string{0x0301: "1.0", 0x0302: "1.1", 0x0303: "1.2", 0x0304: "1.3"}

// Values implements policy.Context.
func (o *Origin) Values(key string) []string {
	switch key {
	case "aws:sourceip":
		return []string{Address(o.Request)}
	case "aws:securetransport":
		return []string{strconv.FormatBool(o.Request.TLS != nil)}
	case "aws:referer":
		return o.header("Referer")
	case "aws:useragent":
		return o.header("User-Agent")
	case "aws:requestedregion":
		return []string{o.Region}
	case "s3:tlsversion":
		if o.Request.TLS == nil {
			return nil
		}
		return []string{tlsVersions[o.Request.TLS.Version]}
	default:
		return o.signature(key)
	}
}

func (o *Origin) header(name string) []string {
	values := o.Request.Header[name]
	if len(values) == 0 {
		return nil
	}
	return []string{strings.Join(values, ",")}
}

// signature are the keys about how the request is signed.
func (o *Origin) signature(key string) []string {
	switch {
	case o.Signed.Anonymous:
		return nil
	case key == "s3:signatureversion" && o.Signed.Version2:
		return []string{"AWS"}
	case key == "s3:signatureversion":
		return []string{"AWS4-HMAC-SHA256"}
	case key == "s3:signatureage" && o.Signed.Date.IsZero(): // nobody knows: no condition may take it for a new one
		return []string{strconv.Itoa(math.MaxInt32)}
	case key == "s3:signatureage":
		return []string{strconv.FormatInt(o.Now.Sub(o.Signed.Date).Milliseconds(), 10)}
	case key == "s3:authtype" && o.ByForm:
		return []string{"POST"}
	case key == "s3:authtype" && o.Signed.Presigned:
		return []string{"REST-QUERY-STRING"}
	case key == "s3:authtype":
		return []string{"REST-HEADER"}
	default:
		return nil
	}
}

// Record begins the line of an access log: the operation, what it was about and how it ended are the frontend's to say.
func (o *Origin) Record() accesslog.Record {
	r := accesslog.Record{
		Address: Address(o.Request), Method: o.Request.Method, URI: withoutSecrets(o.Request.RequestURI),
		Protocol: o.Request.Proto, Referer: withoutSecrets(o.Request.Referer()), UserAgent: o.Request.UserAgent(),
		Host: o.Request.Host,
	}
	if !o.Who.IsAnonymous() {
		r.Requester, r.Signature, r.Auth = o.Who.Account.String(), "SigV4", "AuthHeader"
		if o.Signed.Version2 {
			r.Signature = "SigV2"
		}
		if o.Who.User != nil {
			r.Requester = o.Who.ARN()
		}
		if o.Signed.Presigned {
			r.Auth = "QueryString"
		}
		if o.ByForm {
			r.Auth = "POST"
		}
	}
	if t := o.Request.TLS; t != nil {
		r.Cipher, r.TLS = tls.CipherSuiteName(t.CipherSuite), "TLSv"+tlsVersions[t.Version]
	}
	return r
}

// secretParams are the query parameters of a presigned URL that let who reads it use it, or read what it was about:
// boto3 puts a client's encryption key into URLs of Signature Version 2.
var secretParams = []string{
	"X-Amz-Signature", "X-Amz-Security-Token", "Signature", "x-amz-server-side-encryption-customer-key",
	"x-amz-copy-source-server-side-encryption-customer-key",
}

// withoutSecrets is a URL as logs may show it: a presigned one works for a week, and who reads the log of a bucket need
// not have its rights.
func withoutSecrets(uri string) string {
	path, query, ok := strings.Cut(uri, "?")
	if !ok {
		return uri
	}
	pairs := strings.Split(query, "&")
	for i, pair := range pairs {
		raw, _, _ := strings.Cut(pair, "=")
		name, err := url.QueryUnescape(raw)
		if err != nil || slices.ContainsFunc(secretParams, func(p string) bool { return strings.EqualFold(p, name) }) {
			pairs[i] = raw + "=REDACTED"
		}
	}
	return path + "?" + strings.Join(pairs, "&")
}
