package harness

import (
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Service is a service running in its own process.
type Service struct {
	*Process
	http *http.Client
}

// StartService starts a service ("producer", "consumer", "compensator", "relay", "apply") against
// running infrastructure and waits until it is ready.
func StartService(t testing.TB, infra *Ebb, name string, args ...string) *Service {
	t.Helper()
	r := NewService(t, infra, name, args...)
	r.Restart()
	return r
}

// NewService is short for infra.NewService.
func NewService(t testing.TB, infra *Ebb, name string, args ...string) *Service {
	t.Helper()
	return infra.NewService(name, args...)
}

// NewService returns an unstarted service. Start it with Restart or Launch, which accept per-run
// environment variables such as EBB_FAILPOINTS.
func (i *Installation) NewService(name string, args ...string) *Service {
	command := []string{"run", name}
	if name == "apply" {
		command = []string{"apply", "--watch"}
	}
	command = slices.Concat(command, []string{"--ops", "127.0.0.1:0"}, args)
	title := name
	switch name {
	case "consumer":
		if at := slices.Index(args, "--destination"); at >= 0 && at+1 < len(args) {
			title += " " + args[at+1]
		}
	case "relay", "apply", "monitor":
		if i.slot != "" {
			command = append(command, "--slot", i.slot)
		}
	}
	return &Service{Process: i.newProcess(title, command), http: client(i.t)}
}

// Rejection starts a service that must reject its database, stops it again and returns the reason.
func (r *Service) Rejection(env ...string) string {
	r.t.Helper()
	r.Launch(env...)
	reason := r.AwaitRejection()
	require.Zero(r.t, r.Stop())
	return reason
}

// Restart launches the service and waits until it is ready. env applies to this run only.
func (r *Service) Restart(env ...string) {
	r.t.Helper()
	r.Launch(env...)
	r.AwaitReady()
}

// API returns the base URL of the current run's order API, or "" if it is not listening yet.
func (r *Service) API() string { return r.address("http") }

// Ops returns the base URL of the current run's readiness and metrics endpoints, or "" if it is not
// listening yet.
func (r *Service) Ops() string { return r.address("ops") }

func (r *Service) address(name string) string {
	line, _ := r.find("msg=listening " + name + "=")
	_, address, _ := strings.Cut(line, " "+name+"=")
	address, _, _ = strings.Cut(address, " ")
	return address
}

// AwaitReady waits until the latest run is ready. It fails the test if the process exits first.
func (r *Service) AwaitReady() {
	r.t.Helper()
	r.await(func() (bool, string) { return ready(r.http, r.Ops()) })
}

// HandlerDestination is the destination of a test's Go handler. Its effects are not in the
// simulator's ledger, so the test must check them.
const HandlerDestination = "goHandler"

// StartHandler runs the test binary with env, which must make its TestMain serve a Go handler, and
// waits until it is ready.
func StartHandler(t testing.TB, infra *Ebb, env ...string) *Service {
	t.Helper()
	env = slices.Concat(infra.settings, env, []string{"EBB_DATA=" + infra.data})
	r := &Service{Process: newProcess(t, "handler", nil, env), http: client(t)}
	r.program = os.Args[0]
	r.Restart()
	return r
}
