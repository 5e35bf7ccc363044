package admin

import "time"

// Route is a host whose requests every node passes on to another program.
type Route struct {
	Host     string    `json:"host"`
	Backends []Program `json:"backends"`
	// Health is the path that the programs answer when they are well; empty: they have to take connections.
	Health string `json:"health,omitempty"`
	// AnyCertificate takes whatever certificate a program with an https URL shows.
	AnyCertificate bool `json:"any_certificate,omitempty"`
	// Login names the groups whose members may use the program once they have logged in; "*" is every member. Empty:
	// requests pass without a login.
	Login []string `json:"login,omitempty"`
}

// Program is where a program runs, and how it is.
type Program struct {
	URL  string `json:"url"`
	Zone string `json:"zone,omitempty"` // whose nodes reach it; empty: every node does
	// State is how it is at present; Since says from when on if that is known, and Error why it fails.
	State ProgramState `json:"state"`
	Since *time.Time   `json:"since,omitempty"`
	Error string       `json:"error,omitempty"`
}

// ProgramState is how a program is.
type ProgramState string

// The states.
const (
	ProgramAnswers ProgramState = "answers"
	ProgramFails   ProgramState = "fails"
	ProgramUnknown ProgramState = "unknown" // the nodes that could tell have not heard of the route yet
)

// RouteList is all routes, by host.
type RouteList struct {
	Routes []Route `json:"routes"`
}

// NewRoute makes a route.
type NewRoute struct {
	Host string `json:"host"`
	RouteChange
}

// RouteChange sets what is given of a route, and leaves the rest as it is.
type RouteChange struct {
	Backends       []NewProgram `json:"backends,omitempty"` // replaces all; of those that are equally near the first is asked
	Health         *string      `json:"health,omitempty"`
	AnyCertificate *bool        `json:"any_certificate,omitempty"`
	Login          *[]string    `json:"login,omitempty"` // replaces all; an empty list asks for no login
}

// NewProgram says where a program runs.
type NewProgram struct {
	URL string `json:"url"`
	// Zone is whose nodes reach it; empty: every node does. An address that means something in one home only needs one,
	// unless there is only one.
	Zone string `json:"zone,omitempty"`
}
