package main

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"

	"grange/internal/cluster/catalog"
	"grange/internal/identity/auth"
	"grange/internal/identity/people"
	"grange/internal/netx/route"
	"grange/internal/store/storetest"
	"grange/internal/web/proxy"
)

// roofHost is where a program without a login of its own is, which is for the group "roof". Browsers look for all names
// below localhost on this machine.
const roofHost = "roof.localhost"

// newProgram makes the program with the front door before it.
func newProgram(parts *storetest.Parts, members *people.People, pages string) (http.Handler, *auth.Hosts, error) {
	program := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, "%s, seen by %s", r.URL, r.Header.Get("Remote-Name"))
	}))
	r := &route.Route{Host: roofHost, Backends: []route.Backend{{URL: program.URL}}, Login: []string{"roof"}}
	_, err := parts.Catalog.SetSetting(context.Background(), catalog.SettingChange{
		Name: route.Setting(r.Host), Value: r.Encode(),
	})
	if err != nil {
		return nil, nil, err
	}
	var front *proxy.Proxy
	hosts := &auth.Hosts{
		People: members, Pages: func() string { return pages }, Logger: slog.New(slog.DiscardHandler),
		Route: func(host, _ string) *route.Route { return front.Route(host) },
	}
	front = proxy.New(proxy.Options{
		SignIn: hosts.SignIn,
		Dial: func(ctx context.Context, _ *route.Route, _ route.Backend) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "tcp", program.Listener.Addr().String())
		},
	})
	front.Set([]*route.Route{r})
	h, _ := front.Handler(roofHost)
	return h, hosts, nil
}
