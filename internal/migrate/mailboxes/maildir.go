package mailboxes

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"grange/internal/admin"
	"grange/internal/lib/decompress"
	"grange/internal/lib/spool"
	"grange/internal/lib/textfile"
	"grange/internal/mail/mailbox"
)

const (
	maxControlFileBytes = 64 << 20
	maxDirectoryDepth   = 32
)

// maildirStore reads a Maildir in the layout of Maildir++ or in Dovecot's "fs" layout. It follows no link out of the
// Maildir: its owner could have made one to a file that only the operator may read.
type maildirStore struct {
	root     *os.Root
	spool    *spool.Spool
	manifest *manifest // nil: it is no export
	buffer   []byte
	convert  crlfWriter

	// newFiles is the last listing of the folder relisted, made because a file had been renamed.
	relisted *sourceFolder
	newFiles map[string]string
}

func openMaildir(dir string, sp *spool.Spool) (mailStore, error) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, fmt.Errorf("open the Maildir: %w", err)
	}
	return &maildirStore{root: root, spool: sp, buffer: make([]byte, 32<<10)}, nil
}

func (s *maildirStore) close() { _ = s.root.Close() } // it is only read

// openRegular does not wait for a named pipe.
func openRegular(root *os.Root, name string) (*os.File, error) {
	f, err := root.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}
	if info, err := f.Stat(); err != nil || !info.Mode().IsRegular() {
		return nil, errors.Join(cmp.Or(err, fmt.Errorf("%s is not a regular file", name)), f.Close())
	}
	return f, nil
}

// readText gives nil for a file that does not exist.
func readText(root *os.Root, name string, maxBytes int64) ([]byte, error) {
	f, err := openRegular(root, name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }() // it is only read
	raw, err := io.ReadAll(io.LimitReader(f, maxBytes+1))
	if err != nil || int64(len(raw)) > maxBytes {
		return nil, cmp.Or(err, fmt.Errorf("%s has more than %d bytes", name, maxBytes))
	}
	return raw, nil
}

func (s *maildirStore) readControlFile(name string) ([]byte, error) {
	raw, err := readText(s.root, name, maxControlFileBytes)
	if raw == nil {
		return nil, err
	}
	text, err := textfile.Decode(raw)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return append([]byte{}, text...), nil
}

func (s *maildirStore) hasMessageDirectory(dir string) bool {
	return slices.ContainsFunc([]string{"cur", "new"}, func(sub string) bool {
		info, err := s.root.Stat(path.Join(dir, sub))
		return errors.Is(err, fs.ErrPermission) || err == nil && info.IsDir()
	})
}

// findFolders adds the levels of the name of each folder in and below a directory, by the folder's directory.
func (s *maildirStore) findFolders(dir string, levels []string, found map[string][]string, to *listing) error {
	entries, err := fs.ReadDir(s.root.FS(), dir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		name, sub := e.Name(), path.Join(dir, e.Name())
		switch {
		case name == "cur" || name == "new" || name == "tmp":
		case e.Type()&fs.ModeSymlink != 0 && !strings.HasSuffix(name, ".sieve"):
			to.report.omit(sub, "a symbolic link, such as to a shared folder, is not followed")
		case !e.IsDir():
		case len(found) > mailbox.FoldersMax:
			return fmt.Errorf("a mailbox has at most %d folders", mailbox.FoldersMax)
		case len(levels) == maxDirectoryDepth:
			to.skipFolder(sub, errors.New("the name has too many levels"))
		case dir == "." && name[0] == '.':
			if s.hasMessageDirectory(sub) {
				found[sub] = decodeLevels(strings.Split(name[1:], "."))
			}
		default:
			below := append(slices.Clone(levels), name)
			if s.hasMessageDirectory(sub) {
				found[sub] = decodeLevels(below)
			}
			if err := s.findFolders(sub, below, found, to); err != nil {
				to.skipFolder(sub, err)
			}
		}
	}
	return nil
}

func (s *maildirStore) readManifest() error {
	text, err := s.readControlFile(manifestFile)
	if text == nil {
		return err
	}
	s.manifest = new(manifest)
	if err := json.Unmarshal(text, s.manifest); err != nil || s.manifest.Version != 1 {
		return fmt.Errorf("%s is damaged, or of a newer version of Grange", manifestFile)
	}
	return nil
}

// readSubscriptions gives nil if the Maildir does not tell any.
func (s *maildirStore) readSubscriptions(plusPlus bool) (map[string]bool, error) {
	text, err := s.readControlFile(subscriptionsFile)
	if text != nil && plusPlus {
		return parseSubscriptions(text, "."), nil
	}
	if text != nil || err != nil {
		return parseSubscriptions(text, "/"), err
	}
	text, err = s.readControlFile(courierSubscriptionsFile)
	if text == nil {
		return nil, err
	}
	return parseSubscriptions([]byte(strings.ReplaceAll("\n"+string(text), "\nINBOX.", "\n")), "."), nil
}

