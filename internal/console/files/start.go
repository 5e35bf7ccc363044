package files

// This file has the pages about top-level folders: the start page, the sidebar, and a folder's settings.

import (
	"cmp"
	"errors"
	"html/template"
	"slices"

	"grange/internal/console/shell"
	"grange/internal/console/shell/spaces"
	"grange/internal/files"
	"grange/internal/lib/format"
	"grange/internal/lib/id"
)

// maxSharesOnStartPage is how many of the newest shares the start page shows.
const maxSharesOnStartPage = 8

const (
	maxStarsOnStartPage = 48
	maxRecentFiles      = 8
)

// folderGroups are a person's top-level folders by kind, without websites.
type folderGroups struct {
	Own, OfGroups []files.TopFolder
	Shared        []files.TopFolder // the newest first
	// Undecided are the group folders whose members' access she is asked to choose.
	Undecided []files.TopFolder
}

// HasHome reports whether "My files" exists yet.
func (g *folderGroups) HasHome() bool { return len(g.Own) > 0 && g.Own[0].Home }

func (a *App) folderGroups(c *shell.Request) (*folderGroups, error) {
	groups := &folderGroups{}
	if a.Spaces.Files == nil {
		return groups, nil
	}
	all, err := a.Spaces.Files.TopFolders(c.Ctx, c.Person())
	if err != nil {
		return nil, err
	}
	for _, top := range all {
		switch {
		case top.Site:
		case top.Kind == files.OwnFolder:
			groups.Own = append(groups.Own, top)
		case top.Kind == files.GroupFolder:
			groups.OfGroups = append(groups.OfGroups, top)
		default:
			groups.Shared = append(groups.Shared, top)
		}
		if top.Undecided && c.People.HasFormat(format.Five) {
			groups.Undecided = append(groups.Undecided, top)
		}
	}
	slices.SortStableFunc(groups.Shared, func(a, b files.TopFolder) int { return b.Created.Compare(a.Created) })
	return groups, nil
}

func (a *App) countUndecided(c *shell.Request) (int, error) {
	groups, err := a.folderGroups(c)
	if err != nil {
		return 0, err
	}
	return len(groups.Undecided), nil
}

// folderFunctions are the template functions of the application.
func (a *App) folderFunctions(*shell.Language) template.FuncMap {
	return template.FuncMap{
		"folderPicker": folderPickerURL,
		"topFolders":   func(v *shell.View) (*folderGroups, error) { return a.folderGroups(v.Request) },
		"topFolderURL": func(top files.TopFolder) string {
			return (&spaces.Location{Base: "/files/" + top.ID}).URL("", top.File)
		},
	}
}

type startPage struct {
	*folderGroups
	// Owners are those for whom she can make a folder, with their usage. She comes first.
	Owners          []files.Owner
	NewestShares    []files.TopFolder
	Starred, Recent []files.Shortcut
	Moves           []files.MoveStatus
}

func showStart(c *request) error {
	groups, err := c.app.folderGroups(c.Request)
	if err != nil {
		return err
	}
	owners, err := c.app.Spaces.Files.Owners(c.Ctx, c.Person())
	if err != nil {
		return err
	}
	p := startPage{
		folderGroups: groups, Owners: owners, NewestShares: groups.Shared[:min(len(groups.Shared), maxSharesOnStartPage)],
	}
	all, how := c.app.Spaces.Files, c.app.Spaces.FilesRequest(c.Request)
	if p.Starred, err = all.Starred(c.Ctx, c.Person(), maxStarsOnStartPage, how); err != nil {
		return err
	}
	if p.Moves, err = all.Moves(c.Ctx, c.Person()); err != nil {
		return err
	}
	folders := slices.Concat(groups.Own, groups.OfGroups, groups.Shared)
	if p.Recent, err = all.Recent(c.Ctx, c.Person(), folders, maxRecentFiles, how); err != nil {
		return err
	}
	return c.Show("files", p)
}

// shortcutTile is a starred or recent file as the start page shows it.
type shortcutTile struct{ Name, Folder, URL, Icon string }

// Tile describes a shortcut.
func (startPage) Tile(s files.Shortcut) shortcutTile {
	_, name := files.Split(s.Path)
	_, icon := fileKind(s.Path)
	address := (&spaces.Location{Base: "/files/" + s.Folder.ID}).URL("", s.Path)
	return shortcutTile{Name: cmp.Or(name, s.Folder.Name), Folder: s.Folder.Name, URL: address, Icon: icon}
}

// openHome leads to "My files", and makes it if need be.
func openHome(c *request) error {
	p := *c.Person()
	p.Language = c.Language.Code
	home, err := c.app.Spaces.Files.EnsureHome(c.Ctx, &p)
	if err != nil {
		return err
	}
	return c.Redirect("/files/" + home.ID)
}

func createTopFolder(c *request) error {
	account, err := id.ParseAccount(c.Field("owner"))
	if err != nil {
		return shell.ErrForm
	}
	c.InvalidField = "name"
	folderID, err := c.app.Spaces.Files.CreateFolder(c.Ctx, c.Person(), account, c.Field("name"))
	if errors.Is(err, format.ErrNotYet) { // during an upgrade a folder has the name of its bucket
		if _, folderID, err = spaces.ParseNewBucket(c.Request); err == nil {
			err = c.app.Spaces.Files.Create(c.Ctx, c.Person(), account, folderID)
		}
	}
	if err != nil {
		return err
	}
	return c.Redirect("/files/" + folderID)
}

// explainNotYet words the refusal of what needs a newer cluster format.
func explainNotYet(err error) error {
	if errors.Is(err, format.ErrNotYet) {
		return shell.FormError("sharing.not-yet")
	}
	return err
}

// parseAccess reads the field "access".
func (c *request) parseAccess() (level files.Access, _ error) {
	if err := level.UnmarshalText([]byte(c.Field("access"))); err != nil {
		return level, shell.ErrForm
	}
	return level, nil
}

type settingsPage struct {
	*spaces.Location
	Folder   files.TopFolder
	HasTrash bool
	Levels   []files.Access
}

// memberLevels are the choices for the members of a group.
var memberLevels = []files.Access{files.WriteAccess, files.ReadAccess, files.NoAccess}

func showSettings(c *request, at *spaces.Location) error {
	kept, err := at.Tree.HasTrash(c.Ctx)
	if err != nil {
		return err
	}
	at.Path = ""
	return c.Show("folder-settings", settingsPage{at, at.Tree.Top(), kept, memberLevels})
}

func renameTopFolder(c *request, at *spaces.Location) error {
	c.InvalidField = "name"
	return c.Saved(at.URL("/settings", ""), explainNotYet(at.Tree.Rename(c.Ctx, c.Field("name"))))
}

// setMembersAccess serves the start page, the share dialog and the settings, and leads back to the field "from".
func setMembersAccess(c *request, at *spaces.Location) error {
	level, err := c.parseAccess()
	if err != nil {
		return err
	}
	next := at.URL("/settings", "")
	switch c.Field("from") {
	case "start":
		next = "/files"
	case "share":
		next = at.URL("/links", "")
	}
	return c.Saved(next, explainNotYet(at.Tree.SetMembersAccess(c.Ctx, c.Actor(), level)))
}
