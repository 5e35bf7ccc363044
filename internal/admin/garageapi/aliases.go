package garageapi

import (
	"errors"
	"net/http"
	"slices"
	"strings"

	"grange/internal/cluster/catalog"
	"grange/internal/identity/audit"
)

// aliasRequest names a bucket and one alias, which is either global or local.
type aliasRequest struct {
	BucketID    string  `json:"bucketId"`
	GlobalAlias *string `json:"globalAlias"`
	LocalAlias  *string `json:"localAlias"`
	AccessKeyID string  `json:"accessKeyId"`
}

func aliasInBody(r *http.Request) (aliasRequest, error) { return decodeBody[aliasRequest](r) }

func globalAliasInQuery(r *http.Request) (aliasRequest, error) {
	q := r.URL.Query()
	return aliasRequest{BucketID: q.Get("id"), GlobalAlias: new(q.Get("alias"))}, nil
}

func localAliasInQuery(r *http.Request) (aliasRequest, error) {
	q := r.URL.Query()
	return aliasRequest{BucketID: q.Get("id"), LocalAlias: new(q.Get("alias")), AccessKeyID: q.Get("accessKeyId")}, nil
}

// changeAlias checks the bucket, the key and the name of a request, and then adds or removes the alias.
func (a *API) changeAlias(
	parse func(*http.Request) (aliasRequest, error), change func(*http.Request, *catalog.Bucket, catalog.Alias) error,
) handlerFunc {
	return func(r *http.Request) (any, error) {
		request, err := parse(r)
		if err != nil {
			return nil, err
		}
		b, err := a.readBucket(r.Context(), request.BucketID)
		if err != nil {
			return nil, err
		}
		var alias catalog.Alias
		switch {
		case request.GlobalAlias != nil:
			alias.Name = *request.GlobalAlias
		case request.LocalAlias != nil:
			if _, err := a.readKey(r.Context(), request.AccessKeyID); err != nil {
				return nil, err
			}
			alias = catalog.Alias{Name: *request.LocalAlias, Key: request.AccessKeyID}
		default:
			return nil, badRequest("Either globalAlias, or localAlias and accessKeyId must be provided")
		}
		if catalog.ValidBucketName(alias.Name) != nil { // this also protects the alias that holds an imported ID
			return nil, newError(http.StatusBadRequest, "InvalidBucketName", "Invalid bucket name: "+alias.Name)
		}
		if err := change(r, b, alias); err != nil {
			return nil, err
		}
		return a.describeBucket(r.Context(), b.ID)
	}
}

func (a *API) auditAlias(r *http.Request, b *catalog.Bucket, verb string, alias catalog.Alias) {
	detail := strings.TrimSpace("alias " + verb + ": " + alias.Name + " " + alias.Key)
	a.gate.Audit(r, audit.Entry{Action: audit.BucketConfigured, Name: b.Name, Detail: detail})
}

func (a *API) addAlias(r *http.Request, b *catalog.Bucket, alias catalog.Alias) error {
	err := a.Catalog.AddAlias(r.Context(), b.ID, alias)
	if errors.Is(err, catalog.ErrExists) {
		return badRequest("Alias %s already exists and points to a different bucket", alias.Name)
	}
	if err != nil {
		return err
	}
	a.auditAlias(r, b, "added", alias)
	if alias.Key != "" {
		return nil
	}
	return a.addDomains(r, b, alias.Name)
}

// removeAlias frees the domain first. If the request then fails, the bucket keeps the alias and gets the domain back.
// In the other order, a failure would leave a domain that no call of this API can remove.
func (a *API) removeAlias(r *http.Request, b *catalog.Bucket, alias catalog.Alias) error {
	var freed []string
	if alias.Key == "" && b.NameCount() > 1 && slices.Contains(b.GlobalNames(), alias.Name) {
		var err error
		if freed, err = a.removeDomains(r, b, alias.Name); err != nil {
			return err
		}
	}
	if err := a.Catalog.RemoveAlias(r.Context(), b.ID, alias); err != nil {
		return errors.Join(err, a.addDomains(r, b, freed...))
	}
	a.auditAlias(r, b, "removed", alias)
	return nil
}
