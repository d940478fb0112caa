package endpoint

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ebbline/ebb/internal/destinations/classify"
	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/gocall"
	"github.com/ebbline/ebb/internal/destinations/httpcall"
	"github.com/ebbline/ebb/internal/destinations/render"
	"github.com/ebbline/ebb/internal/parse/tracecontext"
	"github.com/ebbline/ebb/internal/parse/yamlfile"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/keyring"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// Store is the part of the saga store that an endpoint reads.
type Store interface {
	VersionOf(ctx context.Context, name string, version int) (*sagastore.Version, error)
	// Versions returns every version, ordered by name and ascending version.
	Versions(ctx context.Context) ([]*sagastore.Version, error)
	// FindSucceededCall returns a call that is known to have succeeded, preferring one made within the
	// last period.
	FindSucceededCall(
		ctx context.Context, dest string, dir saga.Direction, period time.Duration,
	) (step sagastore.OpenStep, later bool, err error)
	StoredResponse(ctx context.Context, c sagastore.Claimed) (sagastore.Exchange, error)
	LatestPendingResponse(ctx context.Context, c sagastore.Claimed) (sagastore.Exchange, error)
	// Responses returns the responses that a step can read, from its own saga and from earlier events, by
	// destination.
	Responses(ctx context.Context, c sagastore.Claimed) (map[string]sagastore.Response, error)
	OtherCalls(ctx context.Context, c sagastore.Claimed) ([]sagastore.OtherCall, error)
}

// StoreOf returns the parts of a saga store that an endpoint reads.
func StoreOf(s *sagastore.Store) Store {
	return struct {
		*sagastore.Definitions
		*sagastore.Steps
	}{s.Definitions, s.Steps}
}

// Config configures an [Endpoint].
type Config struct {
	// Live is the latest spec. Its address, credentials and limits apply to every call. Required.
	Live *config.Spec
	// Store supplies the versions that steps are pinned to. Required.
	Store Store
	// Lookup resolves credential and address references, and settings such as EBB_ALLOW_PRIVATE.
	// The zero value uses the environment and the file system.
	Lookup config.Lookup
	// Handler makes the calls if Live declares "handler: go".
	Handler *gocall.Caller
	// Respond, if set, answers every HTTP request in place of the destination, so that nothing is sent.
	// kind is one of config.CallKinds.
	Respond func(kind string, a httpcall.Attempt) config.SampleResponse
	// Logger receives a debug record for each attempt. Nil disables logging.
	Logger *slog.Logger
}

// An Endpoint makes the calls of one destination file, with HTTP requests or through a Go handler.
type Endpoint struct {
	cfg     Config
	sender  *httpcall.Sender
	keyring keyring.Keyring
	traced  bool // tracing is enabled
	// liveVersion is the version of cfg.Live. Only offlineEndpoint sets it.
	liveVersion int

	mu    sync.Mutex
	specs map[versionKey]*config.Spec

	fittingInputs sync.Map // a set of *config.Spec; see checkInput

	// downstreamReads caches the response values that other destinations read, as of downstreamReadsAt.
	// downstreamMu is held while it is refreshed.
	downstreamMu      sync.Mutex
	downstreamReads   downstreamReads
	downstreamReadsAt time.Time
}

