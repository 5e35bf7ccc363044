package static

import (
	"encoding/json"
	"errors"
	"net/http"
	"time"

	"grange/internal/cluster/index/object"
	"grange/internal/lib/admission"
	"grange/internal/lib/phrase"
	"grange/internal/netx/content"
	"grange/internal/netx/exchange"
	"grange/internal/netx/sigv4"
	"grange/internal/store"
	"grange/internal/store/access"
	"grange/internal/web/site"
)

// DeployPath is where a site takes its deploys from who has an access key that may write in its bucket: GET lists what
// there is, and POST takes the form of package site. Requests are signed as for S3.
const DeployPath = "/.well-known/grange/deploy"

// Files is a page of what a site has.
type Files struct {
	Files []File `json:"files"`
	Next  string `json:"next,omitempty"`
}

// File is a file of a site.
type File struct {
	Path string `json:"path"`
	Size int64  `json:"size"`
	ETag string `json:"etag"`
}

// Deployed is what became of a deploy.
type Deployed struct {
	Number  uint64 `json:"number"` // of the release
	Files   int64  `json:"files"`
	Changed int    `json:"changed"`
	Deleted int    `json:"deleted"`
}

// problem is why nothing was done.
type problem struct {
	Message string `json:"message"`
}

// may tells whether who asks may do something with a file; "" is the site as a whole.
type may func(a access.Action, path string) bool

// deploy lists the files of a site, or changes them.
func (c *call) deploy() (err error) {
	if err := c.share.Enter(); err != nil {
		return err
	}
	if c.place, err = c.server.o.Sites.Find(c.ctx, c.host); err != nil || c.place.Release > 0 {
		return errors.Join(site.ErrNoSite, err)
	}
	c.store = c.server.o.Store.Begin(c.ctx, store.RequestOptions{Bucket: c.place.Site})
	defer c.store.End()
	allowed, signed, err := c.signIn()
	if refused, ok := errors.AsType[*sigv4.Error](err); ok {
		return c.tell(http.StatusForbidden, problem{refused.Error()})
	}
	if errors.Is(err, sigv4.ErrUnknownKey) {
		return c.tell(http.StatusForbidden, problem{"there is no such access key, or it is not active"})
	}
	if err != nil {
		return err
	}
	if !allowed(access.ListBucket, "") {
		return c.tell(http.StatusForbidden, problem{"the access key may not read the site " + c.place.Site})
	}
	admission.Permit(c.r.Context())
	switch c.r.Method {
	case http.MethodGet:
		return c.list(signed.Query.Get("after"))
	case http.MethodPost:
		return c.take(allowed)
	default:
		return c.tell(http.StatusMethodNotAllowed, problem{"say GET or POST"})
	}
}

// signIn finds out who asks, and what that may do here.
func (c *call) signIn() (may, *sigv4.Result, error) {
	who, signed, err := c.server.keys.SignIn(c.ctx, c.store, c.r)
	if err != nil {
		return nil, nil, err
	}
	b, err := c.store.Bucket(c.ctx, c.place.Site)
	if err != nil {
		return nil, nil, err
	}
	now, rules := time.Now(), access.NewRules(&c.server.documents, b)
	from := &exchange.Origin{Request: c.r, Who: who, Signed: signed, Region: c.server.o.Region, Now: now}
	return func(a access.Action, path string) bool {
		q := access.Request{Who: who, Action: a, Bucket: b, Object: path, Now: now, Rules: rules, Context: from}
		return !signed.Anonymous && access.Decide(q).Allowed
	}, signed, nil
}

func (c *call) list(after string) error {
	b, err := c.store.Bucket(c.ctx, c.place.Site)
	if err != nil {
		return err
	}
	page, err := c.store.List(c.ctx, b, store.ListOptions{After: after, Max: object.ListMax})
	if err != nil {
		return err
	}
	l := Files{Files: []File{}, Next: page.Next}
	for i := range page.Entries {
		l.Files = append(l.Files, File{page.Entries[i].Key, page.Entries[i].Size, page.Entries[i].ETag})
	}
	return c.tell(http.StatusOK, l)
}

// take takes in a deploy. Each of its files must be allowed.
func (c *call) take(allowed may) error {
	in := content.NewIncoming(http.NewResponseController(c.w), c.server.o.Idle)
	c.r.Body = in.From(c.r.Body)
	form, err := c.r.MultipartReader()
	if err != nil {
		return c.tell(http.StatusBadRequest, problem{"send a form: its first part is the plan, the others are the files"})
	}
	plan, next, err := site.ReadForm(form)
	if err == nil {
		if path, ok := forbidden(plan, allowed); ok {
			return c.tell(http.StatusForbidden, problem{"the access key may not change " + path})
		}
		var made *site.Release
		if made, err = c.server.o.Sites.Deploy(c.ctx, c.place.Site, plan, next); err == nil {
			return c.tell(http.StatusOK, Deployed{made.Number, made.Files, made.Changed, made.Deleted})
		}
	}
	if refused, ok := phrase.AsRefusal(err); ok {
		return c.tell(http.StatusConflict, problem{refused.Error()})
	}
	if errors.Is(err, store.ErrQuota) {
		return c.tell(http.StatusConflict, problem{"the site would pass its quota"})
	}
	return err
}

// forbidden is a file of the plan that who asks may not change.
func forbidden(p *site.Plan, allowed may) (path string, ok bool) {
	for _, f := range p.Files {
		if !allowed(access.PutObject, f.Path) {
			return f.Path, true
		}
	}
	for _, f := range p.Deletes {
		if !allowed(access.DeleteObject, f.Path) {
			return f.Path, true
		}
	}
	return "", false
}

func (c *call) tell(status int, v any) error {
	c.w.Header().Set("Content-Type", "application/json")
	c.w.Header().Set("Cache-Control", "no-store")
	c.w.WriteHeader(status)
	_ = json.NewEncoder(content.Watched(c.w, c.server.o.Idle)).Encode(v) // a client that is gone needs no answer
	return nil
}
