package main

import (
	"fmt"
	"net/http"
	"sync"

	"github.com/ebbline/ebb/test/fakeapi"
)

// delivery is a request to the receiver.
type delivery struct {
	queue
	Number int // position of the event in its aggregate, from 1
}

// queue identifies a sequence of deliveries that must arrive in order.
type queue struct{ Destination, Aggregate string }

// receiver is the API of a shop's destinations. A request takes effect if it gets a 2xx response,
// once per Idempotency-Key.
type receiver struct {
	fakeapi.API
	results fakeapi.Results
	fail    func(error) // called if an event takes effect twice or out of order

	mu       sync.Mutex
	respond  func(delivery) fakeapi.Response
	accepted int           // requests that took effect
	last     map[queue]int // number of the last event that took effect
}

func newReceiver(fail func(error)) *receiver {
	r := &receiver{fail: fail, last: map[queue]int{}}
	r.Handler = r.serve
	r.heal()
	return r
}

// respondWith sets the function that chooses the responses.
func (r *receiver) respondWith(respond func(delivery) fakeapi.Response) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.respond = respond
}

// heal makes all requests succeed immediately.
func (r *receiver) heal() {
	r.respondWith(func(delivery) fakeapi.Response { return fakeapi.Response{} })
}

// effects returns the number of requests that took effect.
func (r *receiver) effects() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.accepted
}

func (r *receiver) serve(request fakeapi.Request) fakeapi.Response {
	d := fakeapi.DecodeJSON[delivery](request)
	d.Destination = request.Segment(0)
	r.mu.Lock()
	defer r.mu.Unlock()
	response := r.respond(d)
	response.ContentType = "application/json"
	response.Body = "{}"
	if response.Status < http.StatusMultipleChoices {
		r.results.Once(request.Key, func() fakeapi.Response {
			r.accept(d)
			return response
		})
	}
	return response
}

func (r *receiver) accept(d delivery) {
	if last := r.last[d.queue]; d.Number != last+1 {
		r.fail(fmt.Errorf("%s received event %d of %s after event %d", d.Destination, d.Number, d.Aggregate, last))
	}
	r.accepted++
	r.last[d.queue] = d.Number
}
