package endpoint

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/ebbline/ebb/internal/destinations/classify"
	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/expr"
	"github.com/ebbline/ebb/internal/destinations/httpcall"
	"github.com/ebbline/ebb/internal/destinations/render"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// storedExchange rebuilds an exchange from storage.
func storedExchange(stored sagastore.Exchange) httpcall.Exchange {
	x := httpcall.Exchange{Status: stored.Status, Header: http.Header{}, Body: stored.Body, Complete: true}
	_ = json.Unmarshal(stored.Header, &x.Header) // empty if the response had none
	x.Response = render.StoredResponse(x.Status, x.Header, x.Body, stored.Err != "")
	return x
}

// isLossy reports whether storage has masked or truncated a part of the response.
func isLossy(stored sagastore.Exchange) bool {
	return stored.Err != "" || bytes.Contains(stored.Body, []byte(render.Mask)) || bytes.Contains(stored.Header, []byte(render.Mask))
}

// offlineEndpoint returns an endpoint whose live file is v, a version of dest, for use without calling it.
func offlineEndpoint(store Store, dest string, v *sagastore.Version) (*Endpoint, error) {
	if v == nil {
		return nil, fmt.Errorf("%w: %s", sagastore.ErrUnknownVersion, dest)
	}
	file, err := ParseVersion(v)
	if err != nil {
		return nil, err
	}
	e, err := New(Config{Live: file, Store: store})
	if err != nil {
		return nil, err
	}
	e.liveVersion = v.Version
	e.specs[versionKey{dest, v.Version}] = file
	return e, nil
}

// openTarget returns the target of a step that was loaded outside an attempt.
func (e *Endpoint) openTarget(ctx context.Context, step sagastore.OpenStep) (target, error) {
	s, err := e.version(ctx, step.SpecVersion)
	if err != nil {
		return target{}, err
	}
	var request render.Request
	if step.Sent {
		request, err = e.decodeRequest(step.Claimed)
		if err != nil {
			return target{}, err
		}
	}
	t := newTarget(s, e.cfg.Live, step.Claimed, request)
	if err := e.followRename(&t); err != nil {
		return target{}, err
	}
	return t, nil
}

// Reviser implements [sagastore.Reviser]. It reads each destination's latest version once, and is not
// safe for concurrent use.
type Reviser struct {
	store     Store
	endpoints map[string]*Endpoint
	reads     map[*Endpoint]downstreamReads
}

// NewReviser returns a Reviser.
func NewReviser(store Store) *Reviser {
	return &Reviser{store: store, endpoints: map[string]*Endpoint{}, reads: map[*Endpoint]downstreamReads{}}
}

func (r *Reviser) endpoint(ctx context.Context, dest string) (*Endpoint, error) {
	if e := r.endpoints[dest]; e != nil {
		return e, nil
	}
	versions, err := r.store.Versions(ctx)
	if err == nil {
		r.endpoints[dest], err = offlineEndpoint(r.store, dest, sagastore.LatestFile(versions, dest))
	}
	return r.endpoints[dest], err
}

// CorrectUndo implements [sagastore.Reviser].
func (r *Reviser) CorrectUndo(
	ctx context.Context, undo, do sagastore.OpenStep, stored sagastore.Exchange,
) (*sagastore.CorrectedUndo, error) {
	e, err := r.endpoint(ctx, undo.Dest)
	if err != nil {
		return nil, err
	}
	if e.liveVersion <= undo.SpecVersion {
		return nil, nil
	}
	if !undo.Sent {
		undo.Route = do.Route
	}
	old, err := e.openTarget(ctx, undo)
	if err != nil {
		return nil, err
	}
	forward, err := e.openTarget(ctx, do)
	live := e.cfg.Live
	route := e.cfg.Live.SameRoute(old.spec, undo.Route)
	if err != nil {
		return nil, err
	}
	if live.Undo(route) == nil || live.Handler { // a handler's undo is corrected in its code
		return nil, nil
	}
	scope := forward.scope(storedExchange(stored).Response)
	scope.Undo = true
	scope.Request.Route = route
	scope.Input.Key = undo.UndoKey
	corrected := scope.Render(live, live.Undo(route))
	if corrected.Outcome != 0 {
		return nil, nil
	}
	if undo.Sent {
		scope.Input.Key = undo.Key // the key may be part of the request
		if same := scope.Render(live, live.Undo(route)); same.Outcome != 0 || sameRequest(same.Request, old.request) {
			return nil, nil
		}
	}
	redactor := e.redactor(old.spec)
	redactor.Learn(forward.request)
	content, err := e.encodeRequest(corrected.Request, redactor, undo.Claimed, saga.Undo)
	if err != nil {
		return nil, err
	}
	return &sagastore.CorrectedUndo{Version: e.liveVersion, Route: route, Content: content}, nil
}

