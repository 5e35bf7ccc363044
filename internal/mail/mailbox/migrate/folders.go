package migrate

import (
	"cmp"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/text/unicode/norm"

	"grange/internal/mail/imapwire"
	"grange/internal/mail/mailbox"
)

// roleNames are the names of special folders and of Gmail's labels for them, in English, French, German, Spanish,
// Catalan, Italian, Portuguese and Dutch. Each stands between two "|".
var roleNames = map[mailbox.Role]string{
	mailbox.Inbox: "||inbox|boîte de réception|courrier entrant|posteingang|recibidos|bandeja de entrada|" +
		"safata d'entrada|posta in arrivo|caixa de entrada|postvak in|",
	mailbox.Sent: "|sent|sent mail|sent items|sent messages|envoyé|envoyés|messages envoyés|mails envoyés|" +
		"éléments envoyés|gesendet|gesendete elemente|gesendete objekte|enviado|enviados|elementos enviados|enviats|" +
		"inviati|posta inviata|verzonden|verzonden items|verzonden berichten|",
	mailbox.Drafts: "|draft|drafts|brouillon|brouillons|entwurf|entwürfe|borrador|borradores|esborranys|bozze|" +
		"rascunhos|concepten|",
	mailbox.Trash: "|trash|bin|deleted items|deleted messages|corbeille|éléments supprimés|papierkorb|" +
		"gelöschte elemente|papelera|paperera|cestino|lixeira|prullenbak|",
	mailbox.Junk: "|junk|junk e-mail|junk email|spam|indésirables|courrier indésirable|pourriel|correo no deseado|" +
		"correu brossa|posta indesiderata|",
	mailbox.Archive: "|archive|archived|",
}

// isListed tells whether a name stands between two "|" in a list, in any letter case and Unicode form.
func isListed(list, name string) bool {
	name = strings.ToLower(norm.NFC.String(strings.ReplaceAll(name, "’", "'")))
	return !strings.Contains(name, "|") && strings.Contains(list, "|"+name+"|")
}

// roleOf is the role that a folder of this name has elsewhere, or "". The empty name is the inbox.
func roleOf(name string) mailbox.Role {
	for role, names := range roleNames {
		if isListed(names, name) {
			return role
		}
	}
	return ""
}

func splitPath(file string) []string {
	return strings.Split(strings.TrimPrefix(path.Clean("/"+file), "/"), "/")
}

// folderOf is the name of the folder that a Maildir or an mbox file stands for. isThunderbird tells that the message
// has Thunderbird's header fields.
func folderOf(file string, isThunderbird bool) string {
	levels := splitPath(file)
	if account := thunderbirdAccount(levels, isThunderbird); account >= 0 {
		return thunderbirdFolderOf(levels[account+1:])
	}
	last := levels[len(levels)-1]
	if last == "mbox" { // Apple's NAME.mbox/mbox, or ~/mbox
		levels = levels[:len(levels)-1]
	}
	if i := slices.IndexFunc(levels, func(l string) bool {
		return slices.Contains([]string{"mail", "maildir", ".maildir"}, strings.ToLower(l))
	}); i >= 0 {
		levels = levels[i+1:]
	}
	if strings.HasPrefix(last, ".") && len(levels) > 0 {
		last, _ = imapwire.DecodeUTF7(last[1:])
		levels = strings.Split(last, ".")
	}
	for i, l := range levels {
		l = strings.TrimSuffix(strings.TrimSuffix(l, ".mbox"), ".sbd")
		unescaped, _ := url.PathUnescape(l) // else it is not one of ours
		levels[i] = cmp.Or(unescaped, l)
	}
	return strings.Join(levels, mailbox.Separator)
}

var (
	// serverDirectory is a host name. Thunderbird numbers the directories of further accounts at one server.
	serverDirectory = regexp.MustCompile(`^[a-z0-9-]+(\.[a-z0-9-]+)+$`)
	numberSuffix    = regexp.MustCompile(`-\d+$`)
)

// thunderbirdAccount finds the directory of an account in the path of a folder: ImapMail/SERVER, Mail/SERVER or
// Mail/Local Folders, or such a directory that was chosen by itself. It returns its index, or -1.
func thunderbirdAccount(levels []string, isThunderbird bool) int {
	for i, level := range levels[:len(levels)-1] {
		parent := ""
		if i > 0 {
			parent = levels[i-1]
		}
		isServer := serverDirectory.MatchString(level) && !slices.Contains([]string{".sbd", ".mbox"}, path.Ext(level)) &&
			!slices.Contains([]string{"ImapMail", "Mail"}, levels[i+1]) && // a profile, such as x1y2.default
			(isThunderbird || strings.HasPrefix(level, "imap.") || strings.HasPrefix(level, "pop"))
		isLocal := numberSuffix.ReplaceAllString(level, "") == "Local Folders" && parent != "mail" // not our own export
		if parent == "ImapMail" || isLocal || isServer && (parent == "Mail" || i == 0) {
			return i
		}
	}
	return -1
}

// thunderbirdFolderOf names the folder of a path below an account's directory.
func thunderbirdFolderOf(levels []string) string {
	for i, level := range levels {
		levels[i], _ = imapwire.DecodeUTF7(strings.TrimSuffix(level, ".sbd")) // other names come back unchanged
	}
	// A file is called Sent-1 when the name Sent was taken by a local file.
	if name := numberSuffix.ReplaceAllString(levels[0], ""); name != "" && roleOf(name) != "" &&
		len(levels[0])-len(name) <= len("-9") {
		levels[0] = name
	}
	return joinIMAPFolder(levels)
}

// appleFolderOf names the folder of a directory with .emlx files, such as
// V10/ACCOUNT/Work.mbox/Bills.mbox/UUID/Data/1/Messages.
func appleFolderOf(dir string) string {
	var levels []string
	for _, level := range splitPath(dir) {
		if extension := path.Ext(level); extension == ".mbox" || extension == ".imapmbox" {
			levels = append(levels, strings.TrimSuffix(level, extension))
		}
	}
	if levels == nil {
		return folderOf(strings.TrimSuffix(dir, "Messages"), false)
	}
	return joinIMAPFolder(levels)
}

// joinIMAPFolder names a folder as a mail program saw it on a server, which may keep the special folders below the
// inbox or below [Gmail].
func joinIMAPFolder(levels []string) string {
	if len(levels) == 2 && isListed("|inbox|[gmail]|[google mail]|[imap]|", levels[0]) && roleOf(levels[1]) != "" {
		return levels[1]
	}
	return strings.Join(levels, mailbox.Separator)
}
