package webpush

import "grange/internal/store/db"

// Settings are those of this package. Package notify declares their kind.
func Settings() []db.Schema { return []db.Schema{keySetting} }
