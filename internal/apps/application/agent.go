package application

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"grange/internal/apps/recipe"
	"grange/internal/lib/panics"
	"grange/internal/lib/phrase"
	"grange/internal/store"
)

const (
	// Method asks a node what its machine's agent reports.
	Method = "node/applications"
	// DatabaseSocket is the directory in which containers find PostgreSQL's socket.
	DatabaseSocket = "/run/postgresql"
	// MaxLogLines bounds a request for a log.
	MaxLogLines = 2000

	// agentTimeout is how long after its last report an agent counts as gone.
	agentTimeout   = 15 * time.Second
	peerTimeout    = 3 * time.Second
	logTimeout     = 12 * time.Second
	maxLogRequests = 8
)

// Readiness is how far a machine is with what one release needs.
type Readiness struct {
	Ready bool `json:"ready,omitempty"`
	// Step is what the machine is working on, or has failed at with Error.
	Step  string `json:"step,omitempty"`
	Error string `json:"error,omitempty"`
}

// AgentReport is what an agent tells its node every few seconds. Nodes keep it in memory only.
type AgentReport struct {
	// Releases are by [Record.Attempt].
	Releases map[string]Readiness `json:"releases,omitempty"`
	// Logs answer the requests of the last AgentOrders, by their IDs.
	Logs map[string]string `json:"logs,omitempty"`
}

// AgentOrders answer an AgentReport.
type AgentOrders struct {
	Node         string       `json:"node"`
	Applications []*Record    `json:"applications"`
	Logs         []LogRequest `json:"logs,omitempty"`
}

// LogRequest asks for the end of an application's log.
type LogRequest struct {
	ID          string `json:"id,omitempty"`
	Application string `json:"application"`
	Lines       int    `json:"lines"`
}

// Assignment is all that a machine needs to start an application, secrets included.
type Assignment struct {
	Record *Record       `json:"record"`
	Values recipe.Values `json:"values"`
	// LocalHosts are as in Addresses.
	LocalHosts []string `json:"local_hosts,omitempty"`
}

// Attempt names a release in reports. A change that returns to an earlier release does not see its earlier failures.
func (r *Record) Attempt(release Release) string {
	if release.ID == r.Current.ID {
		return r.Name + "/" + release.ID
	}
	return r.Name + "/" + release.ID + "/" + r.Change.ID
}

// agentState is what a node knows of its machine's agent.
type agentState struct {
	sync.Mutex
	seen     time.Time
	releases map[string]Readiness
	logs     []pendingLog
}

type pendingLog struct {
	LogRequest
	answer chan string
}

// SyncAgent takes the report of this machine's agent, and returns its orders. It reads only the local catalog.
func (s *Service) SyncAgent(report AgentReport) (AgentOrders, error) {
	v := s.Catalog.View()
	if _, err := v.Setting(store.RestoreSetting); err == nil {
		return AgentOrders{}, refuse(phrase.InUse, `no application starts until "grange restore" has ended`)
	}
	all, err := records.List(v)
	orders := AgentOrders{Node: s.Node.Self().ID.String(), Applications: all}
	s.agent.Lock()
	defer s.agent.Unlock()
	s.agent.seen = time.Now()
	s.agent.releases = report.Releases
	for _, pending := range s.agent.logs {
		text, answered := report.Logs[pending.ID]
		if !answered {
			orders.Logs = append(orders.Logs, pending.LogRequest)
		} else if len(pending.answer) == 0 {
			pending.answer <- text
		}
	}
	return orders, err
}

// Assignment returns an application for this machine: as the cluster has it if fresh is set, else as this node does.
func (s *Service) Assignment(ctx context.Context, name string, fresh bool) (a Assignment, err error) {
	v := s.Catalog.View()
	if fresh {
		if v, err = s.read(ctx); err != nil {
			return a, err
		}
	}
	r, err := findIn(v, name)
	if err != nil {
		return a, err
	}
	addresses, err := s.Node.Addresses(v)
	if err != nil {
		return a, err
	}
	values := recipe.Values{
		Host: r.Host, URL: s.Node.HostURL(r.Host), Secrets: r.Secrets,
		Database: &recipe.DatabaseValues{
			Socket: DatabaseSocket, Name: r.Database, User: r.Database, Password: r.Credentials.DatabasePassword,
		},
		Login: &recipe.LoginValues{
			Issuer: addresses.Issuer, ClientID: r.Credentials.ClientID, ClientSecret: r.Credentials.ClientSecret,
		},
	}
	if r.sendsMail() && addresses.MailHost != "" && addresses.MailPort != 0 && addresses.MailFrom != "" {
		values.Mail = &recipe.MailValues{
			Host: addresses.MailHost, Port: addresses.MailPort, From: addresses.MailFrom,
			User: MailUserPrefix + r.Name, Password: r.Credentials.MailPassword,
		}
	}
	return Assignment{Record: r, Values: values, LocalHosts: addresses.LocalHosts}, nil
}

