package people

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"time"

	"grange/internal/identity/audit"
	"grange/internal/identity/password"
	"grange/internal/store/db"
)

// ImportedPerson is a person as another directory has her.
type ImportedPerson struct {
	Name     string      `json:"name"` // here
	Identity OldIdentity `json:"identity"`
	Number   uint32      `json:"number,omitempty"` // uidNumber; 0: none
	Title    string      `json:"title,omitempty"`
	Email    string      `json:"email,omitempty"`
	Language string      `json:"language,omitempty"`
	// PasswordHash is what password.ParseHash reads; empty: she has none, or BindToOldDirectory.
	PasswordHash string `json:"password_hash,omitempty"`
	// BindToOldDirectory has ImportOptions.OldDirectory check her password, for Identity.DN.
	BindToOldDirectory bool `json:"bind_to_old_directory,omitempty"`
	// Groups are names here. Manages are those among them of which she becomes a manager when she joins.
	Groups  []string `json:"groups,omitempty"`
	Manages []string `json:"manages,omitempty"`
	// Locked people are suspended.
	Locked bool `json:"locked,omitempty"`
	// Merge lets her be the person who has the name here, and who keeps her password if she has logged in.
	Merge bool `json:"merge,omitempty"`
}

// ImportPeople makes the people who are missing, and brings those of an earlier import up to date. It may be repeated.
// What was changed here since the last import stays, and so do the credentials of anybody who has logged in.
func (s *People) ImportPeople(
	ctx context.Context, by Actor, o ImportOptions, all []ImportedPerson,
) ([]ImportResult, error) {
	return s.importItems(ctx, by, o, len(all), func(b *importBatch, i int, r *ImportResult) error {
		return b.importPerson(&all[i], r)
	})
}

func (b *importBatch) importPerson(in *ImportedPerson, r *ImportResult) error {
	if err := errors.Join(checkIdentity(in.Identity), checkTexts(in.Title, in.Email, in.Language)); err != nil {
		return err
	}
	p, err := b.findOrCreatePerson(in, r)
	if err != nil {
		return err
	}
	b.touched[p.ID] = true
	r.Name = p.Name
	if p.Import == nil && !r.Created && !in.Merge {
		return nil // an export of this cluster itself
	}
	before := db.Encode(p)
	isFirst := p.Import == nil
	if isFirst {
		p.Import = new(ImportRecord)
		b.note(audit.Entry{Action: audit.PersonImported, Person: p.ID, Name: p.Name})
	}
	identity := in.Identity
	if holder, ok := b.localGIDs[identity.GID]; ok && holder != p.Name {
		r.conflict("the gidNumber %d is that of %s here, so %s has another one", identity.GID, holder, p.Name)
		identity.GID = 0
	}
	if err := b.mergeIdentity(p.Import, identity, owner{Person: p.ID}, p.Name, isFirst, r); err != nil {
		return err
	}
	mergeProfile(p, in, isFirst, r)
	if in.Merge { // she has had her own from the start
		r.ChangedHere = nil
	}
	if in.Number != p.Number && freeNumber(in.Number, "uidNumber", p.Name, b.uids, r) != 0 {
		p.Number = in.Number
		r.Changed = append(r.Changed, "uidNumber")
	}
	if in.Number == p.Number && p.Import.Identity.GID == 0 { // the same number as a gid may be some group's
		if p.Import.Identity.GID, err = b.next(); err != nil {
			return err
		}
	}
	if in.Locked && p.revision == 0 && !b.options.DryRun {
		b.savePerson(p) // without a password: her account can be closed only once it exists
		return errBatchFull
	}
	if err := errors.Join(b.escrowNewKey(p), b.mergePassword(p, in, r), b.mergeLock(p, in, r)); err != nil {
		return err
	}
	r.NeedsLink = !p.CanLogIn() && p.State == Active && p.Import.LinkSent.IsZero()
	err = b.mergeMemberships(p, in, r)
	if !bytes.Equal(before, db.Encode(p)) {
		b.savePerson(p)
	}
	return err
}

