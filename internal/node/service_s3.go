package node

import (
	"context"
	"net/http"

	"grange/internal/netx/frontend"
	"grange/internal/s3"
	"grange/internal/s3/sts"
	"grange/internal/store"
)

// s3Service is the S3 API, and STS at the same address.
func (n *node) s3Service() frontend.Service {
	return frontend.Service{
		Name: "s3", Address: n.c.S3Listen, Scheme: "http", TLS: true, Stage: frontend.StorageStage,
		Connections: n.budget.connections, Strangers: n.budget.strangers,
		Start: func(f *frontend.Frontend) frontend.Server {
			return frontend.NewHTTPServer(f, n.readiness.RefuseIfExpelled(n.objectsAPI()))
		},
	}
}

// newObjectsAPI makes the S3 API, and STS beside it. All listeners share one: see [node.objectsAPI].
func (n *node) newObjectsAPI() http.Handler {
	begin := func(ctx context.Context, o store.RequestOptions) s3.Backend {
		return n.files.Guard(n.store.Begin(ctx, o))
	}
	objects := s3.New(s3.Options{
		Begin: begin, Region: n.c.Region, StrictRegion: n.c.StrictRegion, RootDomains: n.urls.S3Domains(),
		SignatureV2: n.c.SignatureV2,
		Logger:      n.log, RequestsMax: n.budget.requests, DocumentMemory: n.budget.documents, HostID: n.dir.Node.Short(),
		Events:       n.observer.S3Events(),
		LifecycleDay: n.o.Loaded.LifecycleDay, Tracer: n.tracer, AccessLog: n.accessLog, Blocks: n.abuseBlocks,
	})
	return sts.New(sts.Options{
		Begin: sts.On(n.store), Next: objects, Region: n.c.Region, StrictRegion: n.c.StrictRegion, Logger: n.log,
	})
}
