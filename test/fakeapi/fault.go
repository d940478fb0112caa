package fakeapi

import (
	"slices"
	"testing"
)

// A Fault takes the place of the API's handler. The request takes effect only if the fault calls
// that handler.
type Fault func(r Request, handle Handler) Response

// Respond returns a fault that gives the response, and keeps the request from taking effect.
func Respond(response Response) Fault {
	return func(Request, Handler) Response { return response }
}

// LoseRequest closes the connection before the request takes effect.
func LoseRequest(Request, Handler) Response { return Response{Lost: true} }

// LoseResponse closes the connection after the request has taken effect.
func LoseResponse(r Request, handle Handler) Response {
	handle(r)
	return Response{Lost: true}
}

// HoldResponse returns a fault that lets the request take effect, and keeps its response back until
// release is closed.
func HoldResponse(release <-chan struct{}) Fault {
	return func(r Request, handle Handler) Response {
		response := handle(r)
		response.Hold = release
		return response
	}
}

type injection struct {
	aggregate, route string
	fault            Fault
	once             bool
	taken            bool // by a request
	applied          bool // the fault has returned
}

// Inject applies a fault to an aggregate's further requests on a route, as described at [Routes]. An
// empty aggregate stands for all. If several faults fit a request, only the latest applies.
func (a *API) Inject(aggregate, route string, fault Fault) {
	a.inject(&injection{aggregate: aggregate, route: route, fault: fault})
}

// InjectOnce is like [API.Inject], but the fault applies to one request.
func (a *API) InjectOnce(aggregate, route string, fault Fault) {
	a.inject(&injection{aggregate: aggregate, route: route, fault: fault, once: true})
}

func (a *API) inject(in *injection) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.injections = append(a.injections, in)
}

// Heal removes the faults that were injected for an aggregate, or all faults if it is empty.
func (a *API) Heal(aggregate string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.injections = slices.DeleteFunc(a.injections, func(in *injection) bool { return selects(aggregate, in.aggregate) })
}

// Unapplied names the faults that still wait for their first request, as in "order-1 POST /charges".
// Once a fault is no longer named, any effect of that request has happened. Its response may be held.
func (a *API) Unapplied() (names []string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, in := range a.injections {
		if !in.applied {
			names = append(names, in.aggregate+" "+in.route)
		}
	}
	return names
}

func (a *API) reportUnusedFaults(t testing.TB) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, in := range a.injections {
		if in.once && !in.taken {
			t.Errorf("fakeapi: no request met the fault for aggregate %q on %s", in.aggregate, in.route)
		}
	}
}

// handle passes a request to its fault, or to the handler if it has none.
func (a *API) handle(r Request) Response {
	in := a.takeInjection(r)
	if in == nil {
		return a.Handler(r)
	}
	response := in.fault(r, a.Handler)
	a.mu.Lock()
	defer a.mu.Unlock()
	in.applied = true
	return response
}

func (a *API) takeInjection(r Request) *injection {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, in := range slices.Backward(a.injections) {
		spent := in.once && in.taken
		if !spent && selects(in.aggregate, r.Aggregate) && r.matches(in.route) {
			in.taken = true
			return in
		}
	}
	return nil
}
