package webdav

// A chunked upload is MKCOL of uploads/LOGIN/NAME, a PUT into it for each chunk, and MOVE of its member ".file" to the
// file's URL. An app resumes by PROPFIND. Version 2 adds the headers Destination and OC-Total-Length to the MKCOL.

import (
	"context"
	"crypto/sha256"
	"encoding/xml"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strconv"
	"strings"

	"grange/internal/files"
	"grange/internal/files/dav"
	"grange/internal/netx/content"
	"grange/internal/store"
)

const (
	// assembledName is the member of an upload that stands for the whole file.
	assembledName = ".file"
	// chunkBytes is the memory of a listed chunk.
	chunkBytes = 256
)

var errChunksMissing = dav.Refuse(http.StatusBadRequest, "The chunks do not make up the file. Please send it again.")

// serveUploads answers a request for a chunked upload or one of its chunks.
func (c *call) serveUploads(ctx context.Context) error {
	base, below, err := c.cutOwnPrefix(ctx, c.URL.Path, nextcloudUploadsPrefix)
	if err != nil {
		return err
	}
	name, chunk, _ := strings.Cut(strings.TrimSuffix(below, "/"), "/")
	if name == "" {
		return dav.ErrMethod
	}
	if err := c.Take(pageBytes); err != nil {
		return err
	}
	upload, err := c.files.ChunkedUpload(ctx, c.Person, name, c.how)
	switch {
	case err != nil:
		return err
	case c.Method == "MKCOL" && chunk == "":
		return c.answer(http.StatusCreated, c.createUpload(ctx, upload))
	case c.Method == "PROPFIND" && chunk == "":
		return c.listChunks(ctx, upload, base+name+"/")
	case c.Method == http.MethodDelete && chunk == "":
		return c.answer(http.StatusNoContent, upload.Delete(ctx))
	case c.Method == http.MethodDelete:
		return c.answer(http.StatusNoContent, upload.DeleteChunk(ctx, chunk))
	case c.Method == http.MethodPut && chunk != assembledName:
		return c.answer(http.StatusCreated, c.putChunk(ctx, upload, chunk))
	case c.Method == "MOVE" && chunk == assembledName:
		return c.finishUpload(ctx, upload)
	}
	return dav.ErrMethod
}

// createUpload refuses an upload at its start if its file would be refused. The desktop app does not escape this
// Destination, so one that cannot be found is left to the final MOVE.
func (c *call) createUpload(ctx context.Context, upload *files.ChunkedUpload) error {
	destination, _, _ := c.Destination()
	to, err := c.findInView(ctx, destination)
	if errors.Is(err, files.ErrFormerMount) {
		return errFormerMount
	}
	if err != nil {
		return upload.Create(ctx, nil, "")
	}
	size, _ := content.ParseDigits(c.Header.Get("OC-Total-Length"))
	saving := &files.Saving{Source: files.Source{Path: to.path, Size: size}, Was: to.info}
	err = to.tree.MaySave(ctx, saving)
	if errors.Is(err, store.ErrQuota) {
		if _, err := upload.Chunks(ctx); err == nil {
			return files.ErrExists // its own parts take the room
		}
		if err = upload.DeleteIdle(ctx); err == nil {
			err = to.tree.MaySave(ctx, saving)
		}
	}
	if errors.Is(err, store.ErrQuota) || errors.Is(err, files.ErrDenied) {
		return err
	}
	return upload.Create(ctx, to.tree, to.path)
}

func (c *call) putChunk(ctx context.Context, upload *files.ChunkedUpload, name string) error {
	if c.ContentLength < 0 {
		return dav.Refuse(http.StatusLengthRequired, "A chunk needs a Content-Length.")
	}
	room, err := c.view.UploadRoom(ctx)
	if err != nil {
		return err
	}
	return upload.PutChunk(ctx, name, c.Body, c.ContentLength, room)
}

func (c *call) readChunks(ctx context.Context, upload *files.ChunkedUpload) ([]files.Chunk, error) {
	chunks, err := upload.Chunks(ctx)
	if err != nil {
		return nil, err
	}
	return chunks, c.Take(len(chunks) * chunkBytes)
}

func (c *call) listChunks(ctx context.Context, upload *files.ChunkedUpload, folderURL string) error {
	find, err := c.ReadFind()
	if err != nil {
		return err
	}
	depth, err := c.Depth(1)
	if err != nil {
		return err
	}
	chunks, err := c.readChunks(ctx, upload)
	if err != nil {
		return err
	}
	if depth == 0 {
		chunks = nil
	}
	all := []xml.Name{{Space: dav.NS, Local: "resourcetype"}, {Space: dav.NS, Local: "getcontentlength"}}
	answer := c.Multistatus()
	for _, chunk := range append([]files.Chunk{{}}, chunks...) {
		response, err := find.Response(folderURL+chunk.Name, all, func(asked *dav.Element) (*dav.Element, error) {
			return chunkProperty(&chunk, asked), nil
		})
		if err == nil {
			err = answer.Add(response)
		}
		if err != nil {
			return err
		}
	}
	return answer.Close()
}