func (b *importBatch) findOrCreatePerson(in *ImportedPerson, r *ImportResult) (*Person, error) {
	found, err := b.findImported(in.Identity, in.Name, func(o owner) bool {
		p, err := loadPerson(b.View, o.Person)
		return err == nil && (p.Import.mayBeSame(in.Identity) || in.Merge && p.Import == nil && p.Name == in.Name)
	})
	if err != nil {
		return nil, err
	}
	if found.Group != "" || b.touched[found.Person] {
		return nil, refuse(NameTaken, "another entry has the same entryUUID or name")
	}
	if found.Person != "" {
		p, err := loadPerson(b.View, found.Person)
		if err == nil && (p.State == Erased || p.State == Leaving && (!in.Locked || !p.isLockedByImport())) {
			return nil, refuse(NotNow, "%s has left", p.Name)
		}
		return p, err
	}
	if err := b.checkNewName(in.Name); err != nil {
		return nil, err
	}
	n := NewPerson{Name: in.Name, Title: in.Title, Email: in.Email, Language: in.Language, vouched: true}
	if _, taken := b.uids[in.Number]; !taken {
		n.number = in.Number
	}
	p, err := b.create(newID(), n, new(credentials))
	if err != nil {
		return nil, err
	}
	b.accounts++
	b.uids[p.Number] = p.Name
	r.Created = true
	return p, nil
}

// mergeProfile takes over how a person is called and reached. At the first import, what was entered here stays.
func mergeProfile(p *Person, in *ImportedPerson, isFirst bool, r *ImportResult) {
	merge := func(attribute string, here, base *string, source string) {
		if isFirst && *here != "" {
			*base = source
		}
		r.mergeText(attribute, here, base, source)
	}
	email := p.Email
	merge("display name", &p.Title, &p.Import.Title, in.Title)
	merge("contact address", &p.Email, &p.Import.Email, in.Email)
	merge("language", &p.Language, &p.Import.Language, in.Language)
	if p.Email != email {
		p.EmailVouched = p.Email != ""
	}
}

// mergePassword follows the source until the person's first login. A source without a password takes none away, since
// it may merely be unable to read it.
func (b *importBatch) mergePassword(p *Person, in *ImportedPerson, r *ImportResult) error {
	wanted := Password{Params: importedHashParams, Check: []byte(in.PasswordHash), Changed: b.now}
	switch {
	case !p.KeyInEscrow():
		return nil
	case in.PasswordHash != "":
		if _, err := password.ParseHash(in.PasswordHash); err != nil {
			return refuse(TextInvalid, "%v", err)
		}
	case in.BindToOldDirectory:
		key, err := b.saveOldDirectory(in)
		if err != nil {
			return err
		}
		wanted.Params = oldDirectoryParams
		wanted.Check = []byte(key)
	default:
		return nil
	}
	if p.Password != nil && p.Password.Params == wanted.Params && bytes.Equal(p.Password.Check, wanted.Check) {
		return nil
	}
	p.Password = &wanted
	if !r.Created {
		p.Epoch++
		r.Changed = append(r.Changed, "password")
		b.note(audit.Entry{Action: audit.PasswordChanged, Person: p.ID, Name: p.Name})
	}
	return nil
}

// saveOldDirectory stores how to reach the old directory, once for all its people, and returns the key of that setting.
func (b *importBatch) saveOldDirectory(in *ImportedPerson) (string, error) {
	server := b.options.OldDirectory
	if server == nil || in.Identity.DN == "" {
		return "", refuse(TextInvalid, "a bind to the old directory needs its URL and the person's DN")
	}
	if err := server.Validate(); err != nil {
		return "", refuse(TextInvalid, "%v", err)
	}
	key := hashKey(string(db.Encode(server)))
	_, _, err := load(b.View, oldDirectorySetting, key)
	if errors.Is(err, ErrNotFound) {
		b.write(oldDirectorySetting.Change(key, server, 0))
		return key, nil
	}
	return key, err
}

