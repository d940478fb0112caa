package endpoint

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/ebbline/ebb/consumers/config"
	"github.com/ebbline/ebb/consumers/httpcall"
	"github.com/ebbline/ebb/consumers/render"
	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/saga/sagastore"
)

// lookup asks the destination for the result of a request that may have been processed. It is a call like any other, with its own key, so
// that it does not touch what the destination remembers of the request.
func (h *HTTP) lookup(ctx context.Context, s *config.Spec, c sagastore.Claimed, request render.Request) sagastore.AttemptResult {
	x, result := h.ask(ctx, s, c, c, request)
	early := c.SinceSent < s.Rules.SettlesAfter(c.Dir) // what the destination has read may have changed before its reply came
	switch {
	case result.Class == saga.ClassRefused:
		result.InDoubt = early
	case result.Class != saga.ClassNotFound:
	case early || !h.believes(ctx, s, c):
		result.InDoubt = true
		result.Reason += "; this counts once the lookup finds a call that is known to be done, made later or long ago"
	default:
		x, result = h.ask(ctx, s, c, c, request) // the index may have caught up between the two questions
	}
	end := sagastore.AttemptResult{
		Result: result, GivenBack: heldBack(x), SpecHash: s.Hash,
		Fault: x.Class == saga.ClassNotSent || x.Class == saga.ClassMisconfigured && !isGone(x.Status) || x.Status >= 500,
	}
	hide := h.redactor(s)
	hide.Learn(request)
	full, note := x.Body, ""
	if result.Class == saga.ClassSucceeded && c.Dir == saga.Do {
		full, note = h.replyFound(ctx, s, c, request, x, hide, &end)
		if why := h.mistaken(ctx, s, c, request, render.NewReply(x.Header, full)); why != "" {
			end.Undo, end.Result = nil, saga.Result{Class: saga.ClassUnknown, InDoubt: true, Reason: "lookup: " + why}
		}
	}
	x.Header, x.Body = hide.Reply(x.Header, full)
	end.Exchange = exchange(x)
	if note != "" {
		end.Exchange.Err = note
	}
	return end
}

// ask looks up the request of c as part of an attempt, within its deadline and its trace. The class is ClassParked where the lookup cannot be
// rendered.
func (h *HTTP) ask(ctx context.Context, s *config.Spec, attempt, c sagastore.Claimed, request render.Request) (httpcall.Exchange, saga.Result) {
	file, how := h.withLookup(s), h.withLookup(s).Lookup
	if c.Dir == saga.Undo {
		file, how = s, nil
		if revert := s.Revert(request.Route); revert != nil {
			how = revert.Lookup
		}
	}
	if how == nil {
		return httpcall.Exchange{}, saga.Result{Class: saga.ClassParked, Reason: "the destination file has no lookup"}
	}
	out := render.Lookup(file, how, input(c), request, c.Dir == saga.Undo)
	if out.Class != 0 {
		return httpcall.Exchange{}, saga.Result{Class: out.Class, Reason: out.Reason}
	}
	out.Request.Header = append(out.Request.Header, render.Header{Name: "Cache-Control", Value: "no-cache"})
	x := h.sender.Send(ctx, httpcall.Attempt{
		Request: out.Request, Key: saga.Key(c.Saga, "lookup of "+c.Dest, c.Dir, 1), Traceparent: h.traceparent(attempt), Direction: saga.Do, Deadline: attempt.Deadline,
	})
	return x, lookupResult(how, x)
}

// withLookup returns the file whose lookup is used: the newest one, so that a correction reaches the steps that wait, unless it has none.
func (h *HTTP) withLookup(s *config.Spec) *config.Spec {
	if h.cfg.Live.Lookup != nil {
		return h.cfg.Live
	}
	return s
}

// unprovenFactor is how many times settle must have passed if no later call shows that the destination's index has caught up.
const unprovenFactor = 10

// believes reports whether "not found" counts: the lookup finds a call that is known to be done. Otherwise its URL may be wrong, or a gateway
// may lack the route. If that call was made later than the one of c, the index from which the destination answers does not lag either.
func (h *HTTP) believes(ctx context.Context, s *config.Spec, c sagastore.Claimed) bool {
	known, later, err := h.cfg.Store.KnownDone(ctx, c.Dest, c.Dir, c.SinceSent)
	if err != nil || !later && c.SinceSent < unprovenFactor*s.Rules.SettlesAfter(c.Dir) {
		return false
	}
	_, _, isFound := h.findKnown(ctx, s, c, known)
	return isFound
}

// findKnown looks up a call that is known to be done, within the time that c has.
func (h *HTTP) findKnown(ctx context.Context, s *config.Spec, c sagastore.Claimed, known sagastore.OpenStep) (request render.Request, x httpcall.Exchange, isFound bool) {
	request, err := h.decodeRequest(known.Claimed)
	if err != nil {
		return request, x, false
	}
	x, result := h.ask(ctx, s, c, known.Claimed, request)
	return request, x, result.Class == saga.ClassSucceeded
}

