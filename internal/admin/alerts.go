package admin

import (
	"context"
	"net/http"
	"net/url"
	"time"

	"grange/internal/ops/alert"
	"grange/internal/store/access"
)

// AlertTarget is where alerts go, without its secrets.
type AlertTarget struct {
	Name     string        `json:"name"`
	Channel  alert.Channel `json:"channel"`
	Server   string        `json:"server"` // the URL without its path, which may be a secret
	To       string        `json:"to,omitempty"`
	Language string        `json:"language"`
	Letter   bool          `json:"letter"` // it gets the weekly one
	// Failure says why messages wait for it; absent: none failed.
	Failure *Finding `json:"failure,omitempty"`
}

// Trouble is a finding that lasted long enough for an alert.
type Trouble struct {
	Finding Finding    `json:"finding"`
	Began   time.Time  `json:"began"`
	Ended   *time.Time `json:"ended,omitempty"`
}

// AlertList is all targets by name, the open troubles, and those of the last 30 days.
type AlertList struct {
	Targets  []AlertTarget `json:"targets"`
	Troubles []Trouble     `json:"troubles"`
}

// AlertTest is the body of POST /v1/alerts/{target}/test.
type AlertTest struct {
	Letter bool `json:"letter,omitempty"` // send the weekly letter as it would be now
}

func (s *Server) alertRoutes() []route {
	return []route{
		{
			method: "GET", path: "/v1/alerts", action: access.AdminReadSettings,
			summary: "List where alerts go, and the troubles of the last 30 days.", response: AlertList{}, handle: s.listAlerts,
		},
		{
			method: "POST", path: "/v1/alerts", action: access.AdminManageSettings, summary: "Add a target for alerts.",
			request: alert.TargetSettings{}, response: AlertTarget{}, handle: s.addAlertTarget,
		},
		{
			method: "POST", path: "/v1/alerts/{target}/test", action: access.AdminManageSettings,
			summary: "Send a target a message from this node.", request: AlertTest{}, handle: s.testAlertTarget,
		},
		{
			method: "DELETE", path: "/v1/alerts/{target}", action: access.AdminManageSettings,
			summary: "Remove a target for alerts.", handle: s.removeAlertTarget,
		},
	}
}

func toAlertTarget(t *alert.Target) AlertTarget {
	return AlertTarget{
		Name: t.Name, Channel: t.Channel, Server: t.Server(), To: t.To, Language: t.Language, Letter: !t.NoLetter,
	}
}

func (s *Server) listAlerts(r *http.Request) (any, error) {
	l := AlertList{Targets: []AlertTarget{}, Troubles: []Trouble{}}
	targets, err := s.o.Alerts.Targets(r.Context())
	if err != nil || len(targets) == 0 { // then nobody looks whether troubles are over
		return l, err
	}
	status := s.o.Status(r.Context())
	status.Conclude(time.Now())
	status.UseNames(s.o.Names())
	for _, t := range targets {
		shown := toAlertTarget(t)
		for _, f := range status.Findings {
			if f.Kind == alert.FailingKind && f.Subject == t.Name {
				shown.Failure = &f
			}
		}
		l.Targets = append(l.Targets, shown)
	}
	for _, e := range s.o.Alerts.Troubles() {
		f := e.Finding
		t := Trouble{Began: e.Began, Finding: Finding{
			Kind: f.Kind, Node: f.Node, Subject: f.Subject, State: Degraded, Text: f.Text, Remedy: f.Remedy,
			TextPhrase: f.TextPhrase, RemedyPhrase: f.RemedyPhrase,
		}}
		if f.Critical {
			t.Finding.State = Critical
		}
		if e.Stage == alert.Over {
			t.Ended = &e.Ended
		}
		l.Troubles = append(l.Troubles, t)
	}
	return l, nil
}

func (s *Server) addAlertTarget(r *http.Request) (any, error) {
	settings, err := body[alert.TargetSettings](r)
	if err != nil {
		return nil, err
	}
	t, err := s.o.Alerts.Add(r.Context(), settings)
	if err != nil {
		return nil, err
	}
	return toAlertTarget(t), nil
}

func (s *Server) testAlertTarget(r *http.Request) (any, error) {
	test, err := body[AlertTest](r)
	if err != nil {
		return nil, err
	}
	return nil, s.o.Alerts.Test(r.Context(), r.PathValue("target"), test.Letter)
}

func (s *Server) removeAlertTarget(r *http.Request) (any, error) {
	return nil, s.o.Alerts.Remove(r.Context(), r.PathValue("target"))
}

// Alerts lists where alerts go, and recent troubles.
func (c *Client) Alerts(ctx context.Context) (l AlertList, err error) {
	return l, c.call(ctx, http.MethodGet, "/v1/alerts", nil, nil, &l)
}

// AddAlertTarget adds a target for alerts.
func (c *Client) AddAlertTarget(ctx context.Context, s alert.TargetSettings) (t AlertTarget, err error) {
	return t, c.call(ctx, http.MethodPost, "/v1/alerts", nil, s, &t)
}

// TestAlertTarget sends a target a message.
func (c *Client) TestAlertTarget(ctx context.Context, name string, test AlertTest) error {
	return c.call(ctx, http.MethodPost, "/v1/alerts/"+url.PathEscape(name)+"/test", nil, test, nil)
}

// RemoveAlertTarget removes a target for alerts.
func (c *Client) RemoveAlertTarget(ctx context.Context, name string) error {
	return c.call(ctx, http.MethodDelete, "/v1/alerts/"+url.PathEscape(name), nil, nil, nil)
}
