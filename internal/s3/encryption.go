package s3

import (
	"crypto/md5" //nolint:gosec // S3 clients send it to show that their key arrived as it was
	"crypto/subtle"
	"encoding/base64"
	"errors"
	"net"
	"net/http"
	"slices"
	"strings"

	"grange/internal/lib/seal"
	"grange/internal/store"
	"grange/internal/store/kms"
)

const (
	encryptionHeader = "x-amz-server-side-encryption"
	// customerPrefix and sourceCustomerPrefix begin the headers that bring a client's key: for the object, and for the
	// source of a copy.
	customerPrefix       = "x-amz-server-side-encryption-customer-"
	sourceCustomerPrefix = "x-amz-copy-source-server-side-encryption-customer-"
	// aes256 is the only algorithm.
	aes256 = "AES256"
	// awsKMS asks for a key by name, and keyIDHeader names it.
	awsKMS      = "aws:kms"
	keyIDHeader = encryptionHeader + "-aws-kms-key-id"
	// contextHeader and bucketKeyHeader are further wishes about such a key.
	contextHeader   = encryptionHeader + "-context"
	bucketKeyHeader = encryptionHeader + "-bucket-key-enabled"
)

// The texts of AWS.
const (
	messageInsecure = "Requests specifying Server Side Encryption with Customer provided keys must be made over a " +
		"secure connection."
	messageNoAlgorithm = "Requests specifying Server Side Encryption with Customer provided keys must provide a valid " +
		"encryption algorithm."
	messageNoKey = "Requests specifying Server Side Encryption with Customer provided keys must provide an " +
		"appropriate secret key."
	messageNoKeyMD5 = "Requests specifying Server Side Encryption with Customer provided keys must provide the " +
		"client calculated MD5 of the secret key."
	messageBadKey     = "The secret key was invalid for the specified algorithm."
	messageKeyMD5     = "The calculated MD5 hash of the key did not match the hash that was provided."
	messageTwoMethods = "Server Side Encryption with Customer provided key is incompatible with the encryption method " +
		"specified"
	messageMethod    = "The encryption method specified is not supported"
	messageTwoLayers = "Dual-layer server side encryption (aws:kms:dsse) is not available: use aws:kms."
	messageNoContext = "An encryption context is not available: nothing here would look at it."
	messageKMSOnly   = "Server Side Encryption with AWS KMS managed key requires HTTP header " +
		"x-amz-server-side-encryption : aws:kms"
	messageNotHere   = "x-amz-server-side-encryption header is not supported for this operation."
	messageUploadKey = "The multipart upload initiate requested encryption. Subsequent part requests must include " +
		"the appropriate encryption parameters."
	messageUploadOther  = "The provided encryption parameters did not match the ones used originally."
	messageUploadNotSet = "The encryption parameters are not applicable to this multipart upload."
)

// newEncryption reads how the content of a write is to be encrypted (S3: "Protecting data with server-side
// encryption").
func (c *call) newEncryption() (e store.Encryption, err error) {
	h := c.r.Header
	if e.Customer, err = c.customerKey(customerPrefix); err != nil {
		return e, err
	}
	e.Account = c.who.Initiator().Account
	method := h.Get(encryptionHeader)
	named := h.Get(keyIDHeader) != "" || h.Get(contextHeader) != ""
	switch {
	case strings.HasPrefix(method, "aws:") && e.Customer != nil:
		return e, invalidArgument(encryptionHeader, method, messageTwoMethods)
	case method == awsKMS && h.Get(contextHeader) != "":
		return e, failf(NotImplemented, "%s", messageNoContext).with("Header", contextHeader)
	case method == awsKMS:
		e.Named, e.Key = true, kms.ParseID(h.Get(keyIDHeader))
		return e, nil
	case method == awsKMS+":dsse":
		return e, failf(NotImplemented, "%s", messageTwoLayers).with("Header", encryptionHeader)
	case method != "" && method != aes256:
		return e, invalidArgument(encryptionHeader, method, messageMethod)
	case method != "" && e.Customer != nil:
		return e, invalidArgument(encryptionHeader, method, messageTwoMethods)
	case named:
		return e, failf(InvalidArgument, "%s", messageKMSOnly).with("ArgumentName", encryptionHeader)
	}
	e.Cluster = method == aes256
	return e, nil
}

