package outcomes_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/prometheus/client_golang/prometheus"
	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/endpoint"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/outcomes"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/keyring"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/fakeapi"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/storetest"
	"github.com/ebbline/ebb/test/testkit/stream"
)

func TestMain(m *testing.M) { testkit.Main(m) }

const secret = "whsec_c2lnbmluZy1rZXk="

var by = sagastore.Action{Who: "ada", Reason: "guest called"}

// bundle is a saga store. The test plays the destinations and the relay.
type bundle struct {
	*testing.T
	pool   *pgxpool.Pool
	store  *sagastore.Store
	stream *stream.Stream

	destinations map[string]sagastore.Destination
	events       int64
	relayed      []uuid.UUID
}

func setup(t *testing.T) *bundle {
	t.Helper()
	b := &bundle{
		T: t, pool: testkit.Pool(t, testkit.DB(t, sagastore.Migrate)), stream: stream.New(t, 1),
		destinations: map[string]sagastore.Destination{}, relayed: []uuid.UUID{},
	}
	b.openStore("")
	return b
}

// openStore replaces the store with one that has the given encryption keys.
func (b *bundle) openStore(encodedKeys string) {
	b.Helper()
	keys, err := keyring.Parse(encodedKeys)
	require.NoError(b, err)
	b.store, err = sagastore.Open(sagastore.Config{Env: testkit.Env(b.pool), Encoder: b.stream.Codec, Keyring: keys})
	require.NoError(b, err)
}

// destination registers a destination for the event type "placed".
func (b *bundle) destination(name, aggregate, more string) {
	b.Helper()
	spec, err := config.Parse(name, fmt.Appendf(nil, "destination: %s\naggregate: %s\non: placed\nbase_url: https://example.com\n"+
		"request: {url: /do}\nresult: &ok [{succeeded: status == 200}]\nundo: {method: POST, url: /undo, result: *ok}\n%s",
		name, aggregate, more))
	require.NoError(b, err)
	b.destinations[name] = endpoint.Destination(spec)
	var all []sagastore.Destination
	for _, d := range b.destinations {
		all = append(all, d)
	}
	_, err = storetest.Replace(b.Context(), b.store, all)
	require.NoError(b, err)
}

// source registers a source, with a webhook unless to is nil.
func (b *bundle) source(aggregate string, to *receiver) {
	b.Helper()
	text := fmt.Sprintf("aggregate: %s\ntopic: %[1]s.events\ncreated_by: placed\n", aggregate)
	if to != nil {
		text += fmt.Sprintf("outcomes: {base_url: %q, url: /outcomes, auth: {standard_webhooks: '${env:SECRET}'}, headers: {X-Tenant: t1}}\n",
			to.url)
	}
	spec, err := sources.Parse(aggregate+".yaml", []byte(text))
	require.NoError(b, err)
	_, err = b.store.Definitions.RegisterSource(b.Context(), spec)
	require.NoError(b, err)
}

// place ingests a create event whose published ID is "evt-" + id.
func (b *bundle) place(aggregate, id string) saga.ID {
	b.Helper()
	b.events++
	sagaID, err := saga.ParseID(stream.EventID(b.events))
	require.NoError(b, err)
	for name, d := range b.destinations {
		if d.Aggregate != aggregate {
			continue
		}
		_, err := b.store.Inbox.Ingest(b.Context(), sagastore.Poll{
			Reader: sagastore.Reader{Name: "ebb." + name, Destination: name},
			Records: []sagastore.Record{{Position: sagastore.Position{Topic: aggregate + ".events", Offset: b.events}, Event: &sagastore.Event{
				ID: sagaID, PublishedID: "evt-" + id, Type: "placed", Aggregate: sagastore.Key{Type: aggregate, ID: id}, Version: 1,
				Payload: []byte("{}"), Body: []byte("{}"),
			}}},
		})
		require.NoError(b, err)
	}
	return sagaID
}

