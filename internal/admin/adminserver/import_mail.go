package adminserver

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"strconv"
	"time"

	"grange/internal/admin"
	"grange/internal/identity/audit"
	"grange/internal/identity/people"
	"grange/internal/lib/admission"
	"grange/internal/lib/barrier"
	"grange/internal/lib/spool"
	"grange/internal/mail/mailbox"
	"grange/internal/mail/mailbox/filter"
	"grange/internal/mail/message"
	"grange/internal/mail/mta"
	"grange/internal/mail/mta/outbound"
)

const (
	// maxMailBatches is how many batches of messages a node takes in at a time. Others wait.
	maxMailBatches = 3
	// mailBatchTimeout is for receiving a batch, and again for storing it.
	mailBatchTimeout = 10 * time.Minute
)

// mailboxOwner looks up exactly one person or group.
func (s *Server) mailboxOwner(ctx context.Context, named admin.MailOwner) (mailbox.Owner, error) {
	if (named.Person == "") == (named.Group == "") {
		return mailbox.Owner{}, invalid("name a person or a group")
	}
	o, err := s.fromMailOwner(ctx, named)
	return mailbox.Owner(o), err
}

func ownerInQuery(r *http.Request) admin.MailOwner {
	return admin.MailOwner{Person: r.URL.Query().Get("person"), Group: r.URL.Query().Get("group")}
}

func (s *Server) mailImporter(ctx context.Context, r *http.Request, named admin.MailOwner) (*mailbox.Importer, error) {
	o, err := s.mailboxOwner(ctx, named)
	if err != nil {
		return nil, err
	}
	return s.o.Mailboxes.Importer(operator(r), o), nil
}

// explainMailbox words the errors of a mailbox for an operator.
func explainMailbox(err error) error {
	switch {
	case errors.Is(err, mailbox.ErrQuota):
		return invalid("the mailbox is full: raise the quota of its account")
	case errors.Is(err, mailbox.ErrNoKey):
		return invalid("the person has no key yet: she has to log in once")
	case errors.Is(err, mailbox.ErrNoMailbox):
		return invalid("there is no mailbox: the person was erased, or the group has no account")
	case errors.Is(err, mailbox.ErrLimit):
		return invalid("a mailbox has at most %d folders and %d messages", mailbox.FoldersMax, mailbox.EntriesMax)
	case errors.Is(err, spool.ErrFull):
		return admission.ErrBusy
	}
	return err
}

func (s *Server) auditMailbox(r *http.Request, action audit.Action, o mailbox.Owner, detail string) {
	name := s.o.Mail.Called(mta.Owner(o))
	s.writeAudit(r, audit.Entry{Action: action, Person: o.Person, Group: o.Group, Name: name, Detail: detail})
}

func (s *Server) importMailFolders(r *http.Request, in admin.MailImportFolders) (mailbox.ImportState, error) {
	o, err := s.mailboxOwner(r.Context(), in.Owner)
	if err != nil {
		return mailbox.ImportState{}, err
	}
	importer := s.o.Mailboxes.Importer(operator(r), o)
	if in.DryRun {
		state, err := importer.State(r.Context(), &in.SourceMailbox)
		return state, explainMailbox(err)
	}
	state, err := importer.Link(r.Context(), &in.SourceMailbox)
	if err == nil {
		s.auditMailbox(r, audit.MailImported, o, in.Account)
	}
	return state, explainMailbox(err)
}

func (s *Server) listImportedMail(r *http.Request) (mailbox.ImportRecords, error) {
	link, linkErr := strconv.ParseUint(r.PathValue("link"), 10, 64)
	from, fromErr := strconv.ParseUint(cmp.Or(r.URL.Query().Get("from"), "0"), 10, 31)
	if linkErr != nil || fromErr != nil {
		return mailbox.ImportRecords{}, invalid("the link and \"from\" are numbers")
	}
	importer, err := s.mailImporter(r.Context(), r, ownerInQuery(r))
	if err != nil {
		return mailbox.ImportRecords{}, err
	}
	records, err := importer.Records(r.Context(), mailbox.LinkID(link), uint32(from), r.URL.Query().Get("open") == "true")
	return records, explainMailbox(err)
}

func (s *Server) updateImportedMail(r *http.Request, in admin.MailImportUpdate) (mailbox.UpdateResult, error) {
	ctx, end := barrier.Share(r.Context())
	defer end()
	importer, err := s.mailImporter(ctx, r, in.Owner)
	if err != nil {
		return mailbox.UpdateResult{}, err
	}
	result, err := importer.Update(ctx, &in.ImportUpdate)
	return result, explainMailbox(err)
}

