package adminserver

import (
	"bufio"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"unicode/utf8"

	"golang.org/x/net/http/httpguts"

	"grange/internal/admin"
	"grange/internal/cluster/catalog"
	"grange/internal/cluster/index/engine"
	objects "grange/internal/cluster/index/object"
	"grange/internal/lib/checksum"
	"grange/internal/store"
	"grange/internal/store/kms"
)

const (
	objectPageSize = 1000
	// maxObjectInfo bounds the line of JSON before an object's content, in bytes: 10,000 parts and all metadata fit.
	maxObjectInfo = 512 << 10
	// maxImportedMetadata bounds an object's headers, metadata and tags, in bytes. S3 allows 2 KB, but Garage has no
	// limit.
	maxImportedMetadata = 32 << 10
	maxETagLength       = 128
)

var retentionModes = map[string]engine.LockMode{
	"": engine.NoRetention, "GOVERNANCE": engine.Governance, "COMPLIANCE": engine.Compliance,
}

var errWrittenByClient = &admin.Error{Code: admin.InUse, Message: "a client has written the object in this cluster"}

// transferError gives the failures that concern one object or item a code and a cause.
func transferError(err error) error {
	for _, row := range []struct {
		sentinel error
		code     admin.Code
		message  string
	}{
		{store.ErrNoObject, admin.NotFound, "there is no such object"},
		{store.ErrPrecondition, admin.InUse, errWrittenByClient.Message},
		{store.ErrSizeMismatch, admin.Invalid, "the content does not have the stated size"},
		{store.ErrTooLarge, admin.Invalid, "it is larger than Grange allows"},
		{store.ErrConflicts, admin.Invalid, "it has more concurrent values than Grange allows"},
		{store.ErrNoObjectLock, admin.Invalid, "it has a retention or a legal hold, and the bucket has no Object Lock"},
		{store.ErrKeyNeeded, admin.Invalid, "it is encrypted with a client's key (SSE-C)"},
		{store.ErrCorrupt, admin.Invalid, "no intact copy of its content was found"},
	} {
		if errors.Is(err, row.sentinel) {
			return &admin.Error{Code: row.code, Message: row.message}
		}
	}
	for _, sentinel := range []error{kms.ErrNotFound, kms.ErrDisabled, kms.ErrDestroyed, kms.ErrNotAllowed} {
		if errors.Is(err, sentinel) {
			return invalid("its KMS key cannot be used: %v", sentinel)
		}
	}
	return err
}

func (s *Server) listBucketObjects(r *http.Request) (admin.ObjectPage, error) {
	b, err := s.clientBucket(r)
	if err != nil {
		return admin.ObjectPage{}, err
	}
	listed, err := s.o.Contents.List(r.Context(), b,
		store.ListOptions{After: r.URL.Query().Get("after"), Max: objectPageSize})
	page := admin.ObjectPage{Objects: make([]admin.ObjectEntry, len(listed.Entries)), More: listed.Truncated}
	for i := range listed.Entries {
		e := &listed.Entries[i]
		page.Objects[i] = admin.ObjectEntry{
			Key: e.Key, Size: e.Size, ETag: e.ETag, Modified: e.Modified, Imported: !e.ImportedAt.IsZero(),
		}
	}
	return page, err
}

// exportObject sends an object's line of JSON and its content. Content that cannot be read to its end is cut short of
// Content-Length, which the client notices.
func (s *Server) exportObject(w http.ResponseWriter, r *http.Request) {
	b, err := s.clientBucket(r)
	if err != nil {
		s.fail(w, r, err)
		return
	}
	o, err := s.o.Contents.Head(r.Context(), b, r.URL.Query().Get("key"), nil)
	defer o.Close() //nolint:staticcheck // a delete marker comes with an error, and nil may be closed
	if err == nil {
		err = sendObject(w, r, b, o)
	}
	if err != nil {
		s.fail(w, r, transferError(err))
	}
}

