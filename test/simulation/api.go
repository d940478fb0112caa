package simulation

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"path"
	"slices"
	"time"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/endpoint"
	"github.com/ebbline/ebb/internal/destinations/httpcall"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/simulation/oracle"
	"github.com/ebbline/ebb/test/simulation/story"
)

// apis is the state of the destinations' APIs. Each honors what its file declares, and nothing more.
type apis struct {
	records     []*record
	byID, byKey map[string]*record
	// answers holds the answers to each call's next requests, and outages the Break moves that apply.
	answers map[story.Call][]string
	outages []story.Move
}

func newAPIs() apis {
	return apis{byID: map[string]*record{}, byKey: map[string]*record{}, answers: map[story.Call][]string{}}
}

// record is an entry of the ledger, with what only the API needs to know.
type record struct {
	*oracle.Record
	// key is empty if an operator has made the call.
	key           string
	firstResponse config.SampleResponse
	// connection is the one over which the request arrived. No other can poll or abort it.
	connection saga.Connection
	// owesCallback is set until Ebb has accepted the webhook with the result of a pending call.
	owesCallback bool
}

func (r *record) body() story.Mapping {
	body := story.Mapping{"id": r.ID, "state": r.State, "reference": r.key}
	if !r.Incomplete {
		body["receiptId"] = r.ID
	}
	return body
}

func (r *record) response() config.SampleResponse {
	if r.State == oracle.Declined {
		return jsonResponse(http.StatusPaymentRequired, r.body())
	}
	return jsonResponse(http.StatusOK, r.body())
}

func jsonResponse(status int, body story.Mapping) config.SampleResponse {
	text, _ := json.Marshal(body) // only strings
	return config.SampleResponse{Status: status, Header: http.Header{"Content-Type": {"application/json"}}, Body: text}
}

// failures holds the response for each of story.Failures.
var failures = map[string]config.SampleResponse{
	story.Disconnect:  {Failure: config.ConnectionClosed},
	story.Unreachable: {Failure: config.ConnectionRefused},
	story.Forbidden:   jsonResponse(http.StatusForbidden, story.Mapping{"state": "error"}),
	story.Throttled:   jsonResponse(http.StatusTooManyRequests, story.Mapping{"state": "error"}),
	story.ServerError: jsonResponse(http.StatusInternalServerError, story.Mapping{"state": "error"}),
}

// respond answers a request of the current attempt.
func (w *world) respond(kind string, sent httpcall.Attempt) config.SampleResponse {
	_, purpose := config.SplitCallKind(kind)
	c := w.current.call
	answer := w.takeAnswer(c, purpose)
	o := w.order(c.Order)
	o.Requests = append(o.Requests, oracle.Request{
		Call: c, Purpose: purpose, Answer: answer, Disturbed: w.current.mishap != "", Sent: w.nextMoment(), Time: w.now,
	})
	w.current.purpose = purpose
	if response, fails := failures[answer]; fails {
		return response
	}
	if purpose != "request" {
		return w.answerQuery(purpose, path.Base(sent.Request.URL))
	}
	response := w.process(c, sent, answer)
	if answer == story.LoseResponse {
		return config.SampleResponse{Failure: config.ResponseTimedOut}
	}
	return response
}

func (w *world) takeAnswer(c story.Call, purpose string) string {
	for _, outage := range w.outages {
		if outage.OnlyRequests && purpose != "request" {
			continue
		}
		if outage.At == c.At && outage.Undo == c.Undo && (outage.Order == 0 || outage.Order == c.Order) {
			return outage.What
		}
	}
	answers := w.answers[c]
	if purpose != "request" || len(answers) == 0 {
		return story.Succeed
	}
	w.answers[c] = answers[1:]
	return answers[0]
}

// answerQuery answers a lookup of a key, or the poll or abort of an ID.
func (w *world) answerQuery(purpose, name string) config.SampleResponse {
	if purpose == "lookup" {
		found := []any{}
		if r := w.byKey[name]; r != nil {
			found = append(found, r.body())
		}
		return jsonResponse(http.StatusOK, story.Mapping{"data": found})
	}
	r := w.byID[name]
	isDeleted := r.State == oracle.Declined && w.project.Destination(r.At).Deletes
	if isDeleted || r.connection != w.connection {
		return jsonResponse(http.StatusNotFound, story.Mapping{"state": "missing"})
	}
	if purpose == "abort" && r.State == oracle.Pending {
		w.end(r, oracle.Declined)
	}
	return jsonResponse(http.StatusOK, r.body())
}

