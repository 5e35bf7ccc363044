package adminserver

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"grange/internal/admin"
	"grange/internal/identity/audit"
	"grange/internal/identity/people"
	"grange/internal/identity/userdata"
	"grange/internal/lib/barrier"
)

func (s *Server) beginTransfer(r *http.Request, uuid string) (t *userdata.Transfer, err error) {
	t = &userdata.Transfer{By: operator(r)}
	if uuid == "" {
		t.Owner.Catalog, err = s.o.Catalog.Read(r.Context())
	} else {
		t.Owner, err = s.o.People.OwnerByUUID(r.Context(), uuid)
	}
	return t, err
}

func transferEntry(t *userdata.Transfer, action audit.Action, settings ...string) audit.Entry {
	entry := audit.Entry{Action: action, Name: t.Owner.Name, Detail: strings.Join(settings, ", ")}
	entry.Person, entry.Group = t.Owner.IDs()
	return entry
}

func (s *Server) exportSettings(r *http.Request, in admin.SettingsExport) (admin.ExportedSettings, error) {
	out := admin.ExportedSettings{Values: map[string]string{}, LeftOut: map[string]string{}}
	t, err := s.beginTransfer(r, in.UUID)
	if err == nil && in.RecoveryKey != "" {
		t.RecoveryKey, err = people.ParseAssociationKey(in.RecoveryKey)
	}
	if err != nil {
		return out, err
	}
	ctx, end := barrier.Share(r.Context())
	defer end()
	kinds := s.o.People.AllKinds()
	for _, setting := range kinds.SettingsOf(t.Owner) {
		switch value, err := setting.Export(ctx, t); {
		case errors.Is(err, people.ErrKeyClosed):
			out.Sealed = append(out.Sealed, setting.Name)
		case err != nil:
			return out, fmt.Errorf("export %s: %w", setting.Name, err)
		case value != nil:
			out.Values[setting.Name] = string(value)
		}
	}
	if in.UUID == "" {
		for _, omission := range kinds.NotExported() {
			out.LeftOut[omission.Title] = omission.Reason
		}
	}
	if len(out.Values) == 0 {
		return out, nil
	}
	entry := transferEntry(t, audit.SettingsExported, slices.Sorted(maps.Keys(out.Values))...)
	if s.isGateway() {
		s.logEntry(r, entry)
		return out, nil
	}
	return out, s.o.People.AuditLog().Record(ctx, t.By, entry)
}

func (s *Server) importSetting(r *http.Request, in admin.SettingImport) (out admin.SettingOutcome, _ error) {
	t, err := s.beginTransfer(r, in.UUID)
	if err != nil {
		return out, err
	}
	t.DryRun = in.DryRun
	settings := s.o.People.AllKinds().SettingsOf(t.Owner)
	i := slices.IndexFunc(settings, func(one userdata.CarriedSetting) bool { return one.Name == in.Name })
	if i < 0 {
		return out, invalid("this release knows no setting %.60q for such an owner", in.Name)
	}
	out.Changed, err = settings[i].Import(r.Context(), t, []byte(in.Value))
	if out.Changed && !in.DryRun {
		s.writeAudit(r, transferEntry(t, audit.SettingImported, in.Name))
	}
	switch {
	case errors.Is(err, userdata.ErrKept):
		return out, &admin.Error{Code: admin.Exists, Message: err.Error()}
	case errors.Is(err, userdata.ErrBadSetting):
		return out, invalid("%v", err)
	}
	return out, explainMailbox(err)
}
