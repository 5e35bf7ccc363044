package migrate

import (
	"bytes"
	"strconv"
	"strings"

	"grange/internal/mail/mailbox"
	"grange/internal/mail/message"
)

const forwardedKeyword = "$Forwarded"

// statusLetters are those of the fields Status and X-Status, in the order of the bits of mailbox.Flags.
const statusLetters = "AFDRT"

func flagsByLetters(letters, text string) (flags mailbox.Flags) {
	for i, letter := range letters {
		if strings.ContainsRune(text, letter) {
			flags |= 1 << i
		}
	}
	return flags
}

func lettersOf(letters string, flags mailbox.Flags) (text []byte) {
	for i := range len(letters) {
		if flags&(1<<i) != 0 {
			text = append(text, letters[i])
		}
	}
	return text
}

// flagsByBits lists the flags whose bit is set.
func flagsByBits(bits uint64, names map[uint64]string) (flags []string) {
	for bit := uint64(1); bit != 0; bit <<= 1 {
		if name := names[bit]; name != "" && bits&bit != 0 {
			flags = append(flags, name)
		}
	}
	return flags
}

func splitKeywords(value string) []string { return strings.Fields(strings.ReplaceAll(value, ",", " ")) }

// Thunderbird's nsMsgMessageFlags. X-Mozilla-Status has the lower 16 bits, X-Mozilla-Status2 the upper ones.
const mozillaExpunged = 0x8 // deleted, and still in the file because the folder has not been compacted

var mozillaFlags = map[uint64]string{
	0x1: `\Seen`, 0x2: `\Answered`, 0x4: `\Flagged`, 0x1000: forwardedKeyword, 0x200000: `\Deleted`,
}

// readMozillaStatus takes the flags from Thunderbird's header fields, and tells whether there are any.
func (m *fileMessage) readMozillaStatus(h message.Header) bool {
	bits, err := strconv.ParseUint(h.Get("X-Mozilla-Status"), 16, 16)
	if err != nil {
		return false
	}
	upperBits, _ := strconv.ParseUint(h.Get("X-Mozilla-Status2"), 16, 32) // the field is optional
	m.flags = append(flagsByBits(bits|upperBits&^0xffff, mozillaFlags), splitKeywords(h.Get("X-Mozilla-Keys"))...)
	m.isExpunged = bits&mozillaExpunged != 0
	m.isThunderbird = true
	return true
}

// readMboxStatus takes flags and folders from the fields that mutt, Dovecot, Thunderbird and Gmail add to a message.
// A message that has moved before has those of several programs. Each program writes its own in front.
func (m *fileMessage) readMboxStatus(h message.Header) {
	flags := flagsByLetters(statusLetters, h.Get("Status")+h.Get("X-Status"))
	m.flags = append(flags.Names(), splitKeywords(h.Get("X-Keywords"))...)
	if bytes.HasPrefix(h, []byte("Status:")) {
		return
	}
	for field := range h.Fields() {
		if field.Is("X-Mozilla-Status") && m.readMozillaStatus(h) {
			return
		}
		if field.Is("X-Gmail-Labels") {
			m.readGmailLabels(field.Text())
			return
		}
	}
}
