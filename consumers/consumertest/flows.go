package consumertest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/ebbline/ebb/consumers"
	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/gocall"
	"github.com/ebbline/ebb/internal/embedded/pgserver"
	"github.com/ebbline/ebb/internal/ops/flow"
	"github.com/ebbline/ebb/internal/process/pgsession"
)

// A copy of the test binary supervises the temporary server. Doing this here spares every test package a TestMain.
func init() { pgserver.MaybeSupervise() }

// Flows selects flows and the handlers that they call.
type Flows struct {
	// Path is the directory of a project, or one of its flow files. Required.
	Path string
	// Setup registers the handlers with [consumers.Add]. Required.
	//
	// It is called once to check the wiring, and again before each flow and each variation. Those run one at a
	// time. They have new idempotency keys but the same order, so create a new fake here, or empty the test server.
	Setup func(*consumers.Client)
	// Stubbed names the project's Go destinations that Setup does not register, such as those of another
	// program. Their calls have the results that the flows state.
	Stubbed []string
	// BeforeCall, if not nil, is called before each call of a handler, and before a webhook that carries a result.
	// Use it for what happens outside Ebb, such as a customer who approves a payment before the poll that finds
	// it approved. It may run on another goroutine, but never concurrently with a handler.
	BeforeCall func(ExpectedCall)
}

// ExpectedCall is a call that a flow is about to make.
type ExpectedCall struct {
	Destination string
	// Kind is the flow's name for the method: "request" for Do, "lookup" for Find, or "poll", "abort", "undo",
	// "undo.lookup" or "undo.poll". For a webhook, it is "callback" or "undo.callback".
	Kind string
	// Result is what the flow expects, such as "succeeded", "rejected" or "pending". It is empty for an abort.
	Result string
	// IdempotencyKey is the key of the Do or Undo that the call makes or asks about.
	IdempotencyKey string
}

// RunFlows checks the project's files and their wiring to the handlers. It then plays each flow that lists a call of
// one of those handlers. All other destinations are answered as in `ebb test`. Each Go destination must be either
// registered or listed in [Flows.Stubbed], so that a forgotten [consumers.Add] fails the test.
//
// A handler must return the result that the flow states, and an output with every value in the call's response.body.
// There, a string that starts with "any-", such as any-payment, stands for a generated ID.
//
// The error describes each problem with its file and line. It is also an error if there is no flow to play, or if Path
// is a project in which no flow calls one of the handlers.
func RunFlows(ctx context.Context, f Flows) error {
	_, err := f.run(ctx, false)
	return err
}

// WhatIf is like [RunFlows], but also plays the variations of each flow. It returns the list that
// `ebb test --what-if` prints. No ending is an error, so read the list, or compare it with a committed copy.
//
// A handler does not receive a call that a variation rejects, or the polls during which a variation keeps a call
// pending. Only a call that is pending in the flow has the variations of a pending call.
func WhatIf(ctx context.Context, f Flows) (string, error) { return f.run(ctx, true) }

func (f Flows) run(ctx context.Context, whatIf bool) (report string, err error) {
	cfg, err := f.load()
	if err != nil {
		return "", err
	}
	cfg.WhatIf = whatIf
	results, err := runOnServer(ctx, cfg)
	if err != nil {
		return "", fmt.Errorf("consumertest: %w", err)
	}
	if flow.CountFailed(results) > 0 {
		return "", errors.New(strings.Join(flow.Report(results, false), "\n"))
	}
	return strings.Join(flow.Report(results, whatIf), "\n") + "\n", nil
}

// load reads the project, checks its wiring, and selects the flows to play.
func (f Flows) load() (flow.Config, error) {
	if f.Path == "" || f.Setup == nil {
		return flow.Config{}, errors.New("consumertest: Path and Setup are required")
	}
	checked, err := checkProject(f.Path)
	if err != nil {
		return flow.Config{}, err
	}
	byName, err := newHandlers(f.Setup)
	if err != nil {
		return flow.Config{}, err
	}
	var files []*config.Spec
	for _, d := range checked.Project.Destinations {
		files = append(files, d.Spec)
	}
	if err := checkWiring(files, byName); err != nil {
		return flow.Config{}, err
	}
	handlers := byDestination(files, byName)
	if err := checkStubbed(checked.Project, handlers, f.Stubbed); err != nil {
		return flow.Config{}, err
	}
	flows := slices.DeleteFunc(checked.Flows, func(file *config.Flow) bool { return !callsAny(file, namesOf(handlers)...) })
	if len(flows) == 0 {
		return flow.Config{}, fmt.Errorf("consumertest: no flow in %s lists a call of %s", f.Path, strings.Join(namesOf(handlers), " or "))
	}
	isProject := !slices.Contains([]string{".yaml", ".yml"}, filepath.Ext(f.Path))
	for _, name := range namesOf(handlers) {
		if isProject && !slices.ContainsFunc(flows, func(file *config.Flow) bool { return callsAny(file, name) }) {
			return flow.Config{}, fmt.Errorf("consumertest: no flow in %s lists a call of %s", f.Path, name)
		}
	}
	return flow.Config{Project: checked.Project, Flows: flows, Handlers: f.handlersFor(files)}, nil
}

func (f Flows) handlersFor(files []*config.Spec) *flow.Handlers {
	create := func() (map[string]gocall.Handler, error) {
		byName, err := newHandlers(f.Setup)
		if err != nil {
			return nil, err
		}
		return byDestination(files, byName), nil
	}
	return &flow.Handlers{New: create, BeforeCall: f.announce}
}

func (f Flows) announce(call flow.HandlerCall) {
	if f.BeforeCall != nil {
		f.BeforeCall(ExpectedCall(call))
	}
}

func callsAny(file *config.Flow, names ...string) bool {
	for _, step := range file.Steps {
		for _, call := range step.Calls {
			if slices.Contains(names, call.Destination) {
				return true
			}
		}
	}
	return false
}

const scratchVariable = "EBB_SCRATCH_POSTGRES"

// runOnServer runs flows on the server that the environment names, or else on a temporary one.
func runOnServer(ctx context.Context, cfg flow.Config) (results []flow.Result, err error) {
	cfg.DSN = os.Getenv(scratchVariable)
	if cfg.DSN != "" {
		if err := pgsession.CheckDSN(cfg.DSN); err != nil {
			return nil, fmt.Errorf("%s %w", scratchVariable, err)
		}
		return flow.Run(ctx, cfg)
	}
	announceDownload := func(version string) { fmt.Fprintln(os.Stderr, "consumertest: downloading PostgreSQL", version) }
	serverErr := pgserver.WithTemporary(ctx, announceDownload, func(dsn string) {
		cfg.DSN = dsn
		results, err = flow.Run(ctx, cfg)
	})
	if serverErr != nil {
		return nil, fmt.Errorf("run PostgreSQL (to use a running server instead, set %s): %w", scratchVariable, serverErr)
	}
	return results, err
}
