package store

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"

	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/object"
	"grange/internal/cluster/replica"
	"grange/internal/lib/barrier"
	"grange/internal/lib/id"
	"grange/internal/lib/seal"
	"grange/internal/store/kms"
)

var (
	// ErrKeyNeeded reports content that is encrypted with a client's key, which the request does not bring.
	ErrKeyNeeded = errors.New("store: content is encrypted with the client's key")
	// ErrWrongKey reports content that is encrypted with another client's key than the request brings.
	ErrWrongKey = errors.New("store: wrong key of the client's")
	// ErrKeyNotApplicable reports a client's key for content that is not encrypted with one.
	ErrKeyNotApplicable = errors.New("store: content is not encrypted with a client's key")
	// ErrNoClusterKey reports that content is to be encrypted with a key of the cluster, and this node was given none.
	ErrNoClusterKey = errors.New("store: this node has no key to encrypt with")
	// ErrUnknownKey reports content that is encrypted with a key of the cluster which this node does not have. Another
	// one may.
	ErrUnknownKey = errors.New("store: this node does not have the key that the content is encrypted with")
	// ErrNoKeyNamed reports a write that asks for a key by name, without a name, into a bucket that has no default.
	ErrNoKeyNamed = errors.New("store: no key is named, and the bucket has no default")
)

// EncryptionDocument is the name of the bucket's document (SetDocument) that says how new objects are encrypted. Where
// it is there, nothing is written into the bucket that is not encrypted. It may name a key: see kms.Default.
const EncryptionDocument = "encryption"

// Encryption is how a write asks for its content to be kept. One that asks for nothing leaves it to the bucket and the
// node: with the bucket's key, else with a key of the cluster if there is one.
type Encryption struct {
	Cluster  bool      // with a key of the cluster, else ErrNoClusterKey
	Customer *seal.Key // with the client's own key; nil: not
	Named    bool      // with the key of the name Key, or with the bucket's when that is empty, else ErrNoKeyNamed
	Key      string
	Account  id.Account // on whose behalf: it must be allowed to use a key by name, whoever chose that
}

// Encrypts tells whether this node has a key to encrypt with, and so encrypts whatever it writes.
func (s *Store) Encrypts() bool { return s.ring != nil }

// sealing is what the content of one object is encrypted with. Its zero value is that of content that is not.
type sealing struct {
	mode     seal.Mode
	data     seal.Key
	envelope seal.Envelope
}

// sealedPlace is what an envelope is bound to: the bucket and the key of the object.
func sealedPlace(b id.Bucket, key string) []byte {
	return append(binary.BigEndian.AppendUint64(nil, uint64(b)), key...)
}

// chosen is what new content is to be encrypted with.
type chosen struct {
	mode seal.Mode
	ring *seal.Ring // nil for the modes None and ByCustomer
	name string     // of the key, in the mode ByName
}

// choose tells how the content of a new object in the bucket is encrypted. The errors of package kms tell why it cannot
// be.
func (s *Store) choose(b *catalog.Bucket, e Encryption) (chosen, error) {
	document, always := b.Config[EncryptionDocument]
	if e.Customer == nil && !e.Cluster && e.Key == "" {
		e.Key = kms.Default(document)
	}
	switch {
	case e.Customer != nil:
		return chosen{mode: seal.ByCustomer}, nil
	case e.Key != "":
		ring, err := s.named(e.Key, e.Account)
		return chosen{seal.ByName, ring, e.Key}, err
	case e.Named:
		return chosen{}, ErrNoKeyNamed
	case s.ring != nil:
		return chosen{mode: seal.ByCluster, ring: s.ring}, nil
	case e.Cluster || always:
		return chosen{}, ErrNoClusterKey
	default:
		return chosen{}, nil
	}
}