// sendObject returns an error only before it has sent anything.
func sendObject(w http.ResponseWriter, r *http.Request, b *catalog.Bucket, o *store.Object) error {
	if err := o.Unlock(store.Opener{Account: b.Account}); err != nil {
		return err
	}
	parts, err := o.Parts(r.Context())
	if err != nil {
		return err
	}
	content, err := o.Open(r.Context(), 0, o.Size)
	if err != nil {
		return err
	}
	defer func() { _ = content.Close() }() // it only gives memory back
	info := toObjectInfo(&o.Version, parts)
	info.ACL = toObjectACL(b, &o.Meta)
	length := o.Size
	if r.URL.Query().Get("digest") == "true" {
		digest := sha256.New()
		if _, err := io.Copy(digest, content); err != nil {
			return err
		}
		info.SHA256 = hex.EncodeToString(digest.Sum(nil))
		length = 0
	}
	line, err := json.Marshal(info)
	if err != nil {
		return fmt.Errorf("encode object %s: %w", o.Key, err)
	}
	w.Header().Set("Content-Type", "application/octet-stream")
	w.Header().Set("Content-Length", strconv.FormatInt(int64(len(line))+1+length, 10))
	_, _ = w.Write(append(line, '\n'))
	if length > 0 {
		_, _ = io.Copy(w, content)
	}
	return nil
}

func toObjectInfo(v *objects.Version, parts []objects.PartRef) admin.ObjectInfo {
	info := admin.ObjectInfo{
		ObjectEntry: admin.ObjectEntry{
			Key: v.Key, Size: v.Size, ETag: v.ETag, Modified: v.Modified, Imported: !v.ImportedAt.IsZero(),
		},
		Headers: v.Meta.Headers, Metadata: v.Meta.User, Properties: v.Meta.Properties, Tags: map[string]string{},
		StorageClass: v.Meta.StorageClass, RetainUntil: v.Lock.Until, LegalHold: v.Lock.Hold == objects.HoldOn,
		HasACL: len(v.Meta.ACL) > 0,
	}
	for name, mode := range retentionModes {
		if mode == v.Lock.Mode {
			info.Retention = name
		}
	}
	for _, part := range parts {
		info.Parts = append(info.Parts, part.Size)
	}
	for _, tag := range v.Meta.Tags {
		info.Tags[tag.Key] = tag.Value
	}
	return info
}

func (s *Server) importObject(w http.ResponseWriter, r *http.Request) {
	err := s.storeImportedObject(r)
	_, _ = io.Copy(io.Discard, r.Body) // a client that still sends would take an early answer for a dead node
	if err != nil {
		s.fail(w, r, transferError(err))
		return
	}
	w.WriteHeader(http.StatusNoContent)
}

func (s *Server) storeImportedObject(r *http.Request) error {
	b, err := s.clientBucket(r)
	if err != nil {
		return err
	}
	limited := &io.LimitedReader{R: r.Body, N: maxObjectInfo}
	body := bufio.NewReader(limited)
	var info admin.ObjectInfo
	line, err := body.ReadBytes('\n')
	if err != nil || json.Unmarshal(line, &info) != nil {
		return invalid("the body does not begin with a line of JSON of at most %d bytes", maxObjectInfo)
	}
	if err := checkObjectInfo(&info); err != nil {
		return err
	}
	limited.N = store.ObjectSizeMax + 1
	options := importOptions(b, &info, &requestContent{body})
	if err := setObjectACL(&options.Meta, info.ACL); err != nil {
		return err
	}
	if options.Condition, _, err = s.importCondition(r, b, info.Key); err != nil {
		return err
	}
	s.auditImport(r, b)
	_, err = s.o.Files.Guard(s.o.Contents).ImportObject(r.Context(), b, options)
	return err
}

// requestContent makes a body that breaks off the client's fault, not an internal error.
type requestContent struct{ body io.Reader }

// Read implements io.Reader.
func (c *requestContent) Read(p []byte) (int, error) {
	n, err := c.body.Read(p)
	if err != nil && err != io.EOF { //nolint:errorlint // io.Reader's contract
		err = invalid("the content broke off: %v", err)
	}
	return n, err
}