// chunkProperty returns a property of a chunk, or of the upload for a chunk without a name; nil: it has none.
func chunkProperty(chunk *files.Chunk, asked *dav.Element) *dav.Element {
	switch {
	case asked.Is(dav.NS, "resourcetype") && chunk.Name == "":
		return dav.D("resourcetype", dav.D("collection"))
	case chunk.Name == "":
	case asked.Is(dav.NS, "resourcetype"):
		return dav.D("resourcetype")
	case asked.Is(dav.NS, "getcontentlength"):
		return dav.D("getcontentlength").WithText(strconv.FormatInt(chunk.Size, 10))
	case asked.Is(dav.NS, "getlastmodified"):
		return dav.D("getlastmodified").WithText(chunk.Modified.UTC().Format(http.TimeFormat))
	}
	return nil
}

// finishUpload answers the final MOVE. Its conditions are about the destination.
func (c *call) finishUpload(ctx context.Context, upload *files.ChunkedUpload) error {
	destination, overwrite, err := c.Destination()
	if err != nil {
		return err
	}
	chunks, err := c.readChunks(ctx, upload)
	if err != nil {
		return err
	}
	if !overwrite {
		c.Header.Set("If-None-Match", "*")
	}
	return c.assemble(ctx, upload, chunks, destination)
}

// assemble carries the request on as a PUT of the joined chunks, so that rights, conditions, locks, quota and checksum
// are checked as for any other. The chunks stay for another try, unless they are stored or known to be wrong.
func (c *call) assemble(ctx context.Context, upload *files.ChunkedUpload, chunks []files.Chunk, urlPath string) error {
	size, err := totalSize(chunks, c.Header.Get("OC-Total-Length"))
	if err == nil {
		body := upload.Open(ctx, chunks)
		put := c.Clone(ctx)
		put.Method = http.MethodPut
		put.URL = &url.URL{Path: urlPath}
		put.Body = body
		put.ContentLength = size
		put.Header.Del("Content-Range")
		put.Header.Del("X-Expected-Entity-Length")
		c.Request.Request = put
		c.parts = upload.Parts(chunks)
		err = c.serve(ctx)
		_ = body.Close() // it was only read
	}
	if err == nil || errors.Is(err, errChunksMissing) || errors.Is(err, errChecksum) {
		_ = upload.Delete(context.WithoutCancel(ctx)) // else the chunks expire
	}
	return err
}

// totalSize is the size of the file that the chunks make. It is errChunksMissing if that is not the announced one. The
// Android app announces none, so chunks with small numbers must then have no gap.
func totalSize(chunks []files.Chunk, announced string) (size int64, err error) {
	const maxNumber = 10_000 // greater ones are offsets
	numbered, gap, previous := true, false, int64(0)
	for _, chunk := range chunks {
		size += chunk.Size
		number, ok := content.ParseDigits(chunk.Name)
		numbered = numbered && ok && number <= maxNumber
		gap = gap || number > previous+1
		previous = number
	}
	want, known := content.ParseDigits(announced)
	if known && want != size || !known && (len(chunks) == 0 || numbered && gap) {
		return 0, errChunksMissing
	}
	return size, nil
}

// namedChunk is the URL of a chunk in the oldest form: the file's, then a transfer ID, the count, and an index from 0.
var namedChunk = regexp.MustCompile(`(?s)^(.+)-chunking-(\w{1,32})-(\d{1,4})-(\d{1,4})$`)

// putNamedChunk answers a PUT with the header OC-Chunked. The one that completes the file stores it.
func (c *call) putNamedChunk(ctx context.Context) error {
	parts := namedChunk.FindStringSubmatch(c.URL.Path)
	if parts == nil {
		return dav.Refuse(http.StatusBadRequest, "With OC-Chunked the name must end in -chunking-ID-COUNT-INDEX.")
	}
	count, _ := strconv.Atoi(parts[3]) // they are digits
	index, _ := strconv.Atoi(parts[4])
	if index >= count {
		return dav.Refuse(http.StatusBadRequest, "The index of a chunk must be below the count.")
	}
	if err := c.Take(pageBytes); err != nil {
		return err
	}
	name := fmt.Sprintf("%x-%s-%d", sha256.Sum256([]byte(parts[1])), parts[2], count)
	upload, err := c.files.ChunkedUpload(ctx, c.Person, name, c.how)
	if err != nil {
		return err
	}
	if err := upload.Create(ctx, nil, ""); err != nil && !errors.Is(err, files.ErrExists) {
		return err
	}
	if err := c.putChunk(ctx, upload, strconv.Itoa(index)); err != nil {
		return err
	}
	chunks, err := c.readChunks(ctx, upload)
	if err != nil || len(chunks) < count {
		return c.answer(http.StatusCreated, err)
	}
	return c.assemble(ctx, upload, chunks, parts[1])
}