// named is the key of that name, for the account. It is read from the catalog each time, and nobody keeps it: so a key
// that was taken away is gone everywhere.
func (s *Store) named(name string, by id.Account) (*seal.Ring, error) {
	k, err := kms.Find(s.catalog.View(), name)
	if errors.Is(err, catalog.ErrSealed) {
		return nil, fmt.Errorf("%w: %w", ErrUnknownKey, err)
	}
	if err != nil {
		return nil, err
	}
	if err := k.Usable(by); err != nil {
		return nil, err
	}
	return k.Ring(), nil
}

// CanUse tells why the account cannot encrypt with the key of that name; see package kms.
func (s *Store) CanUse(key string, by id.Account) error {
	_, err := s.named(key, by)
	return err
}

// stillUsable tells why the account cannot use the key by name any more which content under the envelope was sealed
// with, if it was one. What would be stored under a key that was destroyed meanwhile would be lost, and acknowledged.
func (s *Store) stillUsable(ctx context.Context, envelope seal.Envelope, by id.Account) error {
	if m, err := envelope.Mode(); err != nil || m != seal.ByName {
		return err
	}
	if _, err := s.catalog.Read(barrier.Unshared(ctx)); err != nil {
		return replica.Unavailable(ctx, err)
	}
	return s.CanUse(envelope.Name(), by)
}

// newSealing makes the key of a new object or upload.
func (s *Store) newSealing(b *catalog.Bucket, key string, e Encryption) (sealing, error) {
	c, err := s.choose(b, e)
	if err != nil || c.mode == seal.None {
		return sealing{}, err
	}
	out := sealing{mode: c.mode, data: seal.NewKey()}
	if place := sealedPlace(b.ID, key); c.mode == seal.ByCustomer {
		out.envelope = seal.Wrap(&out.data, e.Customer, place)
	} else {
		out.envelope = c.wrap(&out.data, place)
	}
	return out, nil
}

// wrap seals a data key with the ring.
func (c *chosen) wrap(data *seal.Key, place []byte) seal.Envelope {
	if c.mode == seal.ByName {
		return c.ring.WrapNamed(c.name, data, place)
	}
	return c.ring.Wrap(data, place)
}

// Opener is what a request has to open content with.
type Opener struct {
	Customer *seal.Key  // the key that the client brings; nil: none
	Account  id.Account // on whose behalf it asks: that decides about keys by name, of which the zero account may use none
}

// openSealing gets the key of a stored object or upload.
func (s *Store) openSealing(envelope seal.Envelope, b id.Bucket, key string, by Opener) (sealing, error) {
	mode, err := envelope.Mode()
	if err != nil {
		return sealing{}, fmt.Errorf("%w: %s: %w", ErrCorrupt, key, err)
	}
	if err := fits(mode, by.Customer); err != nil || mode == seal.None {
		return sealing{}, err
	}
	out := sealing{mode: mode, envelope: envelope}
	place := sealedPlace(b, key)
	switch {
	case mode == seal.ByCustomer:
		out.data, err = envelope.OpenKey(by.Customer, place)
	case mode == seal.ByName:
		var ring *seal.Ring
		if ring, err = s.named(envelope.Name(), by.Account); err == nil {
			out.data, err = ring.OpenKey(envelope, place)
		}
	case s.ring == nil:
		err = fmt.Errorf("%w: %s", ErrUnknownKey, envelope.KeyID())
	default:
		out.data, err = s.ring.OpenKey(envelope, place)
	}
	switch {
	case errors.Is(err, seal.ErrUnknownKey):
		err = fmt.Errorf("%w: %w", ErrUnknownKey, err)
	case errors.Is(err, seal.ErrWrongKey) && mode == seal.ByCustomer:
		err = ErrWrongKey
	case errors.Is(err, seal.ErrWrongKey):
		err = fmt.Errorf("%w: the envelope of %s was changed", ErrCorrupt, key)
	}
	return out, err
}

// fits tells whether a request for content of the mode brings a key if and only if it needs one.
func fits(m seal.Mode, customer *seal.Key) error {
	switch {
	case m == seal.ByCustomer && customer == nil:
		return ErrKeyNeeded
	case m != seal.ByCustomer && customer != nil:
		return ErrKeyNotApplicable
	default:
		return nil
	}
}

