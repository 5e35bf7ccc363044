package lists

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"grange/internal/admin"
	"grange/internal/admin/adminclient"
	"grange/internal/lib/table"
	"grange/internal/mail/lists"
	mbox "grange/internal/mail/mailbox/migrate"
	"grange/internal/migrate"
)

// An export has one folder for each list below exportFolder, with these files and those of exclusionFile.
const (
	exportFolder    = "lists"
	settingsFile    = "settings.json"
	subscribersFile = "subscribers.csv"
	followersFile   = "followers.csv"
	archiveFile     = "archive.mbox"
)

// Export writes the settings, subscribers, exclusions and archive of each mailing list.
func Export(ctx context.Context, run *migrate.Run, dir string) (entries []Config, _ error) {
	all, err := migrate.Call(ctx, run.Target, func(c *adminclient.Client) ([]admin.MailingList, error) {
		return c.MailingLists(ctx)
	})
	if errors.Is(err, &admin.Error{Code: admin.NotFound}) { // the node has no mailing lists
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("list the mailing lists: %w", err)
	}
	for _, list := range all {
		folder := filepath.Join(exportFolder, migrate.EscapeName(list.Address))
		if err := exportList(ctx, run, list, filepath.Join(dir, folder)); err != nil {
			return entries, fmt.Errorf("export %s: %w", list.Address, err)
		}
		run.Count("lists", migrate.Created, 1, 0)
		entries = append(entries, Config{Address: list.Address, Export: folder})
	}
	return entries, nil
}

func exportList(ctx context.Context, run *migrate.Run, list admin.MailingList, dir string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	settings, err := json.MarshalIndent(list.ListSettings, "", "  ")
	if err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(dir, settingsFile), append(settings, '\n'), 0o600); err != nil {
		return err
	}
	held, err := migrate.Call(ctx, run.Target, func(c *adminclient.Client) ([]*lists.HeldMessage, error) {
		return c.HeldListMessages(ctx, list.Address)
	})
	if err != nil {
		return err
	}
	for _, h := range held {
		run.Omit(list.Address+": held message "+h.ID, "still waits for a moderator")
	}
	if err := exportSubscribers(ctx, run, list.Address, dir); err != nil {
		return err
	}
	if err := exportExclusions(ctx, run, list.Address, dir); err != nil {
		return err
	}
	return exportArchive(ctx, run, list.Address, filepath.Join(dir, archiveFile))
}

func exportSubscribers(ctx context.Context, run *migrate.Run, list, dir string) error {
	all, err := migrate.Call(ctx, run.Target, func(c *adminclient.Client) ([]admin.ListSubscriber, error) {
		return c.ListSubscribers(ctx, list)
	})
	if err != nil {
		return err
	}
	header := []string{"email", "name", "digest", "no_mail"}
	files := map[string][][]string{subscribersFile: {header}, followersFile: {header}}
	yesNo := map[bool]string{true: "yes", false: "no"}
	for _, s := range all {
		file := subscribersFile
		if s.Follows {
			file = followersFile
		}
		switch {
		case s.Status == lists.Awaiting:
			run.Omit(list+": "+s.Address, "still waits for an owner's approval")
		case s.Address == "" && !s.Follows:
			run.Omit(list+": "+s.Name, "has no email address")
		case s.Address != "":
			address := cmp.Or(s.Alias, s.Address)
			files[file] = append(files[file], []string{address, s.Name, yesNo[s.Digest], yesNo[s.Status != lists.Active]})
			run.Count("subscribers", migrate.Created, 1, 0)
		}
	}
	return writeTables(dir, files)
}

// writeTables writes CSV files into a directory. files has the rows of each by its name.
func writeTables(dir string, files map[string][][]string) error {
	for name, rows := range files {
		var text bytes.Buffer
		if err := table.Write(&text, table.Plain, rows); err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(dir, name), text.Bytes(), 0o600); err != nil {
			return err
		}
	}
	return nil
}

func exportArchive(ctx context.Context, run *migrate.Run, list, path string) error {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	out := bufio.NewWriter(file)
	err = eachArchived(ctx, run.Target, list, func(m *lists.ArchivedMessage) error {
		content, err := download(ctx, run.Target, list, m.ID)
		if err != nil {
			return err
		}
		run.Count("messages", migrate.Created, 1, int64(len(content)))
		return mbox.WriteMboxMessage(out, m.Date, bytes.NewReader(content))
	})
	return errors.Join(err, file.Close())
}
