package admin

import (
	"net/http"
	"net/http/pprof"
	"slices"
	"strconv"
	"strings"
	"time"

	"grange/internal/cluster/catalog"
	"grange/internal/store/access"
	"grange/internal/web/site"
)

// route is one row of the table of routes.
type route struct {
	method   string
	path     string
	action   access.Action // what the request must be allowed to do
	summary  string
	query    []string // names of the query's parameters
	request  any      // zero value of the body's type; nil: none
	response any      // zero value of the answer's type; nil: 204
	handle   func(r *http.Request) (any, error)
	raw      http.Handler // instead of handle, for what is not JSON of ours
}

func (rt route) pattern() string {
	if strings.HasSuffix(rt.path, "/") {
		return rt.method + " " + rt.path + "{rest...}"
	}
	return rt.method + " " + rt.path
}

// routes is the table. Nothing else is served.
func (s *Server) routes() []route {
	page, node := []string{"after", "max"}, []string{"node"}
	services := slices.Concat(s.peopleRoutes(), s.overviewRoutes(), s.alertRoutes(), s.mailRoutes(), s.affairsRoutes())
	services = append(services, s.configRoutes()...)
	services = append(services, s.dnsZoneRoutes()...)
	services = append(services, s.dnsProviderRoutes()...)
	return append(services, []route{
		{
			"GET", "/health", access.AdminReadHealth,
			"Tell whether requests should be sent here: 200, or 503 with the reason. With ?write=true also 503 while writes " +
				"are refused.",
			[]string{"write"},
			nil,
			Health{},
			s.health, nil,
		},
		{
			"GET", livePath, access.AdminReadHealth, "Tell that the process lives: always 200.", nil, nil,
			Health{},
			s.live,
			nil,
		},
		{"GET", "/metrics", access.AdminReadMetrics, "Metrics for Prometheus.", nil, nil, nil, nil, s.o.Metrics},
		{
			"GET", "/debug/pprof/", access.AdminReadCluster, "Profiles of the process (net/http/pprof).", nil, nil, nil, nil,
			profiles(),
		},
		{"GET", "/v1/openapi.json", access.AdminReadCluster, "This description.", nil, nil, map[string]any{}, s.openAPI, nil},
		{"GET", "/v1/status", access.AdminReadCluster, "How the node is.", nil, nil, Status{}, s.status, nil},

		{
			"GET", "/v1/nodes", access.AdminReadCluster, "List the members of the cluster by zone and id.", nil, nil,
			NodeList{},
			s.listNodes, nil,
		},
		{
			"PATCH", "/v1/nodes/{node}", access.AdminManageNodes, "Give a node another name.", nil,
			NodeChange{},
			NodeInfo{},
			s.renameNode, nil,
		},
		{
			"DELETE", "/v1/nodes/{node}", access.AdminManageNodes, "Expel a node that holds nothing.", nil, nil, nil,
			s.forgetNode, nil,
		},
		{
			"POST", "/v1/nodes/{node}/accept", access.AdminManageNodes, "Make a machine that waits a member.", nil, nil,
			WaitingNode{},
			s.acceptNode, nil,
		},
		{
			"POST", "/v1/nodes/{node}/block", access.AdminManageNodes,
			"Shut a node out at once and for ever, as when it was stolen.", nil, nil,
			Blocked{},
			s.blockNode, nil,
		},
		{
			"POST", "/v1/invitations", access.AdminManageNodes, "Make a token with which one machine may join.", nil,
			NewInvitation{},
			Invitation{},
			s.invite, nil,
		},
		{
			"POST", "/v1/connections", access.AdminManageNodes, "Tell this node that a member is at an address.", nil,
			NewConnection{},
			Connection{},
			s.connect, nil,
		},
		{
			"GET", "/v1/links", access.AdminReadCluster, "Tell how the lines from this node to the others are.", nil, nil,
			LinkList{},
			s.listLinks, nil,
		},
		{
			"GET", "/v1/layout", access.AdminReadCluster, "Tell which node holds what, and what is staged.", nil, nil,
			LayoutView{},
			s.getLayout, nil,
		},
		{
			"PATCH", "/v1/layout/nodes/{node}", access.AdminManageLayout, "Stage a change of a node's place.", nil,
			AssignOptions{},
			NodeInfo{},
			s.assign, nil,
		},
		{
			"PUT", "/v1/layout/copies", access.AdminManageLayout, "Stage how many copies of each block there are to be.", nil,
			StagedCopies{},
			LayoutView{},
			s.stageCopies, nil,
		},
		{
			"POST", "/v1/layout/apply", access.AdminManageLayout, "Make what is staged hold.", nil,
			ApplyOptions{},
			LayoutView{},
			s.applyLayout, nil,
		},
		{"POST", "/v1/layout/revert", access.AdminManageLayout, "Drop what is staged.", nil, nil, nil, s.revertLayout, nil},
		{
			"GET", "/v1/upgrade", access.AdminReadCluster,
			"Tell which node runs which program, and how long it can go back to an older one.", nil, nil,
			Upgrade{},
			s.getUpgrade, nil,
		},
		{
			"POST", "/v1/upgrade/finish", access.AdminManageNodes,
			"Let the cluster write what only the new program reads: no node can go back after that.", nil,
			FinishUpgradeOptions{},
			Upgrade{},
			s.finishUpgrade, nil,
		},
		{
			"GET", "/v1/recovery", access.AdminReadCluster, "Tell what is left of a cluster that has lost its majority.", nil,
			nil,
			Recovery{},
			s.getRecovery, nil,
		},
		{
			"POST", "/v1/recovery", access.AdminManageNodes, "Go on without nodes that are lost for good.", nil,
			RecoverRequest{},
			Recovery{},
			s.recover, nil,
		},
		{
			"PUT", "/v1/recovery/reads", access.AdminManageNodes,
			"Answer reads from what the node has while there is no majority.", nil,
			StaleReads{},
			nil, s.readStale, nil,
		},

		{
			"GET", "/v1/accounts", access.AdminReadAccounts, "List accounts by name.", page, nil,
			AccountList{},
			s.listAccounts,
			nil,
		},
		{
			"POST", "/v1/accounts", access.AdminManageAccounts, "Make an account.", nil,
			NewAccount{},
			Account{},
			s.createAccount, nil,
		},
		{
			"GET", "/v1/accounts/{account}", access.AdminReadAccounts, "Look up an account by name or id.", nil, nil,
			Account{},
			s.getAccount, nil,
		},
		{
			"PATCH", "/v1/accounts/{account}", access.AdminManageAccounts, "Rename or describe an account.", nil,
			AccountChange{},
			Account{},
			s.changeAccount, nil,
		},
		{
			"DELETE", "/v1/accounts/{account}", access.AdminManageAccounts, "Delete an account without buckets, keys and users.",
			nil, nil, nil, s.deleteAccount, nil,
		},

		{
			"GET", "/v1/accounts/{account}/users", access.AdminReadKeys, "List the users of an account by name.", page, nil,
			UserList{},
			s.listUsers, nil,
		},
		{
			"POST", "/v1/accounts/{account}/users", access.AdminManageKeys, "Make a user, who may do nothing yet.", nil,
			NewUser{},
			User{},
			s.createUser, nil,
		},
		{
			"GET", "/v1/accounts/{account}/users/{user}", access.AdminReadKeys, "Look up a user with its keys.", nil, nil,
			User{},
			s.getUser, nil,
		},
		{
			"DELETE", "/v1/accounts/{account}/users/{user}", access.AdminManageKeys,
			"Delete a user without keys, and its policies.", nil, nil, nil, s.deleteUser, nil,
		},
		{
			"GET", "/v1/accounts/{account}/users/{user}/policies/{policy}", access.AdminReadKeys, "Look up a policy of a user.",
			nil, nil,
			map[string]any{},
			s.getUserPolicy, nil,
		},
		{
			"PUT", "/v1/accounts/{account}/users/{user}/policies/{policy}", access.AdminManageKeys,
			"Set a policy of a user: the body is the policy.", nil,
			map[string]any{},
			User{},
			s.putUserPolicy, nil,
		},
		{
			"DELETE", "/v1/accounts/{account}/users/{user}/policies/{policy}", access.AdminManageKeys,
			"Delete a policy of a user.", nil, nil, nil, s.deleteUserPolicy, nil,
		},

		{
			"GET", "/v1/keys", access.AdminReadKeys, "List keys by id, of one account or all.",
			append([]string{"account"}, page...), nil,
			KeyList{},
			s.listKeys, nil,
		},
		{
			"POST", "/v1/keys", access.AdminManageKeys, "Make a key; the answer has its secret.", nil,
			NewKey{},
			Key{},
			s.createKey, nil,
		},
		{
			"POST", "/v1/keys/import", access.AdminManageKeys, "Take over a key that was made elsewhere.", nil,
			NewKey{},
			Key{},
			s.importKey, nil,
		},
		{
			"GET", "/v1/keys/{key}", access.AdminReadKeys, "Look up a key, with its secret if secret=true.",
			[]string{"secret"},
			nil,
			Key{},
			s.getKey, nil,
		},
		{
			"PATCH", "/v1/keys/{key}", access.AdminManageKeys, "Change a key, or draw a new secret for it.", nil,
			KeyChange{},
			Key{},
			s.changeKey, nil,
		},
		{
			"DELETE", "/v1/keys/{key}", access.AdminManageKeys, "Delete a key and what was granted to it.", nil, nil, nil,
			s.deleteKey, nil,
		},

		{
			"GET", "/v1/kms/keys", access.AdminReadKeys,
			"List the keys by name with which objects are encrypted, those that were destroyed included.", nil, nil,
			KMSKeyList{},
			s.listKMSKeys, nil,
		},
		{
			"POST", "/v1/kms/keys", access.AdminManageKeys, "Make a key by name.", nil,
			NewKMSKey{},
			KMSKey{},
			s.createKMSKey,
			nil,
		},
		{
			"GET", "/v1/kms/keys/{key}", access.AdminReadKeys,
			"Look up a key by name, with the buckets that have it as their default.", nil, nil,
			KMSKey{},
			s.getKMSKey, nil,
		},
		{
			"PATCH", "/v1/kms/keys/{key}", access.AdminManageKeys, "Disable, enable or rotate a key by name.", nil,
			KMSKeyChange{},
			KMSKey{},
			s.changeKMSKey, nil,
		},
		{
			"DELETE", "/v1/kms/keys/{key}", access.AdminManageKeys,
			"Destroy a key by name: what it encrypted is lost for ever. confirm repeats the name.",
			[]string{"confirm"},
			nil,
			KMSKey{},
			s.destroyKMSKey, nil,
		},
		{
			"PUT", "/v1/kms/keys/{key}/accounts/{account}", access.AdminManageKeys, "Let an account use a key by name.", nil,
			nil,
			KMSKey{},
			s.grantKMSKey, nil,
		},
		{
			"DELETE", "/v1/kms/keys/{key}/accounts/{account}", access.AdminManageKeys, "Take a key by name from an account.",
			nil, nil,
			KMSKey{},
			s.revokeKMSKey, nil,
		},

		{
			"GET", "/v1/buckets", access.AdminReadBuckets, "List buckets by name, of one account or all.",
			append([]string{"account"}, page...), nil,
			BucketList{},
			s.listBuckets, nil,
		},
		{"POST", "/v1/buckets", access.AdminManageBuckets, "Make a bucket.", nil, NewBucket{}, Bucket{}, s.createBucket, nil},
		{
			"GET", "/v1/buckets/{bucket}", access.AdminReadBuckets, "Look up a bucket with its counts.", nil, nil,
			Bucket{},
			s.getBucket, nil,
		},
		{
			"DELETE", "/v1/buckets/{bucket}", access.AdminManageBuckets, "Delete an empty bucket.", nil, nil, nil,
			s.deleteBucket, nil,
		},
		{
			"DELETE", "/v1/buckets/{bucket}/mailbox", access.AdminManageBuckets, "Erase a mailbox", nil, nil, nil,
			s.eraseBucket, nil,
		},
		{
			"PUT", "/v1/buckets/{bucket}/quota", access.AdminManageBuckets, "Limit a bucket.", nil,
			Quota{},
			Bucket{},
			s.setQuota, nil,
		},
		{
			"PUT", "/v1/buckets/{bucket}/copies", access.AdminManageBuckets,
			"Choose how many copies the content of a bucket has.", nil,
			ChosenCopies{},
			Bucket{},
			s.chooseCopies, nil,
		},
		{
			method: "GET", path: "/v1/buckets/{bucket}/settings/{setting}", action: access.AdminReadBuckets,
			summary:  "Read a document: policy, publicAccessBlock, versioning, object-lock, lifecycle, cors, notification.",
			response: BucketSetting{}, handle: s.getSetting,
		},
		{
			method: "PUT", path: "/v1/buckets/{bucket}/settings/{setting}", action: access.AdminManageBuckets,
			summary: "Write such a document; an empty one removes it.", request: BucketSetting{}, handle: s.putSetting,
		},
		{
			"POST", "/v1/buckets/{bucket}/grants/{key}", access.AdminManageBuckets,
			"Give a key rights, beside those that it has.", nil,
			GrantChange{},
			Bucket{},
			s.grant, nil,
		},
		{
			"DELETE", "/v1/buckets/{bucket}/grants/{key}", access.AdminManageBuckets,
			"Take rights (comma-separated; default all) from a key.",
			[]string{"rights"},
			nil,
			Bucket{},
			s.revoke, nil,
		},

		{
			"GET", "/v1/sites", access.AdminReadBuckets, "List the sites by name, of one account or all.",
			[]string{"account"},
			nil,
			SiteList{},
			s.listSites, nil,
		},
		{"POST", "/v1/sites", access.AdminManageBuckets, "Make an empty site.", nil, NewSite{}, Site{}, s.createSite, nil},
		{"GET", "/v1/sites/{site}", access.AdminReadBuckets, "Look up a site.", nil, nil, Site{}, s.getSite, nil},
		{
			"PATCH", "/v1/sites/{site}", access.AdminManageBuckets,
			"Change the domains or the password of a site, freeze it, or show it again.", nil,
			SiteChange{},
			Site{},
			s.changeSite, nil,
		},
		{
			"DELETE", "/v1/sites/{site}", access.AdminManageBuckets,
			"Delete a site with its files and its earlier releases. confirm repeats the name.",
			[]string{"confirm"},
			nil, nil, nil, s.unhurried(s.deleteSite),
		},
		{
			"GET", "/v1/sites/{site}/files", access.AdminReadBuckets, "List the files of a site by path.",
			[]string{"after"},
			nil,
			SiteFiles{},
			s.listSiteFiles, nil,
		},
		{
			"POST", "/v1/sites/{site}/deploys", access.AdminManageBuckets,
			"Change many files of a site in one step. The body is multipart/form-data: its first part is the plan as JSON, " +
				"the others are the contents of its files, in its order.", nil,
			site.Plan{},
			Release{},
			nil, s.deploySite(),
		},
		{
			"GET", "/v1/sites/{site}/releases", access.AdminReadBuckets, "List the releases of a site, the newest first.", nil,
			nil,
			ReleaseList{},
			s.listReleases, nil,
		},
		{
			"POST", "/v1/sites/{site}/rollback", access.AdminManageBuckets, "Make a site what it was in a release.", nil,
			Rollback{},
			Release{},
			nil, s.unhurried(s.rollbackSite),
		},

		{
			"GET", "/v1/dns", access.AdminReadCluster, "Tell which names should lead to the nodes, and where these are.", nil,
			nil,
			DNS{},
			s.dns, nil,
		},
		{
			"GET", "/v1/reachability", access.AdminReadCluster,
			"Tell at which public addresses and ports the other zones reach each node.", nil, nil,
			Reachability{},
			s.reachability, nil,
		},
		{
			"POST", "/v1/reachability/check", access.AdminReadCluster,
			"Probe all public ports from the other zones now, and tell the result.", nil, nil,
			Reachability{},
			s.checkReachability, nil,
		},
		{
			"GET", "/v1/webhooks", access.AdminReadSettings, "List the webhooks that buckets can have told of events.", nil, nil,
			WebhookList{},
			s.listWebhooks, nil,
		},
		{
			"PUT", "/v1/webhooks/{webhook}", access.AdminManageSettings, "Set up a webhook, or replace the one of that name.",
			nil,
			NewWebhook{},
			Webhook{},
			s.setWebhook, nil,
		},
		{
			"DELETE", "/v1/webhooks/{webhook}", access.AdminManageSettings,
			"Remove a webhook, with the events that wait for it.", nil, nil, nil, s.deleteWebhook, nil,
		},

		{
			"GET", "/v1/routes", access.AdminReadSettings,
			"List the hosts whose requests go to other programs, with how those are.", nil, nil,
			RouteList{},
			s.listRoutes, nil,
		},
		{
			"POST", "/v1/routes", access.AdminManageSettings, "Pass the requests for a host on to another program.", nil,
			NewRoute{},
			Route{},
			s.addRoute, nil,
		},
		{
			"GET", "/v1/routes/{host}", access.AdminReadSettings, "Look up the route of a host.", nil, nil,
			Route{},
			s.getRoute, nil,
		},
		{
			"PATCH", "/v1/routes/{host}", access.AdminManageSettings, "Change where the requests for a host go.", nil,
			RouteChange{},
			Route{},
			s.changeRoute, nil,
		},
		{
			"DELETE", "/v1/routes/{host}", access.AdminManageSettings, "Remove the route of a host.", nil, nil, nil,
			s.removeRoute, nil,
		},

		{
			"POST", "/v1/backups", access.AdminManageBackups,
			"Make, restore or look after backups. The answer is a BackupLine for each piece of news, until the last one has a " +
				"result or an error; whoever hangs up ends the work.", nil,
			BackupJob{},
			BackupLine{},
			nil, s.backups(),
		},

		{
			"POST", "/v1/disks/drain", access.AdminManageNodes,
			"Let a disk of the node give its blocks to the others, or end that.", nil,
			DrainRequest{},
			Disk{},
			s.drainDisk, nil,
		},
		{
			"GET", "/v1/workers", access.AdminReadWorkers, "List the background workers.", node, nil,
			WorkerList{},
			s.listWorkers,
			nil,
		},
		{
			"PATCH", "/v1/workers/{worker}", access.AdminManageWorkers, "Change the settings of a worker.", nil,
			WorkerChange{},
			Worker{},
			s.changeWorker, nil,
		},
		{
			"POST", "/v1/workers/{worker}/pause", access.AdminManageWorkers, "Let a worker rest until it is resumed.", node, nil,
			Worker{},
			s.tellWorker(PauseWorker), nil,
		},
		{
			"POST", "/v1/workers/{worker}/resume", access.AdminManageWorkers, "Let a worker go on.", node, nil,
			Worker{},
			s.tellWorker(ResumeWorker), nil,
		},
		{
			"POST", "/v1/workers/{worker}/run", access.AdminManageWorkers, "Let a worker begin now.", node, nil,
			Worker{},
			s.tellWorker(RunWorker), nil,
		},
	}...)
}

