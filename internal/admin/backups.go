package admin

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"strings"

	"grange/internal/lib/format"
	"grange/internal/lib/redact"
	"grange/internal/ops/backup"
	"grange/internal/ops/backup/repo"
	"grange/internal/ops/backup/target"
)

// BackupJob is something to be done with backups.
type BackupJob struct {
	// Do is init, backup, list, check, drill, forget, prune, restore, schedule or unschedule.
	Do     string       `json:"do"`
	Target BackupTarget `json:"target"`
	// At is when a schedule begins each day, such as 03:00.
	At string `json:"at,omitempty"`
	// DrillDays is every how many days a schedule follows its backup with a restore drill; 0: never.
	DrillDays int `json:"drill_days,omitempty"`
	// ReadData lets a check read every byte.
	ReadData bool `json:"read_data,omitempty"`
	// Keep says which backups a forget, or a schedule, lets stay; with Names just those go.
	Keep    backup.Keep           `json:"keep,omitzero"`
	Names   []string              `json:"names,omitempty"`
	Restore backup.RestoreOptions `json:"restore,omitzero"`
}

// BackupTarget is where backups are, and what opens them.
type BackupTarget struct {
	target.Options
	Passphrase string `json:"passphrase"`
}

// BackupResult is what became of a job; only what belongs to it is set.
type BackupResult struct {
	Backups  []backup.Made       `json:"backups,omitempty"` // that was made, or all
	Checked  *backup.Checked     `json:"checked,omitempty"`
	Forgot   *backup.Forgotten   `json:"forgot,omitempty"`
	Pruned   *repo.Cleared       `json:"pruned,omitempty"`
	Restored *backup.Restored    `json:"restored,omitempty"`
	Drilled  *backup.DrillReport `json:"drilled,omitempty"`
}

// BackupLine is a piece of news of a job; one field is set.
type BackupLine struct {
	Progress *backup.Progress `json:"progress,omitempty"`
	Result   *BackupResult    `json:"result,omitempty"`
	Error    *Error           `json:"error,omitempty"`
}

// Backups does what concerns backups, until it is done or the context ends.
type Backups interface {
	RunBackup(ctx context.Context, j BackupJob, tell func(backup.Progress)) (BackupResult, error)
}

// backups runs a job for as long as its client listens.
func (s *Server) backups() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		j, err := body[BackupJob](r)
		if err != nil {
			s.fail(w, r, err)
			return
		}
		s.log.LogAttrs(r.Context(), slog.LevelInfo, "backup job", slog.String("request_id", requestID(r.Context())),
			slog.String("do", j.Do),
			slog.String("target", redact.URL(j.Target.URL)))
		w.Header().Set("Content-Type", "application/x-ndjson")
		lines, flush := json.NewEncoder(w), http.NewResponseController(w)
		say := func(l BackupLine) {
			_ = lines.Encode(l) // fails only when the client is gone, which ends the context
			_ = flush.Flush()
		}
		result, err := s.o.Backups.RunBackup(r.Context(), j, func(p backup.Progress) { say(BackupLine{Progress: &p}) })
		if err != nil {
			e := fromBackup(err)
			e.RequestID = requestID(r.Context())
			s.log.LogAttrs(r.Context(), slog.LevelWarn, "backup job failed", slog.String("request_id", e.RequestID),
				slog.String("do", j.Do), slog.Any("error", err))
			say(BackupLine{Error: e})
			return
		}
		say(BackupLine{Result: &result})
	})
}

// fromBackup is the answer for a job that failed. Its reasons are for operators: a disk that is full, a key that is
// wrong.
func fromBackup(err error) *Error {
	for sentinel, code := range map[error]Code{
		repo.ErrNone: NotFound, repo.ErrExists: Exists, repo.ErrPassphrase: Invalid, repo.ErrBusy: InUse,
		repo.ErrNewer:     Invalid,
		target.ErrInvalid: Invalid, backup.ErrNotEmpty: InUse, backup.ErrNoBackup: NotFound, backup.ErrKeepNone: Invalid,
		format.ErrNotYet: Invalid, backup.ErrTime: Invalid,
	} {
		if errors.Is(err, sentinel) {
			return &Error{Code: code, Message: words(err)}
		}
	}
	if e := fromDomain(err); e.Code != Internal {
		return e
	}
	return &Error{Code: Internal, Message: words(err)}
}

// words is an error without the names of packages, which say nothing to people.
func words(err error) string {
	return strings.NewReplacer("backup: ", "", "target: ", "", "store: ", "", "catalog: ", "").Replace(err.Error())
}

// RunBackup runs a job on the node, and tells how far it is. When ctx ends the job ends, too.
func (c *Client) RunBackup(ctx context.Context, j BackupJob, tell func(backup.Progress)) (BackupResult, error) {
	raw, err := json.Marshal(j)
	if err != nil {
		return BackupResult{}, err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, c.base+"/v1/backups", bytes.NewReader(raw))
	if err != nil {
		return BackupResult{}, err
	}
	req.Header.Set("Authorization", "Bearer "+c.token)
	resp, err := (&http.Client{}).Do(req) // which waits for as long as it takes
	if err != nil {
		return BackupResult{}, fmt.Errorf("%w: %w", ErrUnreachable, err)
	}
	defer func() { _ = resp.Body.Close() }()
	if resp.StatusCode >= 300 {
		raw, err := io.ReadAll(io.LimitReader(resp.Body, answerMax))
		return BackupResult{}, errors.Join(err, answered(resp, raw))
	}
	for lines := json.NewDecoder(resp.Body); ; {
		var l BackupLine
		switch err := lines.Decode(&l); {
		case err != nil:
			return BackupResult{}, fmt.Errorf("%w: the node stopped before the end: run the command again to go on (%w)",
				ErrUnreachable, err)
		case l.Error != nil:
			return BackupResult{}, l.Error
		case l.Result != nil:
			return *l.Result, nil
		case l.Progress != nil && tell != nil:
			tell(*l.Progress)
		}
	}
}
