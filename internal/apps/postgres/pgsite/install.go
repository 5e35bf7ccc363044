package pgsite

import (
	"bytes"
	"crypto/sha256"
	"embed"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"text/template"

	"grange/internal/apps/postgres"
	"grange/internal/lib/atomicfile"
)

//go:embed templates/*
var templates embed.FS

// memberFile holds a Member in the configuration directory.
const memberFile = "member.conf"

// Member is the member of a cluster on this machine.
type Member struct {
	Settings postgres.SiteSettings `json:"settings"`
	Layout   Layout                `json:"layout"`
}

// Open reads what Install has written. The error is fs.ErrNotExist if this machine is not configured.
func Open(cluster, configDir string) (*Member, error) {
	path := filepath.Join(configDir, memberFile)
	data, err := os.ReadFile(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, fmt.Errorf("this machine is no member of %s: see \"grange postgres configure\" (%w)", cluster, err)
	case errors.Is(err, fs.ErrPermission):
		return nil, fmt.Errorf("this needs root: use sudo (%w)", err)
	case err != nil:
		return nil, err
	}
	_, body, _ := bytes.Cut(data, []byte("\n"))
	m := new(Member)
	if err := json.Unmarshal(body, m); err != nil {
		return nil, fmt.Errorf("%s is damaged; delete it, and configure this machine again: %w", path, err)
	}
	if m.Settings.Cluster != cluster {
		return nil, fmt.Errorf("%s belongs to the cluster %q", configDir, m.Settings.Cluster)
	}
	return m, nil
}

// templateData is what the templates see.
type templateData struct {
	postgres.SiteSettings
	Layout
	Unit, StoreHost, StorePort string
}

// BackrestCommand calls pgBackRest for the cluster's own repository.
func (d templateData) BackrestCommand() string {
	return fmt.Sprintf("%s --config=%s/pgbackrest.conf --stanza=%s", d.Backrest, d.ConfigDir, d.Cluster)
}

// ArchiveCommand archives a segment. Grange is called only if pgBackRest fails, so that a rollback of Grange does not
// stop the archiving. Patroni also runs the command, without a shell.
func (d templateData) ArchiveCommand() string {
	return fmt.Sprintf(`/bin/sh -c '%s archive-push "$0" || exec %s postgres repair-archive %s "$0" --config-dir %s' %%p`,
		d.BackrestCommand(), d.Grange, d.Cluster, d.ConfigDir)
}

// RestoreCommand fills the first member's data directory from a repository.
func (d templateData) RestoreCommand() string {
	command := fmt.Sprintf("%s --config=%s/pgbackrest-source.conf --stanza=%s restore", d.Backrest, d.ConfigDir,
		d.Source.Cluster)
	if d.Source.Time == nil {
		return command
	}
	return command + fmt.Sprintf(" --type=time --target='%s+00' --target-action=promote",
		d.Source.Time.UTC().Format("2006-01-02 15:04:05.999999"))
}

// generatedFile is a file as Install would write it.
type generatedFile struct {
	path    string
	content []byte
	secret  bool // only root and the database's group may read it
}

func (m *Member) render() ([]generatedFile, error) {
	quote := func(text string) (string, error) {
		quoted, err := json.Marshal(text) // YAML reads JSON's strings
		return string(quoted), err
	}
	parsed, err := template.New("").Funcs(template.FuncMap{"quote": quote}).ParseFS(templates, "templates/*")
	if err != nil {
		return nil, err
	}
	data := templateData{SiteSettings: m.Settings, Layout: m.Layout, Unit: postgres.UnitName(m.Settings.Cluster)}
	if data.StoreHost, data.StorePort, err = net.SplitHostPort(m.Settings.Site.StoreAddress); err != nil {
		return nil, err
	}
	description, err := json.MarshalIndent(m, "", "  ")
	if err != nil {
		return nil, err
	}
	var files []generatedFile
	add := func(dir, name string, body []byte) {
		files = append(files, generatedFile{filepath.Join(dir, name), withHeader(body), dir == m.Layout.ConfigDir})
	}
	var failures []error
	fill := func(name string, data templateData) []byte {
		var body bytes.Buffer
		failures = append(failures, parsed.ExecuteTemplate(&body, name, data))
		return body.Bytes()
	}
	add(data.ConfigDir, memberFile, append(description, '\n'))
	add(data.ConfigDir, "store-ca.pem", []byte(m.Settings.Site.StoreCA))
	add(data.ConfigDir, "patroni.d/10-grange.yml", fill("patroni.yml", data))
	add(data.ConfigDir, "pgbackrest.conf", fill("pgbackrest.conf", data))
	if data.Source != nil {
		source := data
		source.Cluster = data.Source.Cluster
		source.Bucket = data.Source.Bucket
		add(data.ConfigDir, "pgbackrest-source.conf", fill("pgbackrest.conf", source))
	}
	add(data.UnitDir, data.Unit+".service", fill("member.service", data))
	add(data.UnitDir, data.Unit+"-backup.service", fill("backup.service", data))
	add(data.UnitDir, data.Unit+"-backup.timer", fill("backup.timer", data))
	return files, errors.Join(failures...)
}

