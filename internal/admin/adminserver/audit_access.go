package adminserver

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"strings"

	"grange/internal/admin"
	"grange/internal/cluster/catalog"
	"grange/internal/identity/audit"
	"grange/internal/lib/redact"
	"grange/internal/store"
)

func isOfMember(subject audit.Entry) bool { return subject.Person != "" || subject.Group != "" }

func changesMemberData(rt route, subject audit.Entry) bool {
	return isOfMember(subject) && rt.Discloses == ""
}

func administered(op *admin.Endpoint, subject audit.Entry) audit.Entry {
	subject.Action = audit.Administered
	subject.Detail = op.Name
	return subject
}

// auditBefore finds whose data an operation touches, and writes the entry of one that discloses or streams. The
// subject is empty for operations that need no entry from the server.
func (s *Server) auditBefore(rt route, r *http.Request) (audit.Entry, error) {
	if rt.AuditsItself || rt.Discloses == "" && rt.Method == http.MethodGet ||
		r.PathValue("bucket") == admin.ImportLedger {
		return audit.Entry{}, nil
	}
	ctx, cancel := context.WithTimeout(r.Context(), requestTimeout)
	defer cancel()
	r = r.WithContext(ctx)
	subject, err := s.subjectOf(rt, r)
	switch {
	case err != nil && fromDomain(err).Code == admin.NotFound:
		return audit.Entry{}, nil // the handler says what is missing
	case err != nil:
		return subject, err
	case rt.Discloses != "":
		subject.Action = rt.Discloses
		return subject, s.auditAccess(r, subject)
	case rt.raw != nil && isOfMember(subject):
		s.writeAudit(r, administered(rt.Endpoint, subject))
	}
	return subject, nil
}

// subjectOf returns an entry about the owner of what the path names. Package people records changes of a person.
func (s *Server) subjectOf(rt route, r *http.Request) (audit.Entry, error) {
	switch bucket := cmp.Or(r.PathValue("bucket"), r.PathValue("site")); {
	case bucket != "":
		return s.bucketSubject(r.Context(), bucket)
	case r.PathValue("account") != "":
		a, err := s.accountOf(r)
		if err != nil {
			return audit.Entry{}, err
		}
		return s.o.People.AuditSubject(r.Context(), a.ID)
	case r.PathValue("person") != "" && rt.Discloses != "":
		p, err := s.findPerson(r.Context(), r.PathValue("person"))
		if err != nil {
			return audit.Entry{}, err
		}
		return audit.Entry{Person: p.ID, Name: p.Name}, nil
	}
	return audit.Entry{}, nil
}

// bucketSubject returns an entry with the name of a bucket, about its owner.
func (s *Server) bucketSubject(ctx context.Context, name string) (audit.Entry, error) {
	b, err := s.o.Store.AnyBucket(ctx, name)
	if err != nil {
		return audit.Entry{Name: name}, err
	}
	subject, err := s.o.People.AuditSubject(ctx, b.Account)
	subject.Name = b.Name
	return subject, err
}

// auditAccess records an access before it happens. The data of one member or group is refused without its entry. Other
// requests go on, so that a cluster that cannot write can still be diagnosed and backed up.
func (s *Server) auditAccess(r *http.Request, entry audit.Entry) error {
	if s.isGateway() {
		s.logEntry(r, entry)
		return nil
	}
	ctx, cancel := context.WithTimeout(r.Context(), requestTimeout)
	defer cancel()
	record := s.o.People.AuditLog().RecordAccess
	if r.PathValue("person") != "" || entry.Action == audit.SecretKeyRead && isOfMember(entry) { // one request each
		record = s.o.People.AuditLog().Record
	}
	err := record(ctx, operator(r), entry)
	if isOfMember(entry) {
		return err
	}
	s.logMissingEntry(r, entry, err)
	return nil
}

// auditImport records that contents are written into a bucket.
func (s *Server) auditImport(r *http.Request, b *catalog.Bucket) {
	if b.Name == admin.ImportLedger {
		return
	}
	entry, err := s.o.People.AuditSubject(r.Context(), b.Account)
	entry.Action = audit.BucketImported
	entry.Name = b.Name
	s.logMissingEntry(r, entry, errors.Join(err, s.auditAccess(r, entry)))
}

// auditBackupJob records the jobs that copy members' data to a target, or from there into any account. Other restores
// write their own entries.
func (s *Server) auditBackupJob(r *http.Request, j *admin.BackupJob) error {
	switch {
	case j.Do == "backup" || j.Do == "schedule":
		where := strings.TrimSpace(redact.URL(j.Target.URL) + " " + redact.URL(j.Target.Endpoint))
		return s.auditAccess(r, audit.Entry{Action: audit.BackupRequested, Detail: where})
	case j.Do == "restore" && j.Restore.Bucket != "":
		entry, err := s.bucketSubject(r.Context(), j.Restore.Bucket)
		if err != nil && !errors.Is(err, store.ErrNoBucket) {
			return err
		}
		entry.Action = audit.BucketRestored
		entry.Detail = strings.TrimSpace(j.Restore.As + " " + j.Restore.Account)
		return s.auditAccess(r, entry)
	}
	return nil
}
