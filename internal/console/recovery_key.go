package console

import (
	"grange/internal/identity/people"
	"grange/internal/store/access"
)

// recoveryKeyRoutes take a member's answer to the association's recovery key.
var recoveryKeyRoutes = []*route{
	form("/account/security", "allow-recovery-key", access.PeopleChangePerson, answerRecoveryKey).afterLogin(),
	form("/account/security", "refuse-recovery-key", access.PeopleChangePerson, answerRecoveryKey).afterLogin(),
}

// RecoveryKey is how the person stands to the association's recovery key. It is zero where nobody has logged in.
func (v *view) RecoveryKey() (people.RecoveryKeyStatus, error) {
	if v.person() == nil {
		return people.RecoveryKeyStatus{}, nil
	}
	return v.server.o.People.RecoveryKeyStatus(v.person())
}

func answerRecoveryKey(c *call) error {
	answer := people.RecoveryKeyAnswer{Key: c.field("key"), Allow: c.route.do == "allow-recovery-key"}
	if err := c.server.o.People.AnswerRecoveryKey(c.ctx, c.session, c.actor(), answer); err != nil {
		return err
	}
	return c.done("saved", "/account/security")
}
