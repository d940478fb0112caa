package e2e

import (
	"context"
	"log/slog"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/consumers"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/fakeapi"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

var ticketProject = fstest.MapFS{
	"sources/ticket.yaml": {Data: []byte(`aggregate: ticket
outbox: { table: public.outbox, database: "${env:TICKETS_DSN}" }
fields: { key: ticket, time: created_at }
created_by: sold
canceled_by: returned
unique_by: { sold: once, returned: id }
outcomes: { base_url: "${env:TICKETS_URL}", url: /outcomes }
`)},
	"consumers/queue.yaml": {Data: []byte(`destination: queue
on: sold
base_url: "${env:QUEUE_URL}"
auth: { aws: { region: eu-west-1, service: sqs, access_key_id: AKID, secret_access_key: "${env:QUEUE_KEY}" } }
request: { url: "/queue/add/{{ meta.aggregateId }}" }
result: [{ succeeded: status == 200 }]
undo: { method: POST, url: "/queue/remove/{{ meta.aggregateId }}", result: [{ succeeded: status == 200 }] }
`)},
	"consumers/seats.yaml": {Data: []byte("destination: seats\non: sold\nafter: queue\nhandler: go\n")},
}

type soldTicket struct {
	ID string `json:"id"`
}

// ticketOffice is an installation whose processes have only the secrets that a deployment gives them.
// It is also the handler of the seats, which runs in the test's process and so has none of them.
type ticketOffice struct {
	ebb     *harness.Installation
	dir     string // of the project
	cluster *testkit.Cluster
	config  consumers.Config
	api     *fakeapi.API // the queue, and the receiver of outcomes
	ledger  fakeapi.Ledger

	services harness.Processes
	outcomes sync.Map // the states that the webhook has received
}

func (o *ticketOffice) Do(_ context.Context, call consumers.Call[soldTicket]) (soldTicket, error) {
	o.ledger.Add(call.Input.ID, "reserve")
	return call.Input, nil
}

func (o *ticketOffice) Undo(_ context.Context, _ consumers.Call[soldTicket], reserved soldTicket) error {
	o.ledger.Add(reserved.ID, "release")
	return nil
}

func (o *ticketOffice) serveAPI(r fakeapi.Request) fakeapi.Response {
	if r.Path == "/outcomes" {
		return o.recordOutcome(r)
	}
	if !strings.HasPrefix(r.Header.Get("Authorization"), "AWS4-HMAC-SHA256 Credential=AKID/") {
		return fakeapi.Response{Status: http.StatusForbidden}
	}
	o.ledger.Add(r.Segment(2), r.Segment(1))
	return fakeapi.JSON(http.StatusOK, "{}")
}

func startTicketOffice(t *testing.T) *ticketOffice {
	t.Helper()
	return startTicketOfficeOn(t, harness.StartKafka(t))
}

// startTicketOfficeOn takes the settings of the broker and, if there is one, the registry.
func startTicketOfficeOn(t *testing.T, kafka []string, migrateFlags ...string) *ticketOffice {
	t.Helper()
	o := &ticketOffice{cluster: testkit.StartCluster(t, testkit.Databases{"ebb": nil, "tickets": nil})}
	o.cluster.Exec("tickets", `CREATE TABLE outbox (id uuid PRIMARY KEY DEFAULT gen_random_uuid(), ticket text NOT NULL, type text NOT NULL,
		payload jsonb NOT NULL, created_at timestamptz NOT NULL DEFAULT clock_timestamp()); CREATE INDEX ON outbox (created_at)`)
	o.dir = t.TempDir()
	require.NoError(t, os.CopyFS(o.dir, ticketProject))
	o.api = &fakeapi.API{Handler: o.serveAPI, RecordCalls: true}
	api := o.api.Start(t)
	o.config = consumers.Config{
		DSN:     o.cluster.DSN("ebb"),
		Brokers: []string{settingValue(kafka[0])},
		Logger:  slog.New(slog.NewTextHandler(t.Output(), nil)),
	}
	if len(kafka) > 1 {
		o.config.RegistryURLs = []string{settingValue(kafka[1])}
	}

	shared := harness.NewInstallation(t, kafka...).With("EBB_DSN="+o.config.DSN, "EBB_ALLOW_PRIVATE=1")
	sources := []string{"TICKETS_DSN=" + o.cluster.DSN("tickets"), "TICKETS_URL=" + api}
	destinations := []string{"QUEUE_URL=" + api, "QUEUE_KEY=s3cret"}
	o.ebb = shared.With(sources...).With("EBB_SOURCES="+o.dir+"/sources", "EBB_DESTINATIONS="+o.dir+"/consumers")
	o.ebb.Run(0, append([]string{"admin", "migrate", "--partitions", "1"}, migrateFlags...)...)
	o.ebb.Run(0, "apply", "--partitions", "1")
	o.services = slices.Concat(
		shared.With(sources...).LaunchServices("relay", "monitor"),
		shared.With(destinations...).LaunchServices("consumer"),
		shared.With(sources...).With(destinations...).LaunchServices("compensator"),
	)
	o.services.AwaitReady()
	return o
}

// startHandler returns a function that waits for the handler to stop, and returns its error.
func (o *ticketOffice) startHandler(t *testing.T) (wait func() error) { return o.serve(t, o) }

// serve is like startHandler, for another handler of the seats.
func (o *ticketOffice) serve(t *testing.T, h consumers.Handler[soldTicket, soldTicket]) (wait func() error) {
	client := consumers.NewClient(o.config)
	consumers.Add(client, "seats", h)
	stopped := make(chan error, 1)
	go func() {
		defer close(stopped)
		stopped <- client.Run(t.Context())
	}()
	t.Cleanup(func() { _ = <-stopped })
	return func() error {
		testkit.Eventually(t, func() (bool, string) { return len(stopped) > 0, "the handler is still running" })
		return <-stopped
	}
}

// startStoppableHandler is like startHandler, but returns a function that stops the handler.
func (o *ticketOffice) startStoppableHandler(t *testing.T) (stop func()) {
	client := consumers.NewClient(o.config)
	consumers.Add(client, "seats", o)
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { assert.NoError(t, client.Run(ctx)) })
	t.Cleanup(running.Wait)
	return func() {
		cancel()
		running.Wait()
	}
}

