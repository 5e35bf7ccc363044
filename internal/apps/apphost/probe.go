package apphost

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"

	"grange/internal/apps/application"
	"grange/internal/apps/recipe"
)

// maxProbeBytes is how much of an answer a probe reads.
const maxProbeBytes = 1 << 20

var probeClient = &http.Client{
	Transport:     &http.Transport{DisableKeepAlives: true},
	CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
}

// probe makes all requests of a recipe, as a route would pass them on.
func probe(ctx context.Context, a application.Assignment, rendered *recipe.Recipe) error {
	for _, one := range rendered.Probes {
		port := a.Record.ContainerPort(slices.Index(rendered.TCPPorts(), one.Port))
		request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+loopback(port)+one.Path, nil)
		if err != nil {
			return err
		}
		scheme, _, _ := strings.Cut(a.Values.URL, ":")
		request.Host = a.Record.Host
		request.Header.Set("X-Forwarded-For", "127.0.0.1")
		request.Header.Set("X-Forwarded-Proto", scheme)
		if err := expectStatus(request, one.Status); err != nil {
			return fmt.Errorf("GET %s at port %d: %w", one.Path, one.Port, err)
		}
	}
	return nil
}

// expectStatus accepts any status below 400 if wanted is 0.
func expectStatus(request *http.Request, wanted int) error {
	response, err := probeClient.Do(request)
	if err != nil {
		return errNoAnswer
	}
	defer func() { _ = response.Body.Close() }() // it was only read
	if response.StatusCode != wanted && (wanted != 0 || response.StatusCode >= http.StatusBadRequest) {
		return fmt.Errorf("status %d", response.StatusCode)
	}
	_, err = io.Copy(io.Discard, io.LimitReader(response.Body, maxProbeBytes))
	return err
}

// errNoAnswer stands for all network errors. Podman accepts a connection also if the program does not, so they differ
// by chance.
var errNoAnswer = errors.New("no answer")