// mergeLock suspends or reinstates a person when that has changed in the source.
func (b *importBatch) mergeLock(p *Person, in *ImportedPerson, r *ImportResult) error {
	if in.Locked == p.Import.Locked {
		if in.Locked != (p.State != Active) {
			r.ChangedHere = append(r.ChangedHere, "locked")
		}
		return nil
	}
	state := Active
	if in.Locked {
		state = Suspended
	}
	if p.State == state { // suspended here first: an unlock in the source must not undo that
		p.Import.Locked = false
		return nil
	}
	p.Import.Locked = in.Locked
	if err := b.end(p, state); err != nil {
		return err
	}
	b.accounts++
	b.note(audit.Entry{Action: stateActions[state], Person: p.ID, Name: p.Name})
	r.Changed = append(r.Changed, "locked")
	return nil
}

// mergeMemberships joins and leaves the groups that the person has joined and left in the source since the last import.
func (b *importBatch) mergeMemberships(p *Person, in *ImportedPerson, r *ImportResult) error {
	isFull := func() bool { return !b.options.DryRun && b.room() < importItemCost/2+membershipCost }
	var wanted []string
	for _, name := range in.Groups {
		g, err := groupByName(b.View, name)
		if errors.Is(err, ErrNotFound) && b.options.DryRun {
			r.Changed = append(r.Changed, "group "+name)
			continue
		}
		if errors.Is(err, ErrNotFound) {
			r.conflict("there is no group %s here", name)
			continue
		}
		if err != nil {
			return err
		}
		wanted = append(wanted, g.ID)
		if slices.Contains(p.Import.Groups, g.ID) {
			if !p.Belongs(g.ID) {
				r.ChangedHere = append(r.ChangedHere, "group "+name)
			}
			continue
		}
		if isFull() {
			return errBatchFull
		}
		if !p.Belongs(g.ID) {
			if err := b.join(p, g.ID, g.ID == Administrators || slices.Contains(in.Manages, name)); err != nil {
				return err
			}
			r.Changed = append(r.Changed, "group "+name)
		}
		p.Import.Groups = append(p.Import.Groups, g.ID)
	}
	for _, groupID := range slices.Clone(p.Import.Groups) {
		if slices.Contains(wanted, groupID) {
			continue
		}
		if isFull() {
			return errBatchFull
		}
		if p.Belongs(groupID) {
			if err := b.leave(p, groupID); err != nil {
				return err
			}
			r.Changed = append(r.Changed, "group "+b.groups[groupID].Name)
		}
		p.Import.Groups = slices.DeleteFunc(p.Import.Groups, func(other string) bool { return other == groupID })
	}
	return nil
}

// SendFirstLink has send mail an imported person a link for her first password, unless she can log in or was sent one
// before. It reports whether send was called. After a crash between the two writes, a second link is sent.
func (s *People) SendFirstLink(
	ctx context.Context, by Actor, personID string, lifetime time.Duration,
	send func(p *Person, code string, ends time.Time) error,
) (bool, error) {
	if lifetime <= 0 || lifetime > invitationLastsMax {
		return false, refuse(TextInvalid, "a link holds for at most %d days", invitationLastsMax/(24*time.Hour))
	}
	p, err := s.Person(ctx, personID)
	if err != nil {
		return false, err
	}
	if p.Import == nil || p.CanLogIn() || !p.Import.LinkSent.IsZero() {
		return false, nil
	}
	if !p.EmailIsHers() {
		return false, refuse(EmailInvalid, "%s has no verified contact address", p.Name)
	}
	link, code, err := s.recoveryLink(ctx, by, personID, nil, lifetime)
	if err != nil {
		return false, err
	}
	if err := send(p, code, link.Ends); err != nil {
		return false, errors.Join(err, s.Revoke(ctx, by, link.ID))
	}
	_, err = s.changePerson(ctx, by, personID, func(e *edit, now *Person) error {
		if now.Import != nil {
			now.Import.LinkSent = e.now
		}
		return nil
	})
	return true, err
}
