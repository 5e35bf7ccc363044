package accounts

import (
	"bytes"
	"context"
	"fmt"
	"time"

	"github.com/go-ldap/ldap/v3"

	"grange/internal/migrate"
)

const (
	// ldapPageSize is below the size limit that slapd has by default.
	ldapPageSize = 200
	ldapTimeout  = 2 * time.Minute // for each request
)

// readLDAP reads all entries below the base, page by page (RFC 2696). A server that ends the search early is an error:
// the missing people would look as if they had left.
func (s *source) readLDAP(ctx context.Context, report *migrate.Report) ([]*entry, error) {
	conn, err := s.server.Connect(ctx)
	if err != nil {
		return nil, err
	}
	defer func() { _ = conn.Close() }()
	conn.SetTimeout(ldapTimeout)
	if s.BindDN != "" {
		if err := conn.Bind(s.BindDN, s.bindPassword); err != nil {
			return nil, fmt.Errorf("bind as %s: %w", s.BindDN, err)
		}
	}
	paging := ldap.NewControlPaging(ldapPageSize)
	request := &ldap.SearchRequest{
		BaseDN: s.Base, Scope: ldap.ScopeWholeSubtree, Filter: "(objectClass=*)", Controls: []ldap.Control{paging},
		Attributes: []string{"*", "entryUUID", "pwdAccountLockedTime", "nsAccountLock"},
	}
	var entries []*entry
	for {
		page, err := conn.Search(request)
		if ldap.IsErrorAnyOf(err, ldap.LDAPResultSizeLimitExceeded, ldap.LDAPResultAdminLimitExceeded) {
			return nil, fmt.Errorf("the server limits the number of entries for this account: bind as its rootdn, "+
				"or use an LDIF file from slapcat: %w", err)
		}
		if err != nil {
			return nil, fmt.Errorf("search below %s: %w", s.Base, err)
		}
		for _, referral := range page.Referrals {
			report.Omit(referral, "a referral to another server is not followed")
		}
		for _, found := range page.Entries {
			entries = append(entries, s.toEntry(found))
		}
		if len(entries) > maxEntries {
			return nil, errTooManyEntries
		}
		next, ok := ldap.FindControl(page.Controls, ldap.ControlTypePaging).(*ldap.ControlPaging)
		if !ok || len(next.Cookie) == 0 {
			return entries, nil
		}
		if len(page.Entries) == 0 && bytes.Equal(next.Cookie, paging.Cookie) {
			return nil, fmt.Errorf("search below %s: the server's pages do not advance", s.Base)
		}
		paging.SetCookie(next.Cookie)
	}
}

func (s *source) toEntry(found *ldap.Entry) *entry {
	e := &entry{dn: found.DN}
	for _, attribute := range found.Attributes {
		for _, value := range attribute.Values {
			s.filter().add(e, attribute.Name, value)
		}
	}
	return e
}

func (s *source) filter() attributeFilter {
	return attributeFilter{s.LoginAttribute, s.IgnoreAttributes}
}
