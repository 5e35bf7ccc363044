package s3

import (
	"encoding/xml"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"grange/internal/cluster/index/object"
	"grange/internal/lib/checksum"
	"grange/internal/lib/id"
	"grange/internal/lib/seal"
	"grange/internal/store"
)

// completeRequest is the document of CompleteMultipartUpload.
type completeRequest struct {
	XMLName xml.Name        `xml:"CompleteMultipartUpload"`
	Parts   []completedPart `xml:"Part"`
}

type completedPart struct {
	PartNumber        int    `xml:"PartNumber"`
	ETag              string `xml:"ETag"`
	ChecksumCRC32     string `xml:"ChecksumCRC32"`
	ChecksumCRC32C    string `xml:"ChecksumCRC32C"`
	ChecksumCRC64NVME string `xml:"ChecksumCRC64NVME"`
	ChecksumSHA1      string `xml:"ChecksumSHA1"`
	ChecksumSHA256    string `xml:"ChecksumSHA256"`
	ChecksumSHA512    string `xml:"ChecksumSHA512"`
	ChecksumMD5       string `xml:"ChecksumMD5"`
	ChecksumXXHash64  string `xml:"ChecksumXXHASH64"`
	ChecksumXXHash3   string `xml:"ChecksumXXHASH3"`
	ChecksumXXHash128 string `xml:"ChecksumXXHASH128"`
}

// checksumText is what the client says of the part's checksum of one algorithm.
func (p *completedPart) checksumText(a checksum.Algorithm) string {
	switch a {
	case checksum.CRC32:
		return p.ChecksumCRC32
	case checksum.CRC32C:
		return p.ChecksumCRC32C
	case checksum.CRC64NVME:
		return p.ChecksumCRC64NVME
	case checksum.SHA1:
		return p.ChecksumSHA1
	case checksum.SHA256:
		return p.ChecksumSHA256
	case checksum.SHA512:
		return p.ChecksumSHA512
	case checksum.MD5:
		return p.ChecksumMD5
	case checksum.XXHash64:
		return p.ChecksumXXHash64
	case checksum.XXHash3:
		return p.ChecksumXXHash3
	case checksum.XXHash128:
		return p.ChecksumXXHash128
	default:
		return ""
	}
}

// hasChecksums reports whether any part is named with a checksum.
func (r *completeRequest) hasChecksums() bool {
	return slices.ContainsFunc(r.Parts, func(p completedPart) bool {
		return p != completedPart{PartNumber: p.PartNumber, ETag: p.ETag}
	})
}

func completeMultipartUpload(c *call) error {
	upload, err := c.uploadParam()
	if err != nil {
		return err
	}
	o := store.CompleteOptions{Key: c.object, Upload: upload, Account: c.who.Initiator().Account}
	if o.Condition, err = writeCondition(c.r.Header); err != nil {
		return err
	}
	var request completeRequest
	if err := c.readComplete(&request); err != nil {
		return err
	}
	last := request.Parts[len(request.Parts)-1].PartNumber
	o.Stored, err = c.store.Parts(c.ctx, c.bucket, c.object, upload, 0, last)
	if err != nil && !errors.Is(err, store.ErrNoUpload) { // the request that this one repeats may have completed it
		return err
	}
	sum, err := c.uploadChecksum(&o.Stored.Upload, request.hasChecksums())
	if err != nil {
		return err
	}
	if o.Parts, err = completeParts(request.Parts, sum.algorithm); err != nil {
		return err
	}
	if o.Checksum, err = objectChecksum(c.r.Header, sum.kind, len(o.Parts)); err != nil {
		return err
	}
	if o.Size, err = objectSize(c.r.Header); err != nil {
		return err
	}
	return c.keepAlive(func() (func() *document, error) {
		v, err := c.store.CompleteUpload(c.ctx, c.bucket, o)
		if err != nil {
			return nil, c.completeFailed(upload, o.Condition, err)
		}
		return func() *document {
			c.setNewVersion(&v)
			c.setEnvelope(v.Meta.Envelope, nil)
			c.setExpirationOf(&v, sum.tags)
			return c.completeDocument(&v, sum.unlocked)
		}, nil
	})
}

// readComplete reads the list of parts. The checksum headers of this request are about the object and not about the
// document, so that they are not held against it.
func (c *call) readComplete(request *completeRequest) error {
	kept := c.r.Header
	c.r.Header = kept.Clone()
	defer func() { c.r.Header = kept }()
	for _, a := range checksum.Algorithms() {
		c.r.Header.Del(a.Header())
	}
	_, err := c.requireXML(completeBodyMax, request)
	if errors.Is(err, &Error{Code: MissingRequestBody}) {
		return fail(MalformedXML) // here AWS has no word of its own for a body that is missing
	}
	if err == nil && (len(request.Parts) == 0 || len(request.Parts) > object.PartNumberMax) {
		return fail(MalformedXML)
	}
	return err
}

