package operator

import (
	"slices"
	"strconv"
	"time"

	"grange/internal/admin"
	"grange/internal/cluster/layout"
	"grange/internal/console/shell"
	"grange/internal/ops/health"
	"grange/internal/store/access"
)

// procedureStep is one thing to do when machines come or go.
type procedureStep string

const (
	stepInvite procedureStep = "invite"
	stepAccept procedureStep = "accept"
	stepRetire procedureStep = "retire" // stage that the old machine holds nothing
	stepApply  procedureStep = "apply"
	stepCopy   procedureStep = "copy"
	stepForget procedureStep = "forget"
)

// procedure is the steps of growing, draining or replacing. Nothing remembers how far it is: that is read from the
// cluster, so that one can go on tomorrow, from another home, or with the command line.
type procedure []procedureStep

func (p procedure) routes(path string) []*route {
	forms := map[procedureStep][]*route{
		stepInvite: {shell.Form(path, "invite", access.AdminManageNodes, inviteMachine).AfterLogin()},
		stepAccept: {
			shell.Form(path, "accept", access.AdminManageNodes, acceptMachine).AfterLogin(),
			shell.Form(path, "refuse", access.AdminManageNodes, refuseMachine),
		},
		stepRetire: {shell.Form(path, "retire", access.AdminManageLayout, retireMachine)},
		stepApply: {
			shell.Form(path, "apply", access.AdminManageLayout, applyLayout).AfterLogin(),
			shell.Form(path, "revert", access.AdminManageLayout, revertLayout),
			shell.Form(path, "copies", access.AdminManageLayout, stageCopies),
		},
		stepForget: {shell.Form(path, "forget", access.AdminManageNodes, forgetMachine).AfterLogin()},
	}
	all := []*route{shell.Page(path, access.AdminReadCluster, p.show)}
	for _, step := range p {
		all = append(all, forms[step]...)
	}
	return all
}

type stepsPage struct {
	*overview
	Steps  procedure
	Now    procedureStep
	Old    *machine // that is to go; nil: none
	Layout admin.LayoutView
}

func (p procedure) show(c *request) (err error) {
	s := &stepsPage{Steps: p}
	if s.Layout, err = c.admin().Layout(c.Ctx); err != nil {
		return err
	}
	if s.overview, err = c.overview(); err != nil {
		return err
	}
	if slices.Contains(p, stepRetire) {
		if s.Old, err = s.machine(c.HTTP.PathValue("node")); err != nil {
			return err
		}
	}
	s.Now = s.due(procedureStep(c.HTTP.URL.Query().Get("after")))
	return c.Show("ops-steps", s)
}

func hasWork(r layout.Role) bool { return r.Capacity > 0 || r.Witness }

// due finds the step that is to be done. after is what this browser did last, for what the cluster does not show: an
// invitation that nobody has used yet, and a change that is over.
func (s *stepsPage) due(after procedureStep) procedureStep {
	old := s.Old
	newcomer := slices.ContainsFunc(s.Machines, func(m *machine) bool {
		return m.Up && !hasWork(m.Role) && m.Proposal != nil && hasWork(*m.Proposal)
	})
	switch {
	case old != nil && !hasWork(old.Role):
		if s.oldIsNeeded() {
			return stepCopy
		}
		return stepForget
	case old == nil && after == stepApply:
		return stepCopy
	case s.Grows() && !newcomer && (len(s.Waiting) > 0 || after == stepInvite):
		return stepAccept
	case s.Grows() && !newcomer:
		return stepInvite
	case old == nil && s.Grows() && len(s.Waiting) > 0: // several may come in one change
		return stepAccept
	case old != nil && (old.Proposal == nil || hasWork(*old.Proposal)):
		return stepRetire
	default:
		return stepApply
	}
}

// oldIsNeeded tells that the old machine must stay on. Groups follow the catalog with a delay, so both are asked.
func (s *stepsPage) oldIsNeeded() bool {
	if s.Whole == nil || s.Old.Partitions > 0 || s.Old.Voter > 0 {
		return true
	}
	for _, g := range s.Whole.Groups {
		votes := slices.ContainsFunc(g.Members, func(m admin.GroupMember) bool { return m.Node == s.Old.ID && m.Voter })
		if votes || g.Unknown {
			return true
		}
	}
	return slices.ContainsFunc(s.Whole.Leaving, func(l admin.Leaving) bool { return l.Node == s.Old.ID })
}

// Grows tells whether a machine comes.
func (s *stepsPage) Grows() bool { return s.Steps[0] == stepInvite }

// Past tells whether a step is done.
func (s *stepsPage) Past(step procedureStep) bool {
	return slices.Index(s.Steps, step) < slices.Index(s.Steps, s.Now)
}