// process applies a call or an undo, unless the API recognizes its key.
func (w *world) process(c story.Call, sent httpcall.Attempt, answer string) config.SampleResponse {
	d := w.project.Destination(c.At)
	known := w.byKey[sent.Key]
	switch {
	case known == nil, d.Idempotent == "", c.Undo && d.UnsafeUndo:
	case d.Idempotent == "window" && w.now.Sub(known.Created) > story.KeyWindow:
	case d.Idempotent == "same_response":
		return known.firstResponse
	case answer == story.Reject: // as a duplicate
		return jsonResponse(http.StatusPaymentRequired, story.Mapping{"state": oracle.Declined})
	default:
		return known.response()
	}
	r := w.addRecord(c, sent.Key)
	w.link(r, sent)
	r.Incomplete = answer == story.OmitField && !d.Handler // a handler's undo reads only the ID
	switch {
	case answer == story.Reject:
		w.end(r, oracle.Declined)
	case answer == story.Pend && d.Pending != "":
		r.WasPending = true
		r.owesCallback = d.Pending != "poll"
	default:
		w.end(r, oracle.Done)
	}
	r.firstResponse = r.response()
	if answer == story.NewWord {
		body := r.body()
		body["state"] = "finished"
		r.firstResponse = jsonResponse(http.StatusOK, body)
	}
	return r.firstResponse
}

// addRecord adds a pending record to the ledger. An undo applies to all records of its call, until link narrows that.
func (w *world) addRecord(c story.Call, key string) *record {
	o := w.order(c.Order)
	r := &record{Record: &oracle.Record{Call: c, ID: w.nextRecordID(), State: oracle.Pending, Created: w.now}, key: key}
	r.connection = w.connection
	r.Began = w.nextMoment()
	for _, earlier := range o.Ledger {
		if c.Undo && earlier.Call == c.Opposite() {
			r.Undoes = append(r.Undoes, earlier)
		}
	}
	o.Ledger = append(o.Ledger, r.Record)
	w.records = append(w.records, r)
	w.byID[r.ID] = r
	w.byKey[key] = r
	return r
}

func (w *world) nextRecordID() string { return fmt.Sprintf("rec_%06d", len(w.records)+1) }

// link connects a record with those that its request names.
func (w *world) link(r *record, sent httpcall.Attempt) {
	if target := w.byID[path.Base(sent.Request.URL)]; target != nil {
		r.Undoes = []*oracle.Record{target.Record}
	}
	var body struct{ Parent string }
	_ = json.Unmarshal(sent.Request.Body, &body) // every file sends an object
	if parent := w.byID[body.Parent]; parent != nil {
		r.Parent = parent.Record
	}
}

// end gives a record its final state. A successful undo also stops its call, if that is still pending.
func (w *world) end(r *record, state string) {
	r.State = state
	r.Ended = w.nextMoment()
	w.order(r.Order).changed = true
	for _, target := range r.Undoes {
		if state == oracle.Done && target.State == oracle.Pending {
			w.end(w.byID[target.ID], oracle.Declined)
		}
	}
}

// latestRecord returns the latest record of a call, or nil.
func (w *world) latestRecord(c story.Call) *record {
	for _, r := range slices.Backward(w.records) {
		if r.Call == c {
			return r
		}
	}
	return nil
}

func (w *world) decide(m story.Move) error {
	r := w.latestRecord(m.Call)
	switch {
	case r == nil || r.State != oracle.Pending:
		return errImpossible
	case m.What == story.Reject:
		w.end(r, oracle.Declined)
	default:
		w.end(r, oracle.Done)
	}
	return nil
}

// reverse makes a call fail that Ebb knows as a success. Only a webhook with a result can report that.
func (w *world) reverse(ctx context.Context, m story.Move) error {
	r := w.latestRecord(m.Call)
	if r == nil || r.State != oracle.Done || r.Reversed || r.key == "" || w.project.Destination(m.At).Pending != "callback" {
		return errImpossible
	}
	if o := w.order(m.Order); o.Step(m.Call).State != saga.Succeeded.String() || o.InFlight > 0 {
		return errImpossible
	}
	r.State = oracle.Declined
	r.Reversed = true
	return w.sendCallback(ctx, r)
}

// sendCallback delivers the webhook for a record, which may be nil.
func (w *world) sendCallback(ctx context.Context, r *record) error {
	if r == nil || r.key == "" {
		return errImpossible
	}
	var err error
	switch w.project.Destination(r.At).Pending {
	case "callback":
		w.tick()
		err = w.deliverResult(ctx, r)
	case "hint":
		w.tick()
		_, err = w.Store.Steps.PollNow(ctx, sagastore.Callback{Dest: r.At, VendorID: r.ID, Who: workerName}, endpoint.Files{})
	default:
		return errImpossible
	}
	w.order(r.Order).changed = true
	if sagastore.IsRefusal(err) || errors.Is(err, saga.ErrTooEarly) {
		w.note(r.Order, "Ebb refuses the webhook for the %s", r.Call)
		return nil
	}
	w.note(r.Order, "a webhook says that the %s is %s", r.Call, r.State)
	r.owesCallback = r.State == oracle.Pending
	return err
}

func (w *world) deliverResult(ctx context.Context, r *record) error {
	key, err := saga.ParseID(r.key)
	if err != nil {
		return err
	}
	callback := sagastore.Callback{Dest: r.At, Dir: directionOf(r.Call), Key: key, Who: workerName}
	_, err = w.Store.Steps.Deliver(ctx, callback, func(ctx context.Context, step sagastore.OpenStep) (*sagastore.AttemptResult, error) {
		result, err := w.endpoints[r.At].ClassifyPayload(ctx, step, r.response().Body)
		if err != nil {
			return nil, err
		}
		result.Exchange.Started = time.Time{} // it is real time
		return result, nil
	})
	return err
}