// writeAndAwait writes an event of ticket 1, and waits until that ticket has exactly the given effects.
func (o *ticketOffice) writeAndAwait(t *testing.T, eventType, effects string) {
	t.Helper()
	o.cluster.Exec("tickets", `INSERT INTO outbox (ticket, type, payload) VALUES ('1', '`+eventType+`', '{"id": "1"}')`)
	o.awaitEffects(t, effects)
}

func (o *ticketOffice) awaitEffects(t *testing.T, effects string) {
	t.Helper()
	testkit.Eventually(t, func() (bool, string) {
		got := strings.Join(o.ledger.Effects("1"), " ")
		return got == effects, "the effects are: " + got
	})
}

// setSupportedReleases does what the migration of another release would.
func (o *ticketOffice) setSupportedReleases(list string) {
	o.cluster.Exec("ebb", "CREATE OR REPLACE FUNCTION ebb.supported_releases() RETURNS text[] RETURN '{"+list+"}'::text[]")
}

func TestHandler_NeedsNoSecretsOfSourcesOrDestinations(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	o := startTicketOffice(t)
	o.startHandler(t)
	o.writeAndAwait(t, "sold", "add reserve")
	o.writeAndAwait(t, "returned", "add reserve release remove")
	o.ebb.AwaitCLI(func(_ string, code int) bool { return code == 0 }, "status")
}

func TestDeployment_IsCheckedAndAudited(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	o := startTicketOffice(t)
	complete := o.ebb.With("QUEUE_URL=https://queue.example.com", "QUEUE_KEY=s3cret")
	complete.Run(0, "check", "--deployment=destinations", "--handlers=seats")
	require.Contains(t, o.ebb.Run(harness.ExitFailed, "check", "--deployment=destinations", "--handlers=seats"), "QUEUE_URL")

	require.Contains(t, o.ebb.Run(harness.ExitFailed, "apply", "--wait=1ms"), "destination seats is registered, but no running")
	o.startHandler(t)
	o.ebb.Run(0, "apply", "--wait=5m")

	withoutFiles := complete.With("EBB_SOURCES="+t.TempDir(), "EBB_DESTINATIONS="+t.TempDir(), "EBB_REQUIRE_BY=true")
	withoutFiles.Run(0, "check", "--deployment=destinations", "--handlers=seats")
	require.Contains(t, withoutFiles.Run(harness.ExitFailed, "check", "--deployment=destinations"), "destination seats: no program serves")
	withoutFiles.Run(0, "check", "--deployment=sources")
	for _, variable := range []string{"TICKETS_DSN", "TICKETS_URL"} {
		require.Contains(t, withoutFiles.With(variable+"=").Run(harness.ExitFailed, "check", "--deployment=sources"), variable)
	}

	require.Contains(t, withoutFiles.Run(harness.ExitUsage, "source", "remove", "ticket"), "add --by NAME")
	withoutFiles.Run(0, "source", "remove", "ticket", "--by=operator")
	var actions []string
	const query = "SELECT array_agg(action || CASE who WHEN 'operator' THEN ' by operator' ELSE '' END ORDER BY id) FROM ebb.operator_actions"
	require.NoError(t, o.cluster.Connect("ebb").QueryRow(t.Context(), query).Scan(&actions))
	require.Equal(t, []string{"add source", "add destination", "add destination", "remove source by operator"}, actions)
}

func TestHandler_RunsOnlyWithSupportedReleases(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	o := startTicketOffice(t)
	o.setSupportedReleases(sagastore.Release + ",98.0")
	waitForRunning := o.startHandler(t)
	o.writeAndAwait(t, "sold", "add reserve")

	o.setSupportedReleases("98.0,99.0")
	refusal := (&sagastore.ReleaseError{Supported: []string{"98.0", "99.0"}}).Error()
	require.ErrorContains(t, waitForRunning(), refusal)
	waitForRestarted := o.startHandler(t)
	require.EqualError(t, waitForRestarted(), refusal)
	require.Contains(t, o.ebb.Run(harness.ExitFailed, "admin", "migrate"), refusal)
	require.Regexp(t, `handler seats [^"]*98\.0 and 99\.0`, o.ebb.Run(harness.ExitFailed, "status", "--json"))
}
