package account

import (
	"grange/internal/console/shell"
	"grange/internal/identity/people"
	"grange/internal/store/access"
)

// recoveryKeyRoutes take a member's answer to the association's recovery key.
var recoveryKeyRoutes = []*route{
	shell.Form("/account/security", "allow-recovery-key", access.PeopleChangePerson, answerRecoveryKey).AfterLogin(),
	shell.Form("/account/security", "refuse-recovery-key", access.PeopleChangePerson, answerRecoveryKey).AfterLogin(),
}

func answerRecoveryKey(c *request) error {
	answer := people.RecoveryKeyAnswer{Key: c.Field("key"), Allow: c.Route.Form == "allow-recovery-key"}
	if err := c.People.AnswerRecoveryKey(c.Ctx, c.Session, c.Actor(), answer); err != nil {
		return err
	}
	return c.Done("saved", "/account/security")
}
