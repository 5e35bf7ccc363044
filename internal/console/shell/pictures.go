package shell

import (
	"bytes"
	"errors"
	"io"
	"path"
	"strings"

	"grange/internal/cluster/index/object"
	"grange/internal/files/thumbnail"
	"grange/internal/netx/content"
)

// SizeParam is the parameter of a content URL that asks for a copy of a picture. Its value is a thumbnail.Size.
const SizeParam = "size"

// Picture has the URLs with which the templates of pictures.html show a picture.
type Picture struct {
	Name string
	// Thumbnail is "" for a format that has none.
	Thumbnail string
	// IsHEIC: most browsers need heic.js to show Thumbnail and Screen.
	IsHEIC bool
	// Screen is what the viewer shows.
	Screen   string
	Download string
}

// HasThumbnail tells whether a file's name is that of a picture which gets a thumbnail.
func HasThumbnail(name string) bool { return thumbnail.Supports(name) || thumbnail.IsHEIC(name) }

// NewPicture returns the picture at a content URL that has a query, and whose handler calls SendPictureCopy.
func NewPicture(name, contentURL string) *Picture {
	p := &Picture{Name: name, Screen: contentURL + "&" + SizeParam + "=" + string(thumbnail.Screen), Download: contentURL}
	p.IsHEIC = thumbnail.IsHEIC(name)
	switch {
	case p.IsHEIC:
		p.Thumbnail = contentURL + "&" + SizeParam + "=" + string(thumbnail.Embedded)
	case HasThumbnail(name):
		p.Thumbnail = contentURL + "&" + SizeParam + "=" + string(thumbnail.Small)
	}
	return p
}

// PictureTile is the data of the template "picture-tile".
type PictureTile struct {
	*Picture
	// Href is where the tile leads without the viewer, and the viewer's button "Details".
	Href string
}

func tile(p *Picture, href string) PictureTile { return PictureTile{p, href} }

// WantsPictureCopy tells whether a request at the content origin is for a thumbnail or a screen-sized copy.
func (c *Request) WantsPictureCopy() bool { return c.Param(SizeParam) != "" }

// PictureSize is the size that such a request asks for.
func (c *Request) PictureSize() thumbnail.Size { return thumbnail.Size(c.Param(SizeParam)) }

// SendPictureCopy answers with a copy that is never stored. The URL must always stand for the same content.
func (c *Request) SendPictureCopy(source thumbnail.Source) error {
	picture, err := c.Thumbnails.Render(c.Ctx, source, c.PictureSize())
	return c.SendPicture(picture, err, CacheUnchanging)
}

// SendPicture answers with the result of the thumbnail service. A file without a preview gets a plain icon.
func (c *Request) SendPicture(picture *thumbnail.Copy, err error, policy CachePolicy) error {
	name, mediaType := "preview.jpg", "image/jpeg"
	var body []byte
	var etag string
	if err == nil && picture.IsHEIC() {
		name, mediaType = "preview.heic", heicType
		if !c.acceptsHEIC() {
			err = thumbnail.ErrNoPreview
		}
	}
	switch {
	case errors.Is(err, thumbnail.ErrNoPreview):
		name, mediaType = "no-preview.svg", "image/svg+xml"
		etag = c.server.assets.hashed[name]
		body = c.server.assets.content[etag]
		if policy == CacheUnchanging {
			policy = cacheBriefly // another node, or a later release, may have a preview
		}
	case err != nil:
		return err
	default:
		body = picture.Data
		etag = picture.ETag
	}
	c.describePicture(name, mediaType)
	c.AllowCaching(policy)
	span, wanted := c.PrepareRange(&object.Version{ETag: etag, Size: int64(len(body))})
	if !wanted {
		return nil
	}
	part := io.NewSectionReader(bytes.NewReader(body), span.Offset, span.Length)
	return content.Send(c.Ctx, c.Writer, span, part, ContentIdleTimeout)
}

const (
	// maxAnimationBytes is the longest GIF that the viewer plays. A longer one shows its first frame.
	maxAnimationBytes = 8 << 20
	// maxHEICBytes is the longest HEIC file that the viewer fetches.
	maxHEICBytes = 64 << 20

	heicType = "image/heic"
)

// DescribeOriginalPicture tells whether a request for the screen-sized copy is better answered with the file itself,
// and then sets the headers for that: a GIF keeps its animation, and some browsers decode formats that we do not.
func (c *Request) DescribeOriginalPicture(name string, size int64) bool {
	if c.PictureSize() != thumbnail.Screen {
		return false
	}
	var mediaType string
	switch extension := strings.ToLower(path.Ext(name)); {
	case extension == ".gif" && size <= maxAnimationBytes:
		mediaType = "image/gif"
	case extension == ".avif":
		mediaType = "image/avif"
	case thumbnail.IsHEIC(name) && c.acceptsHEIC() && size <= maxHEICBytes:
		mediaType = heicType
	default:
		return false
	}
	c.describePicture(name, mediaType)
	return true
}

// acceptsHEIC tells whether the request is from heic.js, or from a browser that shows HEIC by itself.
func (c *Request) acceptsHEIC() bool {
	c.Writer.Header().Add("Vary", "Accept")
	return strings.Contains(c.HTTP.Header.Get("Accept"), heicType)
}

// describePicture sets the headers of a picture that pages show, and that their scripts may read. Any origin may: the
// right to it is in its URL, and the content origin takes no cookie.
func (c *Request) describePicture(name, mediaType string) {
	c.describeContent(name, FilePreview{Kind: "picture", MediaType: mediaType}, true)
	c.Writer.Header().Set("Access-Control-Allow-Origin", "*")
}
