package mailboxes

import (
	"regexp"
	"strings"

	"grange/internal/mail/mailbox"
)

// fileInto matches the command up to its folder, the folder without its quotes, and the rest (RFC 5228, 4.1).
var fileInto = regexp.MustCompile(`(?i)(\bfileinto\s(?:[^;"#]|"(?:[^"\\]|\\.)*")*?")((?:[^"\\]|\\.)*)("\s*;)`)

var quoteSieve = strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace

// folderSpellings maps the ways in which a script of the source may name a folder to the folder's name here, both as
// between the quotes of a script. Servers separate levels by dots or slashes, and some put "INBOX" before all names.
func folderSpellings(folders []*sourceFolder) map[string]string {
	spellings := make(map[string]string)
	for _, f := range folders {
		for _, separator := range []string{".", mailbox.Separator} {
			name := strings.Join(f.levels, separator)
			spellings[quoteSieve(name)] = quoteSieve(f.Name)
			spellings[quoteSieve(mailbox.InboxName+separator+name)] = quoteSieve(f.Name)
		}
	}
	for _, f := range folders {
		delete(spellings, quoteSieve(f.Name))
	}
	return spellings
}

// renameFolders makes a script file mail into the same folders here. Else that mail would stay in the inbox.
func renameFolders(script string, spellings map[string]string) string {
	return fileInto.ReplaceAllStringFunc(script, func(command string) string {
		parts := fileInto.FindStringSubmatch(command)
		if name, ok := spellings[parts[2]]; ok {
			return parts[1] + name + parts[3]
		}
		return command
	})
}