// respond answers the one due call of a destination.
func (b *bundle) respond(dest string, dir saga.Direction, outcome saga.Outcome, status int, body string) {
	b.Helper()
	request := []byte(`["POST","","/call",null,{}]`)
	got, err := b.store.Steps.Claim(b.Context(), sagastore.ClaimRequest{
		Destination: dest, Direction: dir, Worker: "w", Limit: 10, Lease: time.Minute,
		Prepare: func(context.Context, sagastore.Claimed, map[string]sagastore.Response) sagastore.Prepared {
			return sagastore.Prepared{Content: request}
		},
	})
	require.NoError(b, err)
	require.Len(b, got.Claimed, 1)
	result := sagastore.AttemptResult{
		Claimed: got.Claimed[0], Worker: "w", Result: saga.Result{Outcome: outcome, InDoubt: outcome == saga.OutcomeUnknown},
		Exchange: sagastore.Exchange{Sent: true, Status: status, Body: []byte(body), Started: time.Now()},
	}
	if outcome != saga.OutcomeSucceeded {
		result.Result.Reason = fmt.Sprint("status ", status)
	} else if dir == saga.Do {
		result.Result.UndoMode = saga.UndoPinned
		result.Undo = request
	}
	failures, err := b.store.Steps.Record(b.Context(), []sagastore.AttemptResult{result})
	require.NoError(b, err)
	for _, err := range failures {
		require.NoError(b, err)
	}
}

// complete runs a saga whose only destination is dest.
func (b *bundle) complete(dest, id string) saga.ID {
	b.Helper()
	sagaID := b.place(b.destinations[dest].Aggregate, id)
	b.respond(dest, saga.Do, saga.OutcomeSucceeded, http.StatusCreated, `{"id":"pay-`+id+`"}`)
	return sagaID
}

// compensate starts the compensation of all failing sagas.
func (b *bundle) compensate() {
	b.Helper()
	_, err := b.store.Compensations.Sweep(b.Context(), 0, 10)
	require.NoError(b, err)
}

// relay publishes the new saga events in Ebb's outbox.
func (b *bundle) relay() {
	b.Helper()
	rows, _ := b.pool.Query(b.Context(), `SELECT id, aggregateid, type, payload FROM ebb.outbox
		WHERE aggregatetype = 'saga' AND id <> ALL ($1) ORDER BY id`, b.relayed)
	var id uuid.UUID
	var key, eventType string
	var payload []byte
	_, err := pgx.ForEachRow(rows, []any{&id, &key, &eventType, &payload}, func() error {
		b.relayed = append(b.relayed, id)
		b.stream.Write(&kgo.Record{
			Topic: testkit.TopicSaga, Key: []byte(key), Value: slices.Clone(payload), Headers: stream.Headers(id.String(), eventType, 1),
		})
		return nil
	})
	require.NoError(b, err)
}

// run runs the webhooks until the test ends.
func (b *bundle) run() *outcomes.Runner {
	r, _ := b.start()
	return r
}

// start runs the webhooks until stop is called or the test ends.
func (b *bundle) start() (r *outcomes.Runner, stop func()) {
	r = outcomes.NewRunner(outcomes.Config{
		Env: testkit.Env(b.pool, b.stream.Brokers...), Store: b.store, Decoder: b.stream.Codec, Registerer: prometheus.NewRegistry(),
		Lookup: config.Lookup{Env: func(name string) (string, bool) { return map[string]string{"SECRET": secret}[name], name == "SECRET" }},
	})
	ctx, cancel := context.WithCancel(b.Context())
	var running sync.WaitGroup
	running.Go(func() { assert.NoError(b, r.Run(ctx)) })
	stop = func() {
		cancel()
		running.Wait()
	}
	b.Cleanup(stop)
	return r, stop
}

