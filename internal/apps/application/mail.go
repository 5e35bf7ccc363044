package application

import (
	"context"
	"crypto/subtle"
	"strings"

	"grange/internal/identity/people"
)

// MailUserPrefix begins the names with which applications log in to send mail. No person can have such a name.
const MailUserPrefix = "app:"

func (r *Record) sendsMail() bool {
	parsed, err := r.Running().Parse()
	return err == nil && parsed.Mail && !r.Removed
}

// CheckMailLogin returns people.ErrRefused unless an application that may send mail has the name and password.
func (s *Service) CheckMailLogin(ctx context.Context, user, password string) error {
	v, err := s.read(ctx)
	if err != nil {
		return err
	}
	r, err := findIn(v, strings.TrimPrefix(user, MailUserPrefix))
	if err != nil && !isNotFound(err) {
		return err
	}
	if err != nil || subtle.ConstantTimeCompare([]byte(password), []byte(r.Credentials.MailPassword)) != 1 ||
		!r.sendsMail() {
		return people.ErrRefused
	}
	return nil
}
