package node

import (
	"net/http"

	"grange/internal/netx/frontend"
	"grange/internal/netx/longpoll"
	"grange/internal/s3/k2v"
)

// k2vService is the key-value API.
func (n *node) k2vService() frontend.Service {
	return frontend.Service{
		Name: "k2v", Address: n.c.K2VListen, Scheme: "http", TLS: true,
		Connections: n.budget.connections, Strangers: n.budget.strangers / 2,
		Start: func(f *frontend.Frontend) frontend.Server {
			return frontend.NewHTTPServer(f, n.readiness.RefuseIfExpelled(n.itemsAPI(f.Waiters)))
		},
	}
}

// itemsAPI is the K2V API for one listener.
func (n *node) itemsAPI(waiters *longpoll.Waiters) http.Handler {
	return k2v.New(k2v.Options{
		Store: n.store, Region: n.c.Region, StrictRegion: n.c.StrictRegion, Logger: n.log,
		RequestsMax: n.budget.requests, WatchersMax: n.budget.connections, Memory: n.budget.documents,
		Events: n.itemEvents(), Waiters: waiters, Tracer: n.tracer,
	})
}