// customerKey reads the client's own key from the headers that begin with prefix; nil if there is none. Errors do not
// tell it again.
func (c *call) customerKey(prefix string) (*seal.Key, error) {
	algorithm, given := c.headerOf(prefix + "algorithm")
	text, hasKey := c.headerOf(prefix + "key")
	sum, hasSum := c.headerOf(prefix + "key-md5")
	invalid := func(name, message string) error {
		return failf(InvalidArgument, "%s", message).with("ArgumentName", prefix+name)
	}
	switch {
	case !given && !hasKey && !hasSum:
		return nil, nil //nolint:nilnil // no key is a valid state
	case !secure(c.r):
		return nil, failf(InvalidRequest, "%s", messageInsecure)
	case algorithm == "":
		return nil, invalid("algorithm", messageNoAlgorithm)
	case algorithm != aes256:
		return nil, fail(InvalidEncryptionAlgorithm).with("ArgumentName", prefix+"algorithm").with("ArgumentValue", algorithm)
	case text == "":
		return nil, invalid("key", messageNoKey)
	case sum == "":
		return nil, invalid("key-MD5", messageNoKeyMD5)
	}
	raw, err := base64.StdEncoding.DecodeString(text)
	if err != nil || len(raw) != seal.KeySize {
		return nil, invalid("key", messageBadKey)
	}
	key := seal.Key(raw)
	if subtle.ConstantTimeCompare([]byte(sum), []byte(keyMD5(&key))) != 1 {
		return nil, invalid("key-MD5", messageKeyMD5)
	}
	return &key, nil
}

func (c *call) headerOf(name string) (value string, there bool) {
	values := c.r.Header.Values(name)
	return strings.Join(values, ","), len(values) > 0
}

// keyMD5 is how a client's key is shown.
func keyMD5(k *seal.Key) string {
	sum := md5.Sum(k[:]) //nolint:gosec // see the import
	return base64.StdEncoding.EncodeToString(sum[:])
}

// secure tells whether a key may come this way: encrypted, or without leaving this machine, as from a proxy here that
// takes off the TLS.
func secure(r *http.Request) bool {
	if r.TLS != nil {
		return true
	}
	local, ok := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr)
	return ok && local.IP.IsLoopback()
}

// unlock gives the object the key that the request brings for it, and returns that.
func (c *call) unlock(o *store.Object) (*seal.Key, error) {
	if method := c.r.Header.Get(encryptionHeader); method != "" {
		return nil, invalidArgument(encryptionHeader, method, messageNotHere)
	}
	customer, err := c.customerKey(customerPrefix)
	if err != nil {
		return nil, err
	}
	if err := o.Unlock(c.opener(customer)); err != nil {
		return nil, err
	}
	if c.r.Method == http.MethodHead && !c.asksChecksum() {
		return customer, nil // what HeadObject tells otherwise is not encrypted
	}
	return customer, o.CanOpen()
}

// opener is what the request has to open content with; customer is the client's key that it brings, nil for none.
func (c *call) opener(customer *seal.Key) store.Opener {
	return store.Opener{Customer: customer, Account: c.who.Initiator().Account}
}

// partKey reads the client's key for a part of an upload. How a part is encrypted otherwise was said when the upload
// was created.
func (c *call) partKey() (*seal.Key, error) {
	if method := c.r.Header.Get(encryptionHeader); method != "" {
		return nil, invalidArgument(encryptionHeader, method, messageNotHere)
	}
	return c.customerKey(customerPrefix)
}

// partFailed says of a key that it does not fit the upload.
func partFailed(err error) error {
	for _, m := range []struct {
		err     error
		message string
	}{
		{store.ErrKeyNeeded, messageUploadKey},
		{store.ErrWrongKey, messageUploadOther},
		{store.ErrKeyNotApplicable, messageUploadNotSet},
	} {
		if errors.Is(err, m.err) {
			return failf(InvalidRequest, "%s", m.message).because(err)
		}
	}
	return err
}

// setEnvelope shows how content is encrypted; customer is the client's key that the request brought, nil for none.
func (c *call) setEnvelope(envelope seal.Envelope, customer *seal.Key) {
	m, err := envelope.Mode()
	switch {
	case err != nil: // what cannot be read was refused when it was opened
	case m == seal.ByCluster:
		c.set(encryptionHeader, aes256)
	case m == seal.ByName:
		c.set(encryptionHeader, awsKMS)
		c.set(keyIDHeader, kms.ARN(envelope.Name()))
	case m == seal.ByCustomer && customer != nil:
		c.set(customerPrefix+"algorithm", aes256)
		c.set(customerPrefix+"key-MD5", keyMD5(customer))
	}
}

// changesEncryption tells whether a copy asks for encryption, which makes it more than a copy onto itself.
func changesEncryption(h http.Header) bool {
	return slices.ContainsFunc([]string{encryptionHeader, customerPrefix + "algorithm"},
		func(name string) bool { return h.Get(name) != "" })
}