// uploadChecksum is the checksum that an upload's parts and object have.
type uploadChecksum struct {
	algorithm checksum.Algorithm
	kind      checksum.Type
	tags      []object.Tag // of the upload, hence of the object
	unlocked  bool         // the request brings the client's key that the content is under
}

// uploadChecksum is that of an upload, zero for one that is not in progress. An upload under a client's key (SSE-C)
// is refused with another key. It needs the key only where checksums of the content are involved: it was created with
// an algorithm, as AWS documents, or the request names those of its parts.
func (c *call) uploadChecksum(u *object.Upload, namesChecksums bool) (sum uploadChecksum, err error) {
	if u.ID == (id.Upload{}) {
		return uploadChecksum{}, nil
	}
	sum = uploadChecksum{u.Meta.ChecksumAlgorithm, u.Meta.ChecksumType, u.Meta.Tags, false}
	if sum.algorithm == checksum.None {
		sum.algorithm, sum.kind = checksum.CRC64NVME, checksum.FullObject
	}
	customer, err := c.customerKey(customerPrefix)
	if err != nil {
		return sum, err
	}
	sum.unlocked = customer != nil
	mode, _ := seal.Envelope(u.Meta.Envelope).Mode() // the store refuses an envelope that cannot be read
	needsKey := mode == seal.ByCustomer && (u.Meta.ChecksumAlgorithm != checksum.None || namesChecksums)
	if customer == nil && !needsKey {
		return sum, nil
	}
	return sum, partFailed(c.store.CheckUploadKey(u, c.opener(customer)))
}

// completeParts takes over the client's list. A checksum of another algorithm than the upload's was verified when the
// part came, and is not kept to be compared.
func completeParts(named []completedPart, algorithm checksum.Algorithm) ([]store.CompletePart, error) {
	parts := make([]store.CompletePart, len(named))
	for i := range named {
		p := &named[i]
		if p.PartNumber < 1 || p.PartNumber > object.PartNumberMax {
			return nil, invalidArgument("partNumber", itoa(p.PartNumber), "PartNumber must be >= 1 and <= 10000")
		}
		parts[i] = store.CompletePart{Number: p.PartNumber, ETag: strings.Trim(p.ETag, `" `)}
		if text := p.checksumText(algorithm); text != "" {
			v, err := checksum.ParseValue(algorithm, text)
			if err != nil {
				return nil, fail(InvalidPart).with("PartNumber", itoa(p.PartNumber)).because(err)
			}
			parts[i].Checksum = v
		}
	}
	return parts, nil
}

// objectChecksum is the checksum of the whole object that the client may send. A composite one may come with or without
// the number of its parts.
func objectChecksum(h http.Header, kind checksum.Type, parts int) (checksum.Value, error) {
	var sum checksum.Value
	for _, a := range checksum.Algorithms() {
		text := h.Get(a.Header())
		if text == "" {
			continue
		}
		if !sum.IsZero() {
			return sum,
				failf(InvalidRequest, "Expecting a single x-amz-checksum- header. Multiple checksum Types are not allowed.")
		}
		if kind == checksum.Composite && !strings.Contains(text, "-") {
			text += "-" + itoa(parts)
		}
		v, err := checksum.ParseValue(a, text)
		if err != nil {
			return v, failf(InvalidRequest, "Value for %s header is invalid.", a.Header()).because(err)
		}
		sum = v
	}
	return sum, nil
}

func objectSize(h http.Header) (int64, error) {
	text := h.Get("X-Amz-Mp-Object-Size")
	if text == "" {
		return -1, nil
	}
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil || n < 0 {
		return 0, failf(InvalidRequest, "Value for x-amz-mp-object-size header is invalid.")
	}
	return n, nil
}

func (c *call) completeFailed(upload id.Upload, condition object.Condition, err error) error {
	switch {
	case errors.Is(err, store.ErrNoUpload):
		return fail(NoSuchUpload).with("UploadId", upload.String()).because(err)
	case errors.Is(err, store.ErrSizeMismatch):
		return failf(InvalidRequest,
			"The provided 'x-amz-mp-object-size' header does not match what was computed.").because(err)
	default:
		return c.writeFailed(condition, err)
	}
}

func (c *call) completeDocument(v *object.Version, unlocked bool) *document {
	d := newDocument("CompleteMultipartUploadResult")
	d.text("Location", c.location())
	d.text("Bucket", c.bucketName)
	d.text("Key", c.object)
	d.etag(v.ETag)
	if m, err := seal.Envelope(v.Meta.Envelope).Mode(); err == nil && (m != seal.ByCustomer || unlocked) {
		d.checksumWithType(v.Checksum)
	}
	d.close("CompleteMultipartUploadResult")
	return d
}

// location is the address of the object, as the client reached us.
func (c *call) location() string {
	scheme := "http"
	if c.r.TLS != nil {
		scheme = "https"
	}
	path := "/" + c.bucketName + "/" + c.object
	if c.server.hostBucket(c.r.Host) != "" {
		path = "/" + c.object
	}
	return scheme + "://" + c.r.Host + (&url.URL{Path: path}).EscapedPath()
}