// mistaken returns why the record that a lookup has found may not be that of the call, "" where nothing says so. Some APIs answer a search that
// they do not understand with every record, or with none. So the record must have the id that the undo reads, and for a call whose id is known,
// the lookup must find that id and not the same one.
func (h *HTTP) mistaken(ctx context.Context, s *config.Spec, c sagastore.Claimed, request render.Request, found render.Reply) string {
	revert := s.Revert(request.Route)
	if revert == nil || len(revert.ReadsReply) == 0 {
		return ""
	}
	id := revert.ReadsReply[0]
	own := found.Value(id)
	if own == "" && h.withLookup(s).Lookup.FoundWhen == nil {
		return "the reply lacks {" + id.Name + "} of the undo; declare found_when, or map"
	}
	known, _, err := h.cfg.Store.KnownDone(ctx, c.Dest, c.Dir, c.SinceSent)
	if err != nil && !errors.Is(err, saga.ErrNoStep) {
		return "what it finds cannot be checked: " + err.Error()
	}
	want := render.NewReply(nil, known.Reply).Value(id)
	if want == "" || want == render.Mask {
		return ""
	}
	c.Deadline = time.Time{} // a slow API has used it up, and this lookup does no harm after the lease
	request, x, isFound := h.findKnown(ctx, s, c, known)
	switch {
	case x.Class != 0 && unanswered(x) != "": // a lookup that cannot be rendered has no class
		return "for another call, it gives no answer, so what it finds cannot be checked: " + unanswered(x)
	case !isFound:
		return ""
	}
	reply, _ := h.mapped(s, known.Claimed, request, x)
	if got := render.NewReply(x.Header, reply).Value(id); got != want || got == own {
		return "for another call, it finds a wrong record, or the same; check its url and query"
	}
	return ""
}

// mapped returns the reply that the call itself would have had, made from the lookup's, or that as it is and why.
func (h *HTTP) mapped(s *config.Spec, c sagastore.Claimed, request render.Request, x httpcall.Exchange) (reply []byte, note string) {
	file := h.withLookup(s)
	if file.Lookup.Map == nil {
		return x.Body, ""
	}
	if reply, note = render.LookupReply(file, input(c), request, x.Reply); note != "" {
		return x.Body, note
	}
	return reply, ""
}

// replyFound returns the reply that the call itself would have had, and sets how the step is undone. The step happened: a part that cannot be
// made is missing where it is needed, and note says why.
func (h *HTTP) replyFound(
	ctx context.Context, s *config.Spec, c sagastore.Claimed, request render.Request, x httpcall.Exchange, hide *httpcall.Redactor, end *sagastore.AttemptResult,
) (reply []byte, note string) {
	reply, note = h.mapped(s, c, request, x)
	var broken string
	end.Result.Revert, end.Undo, broken = h.undo(ctx, s, c, request, render.NewReply(x.Header, reply), hide)
	return reply, notes(note, broken)
}

func isGone(status int) bool { return status == http.StatusNotFound || status == http.StatusGone }

// unanswered returns why a lookup has no readable answer of the API itself, "" if it has one.
func unanswered(x httpcall.Exchange) string {
	ok, status := x.Status >= 200 && x.Status <= 299, fmt.Sprintf("status %d", x.Status)
	switch {
	case x.Err != nil || !ok && !isGone(x.Status):
		return cmp.Or(x.Reason, status)
	case x.Reply.IsPage():
		return status + " with a web page"
	case ok && !x.Reply.IsWhole():
		return status + ", and the reply cannot be read"
	}
	return ""
}

// lookupResult returns the meaning of a lookup's reply. An unclear reply leaves the step in doubt.
func lookupResult(l *config.LookupCall, x httpcall.Exchange) saga.Result {
	gone := isGone(x.Status)
	holds := func(c *config.Condition) bool { return c != nil && x.Reply.Decides(c) && x.Reply.Matches(c) }
	result := func(class saga.Class, why string) saga.Result {
		return saga.Result{Class: class, Reason: "lookup: " + why, RetryAfter: x.RetryAfter}
	}
	status := fmt.Sprintf("status %d", x.Status)
	undeclared := l.FoundWhen == nil
	switch {
	case unanswered(x) != "":
		return result(saga.ClassUnknown, unanswered(x))
	case !gone && holds(l.RefusedWhen):
		return result(saga.ClassRefused, "refused_when holds")
	case (gone || holds(l.NotFoundWhen)) && strings.Trim(x.Header.Get("Age"), "0") != "":
		return result(saga.ClassUnknown, status+" from a cache")
	case holds(l.NotFoundWhen):
		return result(saga.ClassNotFound, "not_found_when holds")
	case gone && l.NotFoundWhen == nil:
		return result(saga.ClassNotFound, status)
	case gone:
		return result(saga.ClassUnknown, status+", and not_found_when does not hold")
	case holds(l.PendingWhen):
		return result(saga.ClassUnknown, "pending_when holds")
	case undeclared && x.Reply.IsBlank():
		return result(saga.ClassUnknown, "there is nothing in the reply; if that means not found, declare not_found_when")
	case undeclared && x.Reply.Denial() != "":
		return result(saga.ClassUnknown, "its field "+x.Reply.Denial()+" says that it failed; if that is a refusal, declare refused_when")
	case undeclared && l.PendingWhen == nil && x.Reply.Unfinished() != "":
		return result(saga.ClassUnknown, "its field "+x.Reply.Unfinished()+" says that it is not finished; if it is, declare found_when")
	case undeclared || holds(l.FoundWhen):
		return saga.Result{Class: saga.ClassSucceeded}
	}
	return result(saga.ClassUnknown, "no condition holds")
}
