package site_test

import (
	"context"
	"errors"
	"testing"

	"grange/internal/lib/phrase"
	"grange/internal/mail/mta"
	"grange/internal/mail/mta/mtatest"
	"grange/internal/web/hostname"
	"grange/internal/web/site"
)

func TestAMembersSiteGetsNoNameOfTheMailServer(t *testing.T) {
	w := mtatest.New(t)
	ada, bob := w.Person("ada"), w.Person("bob")
	_, err := w.MTA.AddDomain(t.Context(), operator.Actor, "ada.example", mta.Owner{Person: ada.ID})
	w.Must(err)
	o := site.Options{
		Store: w.Store, Catalog: w.Catalog, People: w.People, Domain: "example.org",
		// Whatever DNS says, and with a proof that is another account's.
		LookupTXT: func(context.Context, string) ([]string, error) {
			return []string{
				site.ProofFor("ada.example", bob.Account).Value, site.ProofFor("new.example", ada.Account).Value,
			}, nil
		},
	}
	_, err = site.New(o).Create(t.Context(), "mail", bob.Account) // as by S3, which does not ask the registry
	w.Must(err)
	o.Names = hostname.Registry{hostname.Fixed(hostname.MailServer, "mail.example.org", "mx.example.net"), mta.NameHolders}
	sites := site.New(o)
	if place, err := sites.Find(t.Context(), "mail.example.org"); !errors.Is(err, site.ErrNoSite) {
		t.Errorf("the mail host leads to %+v, %v", place, err)
	}
	if _, err := sites.Create(t.Context(), "autoconfig", bob.Account); err == nil {
		t.Error("bob has a site at autoconfig.example.org")
	}
	for domain, want := range map[string]site.Code{
		"MX.example.net。": site.DomainReserved, "ada.example": site.DomainTaken, "mta-sts.ada.example": site.DomainReserved,
		"new.example": site.DomainUnproven, "mx.example.net..": site.DomainInvalid,
	} {
		_, err := sites.AddDomain(t.Context(), site.Requester{}, "mail", domain)
		if !phrase.HasKey(err, "site.refused."+string(want)) {
			t.Errorf("bob at %s: %v, want %s", domain, err, want)
		}
	}
	_, err = sites.Create(t.Context(), "blog", ada.Account)
	w.Must(err)
	for _, domain := range []string{"www.ada.example", "new.example", "www.new.example"} {
		if _, err := sites.AddDomain(t.Context(), site.Requester{}, "blog", domain); err != nil {
			t.Errorf("ada at %s: %v", domain, err)
		}
	}
}
