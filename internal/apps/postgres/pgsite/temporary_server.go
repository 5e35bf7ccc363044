package pgsite

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"syscall"
	"time"
)

const (
	// temporaryDir, in the state directory, holds the temporary server's files.
	temporaryDir = "restore"
	// temporaryPort only names the server's socket, which lies in the state directory because its path must be short.
	temporaryPort = "1"
	pollInterval  = 250 * time.Millisecond
)

// withTemporaryServer restores the backups with pgBackRest's options, starts a server on the result, and calls use with
// the options that connect a client to it. The server has no network listener, archives nothing, and is deleted
// afterwards. A member has one at a time; further calls wait.
func (m *Member) withTemporaryServer(
	ctx context.Context, restoreOptions []string, use func(connection []string) error,
) (err error) {
	state, err := os.OpenRoot(m.Layout.StateDir) // its owner's symbolic links must not lead root elsewhere
	if err != nil {
		return fmt.Errorf("open the state directory: %w", err)
	}
	defer func() { _ = state.Close() }() // a directory has no buffer
	unlock, err := lockDirectory(ctx, m.Layout.StateDir)
	if err != nil {
		return fmt.Errorf("wait for another restore: %w", err)
	}
	defer unlock()
	if err := m.removeTemporaryServer(ctx, state); err != nil { // that of a call which was killed
		return err
	}
	defer func() { err = errors.Join(err, m.removeTemporaryServer(context.WithoutCancel(ctx), state)) }()

	dir := filepath.Join(m.Layout.StateDir, temporaryDir)
	if _, err := m.output(ctx, "", "mkdir", "-m", "700", dir); err != nil {
		return err
	}
	restore := []string{
		"restore", "--pg1-path=" + dir + "/data", "--tablespace-map-all=" + dir + "/tablespaces", "--archive-mode=off",
	}
	if _, err := m.backrest(ctx, append(restore, restoreOptions...)...); err != nil {
		return fmt.Errorf("restore the base backup: %w", err)
	}
	if _, err := m.output(ctx, "local all postgres trust\n", "tee", dir+"/pg_hba.conf"); err != nil {
		return err
	}
	connection := []string{"--host=" + m.Layout.StateDir, "--port=" + temporaryPort}
	if err := m.startTemporaryServer(ctx, dir, connection); err != nil {
		log, _ := state.ReadFile(temporaryDir + "/log") // without it, the error has to do
		return fmt.Errorf("replay the WAL: %w", explainRecovery(log, err))
	}
	return use(connection)
}

// startTemporaryServer returns when recovery has ended.
func (m *Member) startTemporaryServer(ctx context.Context, dir string, connection []string) error {
	options := fmt.Sprintf("-c listen_addresses= -c port=%s -c unix_socket_directories=%s -c hba_file=%s/pg_hba.conf "+
		"-c ident_file=/dev/null -c archive_mode=off -c hot_standby=off -c synchronous_standby_names= -c fsync=off "+
		"-c autovacuum=off -c max_logical_replication_workers=0 -c shared_buffers=32MB -c logging_collector=off "+
		"-c log_destination=stderr -c lc_messages=C", temporaryPort, m.Layout.StateDir, dir)
	control := func(args ...string) error {
		_, err := m.output(ctx, "", m.Layout.program("pg_ctl"), append(args, "--pgdata="+dir+"/data")...)
		return err
	}
	if err := control("start", "--timeout=3600", "--log="+dir+"/log", "--options="+options); err != nil {
		return err
	}
	return poll(ctx, func() (bool, error) {
		if _, err := m.sql(ctx, "SELECT 1", connection...); err == nil {
			return true, nil
		}
		return false, control("status")
	})
}

var errBackupTooLate = errors.New("the base backup ended after that time")

var fatalLine = regexp.MustCompile(`(?m)(?:FATAL|PANIC):  (.*)$`)

// explainRecovery returns the reason why a server has stopped, as its log gives it.
func explainRecovery(log []byte, otherwise error) error {
	for _, match := range fatalLine.FindAllSubmatch(log, -1) {
		switch reason := string(match[1]); reason {
		case "the database system is starting up", "the database system is not accepting connections":
		case "recovery ended before configured recovery target was reached":
			return errors.New("the WAL archive has a gap between the last base backup and that time")
		case "requested recovery stop point is before consistent recovery point":
			return errBackupTooLate
		default:
			return errors.New(reason)
		}
	}
	return otherwise
}

func (m *Member) removeTemporaryServer(ctx context.Context, state *os.Root) error {
	if _, err := state.Stat(temporaryDir + "/data/postmaster.pid"); err == nil {
		// It fails if the server has ended. One that runs on ends by itself when its lock file is gone.
		_, _ = m.output(ctx, "", m.Layout.program("pg_ctl"), "stop", "--mode=immediate",
			"--pgdata="+filepath.Join(m.Layout.StateDir, temporaryDir, "data"))
	}
	if err := state.RemoveAll(temporaryDir); err != nil {
		return fmt.Errorf("delete the temporary server: %w", err)
	}
	return nil
}

// lockDirectory waits for an exclusive lock, which ends with the process at the latest.
func lockDirectory(ctx context.Context, path string) (unlock func(), err error) {
	dir, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	unlock = func() { _ = dir.Close() } // nothing was written
	err = poll(ctx, func() (bool, error) {
		err := syscall.Flock(int(dir.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
		if errors.Is(err, syscall.EWOULDBLOCK) {
			return false, nil
		}
		return true, err
	})
	if err != nil {
		unlock()
		return nil, err
	}
	return unlock, nil
}

// poll calls check until it is done or fails.
func poll(ctx context.Context, check func() (done bool, err error)) error {
	for {
		if done, err := check(); done || err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(pollInterval):
		}
	}
}