// importMailMessages is a raw handler, so that a run leaves no line in the log for each batch.
func (s *Server) importMailMessages() http.Handler {
	places := make(chan struct{}, maxMailBatches)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		select {
		case places <- struct{}{}:
			defer func() { <-places }()
		case <-r.Context().Done():
			s.fail(w, r, r.Context().Err())
			return
		}
		_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(mailBatchTimeout)) // none within the process
		result, err := s.storeMailBatch(r)
		if err != nil {
			s.fail(w, r, explainMailbox(err))
			return
		}
		writeJSON(w, http.StatusOK, result)
	})
}

func (s *Server) storeMailBatch(r *http.Request) (none mailbox.ImportResult, _ error) {
	var batch admin.MailImportBatch
	header := json.NewDecoder(io.LimitReader(r.Body, 4*bodyMax))
	header.DisallowUnknownFields()
	if err := header.Decode(&batch); err != nil {
		return none, invalid("the body does not begin with the JSON of a batch: %v", err)
	}
	body := bufio.NewReader(io.MultiReader(header.Buffered(), r.Body))
	if end, err := body.ReadByte(); err != nil || end != '\n' {
		return none, invalid("a line feed must follow the JSON of a batch")
	}
	var size int64
	for _, m := range batch.Messages {
		size += m.Size
		if m.Size < 0 || m.Size > admin.MaxMailBatchBytes || size > admin.MaxMailBatchBytes {
			return none, invalid("a batch has at most %d bytes", admin.MaxMailBatchBytes)
		}
	}
	if len(batch.Messages) == 0 || len(batch.Messages) > mailbox.MaxImportMessages {
		return none, invalid("a batch has 1 to %d messages", mailbox.MaxImportMessages)
	}
	contents, err := s.o.MailSpool.Take(io.LimitReader(body, size+1))
	if err != nil {
		return none, fmt.Errorf("%w: receive a batch of messages: %w", admission.ErrBusy, err)
	}
	defer contents.Close()
	if contents.Size() != size {
		return none, invalid("the contents of the batch do not have the sizes that it names")
	}
	var offset int64
	for n := range batch.Messages {
		m := &batch.Messages[n]
		m.Content = io.NewSectionReader(contents, offset, m.Size)
		offset += m.Size
	}
	timeout := min(mailBatchTimeout, requestTimeout+time.Duration(size>>18)*time.Second) // for 2 Mbit/s between sites
	ctx, cancel := context.WithTimeout(r.Context(), timeout)
	defer cancel()
	ctx, end := barrier.Share(ctx)
	defer end()
	importer, err := s.mailImporter(ctx, r, batch.Owner)
	if err != nil {
		return none, err
	}
	return importer.Add(ctx, &batch.ImportBatch)
}

func (s *Server) importMailScripts(r *http.Request, in admin.MailScriptImport) ([]filter.ScriptOutcome, error) {
	o, err := s.mailboxOwner(r.Context(), in.Owner)
	if err != nil {
		return nil, err
	}
	outcomes, err := filter.ImportScripts(r.Context(), s.o.Mailboxes, o, &in.ScriptImport)
	if err != nil {
		return nil, explainMailbox(err)
	}
	wrote := slices.ContainsFunc(outcomes, func(one filter.ScriptOutcome) bool {
		return one.Action == filter.ScriptCreated || one.Action == filter.ScriptUpdated || one.Action == filter.ScriptRemoved
	})
	if wrote && !in.DryRun { // a script can send her mail elsewhere
		s.auditMailbox(r, audit.MailImported, o, in.Account+" (Sieve)")
	}
	return append([]filter.ScriptOutcome{}, outcomes...), nil
}

func (s *Server) importMailRules(r *http.Request, in admin.MailRuleImport) (filter.ScriptOutcome, error) {
	o, err := s.mailboxOwner(r.Context(), in.Owner)
	if err != nil {
		return filter.ScriptOutcome{}, err
	}
	outcome, err := filter.ImportRules(r.Context(), s.o.Mailboxes, o, &in.RuleImport)
	if err != nil {
		return outcome, explainMailbox(err)
	}
	if outcome.Action == filter.ScriptCreated && !in.DryRun { // a rule can forward mail
		s.auditMailbox(r, audit.MailImported, o, in.Account+" (rules)")
	}
	return outcome, nil
}

