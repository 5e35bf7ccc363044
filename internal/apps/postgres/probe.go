package postgres

import (
	"context"
	"errors"
	"strconv"
	"strings"

	"grange/internal/apps/postgres/pgwire"
)

const (
	// activityQuery tells whether the server is a standby, the next transaction id, and whether a client is writing or
	// waiting for the disk.
	activityQuery = `SELECT pg_is_in_recovery(), pg_snapshot_xmax(pg_current_snapshot()), EXISTS (
SELECT FROM pg_stat_activity WHERE backend_type = 'client backend' AND state = 'active'
AND (backend_xid IS NOT NULL OR wait_event_type IN ('IO', 'LWLock')))`
	// commitQuery commits a WAL record. It waits for no standby, so neither their loss nor a slow line fails it.
	commitQuery = `SET synchronous_commit = local; SET log_statement = none;
SELECT pg_current_xact_id(), pg_logical_emit_message(true, 'grange', 'probe')`
	// syncQuery writes and syncs a file in the data directory. It takes the place of commitQuery while nobody writes:
	// a commit would have an idle cluster archive and replicate a segment of 16 MiB every minute.
	syncQuery = `COPY (SELECT 1) TO PROGRAM 'dd of=pg_stat_tmp/grange-probe conv=fsync status=none'`
)

// probeOutcome is what one round says of a server.
type probeOutcome int

const (
	// probePassed also stands for a refusal that says nothing about the disk, such as a wrong password.
	probePassed probeOutcome = iota
	// probeStalled: the write has not finished, or has failed at the disk.
	probeStalled
	// probeDown: the server is stopped, starting or stopping, which Patroni sees for itself.
	probeDown
)

// writeProbe makes the PostgreSQL server on this machine write. It is for one goroutine at a time.
type writeProbe struct {
	// idleXID is the next transaction id if nobody has committed since the last probe.
	idleXID string
}

func (p *writeProbe) run(ctx context.Context, c *clusterRecord) probeOutcome {
	err := p.write(ctx, c)
	refused, isRefusal := errors.AsType[*pgwire.ServerError](err)
	switch {
	case err == nil || errors.Is(err, pgwire.ErrAuthentication):
		return probePassed
	case ctx.Err() != nil:
		return probeStalled
	case !isRefusal || strings.HasPrefix(refused.Code, "57P"):
		return probeDown
	case refused.Code == "53100" || strings.HasPrefix(refused.Code, "58"): // disk full, I/O error
		return probeStalled
	default:
		return probePassed
	}
}

func (p *writeProbe) write(ctx context.Context, c *clusterRecord) error {
	conn, err := pgwire.Dial(ctx, loopback(c.serverPort()),
		pgwire.Login{User: "postgres", Password: c.Passwords.Superuser, Database: "postgres", Application: "grange probe"})
	if err != nil {
		return err
	}
	defer conn.Close()
	activity, err := conn.Query(activityQuery)
	if err != nil || len(activity) != 3 || activity[0] == "t" {
		return err
	}
	if activity[1] == p.idleXID && activity[2] == "f" {
		p.idleXID = "" // if this fails, the next round commits
		if _, err := conn.Query(syncQuery); err != nil {
			return err
		}
		p.idleXID = activity[1]
		return nil
	}
	committed, err := conn.Query(commitQuery)
	if err != nil || len(committed) == 0 {
		return err
	}
	xid, _ := strconv.ParseUint(committed[0], 10, 64) // a wrong one only makes the next round commit
	p.idleXID = strconv.FormatUint(xid+1, 10)
	return nil
}
