package mta

import "context"

// Chores does now what a node does once an hour.
func (m *MTA) Chores(ctx context.Context) error { return m.chores(ctx) }

// Flush writes the traces and the counts now.
func (m *MTA) Flush(ctx context.Context) error { return m.flush(ctx) }
