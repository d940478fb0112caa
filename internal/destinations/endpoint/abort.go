package endpoint

import (
	"cmp"
	"context"
	"fmt"

	"github.com/ebbline/ebb/internal/destinations/classify"
	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/render"
	"github.com/ebbline/ebb/internal/process/failpoint"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// abort returns the step's abort, or nil. It comes from the latest file, so that removing a wrong abort
// takes effect. The pinned file applies only if the latest one no longer has a pending rule.
func (t target) abort() *config.Abort {
	if t.pinned == nil {
		return nil
	}
	if t.latest.MayBePending() {
		return t.latest.Abort
	}
	return t.pinned.Abort
}

func (t target) isAborting() bool { return t.Aborting && t.abort().Mode() == saga.AbortDue }

// sendAbort asks the API to stop a pending request. The outcome is always OutcomeAbort, even if
// nothing could be sent, because only the poll that follows tells how the request ended.
func (e *Endpoint) sendAbort(ctx context.Context, t target) sagastore.AttemptResult {
	accepted, err := e.accepted(ctx, t)
	if err != nil {
		return sagastore.AttemptResult{Released: true}
	}
	abort := t.abort()
	describe := func(_ *config.Query, scope render.Scope) classify.Verdict {
		return classify.Verdict{Result: saga.Result{Reason: fmt.Sprintf("%s: status %d", abort.Name, scope.Response.Status())}}
	}
	a := e.query(ctx, t, "abort", &config.Query{Name: abort.Name, Call: *abort.Call}, t.scope(accepted), describe)
	if err := failpoint.HitIn("endpoint.after-abort", t.Dest); err != nil {
		return sagastore.AttemptResult{Released: true}
	}
	isUnrendered := a.Outcome == saga.OutcomeParked
	if a.Code == saga.ReasonMissingValue { // abortResult replaces the code
		a.CodeArg = "no value for " + a.CodeArg
	}
	a.Result = abortResult(a.Result, a.Err == nil && a.Status/100 == 2)
	out := e.queryResult(ctx, t, a)
	out.VendorID = ""
	if isUnrendered {
		out.Exchange.Err = a.Reason
	}
	return out
}

// abortResult returns the result of an abort, given that of its request.
func abortResult(r saga.Result, accepted bool) saga.Result {
	if !accepted {
		r.CodeArg = cmp.Or(r.CodeArg, string(r.Code), string(saga.ReasonRenderFailed)) // the store replaces it if there is a response
		r.Code = saga.ReasonAbortFailed
	}
	r.Outcome = saga.OutcomeAbort
	return r
}
