package thumbnail

import (
	"fmt"
	"path"
	"slices"
	"strings"
)

// HEIC is not decoded on a node: see docs/reference/pictures.md. Cameras put a thumbnail into each file, and that is
// moved into a file of its own for the browser to decode. The structure is that of ISO/IEC 23008-12.

const (
	// maxEmbeddedBytes bounds the coded pixels of an embedded thumbnail, and again its properties.
	maxEmbeddedBytes = 64 << 10
	// maxEmbeddedThumbnails is how many of a picture's thumbnails are looked at.
	maxEmbeddedThumbnails = 8
	// maxMetaBytes bounds the box that describes a file's items. An iPhone's has about 5 KB.
	maxMetaBytes = 256 << 10
)

// IsHEIC tells whether a file's name is that of a picture which only browsers decode, and which has an Embedded copy.
func IsHEIC(name string) bool {
	extension := strings.ToLower(path.Ext(name))
	return extension == ".heic" || extension == ".heif"
}

func isHEIF(data []byte) bool { return hasMagic(data, "????ftyp") }

// heifItem is an image of a HEIF file.
type heifItem struct {
	coded      []byte
	properties []itemProperty
}

// itemProperty tells how to decode or show an item: its size, rotation or colours, or the decoder's configuration.
type itemProperty struct {
	box       []byte // with its header
	essential bool
}

// extractThumbnail returns a HEIC file with only the largest thumbnail of the primary image that is within the limits.
// The error is ErrNoPreview.
func extractThumbnail(data []byte) ([]byte, error) {
	meta := (&boxReader{rest: data}).child("meta")
	if len(meta.rest) > maxMetaBytes {
		return nil, fmt.Errorf("%w: a meta box of %d bytes", ErrNoPreview, len(meta.rest))
	}
	meta.fullBoxHeader()
	var best heifItem
	for _, id := range thumbnailIDs(meta) {
		if itemType(meta, id) != "hvc1" {
			continue
		}
		item := heifItem{coded: itemData(meta, id, data), properties: itemProperties(meta, id)}
		if len(item.coded) > len(best.coded) && len(item.properties) > 0 {
			best = item
		}
	}
	if best.coded == nil {
		return nil, fmt.Errorf("%w: no embedded thumbnail", ErrNoPreview)
	}
	return best.encodeFile(), nil
}

// idBytes is the length of item IDs in a box that has long ones from the version firstLong on.
func idBytes(version, firstLong uint64) uint64 {
	if version >= firstLong {
		return 4
	}
	return 2
}

// thumbnailIDs returns the items that have a reference "thmb" to the primary item.
func thumbnailIDs(meta *boxReader) (ids []uint64) {
	pitm := meta.child("pitm")
	version, _ := pitm.fullBoxHeader()
	primary := pitm.number(idBytes(version, 1))

	iref := meta.child("iref")
	version, _ = iref.fullBoxHeader()
	for referenceType, reference := range iref.boxes() {
		from := reference.number(idBytes(version, 1))
		reference.number(2) // the count of targets
		for referenceType == "thmb" && len(reference.rest) > 0 && len(ids) < maxEmbeddedThumbnails {
			if reference.number(idBytes(version, 1)) == primary && !reference.truncated {
				ids = append(ids, from)
			}
		}
	}
	return ids
}

// itemType returns the coding of an item, or "" if it is unknown or encrypted.
func itemType(meta *boxReader, id uint64) string {
	iinf := meta.child("iinf")
	version, _ := iinf.fullBoxHeader()
	iinf.number(idBytes(version, 1)) // the count of entries
	for _, infe := range iinf.boxes() {
		version, _ := infe.fullBoxHeader()
		entryID, protection := infe.number(idBytes(version, 3)), infe.number(2)
		if entryID == id && version >= 2 && protection == 0 {
			return string(infe.bytes(4))
		}
	}
	return ""
}