// withHeader puts a checksum above a file's content, by which a later run knows that nobody has edited it.
func withHeader(body []byte) []byte {
	sum := sha256.Sum256(body)
	return fmt.Appendf(nil, "# Written by \"grange postgres configure\"; checksum %x.\n%s", sum[:8], body)
}

func isUnedited(content []byte) bool {
	_, body, _ := bytes.Cut(content, []byte("\n"))
	return bytes.Equal(content, withHeader(body))
}

// FileChange says what Install did with a file.
type FileChange struct {
	Path string `json:"path"`
	// Action is "created", "updated", "unchanged", or "replaced", which keeps the edited file as Path + ".old".
	Action string `json:"action"`
}

// Install writes the member's files, and makes its state directory. If a file is not as an earlier run left it,
// nothing is written unless force is set.
func (m *Member) Install(force bool) ([]FileChange, error) {
	uid, gid, err := m.Layout.userIDs()
	if err != nil {
		return nil, err
	}
	files, err := m.render()
	if err != nil {
		return nil, fmt.Errorf("render the configuration: %w", err)
	}
	changes, err := planChanges(files, force)
	if err != nil {
		return nil, err
	}
	self := os.Geteuid()
	err = errors.Join(
		makeDirectory(m.Layout.ConfigDir, 0o750, self, gid),
		makeDirectory(filepath.Join(m.Layout.ConfigDir, "patroni.d"), 0o750, self, gid),
		makeDirectory(m.Layout.StateDir, 0o700, uid, gid),
		os.MkdirAll(m.Layout.UnitDir, 0o755),
	)
	if err != nil {
		return nil, fmt.Errorf("make the directories: %w", err)
	}
	if info, err := os.Stat(m.Layout.StateDir); err != nil || int(info.Sys().(*syscall.Stat_t).Uid) != uid {
		return nil, fmt.Errorf("%s has content and does not belong to %s: choose a new directory in it",
			m.Layout.StateDir, m.Layout.User)
	}
	if err := m.markData(); err != nil {
		return nil, fmt.Errorf("write %s: %w", accessKeyFile, err)
	}
	for i, f := range files {
		if changes[i].Action == "replaced" {
			if err := os.Rename(f.path, f.path+".old"); err != nil {
				return nil, fmt.Errorf("keep the edited file: %w", err)
			}
		}
		if err := f.write(gid); err != nil { // also repairs the owner and mode of an unchanged file
			return nil, fmt.Errorf("write %s: %w", f.path, err)
		}
	}
	return changes, nil
}

func planChanges(files []generatedFile, force bool) ([]FileChange, error) {
	var changes []FileChange
	var edited []string
	for _, f := range files {
		change := FileChange{Path: f.path}
		old, err := os.ReadFile(f.path)
		switch {
		case errors.Is(err, fs.ErrNotExist):
			change.Action = "created"
		case err != nil:
			return nil, err
		case bytes.Equal(old, f.content):
			change.Action = "unchanged"
		case isUnedited(old):
			change.Action = "updated"
		default:
			change.Action = "replaced"
			edited = append(edited, f.path)
		}
		changes = append(changes, change)
	}
	if len(edited) > 0 && !force {
		return nil, fmt.Errorf("nothing was written, because of edits in %s: move them to patroni.d/50-local.yml or a "+
			"systemd drop-in, then use --force", strings.Join(edited, ", "))
	}
	return changes, nil
}

// makeDirectory makes a directory with an owner and mode. One that exists and has content stays as it is, so that a
// mistyped path cannot give a system directory away.
func makeDirectory(path string, mode fs.FileMode, uid, gid int) error {
	if entries, err := os.ReadDir(path); err == nil && len(entries) > 0 {
		return nil
	}
	if _, err := os.Stat(filepath.Dir(path)); errors.Is(err, fs.ErrNotExist) {
		if err := makeDirectory(filepath.Dir(path), 0o755, -1, -1); err != nil {
			return err
		}
	}
	if err := os.Mkdir(path, mode); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	// The database's user owns the parent of the state directory, so a symbolic link there is not followed.
	dir, err := os.OpenFile(path, os.O_RDONLY|syscall.O_DIRECTORY|syscall.O_NOFOLLOW, 0)
	if err != nil {
		return err
	}
	return errors.Join(dir.Chown(uid, gid), dir.Chmod(mode), dir.Close())
}

// write is atomicfile.Write, but sets the group before the rename: a running pgBackRest must always be able to read.
func (f generatedFile) write(gid int) error {
	dirPath := filepath.Dir(f.path)
	temporary, err := os.CreateTemp(dirPath, ".new-*")
	if err != nil {
		return err
	}
	defer func() { _ = os.Remove(temporary.Name()) }() // it is gone after the rename
	_, err = temporary.Write(f.content)
	if f.secret {
		err = errors.Join(err, temporary.Chown(-1, gid), temporary.Chmod(0o640))
	} else {
		err = errors.Join(err, temporary.Chmod(0o644))
	}
	if err := errors.Join(err, temporary.Sync(), temporary.Close()); err != nil {
		return err
	}
	if err := os.Rename(temporary.Name(), f.path); err != nil {
		return err
	}
	return atomicfile.SyncDir(dirPath)
}
