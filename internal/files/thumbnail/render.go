package thumbnail

import (
	"bytes"
	"errors"
	"fmt"
	"image"
	"image/draw"
	"image/jpeg"
	"slices"
	"time"

	"grange/internal/lib/panics"
)

// sizeProfile says how the copies of one Size are made.
type sizeProfile struct {
	side   int // pixels
	square bool
	// qualities are tried in turn, until the copy has no more than maxBytes.
	qualities []int
	maxBytes  int
}

// smallProfile makes copies that fit an inline item.
var smallProfile = sizeProfile{side: 288, square: true, qualities: []int{76, 64, 52, 40, 28, 16}, maxBytes: 16_000}

var profiles = map[Size]sizeProfile{
	Small:    smallProfile,
	Embedded: smallProfile,
	Screen:   {side: 2048, qualities: []int{80, 60, 35, 10}, maxBytes: 1_000_000}, // an item
}

// geometry returns the part of a picture that is shown, and the size that it gets before it is turned upright.
func (p sizeProfile) geometry(bounds image.Rectangle) (crop image.Rectangle, target image.Point) {
	crop = bounds
	if p.square {
		side := min(bounds.Dx(), bounds.Dy())
		crop.Min = bounds.Min.Add(image.Pt(bounds.Dx()-side, bounds.Dy()-side).Div(2))
		crop.Max = crop.Min.Add(image.Pt(side, side))
	}
	longer := max(crop.Dx(), crop.Dy())
	if longer <= p.side {
		return crop, crop.Size()
	}
	scale := func(length int) int { return max(1, (length*p.side+longer/2)/longer) }
	return crop, image.Pt(scale(crop.Dx()), scale(crop.Dy()))
}

// render decodes a picture and encodes its copy. It goes on when the requester leaves, since the next look would begin
// the same work again. The error is ErrNoPreview.
func render(data []byte, header *pictureHeader, size Size) (encoded []byte, err error) {
	err = panics.Do("picture decoder", func() error {
		picture, err := header.format.decode(&deadlineReader{bytes.NewReader(data), time.Now().Add(maxRenderTime)})
		if err != nil {
			return err
		}
		if picture.Bounds().Empty() {
			return errors.New("no pixels")
		}
		profile := profiles[size]
		crop, target := profile.geometry(picture.Bounds())
		encoded, err = profile.encode(shrink(picture, crop, target, readMetadata(data).orientation), header.colorProfile)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrNoPreview, err)
	}
	return encoded, nil
}

func (p sizeProfile) encode(picture image.Image, colorProfile []byte) ([]byte, error) {
	var out bytes.Buffer
	for _, quality := range p.qualities {
		out.Reset()
		if err := jpeg.Encode(&out, picture, &jpeg.Options{Quality: quality}); err != nil {
			return nil, fmt.Errorf("encode: %w", err)
		}
		if out.Len()+len(colorProfile) <= p.maxBytes {
			break
		}
	}
	const startMarker = 2 // bytes
	return slices.Concat(out.Bytes()[:startMarker], colorProfile, out.Bytes()[startMarker:]), nil
}

// deadlineReader is how a decoder is stopped: none of them takes a context.
type deadlineReader struct {
	data     *bytes.Reader
	deadline time.Time
}

var errTooSlow = errors.New("decoding takes too long")

// Read implements io.Reader.
func (r *deadlineReader) Read(p []byte) (int, error) {
	if time.Now().After(r.deadline) {
		return 0, errTooSlow
	}
	return r.data.Read(p)
}

// ReadAt implements io.ReaderAt, without which the TIFF decoder would copy the file.
func (r *deadlineReader) ReadAt(p []byte, offset int64) (int, error) {
	if time.Now().After(r.deadline) {
		return 0, errTooSlow
	}
	return r.data.ReadAt(p, offset)
}

// shrink scales a part of a picture down by area averaging, puts it on white, and turns it upright. It needs memory for
// one row besides the result. The kernel scalers of x/image/draw take 200 MB for a photograph's screen copy, and its
// other scalers alias.
func shrink(picture image.Image, crop image.Rectangle, target image.Point, o orientation) *image.RGBA {
	result, origin, stepX, stepY := o.canvas(target)
	width, height := crop.Dx(), crop.Dy()
	row := image.NewRGBA(image.Rect(0, 0, width, 1))
	sums := make([]uint32, len(row.Pix))
	// In units of 1/target.Y source rows, a source row is target.Y high and a row of the result is height high.
	y, missing := 0, height
	for sourceY := crop.Min.Y; sourceY < crop.Max.Y; sourceY++ {
		draw.Draw(row, row.Rect, picture, image.Pt(crop.Min.X, sourceY), draw.Src)
		for left := target.Y; left > 0; {
			weight := min(left, missing)
			accumulate(sums, row.Pix, uint32(weight))
			left -= weight
			missing -= weight
			if missing == 0 {
				shrinkRow(sums, target.X, uint64(width*height), result.Pix, origin+y*stepY, stepX)
				clear(sums)
				y, missing = y+1, height
			}
		}
	}
	return result
}

func accumulate(sums []uint32, row []uint8, weight uint32) {
	sums = sums[:len(row)]
	for i, value := range row {
		sums[i] += uint32(value) * weight
	}
}

// shrinkRow averages the columns of sums into width pixels, at out[at], out[at+step] and so on. area is the total
// weight of each.
func shrinkRow(sums []uint32, width int, area uint64, out []uint8, at, step int) {
	sourceWidth := len(sums) / 4
	inverse := (1<<48 + area - 1) / area
	average := func(sum uint64) uint8 { return uint8(min(255, (sum+area/2)*inverse>>48)) }
	var r, g, b, a uint64
	missing := sourceWidth
	for ; len(sums) >= 4; sums = sums[4:] {
		for left := width; left > 0; {
			weight := min(left, missing)
			r += uint64(sums[0]) * uint64(weight)
			g += uint64(sums[1]) * uint64(weight)
			b += uint64(sums[2]) * uint64(weight)
			a += uint64(sums[3]) * uint64(weight)
			left -= weight
			missing -= weight
			if missing == 0 {
				white := 255*area - a // the colours are premultiplied
				out[at], out[at+1], out[at+2], out[at+3] = average(r+white), average(g+white), average(b+white), 255
				r, g, b, a = 0, 0, 0, 0
				at, missing = at+step, sourceWidth
			}
		}
	}
}

// orientation is the value of the Exif tag Orientation. Any other value than 2 to 8 means upright.
type orientation int

// canvas returns an upright image for stored pixels of the given size. The stored pixel (x, y) belongs at
// Pix[origin+x*stepX+y*stepY].
func (o orientation) canvas(size image.Point) (upright *image.RGBA, origin, stepX, stepY int) {
	transposed := o >= 5 && o <= 8
	if transposed {
		size.X, size.Y = size.Y, size.X
	}
	upright = image.NewRGBA(image.Rectangle{Max: size})
	across, down := 4, upright.Stride
	if o == 2 || o == 3 || o == 6 || o == 7 {
		origin += (size.X - 1) * across
		across = -across
	}
	if o == 3 || o == 4 || o == 7 || o == 8 {
		origin += (size.Y - 1) * down
		down = -down
	}
	if transposed {
		return upright, origin, down, across
	}
	return upright, origin, across, down
}