// awaitDeadLetters waits until exactly n dead letters are open.
func (b *bundle) awaitDeadLetters(n int64) {
	b.Helper()
	testkit.Eventually(b, func() (bool, string) {
		open, err := b.store.DeadLetters.CountDeadLetters(b.Context())
		require.NoError(b, err)
		return open == n, fmt.Sprint(open, " open dead letters")
	})
}

// delayedCause returns what `ebb status` says about dead letters.
func (b *bundle) delayedCause() inspect.Finding {
	b.Helper()
	status, err := inspect.ReadWork(b.Context(), inspect.StatusConfig{Env: testkit.Env(b.pool), Store: b.store})
	require.NoError(b, err)
	causes := slices.DeleteFunc(status.Blocked, func(c inspect.Finding) bool { return c.Code != inspect.DeadLettersOpen })
	require.Len(b, causes, 1)
	return causes[0]
}

// current returns the outcome of an aggregate's only saga as JSON.
func (b *bundle) current(aggregate, id string) string {
	b.Helper()
	list, err := outcomes.Of(b.Context(), b.pool, b.store, sagastore.Key{Type: aggregate, ID: id})
	require.NoError(b, err)
	require.Len(b, list, 1)
	data, err := json.Marshal(list[0])
	require.NoError(b, err)
	return string(data)
}

// receiver is a service's webhook endpoint.
type receiver struct {
	t   *testing.T
	url string

	mu       sync.Mutex
	statuses []int  // of the next responses; the last one repeats
	failing  string // matches the bodies that get status 500
	wait     string // the Retry-After header of every response
	keys     []string
	accepted []string
}

func newReceiver(t *testing.T, statuses ...int) *receiver {
	t.Helper()
	r := &receiver{t: t, statuses: statuses}
	api := &fakeapi.API{Handler: r.serve}
	r.url = api.Start(t)
	return r
}

func (r *receiver) serve(req fakeapi.Request) fakeapi.Response {
	assert.Equal(r.t, []string{"POST /outcomes", req.Key, "t1", "application/json"},
		[]string{req.Method + " " + req.Path, req.Header.Get("Webhook-Id"), req.Header.Get("X-Tenant"), req.Header.Get("Content-Type")})
	if verifier, err := standardwebhooks.NewWebhook(secret); assert.NoError(r.t, err) {
		assert.NoError(r.t, verifier.Verify([]byte(req.Body), req.Header))
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	status := r.statuses[0]
	if len(r.statuses) > 1 {
		r.statuses = r.statuses[1:]
	}
	if r.failing != "" && regexp.MustCompile(r.failing).MatchString(req.Body) {
		status = http.StatusInternalServerError
	}
	r.keys = append(r.keys, req.Key)
	if status/100 == 2 {
		r.accepted = append(r.accepted, req.Body)
	}
	response := fakeapi.Response{Status: status}
	if r.wait != "" {
		response.Header = http.Header{"Retry-After": {r.wait}}
	}
	return response
}

func (r *receiver) setRetryAfter(seconds string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.wait = seconds
}

func (r *receiver) setStatus(status int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.statuses = []int{status}
}

// fail makes the receiver answer 500 to the outcomes that match a pattern, or to none if it is "".
func (r *receiver) fail(pattern string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.failing = pattern
}

// await waits for n accepted outcomes and returns them as "ID STATE REVISION".
func (r *receiver) await(n int) (summaries []string) {
	r.t.Helper()
	testkit.Eventually(r.t, func() (bool, string) { return len(r.bodies()) >= n, fmt.Sprint(r.bodies()) })
	for _, body := range r.bodies() {
		var o outcomes.Outcome
		require.NoError(r.t, json.Unmarshal([]byte(body), &o))
		summaries = append(summaries, fmt.Sprint(o.ID, " ", o.State, " ", o.Revision))
	}
	return summaries
}

func (r *receiver) bodies() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.accepted)
}

func (r *receiver) idempotencyKeys() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.keys)
}