// RenewUndo implements [sagastore.Reviser].
func (r *Reviser) RenewUndo(
	ctx context.Context, undo, do sagastore.OpenStep, stored sagastore.Exchange,
) (*sagastore.CorrectedUndo, error) {
	if !undo.Sent {
		return nil, saga.ErrNoUndo
	}
	v, err := r.store.VersionOf(ctx, undo.Dest, undo.SpecVersion)
	if err != nil {
		return nil, err
	}
	file, err := ParseVersion(v)
	if err != nil {
		return nil, err
	}
	out := &sagastore.CorrectedUndo{Version: undo.SpecVersion, Route: undo.Route, Content: undo.Content}
	if call := file.Undo(undo.Route); call == nil || !call.Reads(expr.Key) {
		return out, nil // a copy needs no encryption key, which only a Go handler's process may have
	}
	out.Content, err = r.renderWithNewKey(ctx, undo, do, stored)
	if err != nil {
		return nil, err
	}
	return out, nil
}

// renderWithNewKey returns the encoded request of an undo that contains its key.
func (r *Reviser) renderWithNewKey(ctx context.Context, undo, do sagastore.OpenStep, stored sagastore.Exchange) ([]byte, error) {
	e, err := r.endpoint(ctx, undo.Dest)
	if err != nil {
		return nil, err
	}
	old, err := e.openTarget(ctx, undo)
	if err != nil {
		return nil, err
	}
	forward, err := e.openTarget(ctx, do)
	if err != nil {
		return nil, err
	}
	forward.request.Route = undo.Route
	renderWith := func(key string) render.Rendered {
		in := input(do.Claimed)
		in.Key = key
		return renderUndo(old.spec, in, forward.request, storedExchange(stored).Response)
	}
	// The stored response cannot reproduce a request that reads masked fields.
	renewed := old.request.WithKeysReplaced(undo.Key, undo.UndoKey)
	same := renderWith(undo.Key)
	next := renderWith(undo.UndoKey)
	if same.Outcome == 0 && next.Outcome == 0 && sameRequest(same.Request, old.request) {
		renewed = next.Request
	}
	redactor := e.redactor(old.spec)
	redactor.Learn(forward.request)
	return e.encodeRequest(renewed, redactor, undo.Claimed, saga.Undo)
}

// RenderUndo implements [sagastore.UndoRenderer].
func (r *Reviser) RenderUndo(ctx context.Context, do sagastore.OpenStep, stored sagastore.Exchange) (saga.UndoMode, []byte, error) {
	e, err := r.endpoint(ctx, do.Dest)
	if err != nil {
		return 0, nil, err
	}
	t, err := e.openTarget(ctx, do)
	if err != nil {
		return 0, nil, err
	}
	redactor := e.redactor(t.spec)
	redactor.Learn(t.request)
	var response render.Response
	if !t.spec.Handler || usableOutput(stored.Body) {
		response = storedExchange(stored).Response
	}
	mode, content, _ := e.undo(ctx, t.spec, do.Claimed, t.request, response, redactor)
	return mode, content, nil
}

func sameRequest(a, b render.Request) bool {
	return a.Method == b.Method && a.URL == b.URL && slices.Equal(a.Header, b.Header) && bytes.Equal(a.Payload(), b.Payload())
}

// Reclassify implements [sagastore.Reviser].
func (r *Reviser) Reclassify(ctx context.Context, step sagastore.OpenStep, stored sagastore.Exchange) (*sagastore.AttemptResult, error) {
	e, err := r.endpoint(ctx, step.Dest)
	if err != nil {
		return nil, err
	}
	t, err := e.openTarget(ctx, step)
	if err != nil {
		return nil, err
	}
	if t.pinned == nil {
		return nil, nil
	}
	if t.spec.Handler {
		return e.reclassifyHandler(ctx, t, stored), nil
	}
	x := storedExchange(stored)
	v := t.classify(x.Response, false)
	switch {
	case v.Rule != nil && v.Outcome == saga.OutcomeSucceeded && t.Dir == saga.Do:
		x.Result = e.checkStoredSuccess(ctx, t, stored, v.Result)
	case v.Rule != nil:
		x.Result = v.Result
	case errors.Is(v.Err, expr.ErrUnavailable) && isLossy(stored) && (v.Outcome == saga.OutcomeUnmatched || x.Status/100 == 2):
		x.Result = unavailable(x.Status, "")
	default:
		return nil, nil
	}
	out := e.maskedResult(ctx, t, x, e.redactor(t.spec))
	// The copy must stay as usable as the original, whose Err marks it as truncated.
	out.Exchange.Header = stored.Header
	out.Exchange.Body = stored.Body
	if out.Result.Outcome != saga.OutcomeSucceeded {
		out.Exchange.Err = stored.Err
	}
	return &out, nil
}