// New returns an endpoint. Call Close to release its idle connections.
func New(cfg Config) (*Endpoint, error) {
	if cfg.Lookup.Env == nil && cfg.Lookup.File == nil {
		cfg.Lookup = config.OSLookup()
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	keyring, err := keyringFor(cfg)
	if err != nil {
		return nil, err
	}
	c := httpcall.FromSpec(cfg.Live, cfg.Lookup, cfg.Logger)
	c.AllowPrivate, err = httpcall.ParseAllowPrivate(getenv(cfg.Lookup, httpcall.EnvAllowPrivate))
	if err != nil {
		return nil, err
	}
	traced := tracecontext.Collector(func(name string) string { return getenv(cfg.Lookup, name) }) != ""
	return &Endpoint{cfg: cfg, sender: httpcall.NewSender(c), keyring: keyring, traced: traced, specs: map[versionKey]*config.Spec{}}, nil
}

// getenv returns an optional environment variable, or "" if it is unset.
func getenv(from config.Lookup, name string) string {
	if from.Env == nil {
		return ""
	}
	value, _ := from.Env(name)
	return value
}

// Close closes idle connections.
func (e *Endpoint) Close() { e.sender.Close() }

// Spec returns the latest spec.
func (e *Endpoint) Spec() *config.Spec { return e.cfg.Live }

// Connection returns the connection that HTTP requests currently use.
func (e *Endpoint) Connection() saga.Connection { return e.sender.Connection() }

// Prepare renders the request of a first attempt.
func (e *Endpoint) Prepare(ctx context.Context, c sagastore.Claimed, responses map[string]sagastore.Response) sagastore.Prepared {
	s, err := e.version(ctx, c.SpecVersion)
	if err != nil {
		return sagastore.Prepared{Outcome: saga.OutcomeParked, Code: saga.ReasonMisconfigured, Reason: err.Error()}
	}
	r := render.Do(s, Input(c, responses))
	if r.Outcome != 0 {
		return sagastore.Prepared{Outcome: r.Outcome, Reason: r.Reason, Code: r.Code, CodeArg: r.CodeArg}
	}
	redactor := e.redactor(s)
	content, err := e.encodeRequest(r.Request, redactor, c, saga.Do)
	if err != nil {
		return sagastore.Prepared{Outcome: saga.OutcomeParked, Code: saga.ReasonRenderFailed, Reason: "failed to encode request: " + err.Error()}
	}
	out := sagastore.Prepared{Content: content, Rendered: renderedRequest(r.Request), Route: r.Request.Route}
	if s.Rules.UndoByKey {
		var reason string
		_, out.Undo, reason = e.undo(ctx, s, c, r.Request, render.Response{}, redactor)
		if out.Undo == nil {
			return sagastore.Prepared{Outcome: saga.OutcomeParked, Code: saga.ReasonRenderFailed, CodeArg: "undo", Reason: "undo.by_key: " + reason}
		}
	}
	return out
}

// redactor returns a Redactor for both the pinned and the latest spec, so that newly redacted
// fields also cover older steps.
func (e *Endpoint) redactor(s *config.Spec) *httpcall.Redactor {
	return httpcall.NewRedactor(s.Redact, e.cfg.Live.Redact)
}

// Input returns the data that a step's expressions read. responses holds the stored responses of
// upstream destinations.
func Input(c sagastore.Claimed, responses map[string]sagastore.Response) render.Input {
	in := input(c)
	in.Responses = make(map[string]render.Response, len(responses))
	in.Missing = map[string]string{}
	for name, r := range responses {
		if r.Missing != "" {
			in.Missing[name] = r.Missing
			continue
		}
		in.Responses[name] = render.StoredResponse(r.Status, nil, r.Body, false)
	}
	return in
}

func input(c sagastore.Claimed) render.Input {
	return render.Input{
		Event: c.EventBody, EventID: c.Saga.String(), EventType: c.EventType, AggregateID: c.Aggregate.ID,
		CreatedAt: sagastore.EventTime(c.Saga, c.EventTime),
		Key:       c.Key,
	}
}

// traceparent returns the trace context for a step's calls, which is the same on every attempt
// (G4). The parent is the step's span, or the client's if tracing is disabled.
func (e *Endpoint) traceparent(c sagastore.Claimed) string {
	if e.traced {
		return tracecontext.Of(c.TraceParent, c.Saga).With(tracecontext.SpanID(c.Key)).String()
	}
	if _, ok := tracecontext.Parse(c.TraceParent); !ok {
		return ""
	}
	return c.TraceParent
}

// Attempt makes one call.
func (e *Endpoint) Attempt(ctx context.Context, c sagastore.Claimed) sagastore.AttemptResult {
	if !c.Resent || c.LookingUp {
		return e.attempt(ctx, c)
	}
	recorded, err := e.cfg.Store.Responses(ctx, c)
	if err != nil {
		return sagastore.AttemptResult{Released: true}
	}
	out := e.attempt(ctx, c)
	out.Result.ResponseChanged = !bytes.Equal(out.Exchange.Body, recorded[c.Dest].Body)
	return out
}

func (e *Endpoint) attempt(ctx context.Context, c sagastore.Claimed) sagastore.AttemptResult {
	// Load the spec before the call, because it is needed to classify the response and render the
	// undo.
	s, err := e.version(ctx, c.SpecVersion)
	if err != nil {
		return specErrorResult(err)
	}
	request, err := e.request(c)
	if err != nil {
		return requestErrorResult(err)
	}
	t := newTarget(s, e.cfg.Live, c, request)
	if err := e.followRename(&t); err != nil {
		return sagastore.AttemptResult{Released: true} // a newer release registered the successor
	}
	switch {
	case t.pinned == nil:
		return unsendable("the destination file has no such call")
	case c.Recheck != nil:
		return e.recheck(ctx, t)
	case s.Handler || e.cfg.Live.Handler:
		return e.attemptHandler(ctx, t)
	case t.isAborting():
		return e.sendAbort(ctx, t)
	case c.Polling():
		return e.poll(ctx, t)
	case c.LookingUp:
		return e.lookup(ctx, t)
	}
	x := e.send(ctx, config.CallKind(c.Dir, "request"), httpcall.Attempt{
		Request: request, Key: c.Key, Traceparent: e.traceparent(c), Deadline: c.Deadline, Connection: c.Connection,
		Classify: func(x httpcall.Exchange) saga.Result { return t.classify(x.Response, x.HasRetryAfter).Result },
	})
	return e.result(ctx, t, x)
}

// send sends a request of the given kind, unless Config.Respond answers it.
func (e *Endpoint) send(ctx context.Context, kind string, a httpcall.Attempt) httpcall.Exchange {
	if e.cfg.Respond != nil {
		return e.sender.Simulate(ctx, a, e.cfg.Respond(kind, a))
	}
	return e.sender.Send(ctx, a)
}

// specErrorResult returns the result of an attempt that was skipped because its spec failed to
// load.
func specErrorResult(err error) sagastore.AttemptResult {
	if _, unreadable := errors.AsType[*yamlfile.Problems](err); unreadable {
		return unsendable(err.Error())
	}
	return sagastore.AttemptResult{Released: true}
}

// requestErrorResult returns the result of an attempt whose stored request could not be decoded. A
// missing encryption key is treated as a configuration error.
func requestErrorResult(err error) sagastore.AttemptResult {
	if _, missing := errors.AsType[*keyring.KeyError](err); missing {
		return sagastore.AttemptResult{Result: sagastore.DecryptionFailure(err), Fault: true}
	}
	return unsendable("failed to decode stored request: " + err.Error())
}

// unsendable returns the result of an attempt that the configuration prevents.
func unsendable(reason string) sagastore.AttemptResult {
	return sagastore.AttemptResult{Result: saga.Result{Outcome: saga.OutcomeParked, Code: saga.ReasonMisconfigured, Reason: reason}}
}

// result converts the exchange of a request into the result to store.
func (e *Endpoint) result(ctx context.Context, t target, x httpcall.Exchange) sagastore.AttemptResult {
	if x.Outcome == saga.OutcomeSucceeded && t.Dir == saga.Do {
		if what := e.unreadable(ctx, t.spec, t.Route, x.Response); what != "" {
			cause := x.Cause // the value may be beyond the size limit
			x.Result = classify.Unreadable(t.attempt(), x.Response, what)
			x.Cause = cause
		}
	}
	if t.isOutdatedUndo(x) {
		x.Outcome = saga.OutcomeParked
		x.Result.Reason += "; the destination file has changed this undo, and a retry sends the corrected one"
	}
	out := e.maskedResult(ctx, t, x, e.redactor(t.spec))
	out.Fault = x.Outcome == saga.OutcomeNotSent || x.Outcome == saga.OutcomeMisconfigured ||
		x.Status >= 500 && x.Outcome != saga.OutcomeRejected && x.Outcome != saga.OutcomeSucceeded
	return out
}

// maskedResult masks an exchange for storage. If the step has succeeded, it also renders the undo
// from x.Response, which is still unmasked.
func (e *Endpoint) maskedResult(ctx context.Context, t target, x httpcall.Exchange, redactor *httpcall.Redactor) sagastore.AttemptResult {
	redactor.Learn(t.request)
	out := sagastore.AttemptResult{SpecHash: t.spec.Hash, Result: x.Result, Released: claimOutdated(x), VendorID: t.vendorID(x)}
	out.Identity = e.exchangeIdentity(ctx, t, x, out.VendorID)
	out.Result.Abort = t.abort().Mode()
	if missing := t.missingVendorID(x); missing != "" {
		out.Result.Code = saga.ReasonMissingValue
		out.Result.CodeArg = missing
	}
	x.Header, x.Body = redactor.Response(x.Header, x.Body)
	out.Exchange = exchange(x)
	if x.Outcome == saga.OutcomeSucceeded && t.Dir == saga.Do {
		var reason string
		out.Result.UndoMode, out.Undo, reason = e.undo(ctx, t.spec, t.Claimed, t.request, x.Response, redactor)
		out.Exchange.Err = joinNotes(out.Exchange.Err, reason)
	}
	return out
}

// joinNotes joins the non-empty notes about an incomplete success.
func joinNotes(list ...string) string {
	return strings.Join(slices.DeleteFunc(list, func(s string) bool { return s == "" }), "; ")
}

func exchange(x httpcall.Exchange) sagastore.Exchange {
	out := sagastore.Exchange{Sent: x.Sent, Status: x.Status, Body: x.Body, Started: x.Started, Duration: x.Ended.Sub(x.Started)}
	if x.Err != nil {
		out.Err = x.Err.Error()
	}
	if len(x.Header) > 0 {
		out.Header = appendHeader(make([]byte, 0, 256), x.Header)
	}
	return out
}

// claimOutdated reports whether the request was withheld because the deadline had passed or the
// connection had changed since the claim.
func claimOutdated(x httpcall.Exchange) bool {
	failure, failed := errors.AsType[*httpcall.Error](x.Err)
	return failed && !x.Sent && (failure.Kind == httpcall.KindDeadline || failure.Kind == httpcall.KindRotated)
}

// Destination converts a spec to the form that `ebb apply` registers.
func Destination(s *config.Spec) sagastore.Destination {
	return sagastore.Destination{
		Name: s.Name, Hash: s.Hash, Source: s.Source, Aggregate: s.Aggregate, EventTypes: s.EventTypes, Rules: s.Rules,
	}
}

// ResolutionOf is like Endpoint.Resolve, but uses only the step's pinned version and needs no live
// endpoint.
func ResolutionOf(ctx context.Context, store Store, step sagastore.OpenStep, response *sagastore.Response) (sagastore.Resolution, error) {
	v, err := store.VersionOf(ctx, step.Dest, step.SpecVersion)
	if err != nil {
		return sagastore.Resolution{}, err
	}
	e, err := offlineEndpoint(store, step.Dest, v)
	if err != nil {
		return sagastore.Resolution{}, err
	}
	defer e.Close()
	return e.Resolve(ctx, step, response), nil
}

// Resolve is like Endpoint.Resolve, with the destination's latest version.
func (r *Reviser) Resolve(ctx context.Context, step sagastore.OpenStep, response *sagastore.Response) (sagastore.Resolution, error) {
	e, err := r.endpoint(ctx, step.Dest)
	if err != nil {
		return sagastore.Resolution{}, err
	}
	return e.Resolve(ctx, step, response), nil
}

// Resolve renders a step's undo request from an operator-supplied response. If response is nil,
// rendering succeeds only if the undo does not read the response.
func (e *Endpoint) Resolve(ctx context.Context, step sagastore.OpenStep, response *sagastore.Response) sagastore.Resolution {
	out := sagastore.Resolution{UndoMode: saga.UndoBroken, Route: step.Route}
	if step.Dir == saga.Undo {
		out.UndoMode = 0
	}
	s, err := e.version(ctx, step.SpecVersion)
	if err != nil {
		out.Response = maskResponse(e.redactor(e.cfg.Live), response)
		return out
	}
	redactor := e.redactor(s)
	out.Response = maskResponse(redactor, response)
	if step.Dir == saga.Undo {
		return out
	}
	request, err := e.resolvedRequest(ctx, s, step)
	if err != nil {
		return out
	}
	out.Route = request.Route
	redactor.Learn(request)
	out.Response = maskResponse(redactor, response) // it may repeat the request's redacted values
	var full render.Response
	if response != nil && (!s.Handler || usableOutput(response.Body)) {
		full = render.NewResponse(response.Status, nil, response.Body)
	}
	out.UndoMode, out.Undo, _ = e.undo(ctx, s, step.Claimed, request, full, redactor)
	if out.UndoMode == saga.UndoBroken {
		out.MissingValue = e.renderLatestUndo(s, step.Claimed, request, full).MissingValue
	}
	return out
}

// maskResponse returns an operator's response as it is stored, or nil if there is none.
func maskResponse(redactor *httpcall.Redactor, response *sagastore.Response) *sagastore.Response {
	if response == nil {
		return nil
	}
	_, masked := redactor.Response(nil, response.Body)
	return &sagastore.Response{Status: response.Status, Body: masked}
}

// resolvedRequest returns the request of a do step. A step has no stored request if it never sent one, or has lost it in a
// restore. The request is then rendered, because it selects the undo's route, and the undo may read it.
func (e *Endpoint) resolvedRequest(ctx context.Context, s *config.Spec, step sagastore.OpenStep) (render.Request, error) {
	if step.Sent {
		return e.decodeRequest(step.Claimed)
	}
	responses, err := e.cfg.Store.Responses(ctx, step.Claimed)
	if err != nil {
		return render.Request{}, err
	}
	rendered := render.Do(s, Input(step.Claimed, responses))
	if rendered.Outcome != 0 && len(s.Routes) > 1 {
		return render.Request{}, fmt.Errorf("the route is unknown: %s", rendered.Reason)
	}
	return rendered.Request, nil
}
