package people

import (
	"context"
	"errors"
	"fmt"

	"grange/internal/cluster/catalog"
	"grange/internal/identity/ldapclient"
	"grange/internal/identity/password"
	"grange/internal/lib/admission"
	"grange/internal/lib/quorum"
	"grange/internal/store/db"
)

// The Params of a Password that came by import and was not used yet. Its person's key is in escrow. They need format 5.
const (
	importedHashParams = "imported" // Check is the hash as the old system wrote it
	oldDirectoryParams = "bind"     // Check is the key of the oldDirectorySetting that knows the password
)

// maxOldDirectoryBinds is how many passwords one node has an old directory check at a time.
const maxOldDirectoryBinds = 16

var oldDirectorySetting = db.Setting[ldapclient.Server]{Prefix: catalog.PeopleSettings + "old-directory/"}

// isImported may be called on nil.
func (p *Password) isImported() bool {
	return p != nil && (p.Params == importedHashParams || p.Params == oldDirectoryParams)
}

// checkImportedPassword reports whether a text is the password of somebody whose Password is imported.
func (s *People) checkImportedPassword(ctx context.Context, p *Person, text string) (bool, error) {
	if p.Password.Params == oldDirectoryParams {
		return s.bindToOldDirectory(ctx, p, text)
	}
	hash, err := password.ParseHash(string(p.Password.Check))
	if err != nil {
		return false, fmt.Errorf("read the imported password of %s: %w", p.Name, err)
	}
	return s.o.Passwords.VerifyImported(ctx, hash, text)
}

// bindToOldDirectory is admission.ErrBusy while the directory gives no answer, so that clients try again later and do
// not ask for another password.
func (s *People) bindToOldDirectory(ctx context.Context, p *Person, text string) (bool, error) {
	server, _, err := load(s.o.Catalog.View(), oldDirectorySetting, string(p.Password.Check))
	if err != nil {
		return false, fmt.Errorf("find the old directory of %s: %w", p.Name, err)
	}
	select {
	case s.oldDirectoryBinds <- struct{}{}:
		defer func() { <-s.oldDirectoryBinds }()
	default:
		return false, admission.ErrBusy
	}
	ok, err := server.CheckPassword(ctx, p.OldIdentity().DN, text)
	if err != nil {
		return false, fmt.Errorf("%w: %w", admission.ErrBusy, err)
	}
	return ok, nil
}

// errAlreadyAdopted reports that another login has replaced an imported password first.
var errAlreadyAdopted = errors.New("people: the imported password was replaced meanwhile")

// adoptPassword follows each right password. If that was an imported one, one write rehashes it and takes the person's
// key out of escrow. It returns her as she is then, and what opens her private key. The password need not meet the
// rules for new ones.
//
// A gateway, and a node without a majority, cannot write. There she stays as she is, and reads by the escrowed key.
func (s *People) adoptPassword(ctx context.Context, p *Person, a Attempt, opens []byte) (*Person, []byte, error) {
	if !p.Password.isImported() || s.o.Gateway || quorum.IsStale(ctx) {
		return p, opens, nil
	}
	rehashed, opens, err := s.hash(ctx, a.Password)
	if err != nil {
		return nil, nil, err
	}
	pair, private, err := newKeyPair()
	if err != nil {
		return nil, nil, fmt.Errorf("generate a key pair for %s: %w", p.Name, err)
	}
	adopted, err := s.changePerson(ctx, actor(p, a), p.ID, func(e *edit, now *Person) error {
		if now.Epoch != p.Epoch { // she was suspended, or got another password
			return ErrRefused
		}
		if !now.Password.isImported() {
			return errAlreadyAdopted
		}
		escrowed := now.escrowedKey()
		rehashed.Changed = now.Password.Changed
		now.loseKey()
		now.Password = rehashed
		now.Key = &KeyPair{KEM: pair.KEM, Public: pair.Public}
		now.seal(byPassword, opens, private)
		return e.passEscrowedKey(now, escrowed)
	})
	if errors.Is(err, errAlreadyAdopted) { // a phone opens several connections at once
		return s.checkAdoptedPassword(ctx, p, a.Password)
	}
	return adopted, opens, err
}

func (s *People) checkAdoptedPassword(ctx context.Context, before *Person, text string) (*Person, []byte, error) {
	p, err := s.Person(ctx, before.ID)
	if err != nil {
		return nil, nil, err
	}
	opens, ok, err := s.opensWith(ctx, p, text)
	if err != nil {
		return nil, nil, err
	}
	if !ok || p.Epoch != before.Epoch || p.TOTP != nil {
		return nil, nil, ErrRefused
	}
	return p, opens, nil
}

// openByPassword opens the private key of somebody whose password was just found right.
func (p *Person) openByPassword(opens []byte) []byte {
	if p.Password.isImported() {
		return p.escrowedKey()
	}
	return p.open(byPassword, opens)
}

// exportedHash is the person's password in a form that password.ParseHash reads; empty if the cluster has none.
func (p *Person) exportedHash() string {
	switch {
	case p.Password == nil || p.Password.Params == oldDirectoryParams:
		return ""
	case p.Password.Params == importedHashParams:
		return string(p.Password.Check)
	case p.Password.Portable != "":
		return p.Password.Portable
	}
	return password.FormatOwnCheck(p.Password.Salt, p.Password.Check)
}