func (s *Server) getMailScripts(r *http.Request) (admin.MailScripts, error) {
	o, err := s.mailboxOwner(r.Context(), ownerInQuery(r))
	if err != nil {
		return admin.MailScripts{}, err
	}
	settings, err := filter.ReadStored(r.Context(), s.o.Mailboxes, o)
	if err != nil {
		return admin.MailScripts{}, explainMailbox(err)
	}
	if len(settings.Scripts) > 0 || len(settings.Rules) > 0 || settings.Vacation.Text != "" {
		s.auditMailbox(r, audit.MailExported, o, "Sieve")
	}
	return admin.MailScripts{
		ScriptSet: filter.ScriptSet{Scripts: settings.Scripts, Active: settings.Active},
		Rules:     len(settings.Rules), Vacation: settings.Vacation.Enabled,
		Webmail: filter.RuleSet{Rules: settings.Rules, Vacation: settings.Vacation},
	}, nil
}

// mailExportWriter writes the response of admin.OpExportMailbox.
type mailExportWriter struct {
	out *bufio.Writer
	// begin is called before the first folder.
	begin func()
	// broken tells that a message is incomplete, so that no line can follow.
	broken bool
}

func (e *mailExportWriter) line(l admin.MailExportLine) error {
	return json.NewEncoder(e.out).Encode(l)
}

// Folder implements mailbox.ExportVisitor.
func (e *mailExportWriter) Folder(f mailbox.ExportFolder) error {
	if e.begin != nil {
		e.begin()
		e.begin = nil
	}
	return e.line(admin.MailExportLine{Folder: &f})
}

// Message implements mailbox.ExportVisitor.
func (e *mailExportWriter) Message(m mailbox.ExportMessage, c *mailbox.Content) error {
	if err := e.line(admin.MailExportLine{Message: &m}); err != nil || m.Locked {
		return err
	}
	_, err := io.Copy(e.out, message.Reader(c))
	e.broken = err != nil
	return err
}

func (s *Server) exportMailbox(w http.ResponseWriter, r *http.Request) {
	in, err := decodeBody[admin.MailExport](r)
	if err != nil {
		s.fail(w, r, err)
		return
	}
	o, err := s.mailboxOwner(r.Context(), in.Owner)
	var key []byte
	if err == nil && in.RecoveryKey != "" {
		key, err = people.ParseAssociationKey(in.RecoveryKey)
	}
	if err != nil {
		s.fail(w, r, err)
		return
	}
	w.Header().Set("Content-Type", "application/octet-stream")
	e := &mailExportWriter{
		out: bufio.NewWriterSize(w, 64<<10), begin: func() { s.auditMailbox(r, audit.MailExported, o, "messages") },
	}
	last := admin.MailExportLine{End: true}
	err = s.o.Mailboxes.Export(r.Context(), operator(r), o, key, e)
	switch {
	case errors.Is(err, people.ErrKeyClosed):
		last = admin.MailExportLine{Sealed: true}
	case err != nil:
		s.log.LogAttrs(r.Context(), slog.LevelWarn, "export broken off", slog.String("request_id", requestID(r.Context())),
			slog.Any("error", err))
		last = admin.MailExportLine{Error: fromDomain(err)}
	}
	if e.broken || e.line(last) != nil || e.out.Flush() != nil {
		panic(http.ErrAbortHandler)
	}
}

func (s *Server) listMailCutovers(r *http.Request) ([]admin.MailCutover, error) {
	all, err := s.o.Mail.Cutovers(r.Context())
	out := []admin.MailCutover{}
	for _, c := range all {
		shown := admin.MailCutover{Domain: c.Domain, OldServer: c.OldServer, Held: []admin.MailOwner{}}
		for _, o := range c.Held {
			shown.Held = append(shown.Held, s.toMailOwner(o))
		}
		out = append(out, shown)
	}
	return out, err
}

func (s *Server) changeMailCutover(r *http.Request, in admin.MailCutoverChange) (err error) {
	ctx, end := barrier.Share(r.Context())
	defer end()
	change := mta.CutoverChange{Domains: in.Domains, End: in.End}
	if in.OldServer != "" {
		change.OldServer, err = outbound.ParseRelay(in.OldServer, "", "")
		if err != nil {
			return invalid("write the old server as smtp://host:25 or smtps://host")
		}
	}
	change.Hold, err = s.mailOwners(ctx, in.Hold)
	if err != nil {
		return err
	}
	change.Switch, err = s.mailOwners(ctx, in.Switch)
	if err != nil {
		return err
	}
	return s.o.Mail.ChangeCutover(r.Context(), operator(r), change)
}

func (s *Server) mailOwners(ctx context.Context, named []admin.MailOwner) (all []mta.Owner, _ error) {
	for _, one := range named {
		o, err := s.mailboxOwner(ctx, one)
		if err != nil {
			return nil, err
		}
		all = append(all, mta.Owner(o))
	}
	return all, nil
}
