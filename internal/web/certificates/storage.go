package certificates

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/caddyserver/certmagic"

	"grange/internal/cluster/catalog"
)

// Catalog is what certificates need of a *catalog.Client.
type Catalog interface {
	View() catalog.View
	Read(ctx context.Context) (catalog.View, error)
	SetSetting(ctx context.Context, s catalog.SettingChange) (uint64, error)
}

const (
	filePrefix = "secret/acme/file/"
	// fileMax is the largest file, in bytes. Encoded and sealed it must fit into a setting.
	fileMax = 16 << 10
	// filesMax is how many files there may be: two for an account, and one for each order that is under way.
	filesMax = 500
	// challengeFor is how long an open challenge is kept. Authorities give up after an hour.
	challengeFor = 24 * time.Hour
)

// storage keeps what certmagic keeps for an account and for challenges in the settings of the catalog, so that all
// nodes share it. Certificates are not among it: a [record] has them.
type storage struct {
	catalog Catalog
	locks   *locks
	mu      struct {
		sync.Mutex
		held map[string]*lock
	}
}

var _ certmagic.Storage = (*storage)(nil)

// file is one of certmagic's, as it is stored.
type file struct {
	Format   int       `json:"format"`
	Key      string    `json:"key"`
	Modified time.Time `json:"modified"`
	Content  []byte    `json:"content"`
}

func newStorage(c Catalog, l *locks) *storage {
	s := &storage{catalog: c, locks: l}
	s.mu.held = map[string]*lock{}
	return s
}

// settingKey is settingName without the prefix.
func settingKey(prefix, name string) string { return settingName(prefix, name)[len(prefix):] }

// settingName is the name of the setting for something: its own name if it is short enough, else a hash of that.
func settingName(prefix, name string) string {
	if len(prefix)+len(name) <= catalog.NameMax {
		return prefix + name
	}
	sum := sha256.Sum256([]byte(name))
	return prefix + "~" + hex.EncodeToString(sum[:])
}

// eachSetting calls f with the settings of a prefix.
func eachSetting(v catalog.View, prefix string, f func(catalog.Setting) error) error {
	for page := (catalog.Page{Prefix: prefix}); ; {
		settings, next, err := v.Settings(page)
		if err != nil {
			return err
		}
		for _, s := range settings {
			if err := f(s); err != nil {
				return err
			}
		}
		if page.After = next; next == "" {
			return nil
		}
	}
}

// files lists the files with that key, or below it.
func (s *storage) files(ctx context.Context, key string) (found []file, err error) {
	v, err := s.catalog.Read(ctx)
	if err != nil {
		return nil, err
	}
	err = eachSetting(v, filePrefix, func(one catalog.Setting) error {
		f, err := decodeFile(one)
		if err != nil {
			return err
		}
		if key == "" || f.Key == key || strings.HasPrefix(f.Key, key+"/") {
			found = append(found, f)
		}
		return nil
	})
	return found, err
}

// Store implements certmagic.Storage.
func (s *storage) Store(ctx context.Context, key string, value []byte) error {
	if len(value) > fileMax {
		return fmt.Errorf("certificates: %s has %d bytes: at most %d", key, len(value), fileMax)
	}
	all, err := s.files(ctx, "")
	if err != nil {
		return err
	}
	for _, f := range all { // what nodes left that died
		if strings.Contains(f.Key, "/"+challengeFiles+"/") && time.Since(f.Modified) > challengeFor {
			if err := s.Delete(ctx, f.Key); err != nil {
				return err
			}
		}
	}
	if len(all) >= filesMax && !slices.ContainsFunc(all, func(f file) bool { return f.Key == key }) {
		return fmt.Errorf("certificates: no room for %s: there are %d files already", key, len(all))
	}
	raw, err := json.Marshal(file{Format: format, Key: key, Modified: time.Now().UTC(), Content: value})
	if err != nil {
		return err
	}
	return fileSettings.Set(ctx, s.catalog, settingKey(filePrefix, key), &raw)
}

// Load implements certmagic.Storage.
func (s *storage) Load(ctx context.Context, key string) ([]byte, error) {
	v, err := s.catalog.Read(ctx)
	if err != nil {
		return nil, err
	}
	f, err := fileOf(v, key)
	return f.Content, err
}

// fileOf is the file of that key; fs.ErrNotExist if there is none.
func fileOf(v catalog.View, key string) (f file, err error) {
	one, err := v.Setting(settingName(filePrefix, key))
	if errors.Is(err, catalog.ErrNotFound) {
		return f, fmt.Errorf("certificates: %s: %w", key, fs.ErrNotExist)
	} else if err != nil {
		return f, err
	}
	return decodeFile(one)
}

func decodeFile(s catalog.Setting) (f file, err error) {
	if err := json.Unmarshal(s.Value, &f); err != nil {
		return f, fmt.Errorf("certificates: setting %s: %w", s.Name, err)
	}
	return f, known(s, f.Format)
}

// Delete implements certmagic.Storage.
func (s *storage) Delete(ctx context.Context, key string) error {
	found, err := s.files(ctx, key)
	for _, f := range found {
		gone := fileSettings.Set(ctx, s.catalog, settingKey(filePrefix, f.Key), nil)
		err = errors.Join(err, gone)
	}
	return err
}

// Exists implements certmagic.Storage.
func (s *storage) Exists(ctx context.Context, key string) bool {
	found, err := s.files(ctx, key)
	return err == nil && len(found) > 0
}

// List implements certmagic.Storage.
func (s *storage) List(ctx context.Context, dir string, recursive bool) (keys []string, err error) {
	found, err := s.files(ctx, dir)
	if err == nil && len(found) == 0 {
		err = fmt.Errorf("certificates: %s: %w", dir, fs.ErrNotExist)
	}
	seen := map[string]bool{}
	add := func(key string) {
		if !seen[key] {
			seen[key] = true
			keys = append(keys, key)
		}
	}
	for _, f := range found {
		path := ""
		if dir != "" {
			path = dir + "/"
		}
		rest := strings.TrimPrefix(f.Key, path)
		for i, c := range rest { // the directories on the way
			if c == '/' {
				add(path + rest[:i])
				if !recursive {
					break
				}
			}
		}
		if recursive || !strings.Contains(rest, "/") {
			add(f.Key)
		}
	}
	return keys, err
}

// Stat implements certmagic.Storage.
func (s *storage) Stat(ctx context.Context, key string) (certmagic.KeyInfo, error) {
	found, err := s.files(ctx, key)
	switch {
	case err != nil:
		return certmagic.KeyInfo{}, err
	case len(found) == 0:
		return certmagic.KeyInfo{}, fmt.Errorf("certificates: %s: %w", key, fs.ErrNotExist)
	case found[0].Key != key:
		return certmagic.KeyInfo{Key: key}, nil
	}
	return certmagic.KeyInfo{
		Key: key, Modified: found[0].Modified, Size: int64(len(found[0].Content)), IsTerminal: true,
	}, nil
}

// Lock implements certmagic.Storage.
func (s *storage) Lock(ctx context.Context, name string) error {
	_, k, err := s.locks.take(ctx, name)
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.held[name] = k
	return nil
}

// Unlock implements certmagic.Storage.
func (s *storage) Unlock(ctx context.Context, name string) error {
	s.mu.Lock()
	k := s.mu.held[name]
	delete(s.mu.held, name)
	s.mu.Unlock()
	if k == nil {
		return fmt.Errorf("certificates: %s was not locked here", name)
	}
	return k.release(ctx)
}
