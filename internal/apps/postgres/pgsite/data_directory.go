package pgsite

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"grange/internal/apps/postgres"
)

// Names in the state directory.
const (
	dataDir = "data"
	// accessKeyFile has the id of the access key that the cluster had when the machine was last configured.
	accessKeyFile  = "access-key-id"
	setAsidePrefix = "data.before-"
)

// Describe returns what the cluster needs to know of this machine.
func (l Layout) Describe(ctx context.Context) (o postgres.JoinOptions, err error) {
	o.Version, err = l.ServerVersion(ctx)
	if err != nil {
		return o, err
	}
	entries, err := os.ReadDir(l.StateDir)
	if errors.Is(err, fs.ErrNotExist) {
		return o, nil
	}
	if err != nil {
		return o, fmt.Errorf("read the state directory: %w", err)
	}
	o.HasDataSetAside = slices.ContainsFunc(entries,
		func(e fs.DirEntry) bool { return strings.HasPrefix(e.Name(), setAsidePrefix) })
	o.Data, err = l.describeData()
	if err != nil {
		return o, fmt.Errorf("read the data directory: %w", err)
	}
	return o, nil
}

func (l Layout) describeData() (*postgres.DataDirectory, error) {
	dir := filepath.Join(l.StateDir, dataDir)
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) || err == nil && len(entries) == 0 {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	state, err := os.OpenRoot(l.StateDir)
	if err != nil {
		return nil, err
	}
	defer func() { _ = state.Close() }() // a directory has no buffer
	keyID, err := state.ReadFile(accessKeyFile)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	data := &postgres.DataDirectory{AccessKeyID: strings.TrimSpace(string(keyID))}
	// What cannot be read stays empty, and so the directory cannot count as the newest.
	if control, err := readStart(filepath.Join(dir, "global", "pg_control"), 8); err == nil {
		data.SystemID = strconv.FormatUint(binary.NativeEndian.Uint64(control), 10)
	}
	segments, _ := os.ReadDir(filepath.Join(dir, "pg_wal"))
	for _, segment := range slices.Backward(segments) {
		if isWAL, _ := holdsWAL(filepath.Join(dir, "pg_wal", segment.Name())); isWAL {
			data.LastSegment = segment.Name()
			break
		}
	}
	return data, nil
}

func readStart(path string, size int) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }() // it was only read
	start := make([]byte, size)
	_, err = io.ReadFull(f, start)
	return start, err
}

// Configured is what Configure has done.
type Configured struct {
	Member string       `json:"member"`
	Files  []FileChange `json:"files"`
	// KeptData says that the data directory from before a restore is the cluster's database again.
	KeptData bool `json:"kept_data,omitempty"`
	// SetAside is where such a directory was moved otherwise.
	SetAside string `json:"set_aside,omitempty"`
}

// Configure makes this machine the member that the settings describe. It may be repeated. force is as for Install.
func Configure(ctx context.Context, settings postgres.SiteSettings, l Layout, force bool) (Configured, error) {
	verdict := settings.Data
	settings.Data = ""
	m := &Member{Settings: settings, Layout: l}
	done := Configured{Member: settings.Member, KeptData: verdict == postgres.KeepData}
	var err error
	if verdict == "" {
		err = m.ApplyPasswords(ctx)
	} else {
		err = m.checkStopped(ctx)
	}
	if err != nil {
		return done, err
	}
	if verdict == postgres.SetDataAside {
		done.SetAside = filepath.Join(l.StateDir, setAsidePrefix+time.Now().UTC().Format("20060102-150405"))
		if err := os.Rename(filepath.Join(l.StateDir, dataDir), done.SetAside); err != nil {
			return done, fmt.Errorf("set the former data directory aside: %w", err)
		}
	}
	done.Files, err = m.Install(force)
	return done, err
}

// checkStopped fails while Patroni or PostgreSQL listens on this machine.
func (m *Member) checkStopped(ctx context.Context) error {
	for _, port := range []int{m.Settings.APIPort, m.Settings.ServerPort} {
		if conn, err := new(net.Dialer).DialContext(ctx, "tcp", "127.0.0.1:"+strconv.Itoa(port)); err == nil {
			_ = conn.Close() // nothing was sent
			return fmt.Errorf("the server from before the restore still runs: run \"systemctl stop %s\" first",
				postgres.UnitName(m.Settings.Cluster))
		}
	}
	return nil
}

// markData records that the data directory, which may not exist yet, belongs to the cluster as it is now. That must be
// durable before Patroni can log in, or a later run would take the new directory for an old one.
func (m *Member) markData() error {
	state, err := os.OpenRoot(m.Layout.StateDir)
	if err != nil {
		return err
	}
	defer func() { _ = state.Close() }() // a directory has no buffer
	content := m.Settings.AccessKeyID + "\n"
	if old, _ := state.ReadFile(accessKeyFile); string(old) == content {
		return nil
	}
	return generatedFile{path: filepath.Join(m.Layout.StateDir, accessKeyFile), content: []byte(content)}.write(-1)
}
