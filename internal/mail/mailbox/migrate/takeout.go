package migrate

import (
	"regexp"
	"slices"
	"strings"

	"grange/internal/mail/mailbox"
)

// Google Takeout writes all mail into one mbox. The field X-Gmail-Labels lists each message's labels, and has Gmail's
// own ones in the language of the account. These lists have the languages of roleNames.
const (
	unreadLabels = "|unread|non lu|non lus|ungelesen|no leído|no leídos|no llegits|non letti|da leggere|não lida|" +
		"não lidas|não lidos|ongelezen|"
	starredLabels = "|starred|suivi|suivis|messages suivis|favoris|markiert|destacado|destacados|destacats|speciali|" +
		"com estrela|met ster|"
	importantLabels = "|important|importants|wichtig|importante|importantes|importanti|belangrijk|"
	// stateLabels say "opened" and "archived", which the absence of other labels says too.
	stateLabels = "|opened|ouvert|ouverts|geöffnet|abierto|abiertos|oberts|aperto|aperti|aberto|abertos|geopend|" +
		"archived|archivé|archivés|messages archivés|archiviert|archivado|archivados|arxivats|archiviati|arquivado|" +
		"arquivados|gearchiveerd|"
)

// categoryLabel matches the inbox tabs into which Gmail sorts mail by itself.
var categoryLabel = regexp.MustCompile(`^(?i:[ck]at[eé]gor[ií][ae][\s\pZ]*[:"«]|(?:category|catégorie|categoria)[ _]` +
	`(?:personal|social|promotions|updates|forums|purchases|travel|bills|finance)$)`)

// readGmailLabels puts a message into one folder for each label, as Gmail shows it over IMAP, and into the archive if
// it has none. Mail in the trash or in spam goes only there.
func (m *fileMessage) readGmailLabels(list string) {
	isUnread := false
	discardedTo := ""
	for _, label := range splitLabels(list) {
		keyword, isKeyword := strings.CutPrefix(label, "IMAP_")
		switch {
		case isListed(unreadLabels, label):
			isUnread = true
		case isListed(starredLabels, label):
			m.flags = append(m.flags, `\Flagged`)
		case isListed(importantLabels, label):
			m.flags = append(m.flags, "$Important") // RFC 8457
		case isKeyword && mailbox.IsKeyword(keyword):
			m.flags = append(m.flags, keyword)
		case isListed(stateLabels, label) || categoryLabel.MatchString(label):
		default:
			levels := slices.DeleteFunc(strings.Split(label, "/"), func(level string) bool { return level == "" })
			folder := joinIMAPFolder(levels)
			role := roleOf(folder)
			if role != "" {
				folder = string(role) // so that two labels for one folder give one copy
			}
			if role == mailbox.Trash || role == mailbox.Junk {
				discardedTo = folder
			}
			if role == mailbox.Drafts {
				m.flags = append(m.flags, `\Draft`)
			}
			if !slices.Contains(m.folders, folder) {
				m.folders = append(m.folders, folder)
			}
		}
	}
	if !isUnread {
		m.flags = append(m.flags, `\Seen`)
	}
	if discardedTo != "" {
		m.folders = []string{discardedTo}
	}
	if len(m.folders) == 0 {
		m.folders = []string{string(mailbox.Archive)}
	}
}

// quotedLabel is a label with a comma or a quotation mark in it. The mark is doubled or follows a backslash.
var quotedLabel = regexp.MustCompile(`^"((?:[^"\\]|""|\\.)*)"\s*(?:,|$)`)

// splitLabels splits the decoded value of X-Gmail-Labels at its commas.
func splitLabels(list string) (labels []string) {
	for list != "" {
		var label string
		list = strings.TrimSpace(list)
		if match := quotedLabel.FindStringSubmatch(list); match != nil {
			label = strings.NewReplacer(`""`, `"`, `\"`, `"`, `\\`, `\`).Replace(match[1])
			list = list[len(match[0]):]
		} else {
			label, list, _ = strings.Cut(list, ",")
		}
		label = strings.TrimSpace(label)
		if label != "" {
			labels = append(labels, label)
		}
	}
	return labels
}
