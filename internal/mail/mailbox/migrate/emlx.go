package migrate

import (
	"bufio"
	"context"
	"io"
	"path"
	"regexp"
	"strconv"
	"strings"
	"time"

	"grange/internal/mail/message"
)

// An .emlx file of Apple Mail holds a line with the length of the message, the message, and an XML property list.

const maxPlistBytes = 64 << 10

var emlxFlags = map[uint64]string{
	1 << 0: `\Seen`, 1 << 1: `\Deleted`, 1 << 2: `\Answered`, 1 << 4: `\Flagged`, 1 << 6: `\Draft`,
	1 << 8: forwardedKeyword,
}

var plistNumber = regexp.MustCompile(`<key>(flags|date-received)</key>\s*<(?:integer|real)>(\d{1,18})`)

func (in *fileImport) importEmlx(ctx context.Context, f File, r *bufio.Reader) error {
	firstLine, _, _ := strings.Cut(string(peek(r, 32)), "\n")
	length, err := strconv.ParseInt(strings.TrimSpace(firstLine), 10, 64)
	if err != nil || length < 0 || !skipPrefix(r, firstLine+"\n") {
		in.report.add(SkippedItem{Path: f.Path, Reason: DamagedFile})
		return nil //nolint:nilerr // the report has it
	}
	m := in.newMessage(f.Path, path.Dir(f.Path))
	m.folders = []string{appleFolderOf(m.folderPath)}
	content := &io.LimitedReader{R: r, N: length}
	err = m.text.readFrom(bufio.NewReader(content))
	if err == nil && m.text.left >= 0 {
		err = m.readPlist(r)
	}
	if err != nil {
		m.text.file.Close()
		return err
	}
	if content.N > 0 && m.text.left >= 0 {
		m.text.file.Close()
		in.report.add(SkippedItem{Path: f.Path, Reason: DamagedFile})
		return nil
	}
	return in.store(ctx, m, func(h message.Header) {
		if strings.HasSuffix(strings.ToLower(f.Path), ".partial.emlx") && m.reasonToSkip() == "" {
			in.report.add(SkippedItem{Path: f.Path, Subject: h.Text("Subject"), Reason: PartialMessage})
		}
	})
}

// readPlist takes the flags and the date of arrival from the property list at the end of an .emlx file.
func (m *fileMessage) readPlist(r io.Reader) error {
	plist, err := io.ReadAll(io.LimitReader(r, maxPlistBytes))
	for _, entry := range plistNumber.FindAllSubmatch(plist, -1) {
		number, _ := strconv.ParseUint(string(entry[2]), 10, 64) // 18 digits fit
		switch {
		case string(entry[1]) == "flags":
			m.flags = flagsByBits(number, emlxFlags)
		case number > 0 && number < 1<<32:
			m.received = time.Unix(int64(number), 0).UTC()
		}
	}
	return err
}
