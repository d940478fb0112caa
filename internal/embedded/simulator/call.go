package simulator

import (
	"bytes"
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"strconv"
	"time"

	"github.com/ebbline/ebb/internal/parse/jsondoc"
)

// maxBody is the maximum request body size in bytes.
const maxBody = 1 << 20

// exchange holds the state of one HTTP call.
type exchange struct {
	*Simulator
	w    http.ResponseWriter
	r    *http.Request
	call Call
	req  request
	f    *Fault // nil if none applies
}

// serveCall handles a request to a destination.
func (s *Simulator) serveCall(w http.ResponseWriter, r *http.Request) {
	body, readErr := io.ReadAll(http.MaxBytesReader(w, r.Body, maxBody))
	x := &exchange{Simulator: s, w: w, r: r}
	x.describe(body)
	if err := s.startCall(&x.call); err != nil {
		x.ledgerFailed(err)
		return
	}
	switch {
	case readErr != nil:
		x.respond(http.StatusRequestEntityTooLarge, problem{"invalid_request", readErr.Error()}, 0)
	case x.call.Destination == "":
		x.respond(http.StatusNotFound, problem{"unknown_path", "no route for " + r.Method + " " + r.URL.Path}, 0)
	default:
		x.f = s.script.pick(&x.call)
		x.run()
	}
}

func (x *exchange) describe(body []byte) {
	h := x.r.Header
	x.call = Call{
		At: time.Now().UTC(), Method: x.r.Method, Target: x.r.RequestURI, Header: h, Body: body,
		Key: h.Get("Idempotency-Key"), Aggregate: h.Get("X-Aggregate-Id"),
	}
	x.req = request{call: &x.call, fields: map[string]json.RawMessage{}}
	x.req.op, x.call.Destination, x.req.id = route(x.r.Method, x.r.URL.Path)
	switch {
	case x.call.Destination == "":
	case x.req.op == nil:
		x.call.Direction = Lookup
		x.call.Key = x.req.id
	case x.req.op.undoes != "":
		x.call.Direction = Undo
	default:
		x.call.Direction = Do
	}
}

// run handles the call, applying its scripted fault, latency and random failure.
func (x *exchange) run() {
	if x.f.hangs(HangBefore) && !x.hang() || !x.latency() {
		x.abort()
		return
	}
	switch {
	case x.f.is(Respond):
		x.finish(&x.call, Response{Status: x.f.Status, Fault: x.f.Action})
		maps.Copy(x.w.Header(), x.f.Header)
		x.send(x.f.Status, x.f.Body)
	case x.call.Direction == Lookup:
		x.lookup()
	case x.shouldFail():
		status := http.StatusServiceUnavailable
		if x.call.Destination == FraudCheck {
			status = http.StatusTooManyRequests
		}
		x.respond(status, problem{"unavailable", x.call.Destination + " is temporarily unavailable"}, x.req.op.retryAfter)
	default:
		x.process()
	}
}

func (x *exchange) latency() bool {
	x.mu.Lock()
	longest := uint64(x.settings.Latency[x.call.Destination])
	changed := x.changed
	x.mu.Unlock()
	if longest == 0 {
		return true
	}
	n := draw(fixedSeed, "latency", strconv.FormatInt(x.call.Seq, 10))
	return x.wait(time.Duration(longest-n%(longest/2+1)), changed)
}

// shouldFail reports whether the call fails randomly. The draw depends on the order and attempt, so
// the same calls fail in every run regardless of timing.
func (x *exchange) shouldFail() bool {
	attempt := x.call.Attempt
	if attempt == 0 {
		attempt = int(x.call.Seq)
	}
	return x.Settings().Rates[x.req.op.name].sample(fixedSeed, x.req.op.name, x.call.Aggregate, strconv.Itoa(attempt))
}

// process executes the call at most once per key and sends the response.
func (x *exchange) process() {
	if len(x.call.Body) > 0 && json.Unmarshal(x.call.Body, &x.req.fields) != nil {
		x.respond(http.StatusBadRequest, problem{"invalid_request", "the body is not a JSON object"}, 0)
		return
	}
	if x.call.Key != "" {
		claimed := x.claim()
		if !claimed {
			return
		}
	}
	if x.f == nil && x.call.Direction == Do && bytes.Contains(x.call.Body, []byte("lose-"+x.call.Destination)) {
		x.f = &Fault{Action: DropResponse}
	}
	if a := x.processAndSync(); a != nil {
		x.deliver(a)
	}
}

