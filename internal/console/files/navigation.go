package files

import "grange/internal/console/shell"

// sections are the application's entries in the navigation.
func (a *App) sections() []shell.Section {
	return []shell.Section{
		{
			Destination: shell.Files, Path: "/files", Also: []string{"/search", movesPath}, Label: "files.all",
			Icon: "folder", Order: 10, Badge: a.countUndecided,
		},
		{Destination: shell.Files, Path: "/shared", Label: "shared.title", Icon: "folder-symlink", Order: 30},
		{Destination: shell.Account, Path: "/keys", Label: "keys.title", Icon: "key-round", Order: 60},
	}
}