// checkStoredSuccess returns success, the result of a do step's stored response, unless that response lacks a value
// which the original may have had.
func (e *Endpoint) checkStoredSuccess(ctx context.Context, t target, stored sagastore.Exchange, success saga.Result) saga.Result {
	response := storedExchange(stored).Response
	missing := e.unreadable(ctx, t.spec, t.Route, response)
	switch {
	case missing != "" && isLossy(stored):
		return unavailable(stored.Status, missing)
	case missing != "":
		first := t.attempt()
		first.Number = 1 // a retry resets the count
		return classify.Unreadable(first, response, missing)
	case !isLossy(stored) || e.chooseUndo(t.spec, t.Claimed, t.request, response).Outcome != saga.OutcomeParked:
		return success
	}
	latest := e.renderLatestUndo(t.spec, t.Claimed, t.request, response)
	if latest.Outcome != 0 {
		return unavailable(stored.Status, latest.MissingValue)
	}
	return success // CorrectUndo can render the undo when it is needed
}

// unavailable returns the result of a response whose stored copy lacks data. missingValue describes that data, if it is known.
// The code is not ReasonUnmatched, because no new rule can read data that was not stored. A lookup can still decide.
func unavailable(status int, missingValue string) saga.Result {
	r := saga.Result{
		Outcome: saga.OutcomeUnmatched, InDoubt: true, Code: saga.ReasonHTTPStatus,
		Reason: fmt.Sprintf("status %d: the result rules or the undo need data that was masked or truncated in storage", status),
	}
	if missingValue != "" {
		r.Code = saga.ReasonMissingValue
		r.CodeArg = missingValue
		r.Reason = fmt.Sprintf("status %d: the response, parts of which are masked or truncated, has no value for %s", status, missingValue)
	}
	return r
}

// ClassifyPayload classifies a result that was delivered for a step, using the latest callback rules. The
// outcome is OutcomeSucceeded, OutcomeRejected, OutcomePending or OutcomeUnmatched. The payload is
// masked, and the undo is rendered from it if a do step has succeeded. The error wraps
// sagastore.ErrUnusablePayload if the call has no callback.result, or the payload has no readable ID.
func ClassifyPayload(ctx context.Context, store Store, step sagastore.OpenStep, payload []byte) (*sagastore.AttemptResult, error) {
	e, err := offlineEndpoint(store, step.Dest, step.Latest)
	if err != nil {
		return nil, err
	}
	return e.ClassifyPayload(ctx, step, payload)
}

// ClassifyPayload is like the function [ClassifyPayload], but uses the endpoint's own file and keys.
func (e *Endpoint) ClassifyPayload(ctx context.Context, step sagastore.OpenStep, payload []byte) (*sagastore.AttemptResult, error) {
	t, err := e.openTarget(ctx, step)
	if err != nil {
		return nil, err
	}
	if t.callback() == nil {
		return nil, fmt.Errorf("%w: the destination file has no callback section for this call", sagastore.ErrUnusablePayload)
	}
	callback := t.payloadCallback()
	if callback == nil {
		return nil, fmt.Errorf("%w: the callback has no result; deliver only the id, without direction and payload", sagastore.ErrUnusablePayload)
	}
	scope := t.scope(render.NewResponse(http.StatusOK, nil, payload))
	scope.Accepted, err = e.accepted(ctx, t)
	if err != nil {
		return nil, err
	}
	v := classify.Callback(callback, scope)
	now := time.Now()
	id, err := classify.PayloadID(callback, scope, v.Record)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", sagastore.ErrUnusablePayload, err)
	}
	x := httpcall.Exchange{Result: v.Result, Status: http.StatusOK, Body: payload, Started: now, Ended: now}
	if v.Outcome == saga.OutcomeSucceeded {
		x.Result.Reason = ""
	}
	out := e.recordResult(ctx, t, x, v.Record)
	out.Claimed = step.Claimed
	out.VendorID = id
	return &out, nil
}

// Files implements [sagastore.FileReader].
type Files struct{}

// HasCallback implements [sagastore.FileReader].
func (Files) HasCallback(v *sagastore.Version) bool {
	hasCallback := func(call *config.Call) bool { return call.Callback != nil }
	return hasCall(v, saga.Do, hasCallback) || hasCall(v, saga.Undo, hasCallback)
}

// CanPoll implements [sagastore.FileReader].
func (Files) CanPoll(v *sagastore.Version, dir saga.Direction) bool {
	return hasCall(v, dir, func(call *config.Call) bool { return call.Poll != nil || call.Lookup != nil })
}

// hasCall reports whether any route of v has a call in the given direction that matches. v may be nil.
func hasCall(v *sagastore.Version, dir saga.Direction, matches func(*config.Call) bool) bool {
	if v == nil {
		return false
	}
	file, err := ParseVersion(v)
	if err != nil {
		return true // a newer release registered it, so it may have one
	}
	for route := range file.Routes {
		if call := file.Call(dir, route); call != nil && matches(call) {
			return true
		}
	}
	return false
}

// accepted returns the step's pending response, or the zero Response if it has none.
func (e *Endpoint) accepted(ctx context.Context, t target) (render.Response, error) {
	if t.Stored.Kind != saga.Polled && t.Stored.Kind != saga.Awaited {
		return render.Response{}, nil
	}
	stored, err := e.cfg.Store.StoredResponse(ctx, t.Claimed)
	if errors.Is(err, saga.ErrNoResponse) {
		return render.Response{}, nil
	}
	return storedExchange(stored).Response, err
}
