//go:build !linux

package apphost

import (
	"context"
	"errors"
	"log/slog"

	"grange/internal/apps/runner"
)

// Supervisor needs Linux.
type Supervisor struct {
	Program, Name string
	Connect       Connect
	Leases        runner.Leases
	S3Endpoint    func() (string, error)
	Logger        *slog.Logger
}

// Run fails.
func (*Supervisor) Run(context.Context) error { return errors.New("applications need Linux") }