// importCondition is the condition under which a write replaces nothing but an imported object.
func (s *Server) importCondition(
	r *http.Request, b *catalog.Bucket, key string,
) (condition objects.Condition, exists bool, err error) {
	o, err := s.o.Contents.Head(r.Context(), b, key, nil)
	defer o.Close() //nolint:staticcheck // a delete marker comes with an error, and nil may be closed
	switch {
	case errors.Is(err, store.ErrNoObject):
		return objects.Condition{IfNoneMatch: []string{"*"}}, false, nil
	case err != nil:
		return condition, false, err
	case o.ImportedAt.IsZero():
		return condition, true, errWrittenByClient
	}
	return objects.Condition{IfSeq: o.Seq}, true, nil
}

func checkObjectInfo(info *admin.ObjectInfo) error {
	size := len(info.StorageClass)
	for _, pairs := range []map[string]string{info.Headers, info.Metadata, info.Tags} {
		for name, value := range pairs {
			size += len(name) + len(value)
		}
	}
	mode, isKnownMode := retentionModes[info.Retention]
	switch {
	case info.Key == "" || len(info.Key) > objects.KeyMax || !utf8.ValidString(info.Key):
		return invalid("a key has 1 to %d bytes of UTF-8", objects.KeyMax)
	case info.Size < 0 || info.Modified.IsZero():
		return invalid("an object needs a size and a date")
	case len(info.ETag) > maxETagLength || !httpguts.ValidHeaderFieldValue(info.ETag+info.StorageClass):
		return invalid("the ETag or the storage class does not fit into a header")
	case size > maxImportedMetadata:
		return invalid("headers, metadata and tags have more than %d bytes", maxImportedMetadata)
	case !isKnownMode || (mode == engine.NoRetention) != info.RetainUntil.IsZero():
		return invalid("a retention has the mode GOVERNANCE or COMPLIANCE, and a date")
	}
	for name, value := range info.Headers {
		if !slices.Contains(admin.ObjectHeaders, name) || !httpguts.ValidHeaderFieldValue(value) {
			return invalid("an object cannot have this header %q", name)
		}
	}
	for name := range info.Metadata {
		if !httpguts.ValidHeaderFieldName(name) {
			return invalid("the metadata name %q does not fit into a header", name)
		}
	}
	return nil
}

func importOptions(b *catalog.Bucket, info *admin.ObjectInfo, content io.Reader) store.ImportOptions {
	put := store.PutOptions{
		Key: info.Key, Body: content, Size: info.Size, Encryption: store.Encryption{Account: b.Account},
		Imported: &store.ImportedAs{Modified: info.Modified, ETag: info.ETag},
		Lock:     objects.Lock{Mode: retentionModes[info.Retention], Until: info.RetainUntil},
		Meta: objects.Meta{
			Headers: info.Headers, User: info.Metadata, Properties: info.Properties, StorageClass: info.StorageClass,
			Owner: b.Account,
		},
		Sums: checksum.SetOf(checksum.CRC64NVME),
		Verify: func(h *checksum.Hasher) (checksum.Value, error) {
			if info.MD5 != "" && info.MD5 != hex.EncodeToString(h.Sum(checksum.MD5).Sum) {
				return checksum.Value{}, invalid("the content does not have the stated MD5")
			}
			return h.Sum(checksum.CRC64NVME), nil
		},
	}
	if info.LegalHold {
		put.Lock.Hold = objects.HoldOn
	}
	for _, key := range slices.Sorted(maps.Keys(info.Tags)) {
		put.Meta.Tags = append(put.Meta.Tags, objects.Tag{Key: key, Value: info.Tags[key]})
	}
	return store.ImportOptions{PutOptions: put, PartSizes: info.Parts}
}

func (s *Server) deleteImportedObject(r *http.Request) error {
	b, err := s.clientBucket(r)
	if err != nil {
		return err
	}
	key := r.URL.Query().Get("key")
	condition, exists, err := s.importCondition(r, b, key)
	if err != nil || !exists {
		return transferError(err)
	}
	s.auditImport(r, b)
	_, err = s.o.Contents.DeleteObject(r.Context(), b,
		store.DeleteOptions{Key: key, Condition: condition, Owner: b.Account})
	return transferError(err)
}
