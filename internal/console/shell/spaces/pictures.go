package spaces

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/url"

	"grange/internal/console/shell"
	"grange/internal/files"
	"grange/internal/files/thumbnail"
)

// ContentParam is the parameter of a picture's URL that changes with its content, so that browsers need not ask again.
const ContentParam = "v"

// ContentTag is the value of ContentParam for a file's ETag.
func ContentTag(etag string) string {
	sum := sha256.Sum256([]byte(etag))
	return hex.EncodeToString(sum[:6])
}

// PictureScope is what the token of a picture's URL opens: the smaller copies of one file, while its session holds.
func PictureScope(q url.Values) string {
	return fmt.Sprintf("picture %q %q", q.Get("bucket"), q.Get("path"))
}

// Pictures makes the URLs of the pictures in a location's tree. They stay the same throughout a session or a visit.
type Pictures struct {
	request *shell.Request
	at      *Location
}

// NewPictures returns the pictures for a page, and lets it load from the content origin.
func NewPictures(c *shell.Request, at *Location) *Pictures {
	c.AllowPreviews()
	return &Pictures{c, at}
}

// Of returns the picture of an entry, or nil if the entry is none.
func (p *Pictures) Of(e files.Entry) (*shell.Picture, error) {
	if !thumbnail.IsPhotograph(e.Path) {
		return nil, nil
	}
	return p.At(e.Path, e.ETag())
}

// At returns the picture at a path, whose file has the given ETag.
func (p *Pictures) At(path, etag string) (*shell.Picture, error) {
	c, at := p.request, p.at
	q := url.Values{"path": {path}, ContentParam: {ContentTag(etag)}}
	if at.Link != nil {
		q.Set("link", at.Link.Code)
		q.Set("pass", at.Pass)
	} else {
		q.Set("bucket", at.Tree.ID())
		token, err := c.People.TokenAt(c.Ctx, c.Session, PictureScope(q))
		if err != nil {
			return nil, fmt.Errorf("make the token of a picture: %w", err)
		}
		q.Set("token", token)
	}
	picture := shell.NewPicture(at.NameOf(path), c.ContentURL+"/picture?"+q.Encode())
	picture.Download = at.URL("/download", path)
	return picture, nil
}

// MostlyPictures tells whether a folder is best shown as a grid: more than half of its entries get a thumbnail.
func MostlyPictures(entries []files.Entry) bool {
	const sampleSize = 2000
	entries = entries[:min(len(entries), sampleSize)]
	pictures := 0
	for i := range entries {
		if shell.HasThumbnail(entries[i].Path) {
			pictures++
		}
	}
	return 2*pictures > len(entries)
}
