package migrate

import (
	"grange/internal/identity/userdata"
	"grange/internal/mail/mailbox"
)

// Kinds declares the state of a member's own import.
func Kinds() userdata.Kinds {
	storage := userdata.Storage{Rows: mailbox.DocumentRows(progressDocument, reportDocument)}
	return userdata.Kinds{userdata.TransientKind("mail-import", "Reports of mail imports", storage, userdata.WithAccount)}
}
