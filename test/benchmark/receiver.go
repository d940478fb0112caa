package main

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"sync"
	"time"

	"github.com/ebbline/ebb/internal/sleep"
)

// delivery is a request to the receiver.
type delivery struct {
	queue
	Number int // position of the event in its aggregate, from 1
}

// queue identifies a sequence of deliveries that must arrive in order.
type queue struct{ Destination, Aggregate string }

// response describes how the receiver responds. The zero value is an immediate 200.
type response struct {
	status     int
	delay      time.Duration
	retryAfter time.Duration
}

// receiver is the API of a shop's destinations. A request takes effect if it gets a 2xx response,
// once per Idempotency-Key.
type receiver struct {
	fail func(error) // called if an event takes effect twice or out of order

	mu      sync.Mutex
	respond func(delivery) response
	keys    map[string]bool // of the requests that took effect
	last    map[queue]int   // number of the last event that took effect
}

func newReceiver(fail func(error)) *receiver {
	r := &receiver{fail: fail, keys: map[string]bool{}, last: map[queue]int{}}
	r.heal()
	return r
}

// respondWith sets the function that chooses the responses.
func (r *receiver) respondWith(respond func(delivery) response) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.respond = respond
}

// heal makes all requests succeed immediately.
func (r *receiver) heal() { r.respondWith(func(delivery) response { return response{} }) }

// effects returns the number of requests that took effect.
func (r *receiver) effects() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.keys)
}

// ServeHTTP implements http.Handler.
func (r *receiver) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	d := delivery{queue: queue{Destination: req.URL.Path[1:]}}
	if err := json.NewDecoder(req.Body).Decode(&d); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	resp := r.record(req.Header.Get("Idempotency-Key"), d)
	sleep.For(req.Context(), resp.delay)
	w.Header().Set("Content-Type", "application/json")
	if resp.retryAfter > 0 {
		w.Header().Set("Retry-After", fmt.Sprint(int(resp.retryAfter.Seconds())))
	}
	w.WriteHeader(resp.status)
	_, _ = io.WriteString(w, "{}")
}

// record chooses the response to a request and adds any effect to the ledger.
func (r *receiver) record(key string, d delivery) response {
	r.mu.Lock()
	defer r.mu.Unlock()
	resp := r.respond(d)
	resp.status = max(resp.status, http.StatusOK)
	if resp.status >= http.StatusMultipleChoices || r.keys[key] {
		return resp
	}
	if last := r.last[d.queue]; d.Number != last+1 {
		r.fail(fmt.Errorf("%s received event %d of %s after event %d", d.Destination, d.Number, d.Aggregate, last))
	}
	r.keys[key] = true
	r.last[d.queue] = d.Number
	return resp
}
