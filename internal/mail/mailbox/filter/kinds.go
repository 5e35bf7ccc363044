package filter

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"

	"grange/internal/identity/userdata"
	"grange/internal/mail/mailbox"
)

// Kinds declares mail rules, Sieve scripts and automatic replies.
func Kinds(mailboxes *mailbox.Service) userdata.Kinds {
	return userdata.Kinds{{
		Name: "mail-filter", Title: "Sieve scripts, mail rules and automatic replies",
		Storage: userdata.Storage{Rows: userdata.RowsIn(mailbox.Buckets, mailbox.SettingsPartition,
			settingsTable, answeredTable, duplicateTable, importedTable)},
		Holdings: userdata.Private,
		Grants:   userdata.NotApplicable("the MTA lists their forwards with those of addresses"),
		Download: userdata.DownloadFunc(func(ctx context.Context, a *userdata.Archive) error {
			return download(ctx, a, mailboxes)
		}),
		Export:  userdata.ExportedTo("mail/"),
		Restore: mailbox.RestoreSettings(mailboxes, settingsTable, (*Settings).addMissing),
		Erase:   userdata.WithAccount,
	}}
}

func download(ctx context.Context, a *userdata.Archive, mailboxes *mailbox.Service) error {
	p, err := mailboxes.StoredSettings(ctx, a.Owner.Account)
	if errors.Is(err, mailbox.ErrNoMailbox) {
		return nil
	}
	if err != nil {
		return err
	}
	s, err := readSettings(ctx, p)
	if err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(s.Scripts)) {
		if err := a.Add("mail-settings/"+url.PathEscape(name)+".sieve", []byte(s.Scripts[name])); err != nil {
			return err
		}
	}
	return a.AddJSON("mail-settings/filters.json", Settings{Rules: s.Rules, Vacation: s.Vacation, Active: s.Active})
}

// addMissing adds what only a backup has. Scripts and the automatic reply come back turned off, and rules that forward
// not at all: an intruder may have made them.
func (s *Settings) addMissing(old *Settings, into string) (added, leftOut int) {
	if s.Scripts == nil {
		s.Scripts = map[string]string{}
	}
	for _, name := range slices.Sorted(maps.Keys(old.Scripts)) {
		restored := fmt.Sprintf("%.100s-%s", name, into)
		_, taken := s.Scripts[restored]
		switch {
		case slices.Contains(slices.Collect(maps.Values(s.Scripts)), old.Scripts[name]):
		case taken || len(s.Scripts) >= ScriptsMax:
			leftOut++
		default:
			s.Scripts[restored] = old.Scripts[name]
			added++
		}
	}
	for _, rule := range old.Rules {
		switch {
		case slices.Contains(s.Rules, rule):
		case rule.Forward != "" || len(s.Rules) >= RulesMax:
			leftOut++
		default:
			s.Rules = append(s.Rules, rule)
			added++
		}
	}
	if !s.Vacation.Enabled && s.Vacation.Text == "" && old.Vacation.Text != "" {
		s.Vacation = Vacation{Subject: old.Vacation.Subject, Text: old.Vacation.Text}
		added++
	}
	return added, leftOut
}
