package flow

import (
	"context"
	"errors"
	"strings"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/dryrun"
	"github.com/ebbline/ebb/internal/destinations/endpoint"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// deliver delivers a webhook for the destination's latest request, or for the one whose response had the expected ID.
func (p *player) deliver(ctx context.Context, want config.FlowCall) error {
	d := p.project.destination(want.Destination)
	dir, _ := config.SplitCallKind(want.Kind)
	aliases := &p.script.aliases
	request := p.latestCall(queue{d.Name, dir}, func(c Call) bool {
		hasID := want.ID == "" || aliases.hideKeys(c.VendorID) == aliases.expand(want.ID)
		return c.Kind == config.CallKind(dir, "request") && c.Request != nil && hasID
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
	got := dryrun.Call{Kind: want.Kind, VendorID: aliases.hideKeys(request.VendorID)}
	var err error
	if d.needsResponse(want.Kind, request.route) {
		err = p.deliverPayload(ctx, want, *request, &got)
	} else {
		want.Result = "" // the poll has it
		_, err = p.Store.Steps.PollNow(ctx, sagastore.Callback{Dest: d.Name, VendorID: request.VendorID, Who: worker}, endpoint.Files{})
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
	payload := p.script.aliases.expand(string(want.Response.Body))
	if request.real {
		p.beforeCall(HandlerCall{Destination: want.Destination, Kind: want.Kind, Result: want.Result, IdempotencyKey: request.key})
		payload = strings.ReplaceAll(payload, testKey(callback.Dir), request.key)
	}
	var delivered sagastore.AttemptResult
	_, err = p.Store.Steps.Deliver(ctx, callback, func(ctx context.Context, step sagastore.OpenStep) (*sagastore.AttemptResult, error) {
		step.Claimed = p.withTestKeys(step.Claimed)
		result, err := p.endpoints[want.Destination].ClassifyPayload(ctx, step, []byte(payload))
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
	d := p.project.destination(want.Destination)
	if request.real && delivered.Undo != nil && !d.Rules.UndoByKey {
		if err := p.handlers[d.Name].CheckPayload(delivered.Exchange.Body); err != nil {
			return callFailure(want.Pos, d.Name, want.Kind, "Undo could not receive it: "+err.Error())
		}
	}
	return p.script.checkUndo(want, delivered)
}
