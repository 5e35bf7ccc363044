package people

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"grange/internal/cluster/catalog"
	"grange/internal/identity/audit"
)

// HostedAddresses are the mail addresses at the cluster's own domains.
type HostedAddresses struct {
	// Main is the main address of each person and group that has one, by id.
	Main map[string]string
	// Owner has every address that is or was given out, in lower case, with the id of its person; "" for the
	// address of a group or of the association.
	Owner map[string]string
}

// addVerifiedEmails gives each person her main hosted address, and then her contact address if that is verified. An
// address that several people have is given for none of them: programs merge accounts by it.
func (s *People) addVerifiedEmails(v catalog.View, d *Directory) error {
	hosted := new(HostedAddresses)
	if s.o.HostedAddresses != nil {
		var err error
		if hosted, err = s.o.HostedAddresses(v); err != nil {
			return fmt.Errorf("list hosted mail addresses: %w", err)
		}
	}
	holders := make(map[string]int)
	for _, one := range d.read { // also people who are suspended or leaving
		if one.person != nil && one.person.EmailIsHers() {
			holders[strings.ToLower(one.person.Email)]++
		}
	}
	d.findContactOwners(holders, hosted)
	for _, g := range d.Groups {
		g.Address = hosted.Main[g.ID]
	}
	for _, p := range d.People {
		p.Address = hosted.Main[p.ID]
		if p.Address != "" {
			p.VerifiedEmails = append(p.VerifiedEmails, p.Address)
		}
		contact := strings.ToLower(p.Email)
		owner, isHosted := hosted.Owner[contact]
		isHers := isHosted && owner == p.ID || !isHosted && p.EmailIsHers() && holders[contact] == 1
		if isHers && !slices.Contains(p.VerifiedEmails, contact) {
			p.VerifiedEmails = append(p.VerifiedEmails, p.Email)
		}
		for _, address := range p.VerifiedEmails {
			d.people[mailKey(address)] = p
		}
	}
	return nil
}

// findContactOwners fills contactOwners. holders counts the people who have each verified contact address.
func (d *Directory) findContactOwners(holders map[string]int, hosted *HostedAddresses) {
	d.contactOwners = make(map[string]string)
	for _, one := range d.read {
		if one.person == nil || !one.person.EmailIsHers() {
			continue
		}
		contact := strings.ToLower(one.person.Email)
		if _, isHosted := hosted.Owner[contact]; !isHosted && holders[contact] == 1 {
			d.contactOwners[contact] = one.person.ID
		}
	}
}

// VerifiedEmail is the address that other programs are told for a person; "": she has no verified one. It reads this
// node's replica, so the caller has just read the person.
func (s *People) VerifiedEmail(personID string) (string, error) {
	d, err := s.directoryAt(s.o.Catalog.View())
	if err != nil {
		return "", fmt.Errorf("find the verified address of %s: %w", personID, err)
	}
	if p := d.PersonByID(personID); p != nil && len(p.VerifiedEmails) > 0 {
		return p.VerifiedEmails[0], nil
	}
	return "", nil
}

// ConfirmEmail marks the contact address of the actor as verified, by a ResetProof that was mailed to it.
func (s *People) ConfirmEmail(ctx context.Context, by Actor, proof string) error {
	shown, err := s.openProof(ctx, proof)
	if err != nil {
		return err
	}
	_, err = s.changePerson(ctx, by, by.Person, func(e *edit, p *Person) error {
		if err := shown.check(p, e.now); err != nil {
			return err
		}
		if !strings.EqualFold(shown.Address, p.Email) {
			return refuse(InvitationEnded, "this link is for another address: ask for another one")
		}
		p.EmailVouched = true
		e.note(audit.Entry{Action: audit.EmailConfirmed, Person: p.ID, Name: p.Name})
		return nil
	})
	return err
}

// unconfirmEmail takes the confirmation from a person's contact address, also that as her address for password resets.
func (s *People) unconfirmEmail(ctx context.Context, by Actor, personID string) error {
	_, err := s.changePerson(ctx, by, personID, func(_ *edit, p *Person) error {
		p.EmailVouched = false
		if p.EmailIsHers() {
			p.Reset = nil
		}
		return nil
	})
	return err
}
