package operator

import (
	"cmp"
	"errors"
	"net/url"
	"slices"
	"strings"
	"time"

	"grange/internal/admin"
	"grange/internal/console/shell"
	"grange/internal/ops/health"
)

// overview is the status of the cluster, arranged by homes. A node that is alone is a cluster of one.
type overview struct {
	admin.Status
	Homes    []*zoneView
	Machines []*machine
	Waiting  []admin.WaitingNode
}

// zoneView is a home.
type zoneView struct {
	Name     string
	Machines []*machine
}

// machine is all that is known of a node.
type machine struct {
	admin.NodeInfo
	admin.Machine
	Repair *admin.RepairStatus // nil: it holds nothing, or is alone
	Told   bool                // it answered just now
}

// Label is how people call it.
func (m *machine) Label() string { return health.Called(m.Name, m.ID) }

// Condition is its colour. It is green only by its own word.
func (m *machine) Condition() admin.State {
	switch {
	case !m.Up:
		return admin.Critical
	case !m.Told:
		return admin.Checking
	case slices.ContainsFunc(m.Disks, func(d admin.Disk) bool { return d.State != diskOK }):
		return admin.Degraded
	default:
		return admin.Healthy
	}
}

const diskOK = "ok"

func (c *request) overview() (*overview, error) {
	status, err := c.admin().Status(c.Ctx)
	if err != nil {
		return nil, err
	}
	list, err := c.admin().Machines(c.Ctx)
	if err != nil {
		return nil, err
	}
	return newOverview(status, list), nil
}

func newOverview(s admin.Status, list admin.NodeList) *overview {
	o := &overview{Status: s, Waiting: list.Waiting}
	whole := s.Whole
	if whole == nil {
		whole = &admin.ClusterStatus{Nodes: list.Nodes, Machines: map[string]admin.Machine{s.Node: {Disks: s.Disks}}}
	}
	for _, n := range whole.Nodes {
		m := &machine{NodeInfo: n}
		m.Machine, m.Told = whole.Machines[n.ID]
		if i := slices.IndexFunc(whole.Repair, func(r admin.RepairStatus) bool { return r.Node == n.ID }); i >= 0 {
			m.Repair = &whole.Repair[i]
		}
		if len(o.Homes) == 0 || o.Homes[len(o.Homes)-1].Name != n.Zone {
			o.Homes = append(o.Homes, &zoneView{Name: n.Zone})
		}
		home := o.Homes[len(o.Homes)-1]
		home.Machines, o.Machines = append(home.Machines, m), append(o.Machines, m)
	}
	return o
}

// machine finds one by its whole id: a name may be another machine's by the time that a form is sent.
func (o *overview) machine(node string) (*machine, error) {
	i := slices.IndexFunc(o.Machines, func(m *machine) bool { return m.ID == node })
	if i < 0 {
		return nil, shell.ErrNoPage
	}
	return o.Machines[i], nil
}

// clusterPage is the first page of an operator.
type clusterPage struct {
	*overview
	Verdict           admin.State // of the headline: the cluster's, or that of a warning
	Headline, Because string
	ToDo, ToKnow      []admin.Finding
	Picture           clusterPicture
}

func showCluster(c *request) error {
	o, err := c.overview()
	if err != nil {
		return err
	}
	return c.Show("ops-cluster", newClusterPage(o, c.Language))
}

func newClusterPage(o *overview, l *shell.Language) clusterPage {
	p := clusterPage{overview: o, Verdict: o.State, Picture: drawCluster(o.Homes)}
	proven, names := false, admin.Names{}
	for _, m := range o.Machines {
		names[health.ShortID(m.ID)] = m.Label()
	}
	for i, f := range o.Findings {
		f = translated(l, f)
		f.Text, f.Remedy = names.In(f.Text), names.In(f.Remedy)
		switch {
		case f.Wanted() || f.Kind == "one-copy" || f.Kind == "witness-full": // these two give advice in their texts
			p.ToDo = append(p.ToDo, f)
		case o.State == admin.Healthy && f.Kind == "proven":
			proven = true
		case o.State == admin.Healthy || i > 0: // else it stands in the first line
			p.ToKnow = append(p.ToKnow, f)
		}
	}
	for _, f := range o.Warnings {
		f = translated(l, f)
		f.Text, f.Remedy = names.In(f.Text), names.In(f.Remedy)
		if f.State == admin.Healthy {
			f.Text = f.String()
			p.ToKnow = append(p.ToKnow, f)
			continue
		}
		p.ToDo = append(p.ToDo, f)
		if o.State == admin.Healthy {
			p.Verdict = f.State
		}
	}
	p.Headline = l.Say("ops.state." + string(p.Verdict))
	switch {
	case o.State != admin.Healthy:
		p.Because = names.In(translated(l, o.Findings[0]).Text)
	case o.Whole == nil:
		p.Because = l.Say("ops.alone")
	case proven:
		least, age := o.Whole.Copies, time.Duration(0)
		for _, other := range o.Whole.OtherCopies {
			least = min(least, other.Copies)
		}
		for _, r := range o.Whole.Repair {
			age = max(age, time.Since(*r.Proven))
		}
		p.Because = l.Say("ops.proven", least, l.Duration(age))
		if len(o.Whole.OtherCopies) > 0 {
			p.Because = l.Say("ops.proven.least", least, l.Duration(age))
		}
	}
	return p
}

