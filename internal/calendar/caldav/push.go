package caldav

import (
	"context"
	"encoding/base64"
	"net/http"
	"strings"

	"grange/internal/calendar/push"
	"grange/internal/files/dav"
)

// pushProperty has those of draft-bitfire-webdav-push.
func (c *call) pushProperty(ctx context.Context, r *resource, name string) (*dav.Element, error) {
	switch name {
	case "P:topic":
		return text(push.Topic(r.collection.ID)), nil
	case "P:supported-triggers":
		return list(dav.E(push.Namespace, "content-update", dav.D("depth").WithText("1"))), nil
	case "P:transports":
		key, err := c.o.Push.PublicKey(ctx)
		vapid := dav.E(push.Namespace, "vapid-public-key").WithAttr("type", "p256ecdsa").WithText(key)
		return list(dav.E(push.Namespace, "web-push", vapid)), err
	}
	return nil, nil
}

func (c *call) subscribe(ctx context.Context, r *resource) error {
	const ns = push.Namespace
	root, err := c.ReadXML()
	switch trigger := root.Child(ns, "trigger"); {
	case err != nil:
		return err
	case !root.Is(ns, "push-register"):
		return dav.Refuse(http.StatusUnsupportedMediaType, "A file to import, or push-register, is expected.")
	case trigger != nil && trigger.Child(ns, "content-update") == nil:
		return forbid(dav.E(ns, "no-supported-trigger"), "Only changes of the content are told.")
	}
	given := root.Child(ns, "subscription").Child(ns, "web-push-subscription")
	bytesOf := func(name string) []byte {
		b, _ := base64.RawURLEncoding.DecodeString(strings.TrimRight(given.Child(ns, name).Value(), "="))
		return b // Subscribe checks it
	}
	s := &push.Subscription{
		URL: given.Child(ns, "push-resource").Value(), PublicKey: bytesOf("subscription-public-key"),
		Secret: bytesOf("auth-secret"),
	}
	s.Expires, _ = http.ParseTime(root.Child(ns, "expires").Value()) // else as late as can be
	if err := c.o.Push.Subscribe(ctx, c.Login, r.collection, s); err != nil {
		return err
	}
	c.W.Header().Set("Location", c.o.URL()+pushPath+r.collection.ID+"/"+s.ID())
	c.W.Header().Set("Expires", s.Expires.UTC().Format(http.TimeFormat))
	return c.done(false, nil)
}

func (c *call) unsubscribe(ctx context.Context, path string) error {
	collection, id, _ := strings.Cut(path, "/")
	if len(collection) > 64 {
		return dav.ErrNotFound
	}
	return c.done(false, c.o.Push.Unsubscribe(ctx, c.Person.ID, collection, id))
}
