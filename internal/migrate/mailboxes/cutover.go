package mailboxes

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/net/idna"

	"grange/internal/admin"
	"grange/internal/admin/adminclient"
	"grange/internal/migrate"
)

// heldPerCall is how many mailboxes one call holds, so that it ends well within the API's deadline.
const heldPerCall = 100

// cutover makes the cluster's cut-over what a plan says.
type cutover struct {
	*CutoverConfig
	run *migrate.Run
	// running tells that the cluster passes mail on, or in a preview would.
	running bool
	// held are the owners whose mail goes to the old server while the mailboxes are copied.
	held map[admin.MailOwner]bool
}

func (c *CutoverConfig) switches(login string) bool {
	return c.Finished || slices.Contains(c.Switched, "*") || containsFold(c.Switched, login)
}

func asciiDomain(name string) string {
	if ascii, err := idna.Lookup.ToASCII(name); err == nil {
		return ascii
	}
	return strings.ToLower(name)
}

func (c *CutoverConfig) covers(domain string) bool {
	return slices.ContainsFunc(c.Domains, func(name string) bool { return asciiDomain(name) == domain })
}

// readState tells of how many domains the cut-over has begun, and whether all of them name oldServer.
func (c *cutover) readState(ctx context.Context, oldServer string) (begun int, upToDate bool, err error) {
	all, err := migrate.Call(ctx, c.run.Target, func(api *adminclient.Client) ([]admin.MailCutover, error) {
		return api.MailCutovers(ctx)
	})
	all = slices.DeleteFunc(all, func(d admin.MailCutover) bool { return !c.covers(d.Domain) })
	c.held = make(map[admin.MailOwner]bool)
	for _, d := range all {
		for _, o := range d.Held {
			c.held[o] = true
		}
	}
	otherServer := slices.ContainsFunc(all, func(d admin.MailCutover) bool { return d.OldServer != oldServer })
	return len(all), len(all) == len(c.Domains) && !otherServer, err
}

// beginCutover holds every mailbox that is not switched yet, before any is copied.
func (r *sourceRun) beginCutover(ctx context.Context, accounts []account) (*cutover, error) {
	c := &cutover{CutoverConfig: r.Cutover, run: r.run}
	for _, login := range c.Switched {
		if login != "*" && !slices.ContainsFunc(accounts, func(a account) bool { return strings.EqualFold(a.login, login) }) {
			r.run.Omit(login, "it is listed in switched, but is no account of this entry")
		}
	}
	begun, upToDate, err := c.readState(ctx, r.oldServer)
	if err != nil || begun == 0 && c.Finished {
		return c, err
	}
	c.running = true
	var hold []admin.MailOwner
	for _, a := range accounts {
		if !c.held[a.owner] && (begun == 0 || !c.switches(a.login)) {
			hold = append(hold, a.owner)
		}
	}
	if r.run.Mode != migrate.Apply {
		if !upToDate {
			c.tell(strings.Join(c.Domains, ", "), "mail for those who are not switched would be passed on to "+r.oldServer)
		}
		for _, o := range hold {
			c.held[o] = r.run.Mode == migrate.Preview
		}
		return c, nil
	}
	for some := range slices.Chunk(hold, heldPerCall) {
		if err := c.change(ctx, admin.MailCutoverChange{Hold: some}); err != nil {
			return nil, err
		}
	}
	if !upToDate {
		if err := c.change(ctx, admin.MailCutoverChange{OldServer: r.oldServer}); err != nil {
			return nil, err
		}
	}
	_, _, err = c.readState(ctx, r.oldServer)
	return c, err
}

// tell names what Apply would do: as a notice in a preview, and as a difference in a verification.
func (c *cutover) tell(item, text string) {
	if c.run.Mode == migrate.Verify {
		c.run.Differ(item, "the cut-over is not as the plan says: "+text)
	} else {
		c.run.Notice(item, text)
	}
}

func (c *cutover) change(ctx context.Context, change admin.MailCutoverChange) error {
	change.Domains = c.Domains
	return c.run.Target.Do(ctx, func(api *adminclient.Client) error { return api.ChangeMailCutover(ctx, change) })
}

// switchIfDue has an account's mail delivered here, if the plan says so. It tells whether it has changed that.
func (c *cutover) switchIfDue(ctx context.Context, a account) (bool, error) {
	switch {
	case !c.held[a.owner]:
		return false, nil
	case !c.switches(a.login):
		c.run.Count("mailboxes not switched", migrate.Unchanged, 1, 0)
		return false, nil
	case c.run.Mode == migrate.Verify:
		c.tell(a.login, "its mail would be delivered here")
		return false, nil
	case c.run.Mode == migrate.Apply:
		if err := c.change(ctx, admin.MailCutoverChange{Switch: []admin.MailOwner{a.owner}}); err != nil {
			return false, fmt.Errorf("switch the mailbox: %w", err)
		}
	}
	c.run.Count("mailboxes switched", migrate.Created, 1, 0)
	return c.run.Mode == migrate.Apply, nil
}

// finish ends the cut-over if the plan says so, and no mailbox has failed.
func (c *cutover) finish(ctx context.Context, failed int64) error {
	domains := strings.Join(c.Domains, ", ")
	switch {
	case !c.Finished || !c.running:
		return nil
	case failed > 0:
		c.run.Omit(domains, fmt.Sprintf("the cut-over goes on, because %d mailboxes could not be moved", failed))
		return nil
	case c.run.Mode != migrate.Apply:
		c.tell(domains, "the cut-over would end, and no mail be passed on to the old server")
		return nil
	}
	if err := c.change(ctx, admin.MailCutoverChange{End: true}); err != nil {
		return fmt.Errorf("end the cut-over: %w", err)
	}
	c.run.Notice(domains, "the cut-over has ended: no mail is passed on to the old server")
	return nil
}
