package node

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"grange/internal/admin"
	"grange/internal/admin/adminserver"
	"grange/internal/admin/clusteradmin"
	"grange/internal/lib/id"
	"grange/internal/lib/runstate"
	"grange/internal/raft/transport"
	"grange/internal/s3"
)

const methodWorkers = "node/workers"

// overviewHandlers let an operator look after this node from any other: the console has one address for all.
func (n *node) overviewHandlers() map[string]transport.Handler {
	return map[string]transport.Handler{methodHistory: n.tellHistory, methodWorkers: n.takeWorkerOrder}
}

// callOverview calls one of the overviewHandlers, here or elsewhere. It does not wait for a node that is down.
func (n *node) callOverview(ctx context.Context, to id.Node, method string, request []byte) ([]byte, error) {
	if to == n.dir.Node {
		return n.overviewHandlers()[method](ctx, to, request)
	}
	if !n.rpc.Up(to) {
		return nil, transport.ErrUnreachable
	}
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	return n.rpc.Call(ctx, to, method, request)
}

// workersAnswer is the answer to an admin.WorkerOrder.
type workersAnswer struct {
	Workers []admin.Worker `json:"workers"`
	Refused *admin.Error   `json:"refused,omitempty"`
}

func (n *node) takeWorkerOrder(_ context.Context, _ id.Node, request []byte) ([]byte, error) {
	var o admin.WorkerOrder
	if err := json.Unmarshal(request, &o); err != nil {
		return nil, err
	}
	w := n.running.Load()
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

// workersAt passes an order on to the workers of a node.
func (n *node) workersAt(ctx context.Context, name string, o admin.WorkerOrder) ([]admin.Worker, error) {
	to, err := clusteradmin.FindNode(n.members.State(), name)
	if err != nil {
		return nil, err
	}
	request, err := json.Marshal(o)
	if err != nil {
		return nil, err
	}
	raw, err := n.callOverview(ctx, to.ID, methodWorkers, request)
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

// listCertificates lists the operator's own certificate, and those by ACME.
func (n *node) listCertificates(ctx context.Context) (all []admin.Certificate, err error) {
	if own := n.cert.Present(); own != nil && own.Leaf != nil {
		all = append(all, admin.Certificate{Name: strings.Join(own.Leaf.DNSNames, ", "), Own: true, Ends: own.Leaf.NotAfter})
	}
	ordered, err := n.certificates.List(ctx)
	for _, c := range ordered {
		one := admin.Certificate{Name: c.Name, Ends: c.Ends, Renew: c.Renew}
		if c.Failure != nil {
			one.Error, one.Remedy = c.Failure.Why, c.Failure.Remedy
		}
		all = append(all, one)
	}
	return all, err
}

// bucketSettings have a small S3 server of their own, so that operators get through while clients fill the other one.
func (n *node) bucketSettings() adminserver.BucketSettings {
	return s3.Settings{
		Server:  s3.New(s3.Options{Begin: s3.On(n.store), Region: n.c.Region, Logger: n.log, DocumentMemory: 8 << 20}),
		Refused: func(reason string) error { return &admin.Error{Code: admin.Invalid, Message: reason} },
	}
}