// Copied tells whether all machines have proven that they have their copies.
func (s *stepsPage) Copied() bool {
	return !slices.ContainsFunc(s.Machines, func(m *machine) bool { return m.Repair != nil && !m.Repair.Complete() })
}

// transfer is what a staged layout would move.
type transfer struct {
	Nodes []nodeTransfer
	// Slow and Fast are how long the machine that fetches most needs, at 20 and at 300 Mbit/s. Nobody knows what the
	// lines carry before they have to.
	Slow, Fast time.Duration
}

type nodeTransfer struct {
	Name           string
	Fetches, Frees int64
}

// Transfer estimates it from what is stored now: all partitions are filled alike.
func (s *stepsPage) Transfer() (t transfer) {
	plan := s.Layout.Staged.Plan
	if s.Space == nil || plan.Partitions == 0 {
		return t
	}
	each, most := s.Space.Used/int64(plan.Partitions), int64(0)
	for _, n := range plan.Nodes {
		one := nodeTransfer{health.Called(n.Name, n.ID.String()), each * int64(n.Gains), each * int64(n.Loses)}
		if one.Fetches+one.Frees > 0 {
			t.Nodes, most = append(t.Nodes, one), max(most, one.Fetches)
		}
	}
	t.Slow, t.Fast = time.Duration(most/(20e6/8))*time.Second, time.Duration(most/(300e6/8))*time.Second
	return t
}

// Quick tells that the time is not worth a number.
func (t transfer) Quick() bool { return t.Slow < time.Minute }

type invitedMachinePage struct {
	admin.Invitation
	Zone string // of the machine that it replaces; "": none
}

func inviteMachine(c *request) (err error) {
	var p invitedMachinePage
	if c.HTTP.PathValue("node") != "" {
		old, err := c.machine()
		if err != nil {
			return err
		}
		p.Zone = old.Zone
	}
	if p.Invitation, err = c.admin().Invite(c.Ctx, admin.InviteOptions{}); err != nil {
		return err
	}
	return c.ShowOnce("ops-invited", p)
}

// waitingMachine is the id that the form names, if that machine still waits.
func (c *request) waitingMachine() (string, error) {
	node := c.Field("waiting")
	list, err := c.admin().Machines(c.Ctx)
	if err == nil && !slices.ContainsFunc(list.Waiting, func(w admin.WaitingNode) bool { return w.ID == node }) {
		err = shell.FormError("ops.accept.gone")
	}
	return node, err
}

func acceptMachine(c *request) error {
	node, err := c.waitingMachine()
	if err != nil {
		return err
	}
	if _, err := c.admin().Accept(c.Ctx, node); err != nil {
		return err
	}
	return c.Done("ops-accepted", c.HTTP.URL.Path+"?after="+string(stepInvite))
}

func refuseMachine(c *request) error {
	node, err := c.waitingMachine()
	if err != nil {
		return err
	}
	if err := c.admin().Forget(c.Ctx, node); err != nil {
		return err
	}
	return c.Done("ops-forgotten", c.HTTP.URL.Path)
}

func retireMachine(c *request) error {
	m, err := c.confirmedMachine()
	if err != nil {
		return err
	}
	nothing := admin.AssignOptions{Node: m.ID, Capacity: new(int64(0)), Witness: new(false)}
	if _, err := c.admin().Assign(c.Ctx, nothing); err != nil {
		return err
	}
	return c.Redirect(c.HTTP.URL.Path)
}

func stageCopies(c *request) error {
	copies, err := c.amount("copies", 1)
	if err != nil {
		return err
	}
	if _, err := c.admin().StageCopies(c.Ctx, int(copies)); err != nil {
		return err
	}
	return c.Redirect(c.HTTP.URL.Path)
}

func applyLayout(c *request) error {
	l, err := c.admin().Layout(c.Ctx)
	if err != nil {
		return err
	}
	if c.Field("revision") != l.Revision {
		return shell.FormError("ops.setting.changed")
	}
	if s := l.Staged; s != nil && s.Plan != nil && s.Plan.Copies < l.Current.Copies {
		if err := c.ConfirmName("confirm", strconv.Itoa(s.Plan.Copies)); err != nil {
			return err
		}
	}
	if _, err := c.admin().Apply(c.Ctx, admin.ApplyOptions{Revision: l.Revision}); err != nil {
		return err
	}
	return c.Redirect(c.HTTP.URL.Path + "?after=" + string(stepApply))
}

func revertLayout(c *request) error {
	if err := c.admin().Revert(c.Ctx); err != nil {
		return err
	}
	return c.Done("ops-reverted", "/cluster")
}

func forgetMachine(c *request) error {
	m, err := c.confirmedMachine()
	if err != nil {
		return err
	}
	if err := c.admin().Forget(c.Ctx, m.ID); err != nil {
		return err
	}
	return c.Done("ops-forgotten", "/cluster")
}
