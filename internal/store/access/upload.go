package access

import "grange/internal/lib/id"

// Initiator is who began a multipart upload. The zero value is nobody.
type Initiator struct {
	Account   id.Account
	Principal string // within the account: the id of a user, else of the credential
}

// Initiator is what the principal is to an upload that it begins.
func (p *Principal) Initiator() Initiator {
	switch {
	case p.IsAnonymous():
		return Initiator{}
	case p.User != nil:
		return Initiator{p.Account, p.User.ID}
	default:
		return Initiator{p.Account, p.Credential.ID}
	}
}

// OfInitiator tells whether an action is one that the initiator of an upload may do without having been given it (S3:
// "Multipart upload API and permissions").
func OfInitiator(a Action) bool { return a == AbortMultipartUpload || a == ListMultipartUploadParts }

// began tells whether who asks began the upload that it is about: itself, or somebody of the account whose whole key
// asks.
func (r *Request) began() bool {
	if r.Upload == nil || r.Who.IsAnonymous() || !OfInitiator(r.Action) || r.Upload.Account != r.Who.Account {
		return false
	}
	return r.Who.whole() || *r.Upload == r.Who.Initiator()
}