// claim reserves the idempotency key for this call and reports whether it succeeded. If not, it has
// already sent the response.
func (x *exchange) claim() bool {
	id := responseID(x.call.Destination, x.call.Key)
	hash := hashOf(&x.call)
	x.mu.Lock()
	first, busy := x.inFlight[id]
	before := x.state.responses[id]
	if !busy && before == nil {
		x.inFlight[id] = hash
	}
	x.mu.Unlock()
	if before != nil {
		first = before.Request
	}
	switch {
	case !busy && before == nil:
		return true
	case !bytes.Equal(first, hash):
		x.respond(http.StatusUnprocessableEntity, problem{"idempotency_key_reused", "this Idempotency-Key was used for a different request"}, 0)
	case busy:
		x.respond(http.StatusConflict, problem{"in_progress", "a request with this Idempotency-Key is in progress"}, 0)
	default:
		response := x.response(before.Status)
		response.Replayed = true
		x.finish(&x.call, response)
		x.w.Header().Set("Idempotent-Replayed", "true")
		x.deliver(before)
	}
	return false
}

// processAndSync processes the call, syncs the ledger, releases the key and returns the response.
func (x *exchange) processAndSync() *storedResponse {
	defer func() {
		x.mu.Lock()
		defer x.mu.Unlock()
		delete(x.inFlight, responseID(x.call.Destination, x.call.Key))
	}()
	if x.f.hangs(HangDuring) && !x.hang() {
		x.abort()
		return nil
	}
	a, upTo, err := x.work(&x.req, x.response(0))
	if err == nil {
		err = x.ledger.sync(upTo)
	}
	if err != nil {
		x.ledgerFailed(err)
		return nil
	}
	return a
}

// lookup sends the response stored under the key in the request path.
func (x *exchange) lookup() {
	id := responseID(x.call.Destination, x.call.Key)
	x.mu.Lock()
	_, busy := x.inFlight[id]
	known := x.state.responses[id]
	x.mu.Unlock()
	body := object{}
	switch {
	case busy:
		body["status"] = "in_progress"
	case known == nil:
		x.respond(http.StatusNotFound, problem{"not_found", "no request with this key was processed"}, 0)
		return
	default:
		_ = json.Unmarshal(known.Body, &body) // encoded by this package
		body["status"] = "done"
		if known.Status >= 400 {
			body["status"] = "rejected"
		}
	}
	x.respond(http.StatusOK, body, 0)
}

// response returns the outcome that the client observes for the given status.
func (x *exchange) response(status int) Response {
	if x.f == nil {
		return Response{Status: status}
	}
	if x.f.lost() {
		status = 0
	}
	return Response{Status: status, Fault: x.f.Action}
}

// respond sends a response without storing it or causing an effect.
func (x *exchange) respond(status int, body any, retryAfter int) {
	if retryAfter > 0 {
		x.w.Header().Set("Retry-After", strconv.Itoa(retryAfter))
	}
	x.finish(&x.call, x.response(status))
	x.deliver(&storedResponse{Status: status, Body: encode(body)})
}

// ledgerFailed responds with 500 after a ledger failure, because effects cannot be applied without
// the ledger.
func (x *exchange) ledgerFailed(err error) {
	x.logger.Error("simulator: failed to write ledger", "error", err)
	x.send(http.StatusInternalServerError, encode(problem{"ledger_unavailable", "failed to write the simulator ledger"}))
}

// deliver sends the response, subject to the call's fault.
func (x *exchange) deliver(a *storedResponse) {
	switch {
	case x.f.is(DropResponse), x.f.hangs(HangAfter) && !x.hang():
		x.abort()
	case x.f.is(StallBody):
		x.w.Header().Set("Content-Length", strconv.Itoa(len(a.Body)))
		x.send(a.Status, a.Body[:len(a.Body)/2])
		_ = http.NewResponseController(x.w).Flush()
		x.hang()
		x.abort()
	default:
		x.send(a.Status, a.Body)
	}
}

func (x *exchange) send(status int, body []byte) {
	x.w.Header().Set("Content-Type", "application/json")
	x.w.WriteHeader(status)
	_, _ = x.w.Write(body) // the client may have disconnected
}

// abort closes the connection.
func (x *exchange) abort() { panic(http.ErrAbortHandler) }

// hang blocks as specified by the fault. It returns false if the simulator is closed.
func (x *exchange) hang() bool { return x.wait(x.f.Duration, x.f.removed) }

// wait blocks for d or, if d is 0, until the client disconnects. It returns early if over is
// closed, and returns false if the simulator is closed.
func (x *exchange) wait(d time.Duration, over <-chan struct{}) bool {
	var timer <-chan time.Time
	gone := x.r.Context().Done()
	if d > 0 {
		t := time.NewTimer(d)
		defer t.Stop()
		timer = t.C
		gone = nil
	}
	select {
	case <-timer:
	case <-gone:
	case <-over:
	case <-x.closed.Done():
		return false
	}
	return true
}

func encode(v any) []byte {
	text, err := jsondoc.Marshal(v)
	if err != nil {
		panic("simulator: " + err.Error()) // v is always a local type or parsed JSON
	}
	return text
}
