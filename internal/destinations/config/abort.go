package config

import (
	"fmt"
	"slices"
	"time"

	"github.com/ebbline/ebb/internal/parse/yamlfile"
	"github.com/ebbline/ebb/internal/saga"
)

// Abort describes how a compensation ends a pending request.
type Abort struct {
	// Name is the key path, such as "routes[0].abort".
	Name string
	// Call asks the API to stop the request. It is nil for abort: undo_later.
	Call *Call

	pos yamlfile.Pos
}

// Mode returns how the state machine ends a pending step. If a is nil, it returns zero, which means
// waiting for the result.
func (a *Abort) Mode() saga.Abort {
	switch {
	case a == nil:
		return 0
	case a.Call == nil:
		return saga.AbortUndoLater
	}
	return saga.AbortDue
}

// MayBePending reports whether a response to the call or its lookup can be pending. c may be nil.
func (c *Call) MayBePending() bool {
	if c != nil && c.isHandler() {
		return c.Poll != nil || c.Lookup != nil || c.Callback != nil
	}
	return c != nil && (c.Result.Declares(saga.OutcomePending) || c.Lookup != nil && c.Lookup.Result.Declares(saga.OutcomePending))
}

// abort parses the abort key of m, whose key path is prefix, into c. Without that key, c keeps the
// file's top-level abort.
func (p *fileParser) abort(c *Call, m *yamlfile.Node, prefix string, common []Header) {
	n := m.Get("abort")
	if n == nil {
		return
	}
	a := &Abort{Name: prefix + "abort", pos: yamlfile.KeyPos(m, "abort")}
	switch {
	case n.Kind == yamlfile.String && n.Text == "undo_later":
	case n.Kind == yamlfile.Map:
		fields := p.Fields(n, a.Name, callKeys...)
		p.requireKeys(fields, n.Pos, a.Name, "method", "url")
		a.Call = new(p.call(fields, nil, "POST", common, scope{a.Name, responseVariables}))
		a.Call.Headers = usingOwnKey(a.Call.Headers)
	default:
		p.Add(n.Pos, fmt.Sprintf("%s cannot be %s", a.Name, yamlfile.Describe(n)),
			"add an abort with a method and url, or set abort: undo_later if the API cannot stop a pending request")
		return
	}
	c.Abort = a
}

// checkAborts reports the aborts that would never be used or could not be confirmed. shared is the
// file's top-level abort, or nil.
func (p *fileParser) checkAborts(shared *Abort) {
	if len(p.Problems) > 0 {
		return
	}
	used := map[*Abort]bool{}
	declared := []*Abort{shared}
	for _, r := range p.spec.Routes {
		a := r.Call.Abort
		declared = append(declared, a)
		if a == nil || !r.Call.MayBePending() {
			continue
		}
		used[a] = true
		if a.Call != nil && r.Call.Poll == nil {
			p.addOnce(a.pos, a.Name+" requires a poll: the response to an abort does not say how the request ended", "add a poll")
		}
		if a.Call == nil {
			p.checkUndoLater(a, r.Undo)
		}
	}
	for _, a := range declared {
		if a != nil && !used[a] {
			p.addOnce(a.pos, a.Name+" is never used: it applies to no call with "+p.pendingPrerequisite(), "remove it")
		}
	}
}

// checkUndoLater reports an abort: undo_later whose late undo could be unsafe. undo is the route's undo, or nil.
func (p *fileParser) checkUndoLater(a *Abort, undo *Call) {
	switch {
	case p.spec.Rules.Pivot:
		p.addOnce(a.pos, a.Name+": undo_later cannot be combined with pivot, whose result decides whether anything is undone",
			"add an abort that stops the call, or remove abort to wait for the result")
	case undo != nil && !undo.readsResponse():
		p.addOnce(a.pos, a.Name+": undo_later requires an undo that reads response, or a late undo could reverse the next attempt",
			"identify the call by an ID from its response, as in /payments/{{ response.id }}, or remove abort to wait for the result")
	}
}

// readsResponse reports whether an undo's request depends on the body or headers of the forward call's response.
func (c *Call) readsResponse() bool {
	return c.isHandler() && !c.ByKey || c.Reads("response") || c.Reads("body") || c.Reads("header")
}