func showWhatIf(c *request) error {
	w, err := c.admin().WhatIf(c.Ctx)
	if err != nil {
		return err
	}
	return c.Show("ops-what-if", w)
}

// machine is the one that the path names.
func (c *request) machine() (*machine, error) {
	o, err := c.overview()
	if err != nil {
		return nil, err
	}
	return o.machine(c.HTTP.PathValue("node"))
}

// confirmedMachine is that one, if the form repeats its name.
func (c *request) confirmedMachine() (*machine, error) {
	m, err := c.machine()
	if err != nil {
		return nil, err
	}
	return m, c.ConfirmName("confirm", m.Label())
}

type machinePage struct {
	Machine *machine
	Loss    admin.Loss
}

func showMachine(c *request) error {
	m, err := c.machine()
	if err != nil {
		return err
	}
	w, err := c.admin().WhatIf(c.Ctx)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(w.Nodes, func(l admin.Loss) bool { return l.Node == m.ID })
	if i < 0 {
		return shell.ErrNoPage
	}
	return c.Show("ops-machine", machinePage{m, w.Nodes[i]})
}

func renameMachine(c *request) error {
	if _, err := c.admin().Rename(c.Ctx, c.HTTP.PathValue("node"), strings.TrimSpace(c.Field("name"))); err != nil {
		return err
	}
	return c.Done("ops-saved", c.HTTP.URL.Path)
}

func stageRole(c *request) error {
	o := admin.AssignOptions{
		Node: c.HTTP.PathValue("node"), Zone: new(strings.TrimSpace(c.Field("zone"))), Witness: new(c.Field("witness") != ""),
	}
	if !*o.Witness {
		capacity, err := c.amount("capacity", shell.Gigabyte)
		if err != nil {
			return err
		}
		if capacity == 0 { // that empties it, which has steps of its own
			return c.Redirect(c.HTTP.URL.Path + "/drain")
		}
		o.Capacity = &capacity
	}
	if _, err := c.admin().Assign(c.Ctx, o); err != nil {
		return err
	}
	return c.Redirect("/cluster/plan")
}

func blockMachine(c *request) error {
	m, err := c.confirmedMachine()
	if err != nil {
		return err
	}
	blocked, err := c.admin().Block(c.Ctx, m.ID)
	if err != nil {
		return err
	}
	return c.Show("ops-blocked", blocked) // no further page can be asked for if the majority went with it
}

type workPage struct {
	Nodes   []admin.NodeInfo
	Node    string
	Workers []admin.Worker // none: the node does not answer
}

func showWork(c *request) error {
	nodes, err := c.admin().Nodes(c.Ctx)
	if err != nil {
		return err
	}
	firstUp := max(0, slices.IndexFunc(nodes, func(n admin.NodeInfo) bool { return n.Up }))
	p := workPage{Nodes: nodes, Node: cmp.Or(c.HTTP.URL.Query().Get("node"), nodes[firstUp].ID)}
	p.Workers, err = c.admin().WorkersAt(c.Ctx, p.Node)
	if err != nil && !errors.Is(err, &admin.Error{Code: admin.Unavailable}) {
		return err
	}
	return c.Show("ops-work", p)
}

func tellWorker(c *request) error {
	node := c.HTTP.URL.Query().Get("node")
	o := admin.WorkerOrder{Worker: c.Field("worker"), Action: admin.WorkerAction(c.Field("action"))}
	if node == "" || o.Worker == "" || o.Action == "" {
		return shell.ErrForm
	}
	if err := c.admin().TellWorkerAt(c.Ctx, node, o); err != nil {
		return err
	}
	return c.Done("ops-told", "/cluster/work?"+url.Values{"node": {node}}.Encode())
}
