package mailboxes

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"math"
	"regexp"
	"strconv"
	"strings"

	"grange/internal/lib/textfile"
	"grange/internal/mail/imapwire"
	"grange/internal/mail/mailbox"
)

// The files beside the messages of a Maildir: https://doc.dovecot.org/admin_manual/mailbox_formats/maildir/.
const (
	uidListFile       = "dovecot-uidlist"
	courierUIDFile    = "courierimapuiddb"
	keywordsFile      = "dovecot-keywords"
	subscriptionsFile = "subscriptions"
	// courierSubscriptionsFile has names that begin with "INBOX.".
	courierSubscriptionsFile = "courierimapsubscribed"
	// subscriptionsHeader begins version 2 of that file, in which tabs separate the levels of a name.
	subscriptionsHeader = "V\t2\n\n"

	// manifestFile is in the Maildirs of an export. It has what the files above cannot say.
	manifestFile = "grange-mailbox.json"

	// flagLetters are in the order of the bits of mailbox.Flags. Keywords have the letters from a to z.
	flagLetters    = "RFTSD"
	keywordLetters = 26
)

// manifest describes an exported Maildir. Its messages are stored byte for byte, so their line ends are not converted.
type manifest struct {
	Version int `json:"version"`
	// Folders are by their directories; "." is the inbox.
	Folders map[string]manifestFolder `json:"folders"`
}

type manifestFolder struct {
	Name          string       `json:"name"`
	SpecialUse    mailbox.Role `json:"special_use,omitempty"`
	Unsubscribed  bool         `json:"unsubscribed,omitempty"`
	HighestModSeq uint64       `json:"highestmodseq,string"`
	// Keywords has, by UID, those that come after the folder's first 26.
	Keywords map[uint32][]string `json:"keywords,omitempty"`
}

// uidList has the UIDs of a folder by the base names of its files.
type uidList struct {
	validity, next uint32
	uids           map[string]uint32
}

func parseUID(text string) (uint32, bool) {
	n, err := strconv.ParseUint(text, 10, 32)
	return uint32(n), err == nil && n > 0 && n < math.MaxUint32
}

// parseUIDList reads version 3, and version 1, which is Courier's too.
func parseUIDList(r io.Reader) (*uidList, error) {
	lines := bufio.NewScanner(r)
	list := &uidList{uids: make(map[string]uint32)}
	if !lines.Scan() {
		return list, lines.Err()
	}
	version, err := list.parseHeader(strings.TrimPrefix(lines.Text(), textfile.ByteOrderMark))
	if err != nil {
		return nil, err
	}
	var last uint32
	for number := 2; lines.Scan(); number++ {
		if strings.TrimSpace(lines.Text()) == "" {
			continue
		}
		first, name, _ := strings.Cut(lines.Text(), " ")
		if version == "3" {
			if _, after, ok := strings.Cut(" "+name, " :"); ok {
				name = after
			}
		}
		uid, ok := parseUID(first)
		name = baseName(strings.TrimSpace(name))
		switch {
		case !ok || name == "":
			return nil, fmt.Errorf("line %d is not a UID and a file name", number)
		case uid <= last:
			return nil, fmt.Errorf("the UID in line %d is not above the one before", number)
		case len(list.uids) == 4*mailbox.EntriesMax:
			return nil, errTooManyMessages
		}
		last = uid
		list.uids[name] = uid
	}
	list.next = max(list.next, last+1) // Dovecot appends lines without rewriting the header
	return list, lines.Err()
}

func (l *uidList) parseHeader(line string) (version string, _ error) {
	fields := strings.Fields(line)
	var validity, next string
	switch {
	case len(fields) == 3 && fields[0] == "1":
		validity, next = fields[1], fields[2]
	case len(fields) > 1 && fields[0] == "3":
		for _, field := range fields[1:] {
			if field[0] == 'V' {
				validity = field[1:]
			} else if field[0] == 'N' {
				next = field[1:]
			}
		}
	}
	number, err := strconv.ParseUint(validity, 10, 32)
	if err != nil || number == 0 {
		return "", errors.New("the first line has no known version with a UIDVALIDITY")
	}
	l.validity = uint32(number)
	if uid, ok := parseUID(next); ok {
		l.next = uid
	}
	return fields[0], nil
}

