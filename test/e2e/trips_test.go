package e2e

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/consumers"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

// trips is a service that publishes to its own topic, so it keeps taking bookings while Ebb's database is
// down. Its taxi API has no idempotency. Each of Ebb's services is a process of its own.
type trips struct {
	*splitStack
	server *databaseServer
	api    *fakeAPI
	kafka  *kgo.Client
	// taxi is the consumer.
	taxi *harness.Service
	// skew is added to the time of each event.
	skew   time.Duration
	events int

	mu sync.Mutex
	// ledger lists the calls that took effect, as "do TRIP" or "undo TRIP".
	ledger []string
	// refusals holds the responses to calls that take no effect.
	refusals map[string]apiResponse
}

const (
	tripSource = `aggregate: trip
topic: trips
created_by: Booked
canceled_by: Canceled
unique_by: { Booked: id, Canceled: id }
`
	taxiFile = `destination: taxi
aggregate: trip
on: Booked
base_url: %s
idempotent: false
retry: { base: 100ms, max: 200ms }
breaker: { after: 1000 }
request: { url: "/do/{{ event.trip }}" }
result: [ { succeeded: status == 200 }, { retry: status == 429 } ]
undo: { method: POST, url: "/undo/{{ event.trip }}", result: [ { succeeded: status == 200 } ] }
`
	guideFile = `destination: guide
aggregate: trip
on: GuideRequested
handler: go
`
)

// startTrips starts the relay, a compensator and the consumer, and completes the trip "known". files holds
// further destination files by name.
func startTrips(t *testing.T, files map[string]string) *trips {
	t.Helper()
	s := &trips{server: startServer(t), refusals: map[string]apiResponse{}}
	s.api = startFakeAPI(t, s.respond)
	s.splitStack = startSplitInfra(t, chain(), harness.Options{DSN: s.server.DSN()})
	client, admin := s.ebb.Kafka()
	s.kafka = client
	_, err := admin.CreateTopic(t.Context(), 1, 1, nil, "trips")
	require.NoError(t, err)
	source := filepath.Join(t.TempDir(), "trip.yaml")
	require.NoError(t, os.WriteFile(source, []byte(tripSource), 0o600))
	save(t, s.dir, "taxi", fmt.Sprintf(taxiFile, s.api.url))
	for name, text := range files {
		save(t, s.dir, name, text)
	}
	s.exits(0, "apply", "--slot", s.ebb.Slot(), "--sources", filepath.Dir(source), "--destinations", s.dir)
	s.relay = s.service("relay")
	s.compensator = s.service("compensator")
	s.taxi = s.consumer("taxi")
	for _, service := range []*harness.Service{s.relay, s.compensator, s.taxi} {
		service.AwaitReady()
	}
	s.complete("known")
	return s
}

func (s *trips) respond(r apiRequest) apiResponse {
	call := strings.ReplaceAll(strings.TrimPrefix(r.Target, "/"), "/", " ")
	s.mu.Lock()
	defer s.mu.Unlock()
	if response, refused := s.refusals[call]; refused {
		return response
	}
	s.ledger = append(s.ledger, call)
	return respondWith(http.StatusOK, "{}")
}

// refuse makes the API answer a call without taking effect, until accept is called.
func (s *trips) refuse(call string, response apiResponse) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.refusals[call] = response
}

func (s *trips) accept(call string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.refusals, call)
}

func (s *trips) effects() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.ledger)
}

func (s *trips) awaitEffect(call string) {
	s.t.Helper()
	s.until(func() (bool, string) {
		ledger := s.effects()
		return slices.Contains(ledger, call), fmt.Sprintf("%q is not in the ledger %q", call, ledger)
	})
}

func (s *trips) publish(eventType, trip string) {
	s.t.Helper()
	s.events++
	record := &kgo.Record{
		Topic: "trips", Key: []byte(trip), Value: fmt.Appendf(nil, `{"trip": %q}`, trip), Timestamp: time.Now().Add(s.skew),
		Headers: []kgo.RecordHeader{{Key: "id", Value: fmt.Append(nil, s.events)}, {Key: "eventType", Value: []byte(eventType)}},
	}
	require.NoError(s.t, s.kafka.ProduceSync(testkit.Context(s.t), record).FirstErr())
}

// bookMany books n trips, and returns them as calls.
func (s *trips) bookMany(n int) (calls []string) {
	s.t.Helper()
	for i := range n {
		trip := fmt.Sprintf("outage%d", i)
		s.publish("Booked", trip)
		calls = append(calls, "do "+trip)
	}
	return calls
}

// complete books a trip and waits until Ebb has recorded its call.
func (s *trips) complete(trip string) {
	s.t.Helper()
	s.publish("Booked", trip)
	s.awaitEffect("do " + trip)
	s.awaitStep(trip, "do", "SUCCEEDED")
}

func (s *trips) awaitStep(trip, direction, state string) {
	s.t.Helper()
	s.awaitText("1", fmt.Sprintf(`SELECT count(*)::text FROM ebb.steps t JOIN ebb.sagas s ON s.id = t.saga_id
		WHERE s.aggregate_id = '%s' AND t.direction = '%s' AND t.state = '%s'`, trip, direction, state))
}

// detachStandby returns a standby that lacks all later commits. Their results do not reach Kafka either, until the
// relay is launched again.
func (s *trips) detachStandby() *testkit.Standby {
	s.t.Helper()
	standby := s.server.StartStandby(testkit.Asynchronous)
	standby.CatchUp()
	standby.Disconnect()
	require.Zero(s.t, s.relay.Stop())
	return standby
}

// settle waits until the services have processed every event after a recovery. It completes the trip "last", and
// returns the calls that are parked.
func (s *trips) settle() (parked []string) {
	s.t.Helper()
	s.ebb.DB().Reset()
	s.complete("last")
	s.awaitText("0", "SELECT count(*)::text FROM ebb.steps WHERE state IN ('EXPECTED', 'WAITING', 'READY', 'CALLING', 'RESOLVING')")
	list := s.text(`SELECT coalesce(string_agg(t.direction || ' ' || s.aggregate_id, ','), '')
		FROM ebb.steps t JOIN ebb.sagas s ON s.id = t.saga_id WHERE t.state = 'PARKED'`)
	return strings.FieldsFunc(list, func(r rune) bool { return r == ',' })
}

// guideAPIVariable makes the test binary serve the destination "guide", with calls to the given URL.
const guideAPIVariable = "E2E_GUIDE_API"

// guideHandler is a Go handler that calls the API at its URL.
type guideHandler string

type guideRequest struct {
	Trip string `json:"trip"`
}

func serveGuide(url string) error {
	client := consumers.NewClient(consumers.Config{Logger: slog.New(slog.NewTextHandler(os.Stderr, nil))})
	consumers.Add(client, "guide", guideHandler(url))
	return client.Run(context.Background())
}

func (h guideHandler) Do(ctx context.Context, call consumers.Call[guideRequest]) (string, error) {
	return "booked", h.post(ctx, "/do/"+call.Input.Trip)
}

func (h guideHandler) Undo(ctx context.Context, call consumers.Call[guideRequest], _ string) error {
	return h.post(ctx, "/undo/"+call.Input.Trip)
}

func (h guideHandler) post(ctx context.Context, path string) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, string(h)+path, nil)
	if err != nil {
		return err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	return response.Body.Close()
}