// Encryption tells how the content is encrypted.
func (o *Object) Encryption() (seal.Mode, error) {
	m, err := seal.Envelope(o.Meta.Envelope).Mode()
	if err != nil {
		return m, fmt.Errorf("%w: %s: %w", ErrCorrupt, o.Key, err)
	}
	return m, nil
}

// Unlock gives the object what the request has to open it with. Content that is encrypted with a client's key is not
// opened without, and a key that does not belong to the content is refused: ErrKeyNeeded, ErrWrongKey,
// ErrKeyNotApplicable. Whether a key by name may be used is asked when the content is opened, or by CanOpen.
func (o *Object) Unlock(by Opener) error {
	m, err := o.Encryption()
	if err != nil {
		return err
	}
	o.content.by, o.content.sealing = by, nil
	if err := fits(m, by.Customer); err != nil || m != seal.ByCustomer {
		return err
	}
	_, err = o.unlocked()
	return err
}

// CheckUploadKey tells whether the request has what opens the content of an upload, with the errors of [Object.Unlock]
// and of package kms.
func (s *Store) CheckUploadKey(u *object.Upload, by Opener) error {
	m, err := seal.Envelope(u.Meta.Envelope).Mode()
	if err != nil {
		return fmt.Errorf("%w: upload of %s: %w", ErrCorrupt, u.Key, err)
	}
	if m == seal.ByCluster {
		return fits(m, by.Customer)
	}
	_, err = s.openSealing(u.Meta.Envelope, u.Bucket, u.Key, by)
	return err
}

// CanOpen tells why the content cannot be opened, if it is encrypted with a key by name.
func (o *Object) CanOpen() error {
	if m, err := o.Encryption(); err != nil || m != seal.ByName {
		return err
	}
	_, err := o.unlocked()
	return err
}

// unlocked is the key of the content. What opens it came by way of Unlock.
func (o *Object) unlocked() (*sealing, error) {
	if o.content.sealing == nil {
		opened, err := o.content.store.openSealing(o.Meta.Envelope, o.Bucket, o.ContentKey(), o.content.by)
		if err != nil {
			return nil, err
		}
		o.content.sealing = &opened
	}
	return o.content.sealing, nil
}

// copyEnvelope is the envelope of a copy that names what its source has stored. named is false when the copy must be
// written anew, because it is encrypted in another way, or with a key of another name. Else it keeps its data key,
// under the newest version of the key that seals it.
func (s *Store) copyEnvelope(b *catalog.Bucket, o CopyOptions) (envelope seal.Envelope, named bool, err error) {
	to, err := s.choose(b, o.Encryption)
	if err != nil {
		return nil, false, err
	}
	from, err := o.Source.unlocked()
	switch {
	case err != nil:
		return nil, false, err
	case from.mode != to.mode || to.mode == seal.ByCustomer || to.mode == seal.ByName && from.envelope.Name() != to.name:
		return nil, false, nil
	case to.mode == seal.None:
		return nil, true, nil
	default:
		return to.wrap(&from.data, sealedPlace(b.ID, o.Key)), true, nil
	}
}

// wholePayload is the whole content as it is stored, without the detour over parts.
func (o *Object) wholePayload(ctx context.Context) (object.Payload, error) {
	if len(o.Meta.Envelope) == 0 {
		return o.flatPayload(ctx, 0, o.Size)
	}
	p, err := o.payload(ctx)
	if err != nil || p.Parts == nil {
		return p, err
	}
	var whole object.Payload
	for n, ref := range p.Parts {
		part, err := o.partPayload(ctx, n, ref)
		if err != nil {
			return object.Payload{}, err
		}
		whole.Inline = append(whole.Inline, part.Inline...)
		whole.Extents = append(whole.Extents, part.Extents...)
		whole.Runs = append(whole.Runs, part.Runs...)
	}
	return whole, nil
}