// infoSeparator finds where the flags of a file name begin. Systems without colons have ";" or "!" in its place.
var infoSeparator = regexp.MustCompile(`[:;!]2,`)

// splitFileName gives the part of a name that never changes, and the letters of its flags.
func splitFileName(name string) (base, letters string) {
	if at := infoSeparator.FindStringIndex(name); at != nil {
		letters, _, _ = strings.Cut(name[at[1]:], ",") // after which extensions follow
		return name[:at[0]], letters
	}
	base, _, _ = strings.Cut(name, ":")
	return base, ""
}

func baseName(name string) string {
	base, _ := splitFileName(name)
	return base
}

func parseKeywords(text []byte) (keywords [keywordLetters]string, _ error) {
	for line := range strings.Lines(string(text)) {
		fields := strings.Fields(line)
		if len(fields) == 0 {
			continue
		}
		n, err := strconv.Atoi(fields[0])
		if err != nil || n < 0 || len(fields) < 2 {
			return keywords, fmt.Errorf("%.60q is not a number and a keyword", strings.TrimSpace(line))
		}
		if n < keywordLetters {
			keywords[n] = strings.Join(fields[1:], " ")
		}
	}
	return keywords, nil
}

// flagsOfLetters leaves out letters that mean nothing. "P" for passed is what IMAP clients call $Forwarded.
func flagsOfLetters(letters string, keywords *[keywordLetters]string) (flags []string) {
	for _, c := range letters {
		switch bit := strings.IndexRune(flagLetters, c); {
		case bit >= 0:
			flags = append(flags, mailbox.Flags(1<<bit).Names()...)
		case c == 'P':
			flags = append(flags, "$Forwarded")
		case c >= 'a' && c <= 'z' && keywords[c-'a'] != "":
			flags = append(flags, keywords[c-'a'])
		}
	}
	return flags
}

// parseSubscriptions gives the names with "/" between their levels, as decodeLevels leaves them. separator is what
// version 1 of the file has there.
func parseSubscriptions(text []byte, separator string) map[string]bool {
	if header := []byte("V\t2\n"); bytes.HasPrefix(text, header) {
		text, separator = text[len(header):], "\t"
	}
	names := make(map[string]bool)
	for line := range strings.Lines(string(text)) {
		line = strings.TrimSuffix(line, "\n")
		if line != "" {
			names[strings.Join(decodeLevels(strings.Split(line, separator)), mailbox.Separator)] = true
		}
	}
	return names
}

// escapedByte is how Dovecot's listescape plugin writes a character that a directory's name cannot have.
var escapedByte = regexp.MustCompile(`\\[0-9a-fA-F]{2}`)

func decodeLevels(encoded []string) []string {
	levels := make([]string, len(encoded))
	for i, level := range encoded {
		level = escapedByte.ReplaceAllStringFunc(level, func(escape string) string {
			n, _ := strconv.ParseUint(escape[1:], 16, 8) // the pattern has matched
			return string([]byte{byte(n)})
		})
		levels[i], _ = imapwire.DecodeUTF7(level) // else it is UTF-8 already
	}
	if strings.EqualFold(levels[0], mailbox.InboxName) {
		levels[0] = mailbox.InboxName
	}
	return levels
}

// crlfWriter writes a line feed without a carriage return before it as both, as an IMAP server sends a Maildir file.
type crlfWriter struct {
	to      io.Writer
	afterCR bool
	buffer  []byte
}

// Write implements io.Writer.
func (w *crlfWriter) Write(p []byte) (int, error) {
	w.buffer = w.buffer[:0]
	for line := range bytes.Lines(p) {
		text, ended := bytes.CutSuffix(line, []byte("\n"))
		if len(text) > 0 {
			w.afterCR = text[len(text)-1] == '\r'
		}
		w.buffer = append(w.buffer, text...)
		if ended && !w.afterCR {
			w.buffer = append(w.buffer, '\r')
		}
		if ended {
			w.buffer = append(w.buffer, '\n')
			w.afterCR = false
		}
	}
	_, err := w.to.Write(w.buffer)
	return len(p), err
}