const maxPendingTimeout = 90 * 24 * time.Hour

// pendingTimeout parses the deadline of pending steps. It must run after the routes are parsed.
func (p *fileParser) pendingTimeout(root *yamlfile.Node) {
	rules := &p.spec.Rules
	rules.PendingTimeout = p.Duration(root.Get("pending_timeout"), "pending_timeout", 0, time.Second, maxPendingTimeout)
	rules.CompensateOnTimeout = yamlfile.Choice(p.Reader, root.Get("on_timeout"), "on_timeout", "park", "compensate") == "compensate"
	if len(p.Problems) > 0 {
		return
	}
	callMayBePending := slices.ContainsFunc(p.spec.Routes, func(r Route) bool { return r.Call.MayBePending() })
	undoMayBePending := slices.ContainsFunc(p.spec.Routes, func(r Route) bool { return r.Undo.MayBePending() })
	if !callMayBePending && !undoMayBePending {
		p.forbid(root, "has no effect without "+p.pendingPrerequisite(), "pending_timeout")
	}
	lacksUndo := slices.ContainsFunc(p.spec.Routes, func(r Route) bool { return r.Undo == nil })
	pos := yamlfile.KeyPos(root, "on_timeout")
	switch {
	case !callMayBePending && p.spec.Handler:
		p.forbid(root, "has no effect without "+p.pendingPrerequisite(), "on_timeout")
	case !callMayBePending:
		p.forbid(root, "has no effect without a pending rule in result", "on_timeout")
	case rules.CompensateOnTimeout && rules.PendingTimeout == 0:
		p.Add(pos, "on_timeout: compensate requires pending_timeout", "example: pending_timeout: 30m")
	case rules.CompensateOnTimeout && rules.IgnoreRejections:
		p.Add(pos, "on_timeout: compensate cannot be combined with on_rejected: ignore", "remove one of them")
	case rules.CompensateOnTimeout && rules.ParkRejections:
		p.Add(pos, "on_timeout: compensate cannot be combined with on_rejected: park, because a timeout would erase the debt",
			"use on_timeout: park")
	case rules.CompensateOnTimeout && rules.Pivot && lacksUndo:
		p.Add(pos, "on_timeout: compensate requires an undo for a pivot, which may succeed after the timeout",
			"add an undo, or use on_timeout: park")
	case rules.CompensateOnTimeout && !p.spec.Handler:
		p.checkPollsConfirmTimeouts()
	}
	if rules.CompensateOnTimeout {
		p.warnOfUnconfirmedTimeouts(root)
	}
}

// warnOfUnconfirmedTimeouts warns if a call that compensates on timeout gets its result only by callback. That
// looks like the way to wait for a person, but a customer who never answers would keep the reserved stock.
func (p *fileParser) warnOfUnconfirmedTimeouts(root *yamlfile.Node) {
	onlyCallback := func(r Route) bool { return r.Call.MayBePending() && r.Call.Poll == nil && r.Call.Lookup == nil }
	blocksUndos := func(r Route) bool { return onlyCallback(r) && r.Call.Abort == nil }
	pos := yamlfile.KeyPos(root, "on_timeout")
	switch {
	case slices.ContainsFunc(p.spec.Routes, blocksUndos):
		p.warn(pos, "after a timeout, the earlier steps stay in effect until the callback arrives, which it may never do",
			`add a poll and an abort, as in examples/wait-for-a-person`)
	case slices.ContainsFunc(p.spec.Routes, onlyCallback) && root.Get("compensation_hold").Get("count") == nil:
		p.warn(pos, "without a poll, several timeouts in a row look like a broken webhook, so Ebb holds their undos for an operator",
			`add a poll, as in examples/wait-for-a-person; to accept this, set compensation_hold.count`)
	}
}

// checkPollsConfirmTimeouts reports the polls that could never confirm a timeout, which takes a pending result.
func (p *fileParser) checkPollsConfirmTimeouts() {
	for _, r := range p.spec.Routes {
		poll := r.Call.Poll
		if poll != nil && !poll.Result.Declares(saga.OutcomePending) {
			p.addOnce(poll.pos, "on_timeout: compensate requires a pending rule in "+poll.Name+".result, or no poll can confirm the timeout",
				"add one for the states in which the request may still succeed")
		}
	}
}