// itemData joins the extents of an item. It returns nil if they are too long, or not within the file.
func itemData(meta *boxReader, id uint64, file []byte) []byte {
	iloc := meta.child("iloc")
	version, _ := iloc.fullBoxHeader()
	sizes := iloc.number(2)
	offsetBytes, lengthBytes, baseBytes := sizes>>12, sizes>>8&15, sizes>>4&15
	var indexBytes, methodBytes uint64
	if version >= 1 {
		indexBytes = sizes & 15
		methodBytes = 2
	}
	iloc.number(idBytes(version, 2)) // the count of items
	for len(iloc.rest) > 0 {
		entryID := iloc.number(idBytes(version, 2))
		method, otherFile, base := iloc.number(methodBytes)&15, iloc.number(2), iloc.number(baseBytes)
		extents := boxReader{rest: iloc.bytes(iloc.number(2) * (indexBytes + offsetBytes + lengthBytes))}
		if entryID != id || method != 0 || otherFile != 0 { // method 0: offsets count from the start of the file
			continue
		}
		var data []byte
		for len(extents.rest) > 0 {
			extents.number(indexBytes)
			source := boxReader{rest: file}
			source.bytes(base)
			source.bytes(extents.number(offsetBytes))
			extent := source.bytes(extents.number(lengthBytes))
			if source.truncated || len(data)+len(extent) > maxEmbeddedBytes {
				return nil
			}
			data = append(data, extent...)
		}
		return data
	}
	return nil
}

// itemProperties returns the properties of an item in their order, or nil if they are damaged or too long.
func itemProperties(meta *boxReader, id uint64) []itemProperty {
	iprp := meta.child("iprp")
	ipma := iprp.child("ipma")
	version, flags := ipma.fullBoxHeader()
	associationBytes := 1 + flags&1
	essentialBit := uint64(1) << (8*associationBytes - 1)
	ipma.number(4) // the count of entries
	for len(ipma.rest) > 0 {
		entryID := ipma.number(idBytes(version, 1))
		associations := boxReader{rest: ipma.bytes(ipma.number(1) * associationBytes)}
		if entryID != id {
			continue
		}
		var all [][]byte
		for boxType, content := range iprp.child("ipco").boxes() {
			all = append(all, encodeBox(boxType, content.rest))
		}
		var properties []itemProperty
		for total := 0; len(associations.rest) > 0; {
			association := associations.number(associationBytes)
			index := int(association &^ essentialBit) // from 1
			if index == 0 {
				continue
			}
			if index > len(all) || total+len(all[index-1]) > maxEmbeddedBytes {
				return nil
			}
			total += len(all[index-1])
			properties = append(properties, itemProperty{all[index-1], association&essentialBit != 0})
		}
		return properties
	}
	return nil
}

// encodeFile returns a HEIC file that has the item as its primary image, and no Exif.
func (item heifItem) encodeFile() []byte {
	var properties, associations []byte
	for i, property := range item.properties {
		association := i + 1
		if property.essential {
			association |= 1 << 15
		}
		properties = append(properties, property.box...)
		associations = append(associations, uint16Field(association)...)
	}
	version0, version2, longAssociations := uint32Field(0), uint32Field(2<<24), uint32Field(1)
	itemID, one, none := uint16Field(1), uint16Field(1), uint16Field(0)
	const fourByteExtents = 0x4400
	header := func(offset int) []byte {
		return slices.Concat(
			encodeBox("ftyp", []byte("heic"), version0, []byte("mif1heic")),
			encodeBox("meta", version0,
				encodeBox("hdlr", version0, uint32Field(0), []byte("pict"), make([]byte, 13)),
				encodeBox("pitm", version0, itemID),
				encodeBox("iinf", version0, one, encodeBox("infe", version2, itemID, none, []byte("hvc1\x00"))),
				encodeBox("iloc", version0, uint16Field(fourByteExtents), one,
					itemID, none, one, uint32Field(offset), uint32Field(len(item.coded))),
				encodeBox("iprp", encodeBox("ipco", properties),
					encodeBox("ipma", longAssociations, uint32Field(1), itemID, []byte{byte(len(item.properties))}, associations))))
	}
	return append(header(len(header(0))+len(encodeBox("mdat"))), encodeBox("mdat", item.coded)...)
}
