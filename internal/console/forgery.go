package console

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

const tokenField = "form-token"

// formToken follows from the secret of the session, so all nodes know it, and it ends with that.
func (c *call) formToken() string {
	sum := sha256.Sum256([]byte("form token " + c.session.Token()))
	return hex.EncodeToString(sum[:16])
}

// formTag finds the forms of a page. What people have typed is escaped, and never looks like one.
var formTag = regexp.MustCompile(`<form [^>]*method="post"[^>]*>`)

// withTokens puts the token into every form of a page, so that no template can forget it.
func (c *call) withTokens(page []byte) []byte {
	if c.session == nil {
		return page
	}
	return formTag.ReplaceAll(page, []byte(`$0<input type="hidden" name="`+tokenField+`" value="`+c.formToken()+`">`))
}

// forged tells whether a form that acts for somebody shows neither where it comes from nor the token.
func (c *call) forged() bool {
	h := c.r.Header
	if c.r.Method != http.MethodPost || c.route.public || h.Get("Sec-Fetch-Site") != "" || h.Get("Origin") != "" {
		return false
	}
	return subtle.ConstantTimeCompare([]byte(c.field(tokenField)), []byte(c.formToken())) != 1
}
