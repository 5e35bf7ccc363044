package audit

import "grange/internal/store/db"

// Settings are those of the audit log. Package people declares its kind, since package userdata imports this one.
func Settings() []db.Schema { return []db.Schema{pendingSetting, offsetSetting} }

// Tables are those of the audit log.
func Tables() []db.Schema { return []db.Schema{flushedTable} }