// profiles is net/http/pprof without its registration at the default mux, which nothing here serves.
func profiles() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("/debug/pprof/", pprof.Index)
	mux.HandleFunc("/debug/pprof/cmdline", pprof.Cmdline)
	mux.HandleFunc("/debug/pprof/profile", pprof.Profile)
	mux.HandleFunc("/debug/pprof/symbol", pprof.Symbol)
	mux.HandleFunc("/debug/pprof/trace", pprof.Trace)
	return mux
}

func (s *Server) health(r *http.Request) (any, error) {
	served, written := s.o.Ready()
	switch {
	case served != nil:
		return nil, &Error{Code: Unavailable, Message: served.Error()}
	case written != nil && r.URL.Query().Has("write"):
		return nil, &Error{Code: Unavailable, Message: written.Error()}
	case written != nil:
		//nolint:nilerr // reads are served, and the reason is told
		return Health{Status: "read-only", Reason: written.Error()}, nil
	}
	return Health{Status: "ok"}, nil
}

func (s *Server) live(*http.Request) (any, error) { return Health{Status: "alive"}, nil }

func (s *Server) status(r *http.Request) (any, error) {
	st := s.o.Status(r.Context())
	st.Conclude(time.Now())
	st.UseNames(s.o.Names())
	return st, nil
}

// pageOf reads which page of a list is asked for.
func pageOf(r *http.Request) (catalog.Page, error) {
	p := catalog.Page{After: r.URL.Query().Get("after")}
	if text := r.URL.Query().Get("max"); text != "" {
		n, err := strconv.Atoi(text)
		if err != nil || n < 1 {
			return p, invalid("max %q is not a positive number", text)
		}
		p.Max = n
	}
	return p, nil
}
