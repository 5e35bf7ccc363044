package shell

import (
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"net/http"
	"regexp"
)

// Browsers say which site a form comes from, and http.CrossOriginProtection refuses those of others. It lets a form
// pass that says nothing, as from an old browser or through a proxy that drops headers. Such a one needs a token that
// only our pages know.

// TokenField names the hidden field that has the token.
const TokenField = "form-token"

// formToken follows from the secret of the session, so all nodes know it, and it ends with that.
func (c *Request) formToken() string {
	sum := sha256.Sum256([]byte("form token " + c.Session.Token()))
	return hex.EncodeToString(sum[:16])
}

// formTag finds the forms of a page. What people have typed is escaped, and never looks like one.
var formTag = regexp.MustCompile(`<form [^>]*method="post"[^>]*>`)

// withTokens puts the token into every form of a page, so that no template can forget it.
func (c *Request) withTokens(page []byte) []byte {
	if c.Session == nil {
		return page
	}
	return formTag.ReplaceAll(page, []byte(`$0<input type="hidden" name="`+TokenField+`" value="`+c.formToken()+`">`))
}

// forged tells whether a form that acts for somebody shows neither where it comes from nor the token.
func (c *Request) forged() bool {
	h := c.HTTP.Header
	if c.HTTP.Method != http.MethodPost || c.Route.Public || h.Get("Sec-Fetch-Site") != "" || h.Get("Origin") != "" {
		return false
	}
	return subtle.ConstantTimeCompare([]byte(c.Field(TokenField)), []byte(c.formToken())) != 1
}
