package adminserver

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"net/http"
	"strings"

	"grange/internal/admin"
	"grange/internal/lib/format"
	"grange/internal/lib/redact"
	"grange/internal/ops/backup"
	"grange/internal/ops/backup/repo"
	"grange/internal/ops/backup/target"
)

// Backups does what concerns backups, until it is done or the context ends.
type Backups interface {
	RunBackup(ctx context.Context, j admin.BackupJob, tell func(backup.Progress)) (admin.BackupResult, error)
}

// backups runs a job for as long as its client listens.
func (s *Server) backups() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		j, err := decodeBody[admin.BackupJob](r)
		if err == nil {
			err = s.auditBackupJob(r, &j)
		}
		if err != nil {
			s.fail(w, r, err)
			return
		}
		s.log.LogAttrs(r.Context(), slog.LevelInfo, "backup job", slog.String("request_id", requestID(r.Context())),
			slog.String("do", j.Do),
			slog.String("target", redact.URL(j.Target.URL)))
		w.Header().Set("Content-Type", "application/x-ndjson")
		lines, flush := json.NewEncoder(w), http.NewResponseController(w)
		say := func(l admin.BackupLine) {
			_ = lines.Encode(l) // fails only when the client is gone, which ends the context
			_ = flush.Flush()
		}
		result, err := s.o.Backups.RunBackup(r.Context(), j,
			func(p backup.Progress) { say(admin.BackupLine{Progress: &p}) })
		if err != nil {
			e := fromBackup(err)
			e.RequestID = requestID(r.Context())
			s.log.LogAttrs(r.Context(), slog.LevelWarn, "backup job failed", slog.String("request_id", e.RequestID),
				slog.String("do", j.Do), slog.Any("error", err))
			say(admin.BackupLine{Error: e})
			return
		}
		say(admin.BackupLine{Result: &result})
	})
}

// fromBackup is the answer for a job that failed. Its reasons are for operators: a disk that is full, a key that is
// wrong.
func fromBackup(err error) *admin.Error {
	for sentinel, code := range map[error]admin.Code{
		repo.ErrNone: admin.NotFound, repo.ErrExists: admin.Exists, repo.ErrPassphrase: admin.Invalid,
		repo.ErrBusy:      admin.InUse,
		repo.ErrNewer:     admin.Invalid,
		target.ErrInvalid: admin.Invalid, backup.ErrNotEmpty: admin.InUse, backup.ErrNoBackup: admin.NotFound,
		backup.ErrKeepNone: admin.Invalid,
		format.ErrNotYet:   admin.Invalid, backup.ErrTime: admin.Invalid,
	} {
		if errors.Is(err, sentinel) {
			return &admin.Error{Code: code, Message: words(err)}
		}
	}
	if e := fromDomain(err); e.Code != admin.Internal {
		return e
	}
	return &admin.Error{Code: admin.Internal, Message: words(err)}
}

// words is an error without the names of packages, which say nothing to people.
func words(err error) string {
	return strings.NewReplacer("backup: ", "", "target: ", "", "store: ", "", "catalog: ", "").Replace(err.Error())
}
