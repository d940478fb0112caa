package flow

import (
	"context"
	"errors"

	"github.com/ebbline/ebb/consumers/config"
	"github.com/ebbline/ebb/consumers/dryrun"
	"github.com/ebbline/ebb/consumers/endpoint"
	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/store/sagastore"
)

// deliver delivers a webhook for the destination's latest request, or for the one whose response had the expected ID.
func (p *player) deliver(ctx context.Context, want config.FlowCall) error {
	d := p.project.destination(want.Destination)
	dir, _ := config.SplitCallKind(want.Kind)
	request := p.latestCall(queue{d.Name, dir}, func(c Call) bool {
		return c.Kind == config.CallKind(dir, "request") && c.Request != nil && (want.ID == "" || c.VendorID == want.ID)
	})
	if request == nil && want.ID != "" {
		return callFailure(want.Pos, d.Name, want.Kind, "no earlier response has the ID "+want.ID)
	}
	if request == nil {
		return callFailure(want.Pos, d.Name, want.Kind, "no request has been sent")
	}
	if err := p.tick(ctx); err != nil {
		return err
	}
	got := dryrun.Call{Kind: want.Kind, VendorID: request.VendorID}
	var err error
	if d.needsResponse(want.Kind, request.route) {
		err = p.deliverPayload(ctx, want, *request, &got)
	} else {
		want.Result = "" // the poll has it
		_, err = p.Store.Steps.PollNow(ctx, sagastore.Callback{Dest: d.Name, VendorID: request.VendorID, Who: worker}, endpoint.HasCallback)
	}
	p.calls = append(p.calls, Call{Destination: d.Name, Call: got, step: p.step})
	if sagastore.IsRefusal(err) {
		return callFailure(want.Pos, d.Name, want.Kind, "Ebb refuses it: "+err.Error())
	}
	if err != nil {
		return err
	}
	return p.script.compare(want, got)
}

// deliverPayload delivers the result of a request, and adds its classification to got.
func (p *player) deliverPayload(ctx context.Context, want config.FlowCall, request Call, got *dryrun.Call) error {
	want, err := p.script.withResponse(p.project.destination(want.Destination), want, request.saga, request.route)
	if err != nil {
		return err
	}
	callback := sagastore.Callback{Dest: want.Destination, Who: worker}
	callback.Dir, _ = config.SplitCallKind(want.Kind)
	callback.Key, err = saga.ParseID(request.key) // unlike the ID of a sample, it belongs to only one request
	if err != nil {
		return err
	}
	var delivered sagastore.AttemptResult
	_, err = p.Store.Steps.Deliver(ctx, callback, func(ctx context.Context, step sagastore.OpenStep) (*sagastore.AttemptResult, error) {
		step.Claimed = withTestKeys(step.Claimed)
		result, err := p.endpoints[want.Destination].ClassifyPayload(ctx, step, want.Response.Body)
		if err != nil {
			return nil, err
		}
		dropRealTime(result)
		delivered = *result
		return result, nil
	})
	if delivered.Result.Outcome != 0 {
		got.Result = dryrun.ResultName(delivered.Result.Outcome)
		got.Reason = delivered.Result.Reason
	}
	if errors.Is(err, sagastore.ErrUnmatchedPayload) {
		return nil // as in a test file, its result is "parked"
	}
	if err != nil {
		return err
	}
	return p.script.checkUndo(want, delivered)
}