// site is a node with what its agent reports.
type site struct {
	Peer     `json:"-"`
	Enabled  bool                 `json:"enabled"`
	Releases map[string]Readiness `json:"releases,omitempty"`
	Log      string               `json:"log,omitempty"`
}

func (s site) readiness(r *Record, release Release) Readiness { return s.Releases[r.Attempt(release)] }

// Handle answers Method. The request is a LogRequest, whose Lines may be 0.
func (s *Service) Handle(ctx context.Context, request []byte) ([]byte, error) {
	var log LogRequest
	if err := json.Unmarshal(request, &log); err != nil {
		return nil, fmt.Errorf("decode the request: %w", err)
	}
	local, err := s.localSite(ctx, log)
	if err != nil {
		return nil, err
	}
	return json.Marshal(local)
}

func (s *Service) localSite(ctx context.Context, log LogRequest) (local site, err error) {
	s.agent.Lock()
	local = site{Enabled: time.Since(s.agent.seen) < agentTimeout, Releases: s.agent.releases}
	s.agent.Unlock()
	if local.Enabled && log.Lines > 0 {
		local.Log, err = s.awaitLog(ctx, log)
	}
	return local, err
}

func (s *Service) awaitLog(ctx context.Context, request LogRequest) (string, error) {
	request.ID = rand.Text()
	pending := pendingLog{request, make(chan string, 1)}
	s.agent.Lock()
	if len(s.agent.logs) >= maxLogRequests {
		s.agent.Unlock()
		return "", errors.New("too many logs are being read")
	}
	s.agent.logs = append(s.agent.logs, pending)
	s.agent.Unlock()
	defer func() {
		s.agent.Lock()
		defer s.agent.Unlock()
		s.agent.logs = slices.DeleteFunc(s.agent.logs, func(p pendingLog) bool { return p.ID == request.ID })
	}()
	select {
	case text := <-pending.answer:
		return text, nil
	case <-time.After(logTimeout):
		return "", errors.New("the machine's agent does not answer")
	case <-ctx.Done():
		return "", ctx.Err()
	}
}

func (s *Service) askSite(ctx context.Context, peer Peer, log LogRequest) (answer site, err error) {
	if peer.ID == s.Node.Self().ID {
		answer, err = s.localSite(ctx, log)
	} else {
		request, _ := json.Marshal(log) // plain fields
		var reply []byte
		if reply, err = s.Node.Call(ctx, peer.ID, Method, request); err == nil {
			err = json.Unmarshal(reply, &answer)
		}
	}
	answer.Peer = peer
	return answer, err
}

// enabledSites lists the nodes that answer, and on whose machine an agent runs.
func (s *Service) enabledSites(ctx context.Context) []site {
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	peers := append(s.Node.Peers(), s.Node.Self())
	sites := make([]site, len(peers))
	var asking sync.WaitGroup
	for i, peer := range peers {
		asking.Go(func() {
			defer panics.Recover("ask a node for its applications", nil)
			sites[i], _ = s.askSite(ctx, peer, LogRequest{}) // a node that is down is not enabled
		})
	}
	asking.Wait()
	return slices.DeleteFunc(sites, func(one site) bool { return !one.Enabled })
}

// Log is the end of an application's log at one machine.
type Log struct {
	Node string `json:"node"`
	Zone string `json:"zone"`
	Text string `json:"text"`
}

// Log reads the journal of the machine that has a name or zone. The default is where the application runs, or last
// failed.
func (s *Service) Log(ctx context.Context, name, where string, lines int) (Log, error) {
	if lines < 1 || lines > MaxLogLines {
		return Log{}, refuse(phrase.Invalid, "ask for 1 to %d lines", MaxLogLines)
	}
	if _, _, err := s.find(ctx, name); err != nil {
		return Log{}, err
	}
	sites := s.enabledSites(ctx)
	index := slices.IndexFunc(sites, func(one site) bool { return one.Name == where || one.Zone == where })
	if where == "" {
		status, _ := s.Leases.Get(ctx, name) // any machine will do without a lease
		node := status.FailedNode
		if status.Holder != nil {
			node = status.Holder.Node
		}
		index = max(0, slices.IndexFunc(sites, func(one site) bool { return one.ID.String() == node }))
	}
	if index < 0 || len(sites) == 0 {
		return Log{}, refuse(phrase.InUse, `no such machine runs applications now: see "grange app status %s"`, name)
	}
	answer, err := s.askSite(ctx, sites[index].Peer, LogRequest{Application: name, Lines: lines})
	if err != nil {
		return Log{}, refuse(phrase.InUse, "%s did not send its log: %v", answer.Name, err)
	}
	return Log{Node: answer.Name, Zone: answer.Zone, Text: answer.Log}, nil
}
