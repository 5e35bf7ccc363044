package workeradmin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"grange/internal/admin"
	"grange/internal/admin/clusteradmin"
	"grange/internal/cluster/membership"
	"grange/internal/lib/id"
	"grange/internal/lib/runstate"
)

// Method is the call by which nodes pass on an admin.WorkerOrder.
const Method = "node/workers"

// Remote passes an operator's orders to the workers of any node.
type Remote struct {
	// Local returns this node's workers; nil until they run.
	Local   func() *Service
	Members *membership.Directory
	Cluster *clusteradmin.Service
}

// workersAnswer is the answer to an admin.WorkerOrder.
type workersAnswer struct {
	Workers []admin.Worker `json:"workers"`
	Refused *admin.Error   `json:"refused,omitempty"`
}

// Handle answers Method.
func (r Remote) Handle(_ context.Context, _ id.Node, request []byte) ([]byte, error) {
	var o admin.WorkerOrder
	if err := json.Unmarshal(request, &o); err != nil {
		return nil, err
	}
	w := r.Local()
	if w == nil {
		return nil, runstate.ErrStarting
	}
	switch o.Action {
	case "":
		return json.Marshal(workersAnswer{Workers: w.Workers()})
	case admin.PauseWorker, admin.ResumeWorker, admin.RunWorker:
		one, err := w.TellWorker(o.Worker, o.Action)
		refused, ok := errors.AsType[*admin.Error](err)
		if err != nil && !ok {
			return nil, err
		}
		return json.Marshal(workersAnswer{Workers: []admin.Worker{one}, Refused: refused})
	default:
		return nil, fmt.Errorf("this program cannot tell a worker to %q", o.Action)
	}
}

// WorkersAt passes an order on to the workers of a node.
func (r Remote) WorkersAt(ctx context.Context, name string, o admin.WorkerOrder) ([]admin.Worker, error) {
	to, err := clusteradmin.FindNode(r.Members.State(), name)
	if err != nil {
		return nil, err
	}
	request, err := json.Marshal(o)
	if err != nil {
		return nil, err
	}
	raw, err := r.Cluster.Caller(Method, r.Handle)(ctx, to.ID, request)
	if err != nil {
		return nil, &admin.Error{Code: admin.Unavailable, Message: fmt.Sprintf("node %s did not answer: %v", name, err)}
	}
	var answer workersAnswer
	if err := json.Unmarshal(raw, &answer); err != nil {
		return nil, err
	}
	if answer.Refused != nil {
		return nil, answer.Refused
	}
	return answer.Workers, nil
}
