package sftp

import "grange/internal/lib/panics"

// endOnPanic is deferred, before panics.Recover, by each method that the SFTP library calls in its own goroutines.
// After a panic the session's state cannot be trusted: no open file is published, and the connection ends.
func (s *session) endOnPanic(err *error) {
	if panics.Is(*err) {
		s.broken = true
		_ = s.raw.Close()
	}
}
