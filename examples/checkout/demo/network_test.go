package main

import (
	"bytes"
	"context"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"time"
)

type fault string

const (
	noFault         fault = ""
	lostRequest     fault = "lost request"
	lostResponse    fault = "lost response"
	lateRequest     fault = "late request"
	lateResponse    fault = "late response" // lets a webhook arrive before Ebb knows its payment
	repeatedRequest fault = "repeated request"
)

const (
	percentPerFault = 4
	maxDelay        = 800 * time.Millisecond
)

// faultyNetwork disturbs Ebb's calls and outcomes, and the provider's webhooks.
type faultyNetwork struct {
	// killRequests asks for Ebb to be killed, after a provider has handled a call and before it has
	// responded. The receiver closes the channel that it gets once Ebb is dead.
	killRequests chan chan struct{}

	mu             sync.Mutex
	enabled        bool
	random         *rand.Rand
	counts         map[fault]int
	callsUntilKill int
}

func newFaultyNetwork(seed uint64) *faultyNetwork {
	return &faultyNetwork{
		killRequests: make(chan chan struct{}),
		random:       rand.New(rand.NewPCG(seed, 0)),
		counts:       map[fault]int{},
	}
}

func (n *faultyNetwork) enable() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.enabled = true
	n.scheduleKill()
}

func (n *faultyNetwork) scheduleKill() {
	n.callsUntilKill = callsBetweenKills/2 + n.random.IntN(callsBetweenKills)
}

func (n *faultyNetwork) faultCounts() map[fault]int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return maps.Clone(n.counts)
}

// drawFault returns the fault of the next request, and its delay if it is late.
func (n *faultyNetwork) drawFault() (fault, time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	faults := []fault{lostRequest, lostResponse, lateRequest, lateResponse, repeatedRequest}
	i := n.random.IntN(100) / percentPerFault
	if !n.enabled || i >= len(faults) {
		return noFault, 0
	}
	n.counts[faults[i]]++
	return faults[i], time.Duration(n.random.Int64N(int64(maxDelay)))
}

// countCall counts a call that changes something at a provider, and reports whether a kill is due.
func (n *faultyNetwork) countCall() (killIsDue bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.callsUntilKill--
	if !n.enabled || n.callsUntilKill > 0 {
		return false
	}
	n.scheduleKill()
	return true
}

func (n *faultyNetwork) requestKill() {
	killed := make(chan struct{})
	select {
	case n.killRequests <- killed:
		<-killed
	default: // Ebb is restarting, or the customers have finished
	}
}

func (n *faultyNetwork) wrap(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		isFromCustomer := strings.HasPrefix(r.URL.Path, "/orders") || strings.HasPrefix(r.URL.Path, "/psp/3ds/")
		if isFromCustomer {
			next.ServeHTTP(w, r)
			return
		}
		response := n.deliver(next, r)
		if response == nil {
			panic(http.ErrAbortHandler) // closes the connection
		}
		maps.Copy(w.Header(), response.Header())
		w.WriteHeader(response.Code)
		_, _ = w.Write(response.Body.Bytes()) // fails only if the client has gone
	})
}

// deliver passes a request to its handler. It returns nil if the request or its response is lost.
func (n *faultyNetwork) deliver(handler http.Handler, r *http.Request) *httptest.ResponseRecorder {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return nil
	}
	// A request that has been sent arrives even if its sender dies.
	ctx := context.WithoutCancel(r.Context())
	serve := func() *httptest.ResponseRecorder {
		request := r.Clone(ctx)
		request.Body = io.NopCloser(bytes.NewReader(body))
		response := httptest.NewRecorder()
		handler.ServeHTTP(response, request)
		return response
	}

	fault, delay := n.drawFault()
	switch fault {
	case lostRequest:
		return nil
	case lateRequest:
		pause(ctx, delay)
	case repeatedRequest:
		serve()
	}
	response := serve()
	isCall := r.Method == http.MethodPost && r.Header.Get("X-Destination") != ""
	if isCall && n.countCall() {
		n.requestKill()
	}
	switch fault {
	case lostResponse:
		return nil
	case lateResponse:
		pause(ctx, delay)
	}
	return response
}

// pause shifts an action in time, so that it races with others. No assertion depends on its length.
func pause(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}
