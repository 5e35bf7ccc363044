package thumbnail

import (
	"bytes"
	"errors"
	"slices"
	"testing"
)

// heicLayout is a way to write the container of a photograph. Its primary image is item 1.
type heicLayout struct {
	longIDs bool
	// thumbnails are the coded pixels of the items from 2 on. Each is stored in two extents.
	thumbnails []string
	// of is the item that they are thumbnails of.
	of int
}

func (l heicLayout) file() []byte {
	id, version, ilocVersion := uint16Field, 0, 1
	if l.longIDs {
		id, version, ilocVersion = uint32Field, 1, 2
	}
	full := func(version int) []byte { return uint32Field(version << 24) }
	start := encodeBox("ftyp", []byte("heic"))
	var mdat, infos, references, locations, associations []byte
	for i, coded := range l.thumbnails {
		item, half := id(i+2), len(coded)/2
		infos = append(infos, encodeBox("infe", full(2+version), item, uint16Field(0), []byte("hvc1\x00"))...)
		references = append(references, encodeBox("thmb", item, uint16Field(1), id(l.of))...)
		locations = slices.Concat(locations, item, uint32Field(0), uint32Field(len(start)+8+len(mdat)), uint16Field(2),
			uint32Field(len(coded)-half), uint32Field(half), uint32Field(0), uint32Field(len(coded)-half))
		mdat = append(mdat, coded[half:]+coded[:half]...)
		associations = slices.Concat(associations, item, []byte{3, 0x83, 0, 2})
	}
	count := len(l.thumbnails)
	return slices.Concat(start, encodeBox("mdat", mdat), encodeBox("meta", full(0),
		encodeBox("pitm", full(version), id(1)),
		encodeBox("iinf", full(version), id(count), infos),
		encodeBox("iref", full(version), references),
		encodeBox("iloc", full(ilocVersion), uint16Field(0x4440), id(count), locations),
		encodeBox("iprp",
			encodeBox("ipco", encodeBox("ispe", []byte("of item 1")), encodeBox("irot", []byte{3}), encodeBox("hvcC")),
			encodeBox("ipma", full(version), uint32Field(count), associations))))
}

// primaryItem reads a file that encodeFile has written.
func primaryItem(file []byte) heifItem {
	meta := (&boxReader{rest: file}).child("meta")
	meta.fullBoxHeader()
	return heifItem{coded: itemData(meta, 1, file), properties: itemProperties(meta, 1)}
}

func TestLargestEmbeddedThumbnailWithinTheLimitIsTaken(t *testing.T) {
	tooLong := string(make([]byte, maxEmbeddedBytes+1))
	want := heifItem{[]byte("the larger one"), []itemProperty{
		{encodeBox("hvcC"), true}, {encodeBox("irot", []byte{3}), false},
	}}.encodeFile()
	for _, longIDs := range []bool{false, true} {
		got, err := extractThumbnail(heicLayout{longIDs, []string{"small", tooLong, "the larger one", "tiny"}, 1}.file())
		if err != nil || !bytes.Equal(got, want) {
			t.Errorf("long IDs %v: got %q, %v", longIDs, got, err)
		}
	}
}

func TestHEICWithoutAUsableThumbnailHasNoPreview(t *testing.T) {
	good := heicLayout{thumbnails: []string{"pixels"}, of: 1}.file()
	for name, file := range map[string][]byte{
		"none":                sample("picture.heic"),
		"of another image":    heicLayout{thumbnails: []string{"pixels"}, of: 9}.file(),
		"in another coding":   bytes.Replace(good, []byte("hvc1"), []byte("av01"), 1),
		"a property is lost":  bytes.Replace(good, []byte{3, 0x83, 0, 2}, []byte{3, 0x84, 0, 2}, 1),
		"the upload was cut":  sample("photograph.heic")[:1500],
		"a box of four bytes": slices.Concat(uint32Field(4), good[4:]),
	} {
		if got, err := extractThumbnail(file); !errors.Is(err, ErrNoPreview) {
			t.Errorf("%s: got %q, %v", name, got, err)
		}
	}
}

// The browser tests decode this thumbnail with libheif.
func TestEmbeddedThumbnailHasNoExif(t *testing.T) {
	original := sample("photograph.heic")
	got := must(extractThumbnail(original))
	if readMetadata(original).taken.IsZero() || bytes.Contains(got, []byte("Exif")) || len(got) > len(original)/2 {
		t.Errorf("got %q", got)
	}
}

func FuzzExtractThumbnail(f *testing.F) {
	f.Add(sample("photograph.heic"))
	f.Add(heicLayout{false, []string{"one", "other"}, 1}.file())
	f.Add(heicLayout{true, []string{"one"}, 1}.file())
	f.Fuzz(func(t *testing.T, data []byte) {
		got, err := extractThumbnail(data)
		if err != nil {
			return
		}
		if len(got) > 2*maxEmbeddedBytes+1024 || !bytes.Equal(primaryItem(got).encodeFile(), got) {
			t.Errorf("got %d bytes that are too many, or do not read back", len(got))
		}
	})
}