func (s *maildirStore) list(ctx context.Context, to *listing) error {
	if err := s.readManifest(); err != nil {
		return err
	}
	found := make(map[string][]string)
	if err := s.findFolders(".", nil, found, to); err != nil {
		return err
	}
	plusPlus := slices.ContainsFunc(slices.Collect(maps.Keys(found)), func(dir string) bool { return dir[0] == '.' })
	if s.hasMessageDirectory(".") {
		found["."] = []string{mailbox.InboxName}
	}
	if len(found) == 0 {
		return fmt.Errorf("%s is no Maildir: there is no directory \"cur\" in or below it", s.root.Name())
	}
	subscribed, err := s.readSubscriptions(plusPlus)
	if err != nil {
		return err
	}
	for _, dir := range slices.SortedFunc(maps.Keys(found), func(a, b string) int { return compareLocations(a, b, ".") }) {
		if err := ctx.Err(); err != nil {
			return err
		}
		f, levels := &sourceFolder{location: dir}, found[dir]
		f.Unsubscribed = subscribed != nil && !subscribed[strings.Join(levels, mailbox.Separator)]
		if exported, ok := s.exported(dir); ok {
			levels = strings.Split(exported.Name, mailbox.Separator)
			f.Unsubscribed, f.HighestModSeq = exported.Unsubscribed, exported.HighestModSeq
			if slices.Contains(specialUses, exported.SpecialUse) {
				f.Role = exported.SpecialUse
			}
		}
		if err := to.addFolder(f, levels); errors.Is(err, errFolderSkipped) {
			continue
		} else if err != nil {
			return err
		}
		if err := s.listMessages(f, to); errors.Is(err, errTooManyMessages) {
			return err
		} else if err != nil {
			to.dropLast(err)
		}
	}
	s.tellMissingDirectories(found, to)
	if s.manifest == nil {
		guessRoles(to.folders)
	}
	return nil
}

func (s *maildirStore) exported(dir string) (f manifestFolder, ok bool) {
	if s.manifest != nil {
		f, ok = s.manifest.Folders[dir]
	}
	return f, ok
}

func (s *maildirStore) tellMissingDirectories(found map[string][]string, to *listing) {
	if s.manifest == nil {
		return
	}
	for dir, f := range s.manifest.Folders {
		if found[dir] == nil {
			to.skipFolder(f.Name, fmt.Errorf("the export lacks its directory %s", dir))
		}
	}
}

// usualNames are those that mail clients give to the folder of each role, the most usual first. A Maildir does not say
// what its folders are for.
var usualNames = map[mailbox.Role][]string{
	mailbox.Drafts:  {"Drafts", "Brouillons", "Entwürfe"},
	mailbox.Sent:    {"Sent", "Sent Items", "Sent Messages", "Envoyés", "Éléments envoyés", "Gesendet"},
	mailbox.Trash:   {"Trash", "Deleted Items", "Deleted Messages", "Corbeille", "Éléments supprimés", "Papierkorb"},
	mailbox.Junk:    {"Junk", "Spam", "Indésirables"},
	mailbox.Archive: {"Archive", "Archives", "Archiv"},
}

func guessRoles(folders []*sourceFolder) {
	for role, names := range usualNames {
		for _, name := range names {
			at := slices.IndexFunc(folders, func(f *sourceFolder) bool { return strings.EqualFold(f.Name, name) })
			if at >= 0 {
				folders[at].Role = role
				break
			}
		}
	}
}

// listFiles adds the paths of a folder's messages, below its directory, by their base names. It reads "new" first,
// since files move from there to "cur".
func (s *maildirStore) listFiles(dir string, files map[string]string) error {
	for _, sub := range []string{"new", "cur"} {
		d, err := s.root.OpenFile(path.Join(dir, sub), os.O_RDONLY|syscall.O_NONBLOCK, 0)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		for err == nil && len(files) <= mailbox.EntriesMax {
			var names []string
			names, err = d.Readdirnames(1000)
			for _, name := range names {
				if name[0] != '.' {
					files[baseName(name)] = sub + "/" + name
				}
			}
		}
		if d != nil {
			_ = d.Close() // it is only read
		}
		if !errors.Is(err, io.EOF) {
			return cmp.Or(err, errTooManyMessages)
		}
	}
	return nil
}

// listTwice is listFiles for a folder in use. One reading can miss a file that is renamed meanwhile, which would then
// count as deleted.
func (s *maildirStore) listTwice(dir string, files map[string]string) error {
	if err := s.listFiles(dir, files); err != nil {
		return err
	}
	return s.listFiles(dir, files)
}

