package buckets

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"strconv"
	"strings"

	"grange/internal/admin"
	"grange/internal/admin/adminclient"
	"grange/internal/migrate"
)

// syncAccounts makes all accounts before the users, whose policies may name any of them.
func (s *syncer) syncAccounts(ctx context.Context, accounts []sourceAccount) error {
	err := forEach(ctx, maxParallelBuckets, accounts, func(ctx context.Context, a *sourceAccount) error {
		err := s.syncAccount(ctx, a)
		if err != nil {
			s.block("account " + a.Name)
		}
		return s.reportFailure("account "+a.Name, err)
	})
	if err != nil {
		return err
	}
	if err := s.mapAccountIDs(ctx, accounts); err != nil {
		return err
	}
	return forEach(ctx, maxParallelBuckets, accounts, func(ctx context.Context, a *sourceAccount) error {
		for _, user := range a.Users {
			item := "user " + a.Name + "/" + user.Name
			if err := s.reportFailure(item, s.syncUser(ctx, item, a.Name, user)); err != nil {
				return err
			}
		}
		return nil
	})
}

func (s *syncer) mapAccountIDs(ctx context.Context, accounts []sourceAccount) error {
	here, err := migrate.Call(ctx, s.run.Target, func(c *adminclient.Client) ([]admin.Account, error) {
		return c.Accounts(ctx)
	})
	ids := make(map[string]string, len(here))
	for _, a := range here {
		ids[a.Name] = a.ID
	}
	var pairs []string
	s.movedAccounts = map[string]string{}
	for _, a := range accounts {
		if a.ID != "" && ids[a.Name] != "" && !s.isBlocked("account "+a.Name) {
			pairs = append(pairs, a.ID, ids[a.Name])
			s.movedAccounts[a.ID] = ids[a.Name]
		}
	}
	s.accountIDs = strings.NewReplacer(pairs...)
	return err
}

func accountFacts(a admin.Account) facts {
	f := facts{"description": a.Description, "new buckets": a.NewBuckets}
	if a.BytesMax != 0 {
		f["quota"] = strconv.FormatInt(a.BytesMax, 10)
	}
	return f
}

func (s *syncer) syncAccount(ctx context.Context, a *sourceAccount) error {
	if person, ok := s.run.ExpectedPerson(a.Name); ok && a.Member && person != a.Name {
		return conflict("the person that it belongs to did not get that name here")
	}
	if err := s.checkDefaultAccount(ctx, a); err != nil {
		return err
	}
	m := &factMerge{
		item: "account " + a.Name, table: accountRecords, id: a.Name, record: s.records[accountRecords][a.Name],
		want: accountFacts(a.Account),
		read: func(c *adminclient.Client) (facts, error) {
			here, err := c.Account(ctx, a.Name)
			return accountFacts(here), err
		},
		write: func(c *adminclient.Client, name, _ string) error {
			changes := map[string]admin.AccountChange{
				"description": {Description: &a.Description}, "new buckets": {NewBuckets: &a.NewBuckets},
				"quota": {BytesMax: &a.BytesMax},
			}
			_, err := c.ChangeAccount(ctx, a.Name, changes[name])
			return err
		},
	}
	var err error
	m.have, err = migrate.Call(ctx, s.run.Target, m.read)
	isMissing := errors.Is(err, errNotFound)
	switch {
	case isMissing && a.Member && s.run.Mode == migrate.Preview:
		return nil // the plan's people have not been made yet
	case isMissing && a.Member:
		return errors.New("the person or group that it belongs to has not been moved")
	case err != nil && !isMissing:
		return err
	case !isMissing && (a.Member || a.isFromPlan && m.record == nil):
		return nil
	case !isMissing && m.record == nil && s.run.Mode != migrate.Verify:
		return conflict("the cluster has an account of that name")
	}
	return s.createAndMerge(ctx, "accounts", m, isMissing, func(c *adminclient.Client) error {
		_, err := c.CreateAccount(ctx, admin.NewAccount{Name: a.Name, Description: a.Description})
		return err
	})
}

