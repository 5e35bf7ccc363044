package calendar

import (
	"archive/zip"
	"bytes"
	"encoding/base64"
	"errors"
	"io"
	"path"
	"slices"
	"strings"

	"grange/internal/calendar/contentline"
	"grange/internal/calendar/vcard"
	"grange/internal/lib/phrase"
)

const (
	// maxUnpackedBytes bounds what one archive unpacks to. One file of it is in memory at a time.
	maxUnpackedBytes = 8 * ImportMax
	maxArchiveFiles  = 50_000
)

func isArchive(data []byte) bool {
	return bytes.HasPrefix(data, []byte("PK\x03\x04")) || bytes.HasPrefix(data, []byte("PK\x05\x06"))
}

// importArchive is a ZIP file, such as Google Takeout's. Files are recognized by their endings, because the names of
// its folders are in the owner's language.
type importArchive struct {
	files  []*zip.File
	photos map[string]*zip.File // by path without the ending
	used   map[*zip.File]bool
	budget int64 // bytes that may still be unpacked
}

func openArchive(data []byte) (*importArchive, error) {
	if bytes.Count(data, []byte("PK\x01\x02")) > maxArchiveFiles { // before the directory is in memory
		return nil, ErrTooMany
	}
	reader, err := zip.NewReader(bytes.NewReader(data), int64(len(data)))
	if err != nil && !errors.Is(err, zip.ErrInsecurePath) { // no path is used as one
		return nil, ErrArchive
	}
	a := &importArchive{photos: map[string]*zip.File{}, used: map[*zip.File]bool{}, budget: maxUnpackedBytes}
	for _, f := range reader.File {
		name := path.Base(f.Name)
		if f.FileInfo().IsDir() || strings.HasPrefix(name, "._") || name == ".DS_Store" || name == "archive_browser.html" {
			continue // what macOS adds, and Takeout's table of contents
		}
		if strings.EqualFold(path.Ext(name), ".jpg") {
			a.photos[strings.TrimSuffix(f.Name, path.Ext(name))] = f
		}
		a.files = append(a.files, f)
	}
	return a, nil
}

// kindOfFile is "" for a file that is neither iCalendar nor vCard.
func kindOfFile(name string) Kind {
	switch strings.ToLower(path.Ext(name)) {
	case ".ics", ".ical", ".icalendar", ".vcs":
		return Calendar
	case ".vcf", ".vcard":
		return AddressBook
	}
	return ""
}

// read unpacks a file. The errors are ErrTooLarge and ErrArchive.
func (a *importArchive) read(f *zip.File, limit int64) ([]byte, error) {
	if f.UncompressedSize64 > uint64(min(limit, a.budget)) {
		return nil, ErrTooLarge
	}
	a.budget -= int64(f.UncompressedSize64)
	content, err := f.Open()
	if err != nil {
		return nil, ErrArchive
	}
	defer func() { _ = content.Close() }()
	data := bytes.NewBuffer(make([]byte, 0, f.UncompressedSize64+bytes.MinRead))
	if _, err := io.Copy(data, content); err != nil { // the reader checks the size and the checksum
		return nil, ErrArchive
	}
	return data.Bytes(), nil
}

// addPhotos puts into each card the picture that lies beside its file and has its name. Takeout's cards have only the
// picture's address at Google, which ends with the account. Nobody can tell whose picture it is if two cards have the
// same name, so those get none.
func (a *importArchive) addPhotos(file *zip.File, cards [][]byte) {
	if len(a.photos) == 0 {
		return
	}
	names := make([]string, len(cards))
	namesakes := map[string]int{}
	for i := range cards {
		if card, err := vcard.Parse(cards[i]); err == nil {
			names[i] = vcard.Name(card)
			namesakes[names[i]]++
		}
	}
	folder, _ := path.Split(file.Name)
	room := int64(ImportMax / 2)
	for i, name := range names {
		photo := a.photos[folder+name]
		if photo == nil || name == "" || namesakes[name] > 1 {
			continue
		}
		if jpeg, err := a.read(photo, min(room, MaxContactBytes/2)); err == nil {
			room -= int64(len(jpeg))
			cards[i] = withPhoto(cards[i], jpeg)
			a.used[photo] = true
		}
	}
}

// passRepeatedPhotos counts a picture as read if the same one was taken from another folder.
func (a *importArchive) passRepeatedPhotos() {
	type fingerprint struct {
		name string
		crc  uint32
	}
	taken := map[fingerprint]bool{}
	for photo := range a.used {
		taken[fingerprint{path.Base(photo.Name), photo.CRC32}] = true
	}
	for _, photo := range a.photos {
		a.used[photo] = taken[fingerprint{path.Base(photo.Name), photo.CRC32}]
	}
}

// withPhoto replaces the photo of a card that can be parsed.
func withPhoto(card, jpeg []byte) (with []byte) {
	photo := contentline.Line{
		Name: "PHOTO", Params: map[string][]string{"ENCODING": {"b"}, "TYPE": {"JPEG"}},
		Value: base64.StdEncoding.EncodeToString(jpeg),
	}
	lines := slices.Collect(contentline.All(card))
	for i, line := range lines {
		if line.Name == "VERSION" && strings.TrimSpace(line.Value) == "4.0" {
			photo = contentline.Line{Name: "PHOTO", Value: "data:image/jpeg;base64," + photo.Value}
		}
		if i == len(lines)-1 {
			with = photo.Append(with)
		}
		if line.Name != "PHOTO" {
			with = line.AppendRaw(with)
		}
	}
	return with
}

// unreadReason tells why a file was not imported into a collection.
func unreadReason(name string) phrase.Phrase {
	switch kindOfFile(name) {
	case Calendar:
		return phrase.New("cal.left.calendar-file")
	case AddressBook:
		return phrase.New("cal.left.contacts-file")
	default:
		return phrase.New("cal.left.other-file")
	}
}
