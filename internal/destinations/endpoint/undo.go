package endpoint

import (
	"context"
	"log/slog"
	"slices"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/httpcall"
	"github.com/ebbline/ebb/internal/destinations/render"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// unreadable describes a value that the undo or a later step needs but that cannot be read from the
// response. It returns "" if there is none.
func (e *Endpoint) unreadable(ctx context.Context, s *config.Spec, route int, response render.Response) string {
	if undo := e.undoFor(s, route, response); undo != nil {
		if what := response.Unreadable(undo.ReadsResponse); what != "" {
			return what
		}
	}
	if response.IsComplete() {
		return ""
	}
	return response.Unreadable(slices.Concat(e.downstream(ctx)...))
}

// undoFor returns the undo that has to read a response, or nil if there is none. That is the undo of
// the step's version s. If the response is unreadable for that undo, it is the latest one, which may
// have been corrected.
func (e *Endpoint) undoFor(s *config.Spec, route int, response render.Response) *config.Call {
	pinned := s.Undo(route)
	if pinned == nil || s.Hash == e.cfg.Live.Hash || response.Unreadable(pinned.ReadsResponse) == "" {
		return pinned
	}
	latestRoute := e.cfg.Live.SameRoute(s, route)
	if latestRoute < 0 {
		return pinned
	}
	return e.cfg.Live.Undo(latestRoute)
}

// latestUndo returns the latest version of the undo of a route of s, or nil if there is none.
func (e *Endpoint) latestUndo(s *config.Spec, route int) *config.Call {
	return e.cfg.Live.Undo(e.cfg.Live.SameRoute(s, route))
}

// renderLatestUndo renders the latest version of the undo of a call that s has made. The outcome is
// OutcomeParked if there is no such undo. A handler has none, because its undo is corrected in its code.
func (e *Endpoint) renderLatestUndo(s *config.Spec, c sagastore.Claimed, request render.Request, response render.Response) render.Rendered {
	latest := e.latestUndo(s, request.Route)
	if latest == nil || s.Handler {
		return render.Rendered{Outcome: saga.OutcomeParked, Reason: "the latest destination file has no undo for this call"}
	}
	scope := render.Scope{Destination: s.Name, Input: undoInput(c), Request: request, Response: response, Undo: true}
	return scope.Render(e.cfg.Live, latest)
}

func undoInput(c sagastore.Claimed) render.Input {
	in := input(c)
	in.Key = c.UndoKey
	return in
}

// chooseUndo renders the undo of the step's version s, or else the latest one.
//
// The undo step gets the version and the rules of s. A latest undo that needs other rules is therefore
// left to [Reviser.CorrectUndo], which moves that step to the latest version.
func (e *Endpoint) chooseUndo(s *config.Spec, c sagastore.Claimed, request render.Request, response render.Response) render.Rendered {
	pinned := s.Undo(request.Route)
	out := renderUndo(s, undoInput(c), request, response)
	if out.Outcome == 0 && e.undoFor(s, request.Route, response) != pinned { // it has taken an unreadable value for an absent one
		out = render.Rendered{Outcome: saga.OutcomeParked, Reason: "the response has no value for " + response.Unreadable(pinned.ReadsResponse)}
	}
	if out.Outcome == saga.OutcomeParked && !s.Handler && sameRules(e.latestUndo(s, request.Route), pinned) {
		return e.renderLatestUndo(s, c, request, response)
	}
	return out
}

// undo renders the undo request from the response as soon as the call succeeds (G6). If rendering
// fails, reason says why. It is only recorded in the exchange, because the step has succeeded
// and the request is not needed unless the saga is compensated.
func (e *Endpoint) undo(
	ctx context.Context, s *config.Spec, c sagastore.Claimed, request render.Request, response render.Response, redactor *httpcall.Redactor,
) (undo saga.UndoMode, content []byte, reason string) {
	out := e.chooseUndo(s, c, request, response)
	switch out.Outcome {
	case saga.OutcomeSkipped:
		return saga.UndoNone, nil, ""
	case 0:
		var err error
		content, err = e.encodeRequest(out.Request, redactor, c, saga.Undo)
		if err == nil {
			return saga.UndoPinned, content, ""
		}
		reason = err.Error()
	default:
		reason = out.Reason
	}
	reason = "failed to render undo: " + reason
	e.cfg.Logger.WarnContext(ctx, "step cannot be undone automatically", slog.String("destination", c.Dest),
		slog.String("key", c.Key), slog.String("reason", reason))
	return saga.UndoBroken, nil, reason
}

// MissingUndoValue implements [sagastore.UndoChecker].
func (r *Reviser) MissingUndoValue(ctx context.Context, do sagastore.OpenStep, stored sagastore.Exchange) (string, error) {
	e, err := r.endpoint(ctx, do.Dest)
	if err != nil {
		return "", err
	}
	t, err := e.openTarget(ctx, do)
	if err != nil {
		return "", err
	}
	return e.renderLatestUndo(t.spec, do.Claimed, t.request, storedExchange(stored).Response).MissingValue, nil
}