// checkDefaultAccount keeps a member who happens to have the default name from owning every bucket and key.
func (s *syncer) checkDefaultAccount(ctx context.Context, a *sourceAccount) error {
	if !a.isDefault {
		return nil
	}
	isMember, err := migrate.Call(ctx, s.run.Target, func(c *adminclient.Client) (map[string]bool, error) {
		return readMemberNames(ctx, c)
	})
	if err != nil {
		return err
	}
	if person, _ := s.run.ExpectedPerson(a.Name); isMember[a.Name] || person == a.Name {
		return conflict("a person or a group has that name: set account in the plan")
	}
	return nil
}

// createAndMerge makes a thing if it is missing, merges its facts and counts it.
func (s *syncer) createAndMerge(
	ctx context.Context, kind string, m *factMerge, isMissing bool, create func(*adminclient.Client) error,
) (err error) {
	if isMissing {
		m.record, err = s.createMissing(ctx, creation{
			kind: kind, item: m.item, table: m.table, id: m.id, create: func() error { return s.run.Target.Do(ctx, create) },
		})
		if m.record == nil {
			return err
		}
		if m.have, err = migrate.Call(ctx, s.run.Target, m.read); err != nil {
			return err
		}
	}
	m.record = cmp.Or(m.record, new(ledgerRecord))
	changed, err := s.mergeFacts(ctx, m)
	if err == nil {
		s.countMerged(kind, isMissing, changed)
	}
	return err
}

const policyFact = "policy "

func compactJSON(document []byte) string {
	var compact bytes.Buffer
	if json.Compact(&compact, document) != nil {
		return string(document)
	}
	return compact.String()
}

func (s *syncer) syncUser(ctx context.Context, item, account string, user sourceUser) error {
	if s.isBlocked("account " + account) {
		return errors.New("its account did not move")
	}
	m := &factMerge{
		item: item, table: userRecords, id: account + "/" + user.Name, want: facts{},
		read: func(c *adminclient.Client) (facts, error) {
			here, err := readUser(ctx, c, account, user.Name)
			have := facts{}
			for name, document := range here.Policies {
				have[policyFact+name] = compactJSON(document)
			}
			return have, err
		},
		write: func(c *adminclient.Client, name, document string) error {
			name = strings.TrimPrefix(name, policyFact)
			if document == "" {
				return ignoreNotFound(c.DeleteUserPolicy(ctx, account, user.Name, name))
			}
			_, err := c.PutUserPolicy(ctx, account, user.Name, name, []byte(document))
			return err
		},
	}
	for name, document := range user.Policies {
		m.want[policyFact+name] = s.accountIDs.Replace(compactJSON(document))
	}
	m.record = s.records[userRecords][m.id]
	var err error
	m.have, err = migrate.Call(ctx, s.run.Target, m.read)
	isMissing := errors.Is(err, errNotFound)
	if err == nil && m.record == nil && s.run.Mode != migrate.Verify {
		err = conflict("the account has a user of that name")
	}
	if err == nil || isMissing {
		err = s.createAndMerge(ctx, "IAM users", m, isMissing, func(c *adminclient.Client) error {
			_, err := c.CreateUser(ctx, account, admin.NewUser{Name: user.Name})
			return err
		})
	}
	if err != nil || len(m.failed) > 0 { // without one of its policies, a user may be allowed more
		s.block(item)
	}
	return err
}

func readUser(ctx context.Context, c *adminclient.Client, account, name string) (sourceUser, error) {
	user := sourceUser{Name: name, Policies: map[string]json.RawMessage{}}
	here, err := c.User(ctx, account, name)
	if err != nil {
		return user, err
	}
	for _, policy := range here.Policies {
		if user.Policies[policy], err = c.UserPolicy(ctx, account, name, policy); err != nil {
			return user, err
		}
	}
	return user, nil
}

// ignoreNotFound makes a deletion repeatable.
func ignoreNotFound(err error) error {
	if errors.Is(err, errNotFound) {
		return nil
	}
	return err
}