func (s *maildirStore) readUIDs(dir string) (*uidList, error) {
	for _, name := range []string{uidListFile, courierUIDFile} {
		f, err := openRegular(s.root, path.Join(dir, name))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return nil, err
		}
		list, err := parseUIDList(f)
		if err = errors.Join(err, f.Close()); err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		return list, nil
	}
	return new(uidList), nil
}

func (s *maildirStore) listMessages(f *sourceFolder, to *listing) error {
	files := make(map[string]string)
	if err := s.listTwice(f.location, files); err != nil {
		return err
	}
	list, err := s.readUIDs(f.location)
	if err != nil {
		return err
	}
	f.UIDValidity, f.UIDNext = list.validity, list.next
	text, err := s.readControlFile(path.Join(f.location, keywordsFile))
	if err != nil {
		return err
	}
	keywords, err := parseKeywords(text)
	if err != nil {
		return fmt.Errorf("%s: %w", keywordsFile, err)
	}
	exported, _ := s.exported(f.location)
	f.messages = make([]sourceMessage, 0, len(files))
	for base, file := range files {
		m := sourceMessage{key: uint64(list.uids[base]), file: file}
		if m.key == 0 {
			sum := sha256.Sum256([]byte(base))
			m.key = binary.BigEndian.Uint64(sum[:]) | mailbox.UnnumberedKey
		}
		if err := s.describeFile(f, &m); errors.Is(err, fs.ErrNotExist) {
			continue
		} else if err != nil {
			return err
		}
		_, letters := splitFileName(m.file)
		flags := append(flagsOfLetters(letters, &keywords), exported.Keywords[list.uids[base]]...)
		if err := to.addMessage(f, m, flags); err != nil {
			return err
		}
	}
	slices.SortFunc(f.messages, func(a, b sourceMessage) int {
		if min(a.key, b.key) < mailbox.UnnumberedKey {
			return cmp.Compare(a.key, b.key)
		}
		return cmp.Or(a.received.Compare(b.received), strings.Compare(path.Base(a.file), path.Base(b.file)))
	})
	return nil
}

// describeFile takes the date from the file's modification time, as Dovecot does. That of an export is in its name,
// which survives any way of copying.
func (s *maildirStore) describeFile(f *sourceFolder, m *sourceMessage) error {
	var info fs.FileInfo
	err := s.followRename(f, m, func(name string) (err error) {
		info, err = s.root.Lstat(name)
		return err
	})
	if err != nil {
		return err
	}
	m.size = info.Size()
	m.received = info.ModTime().Truncate(time.Second).UTC()
	first, _, _ := strings.Cut(path.Base(m.file), ".")
	if seconds, err := strconv.ParseInt(first, 10, 64); s.manifest != nil && err == nil && seconds > 0 {
		m.received = time.Unix(seconds, 0).UTC()
	}
	return nil
}

// followRename calls use with the path of a message, and again if the file was renamed, as for a change of its flags.
func (s *maildirStore) followRename(f *sourceFolder, m *sourceMessage, use func(name string) error) error {
	err := use(path.Join(f.location, m.file))
	if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, refresh := range []bool{s.relisted != f, true} {
		if refresh {
			s.relisted, s.newFiles = f, make(map[string]string)
			if err := s.listTwice(f.location, s.newFiles); err != nil {
				s.relisted = nil
				return err
			}
		}
		file := s.newFiles[baseName(path.Base(m.file))]
		if file == "" {
			break
		}
		m.file = file
		if err := use(path.Join(f.location, file)); !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return fs.ErrNotExist
}

func (s *maildirStore) fetch(
	ctx context.Context, f *sourceFolder, messages []*sourceMessage, visit func(fetchedMessage) error,
) error {
	for _, m := range messages {
		if err := ctx.Err(); err != nil {
			return err
		}
		content := s.spool.Create()
		fetched := fetchedMessage{sourceMessage: m, content: content, free: content.Close}
		err := s.followRename(f, m, func(name string) error { return s.readMessage(name, content) })
		if err != nil {
			content.Close()
			fetched = fetchedMessage{sourceMessage: m, failure: err}
		}
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err := visit(fetched); err != nil {
			return err
		}
	}
	return nil
}

func (s *maildirStore) readMessage(name string, to *spool.File) error {
	file, err := openRegular(s.root, name)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }() // it is only read
	var from io.Reader = file
	var w io.Writer = to
	if s.manifest == nil {
		plain, err := decompress.NewReader(file)
		if err != nil {
			return err
		}
		defer func() { _ = plain.Close() }() // errors come from reading
		s.convert.to, s.convert.afterCR = to, false
		from, w = plain, &s.convert
	}
	if _, err := io.CopyBuffer(w, io.LimitReader(from, admin.MaxMailBatchBytes+1), s.buffer); err != nil {
		return fmt.Errorf("read the message: %w", err)
	}
	if to.Size() > admin.MaxMailBatchBytes {
		return errMessageTooLarge
	}
	return nil
}
