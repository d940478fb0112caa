package recovery

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/cdc/relay"
	"github.com/ebbline/ebb/internal/kafka/topics"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/internal/recovery/republish"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/dbidentity"
	"github.com/ebbline/ebb/internal/store/inbox"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/storetest"
	"github.com/ebbline/ebb/test/testkit/stream"
)

// The columns that identify and order the rows of a shop's outbox.
const (
	randomID        = "id uuid PRIMARY KEY DEFAULT gen_random_uuid()"
	serialID        = "id bigserial PRIMARY KEY"
	insertTime      = ", created_at timestamptz DEFAULT clock_timestamp()"
	transactionTime = ", created_at timestamptz DEFAULT now()"
)

// shopOptions describes a shop's outbox.
type shopOptions struct {
	columns string     // in addition to the required ones; created_at is mapped as the time
	prior   []string   // events written before the source is added
	dated   []priorRow // like prior, for a table that has created_at
	remote  bool       // the outbox is on another server than Ebb's database
	deleted bool       // the source declares that rows are deleted
}

// shop is an installation for tests of a whole recovery. Its source, order, has an outbox table. No
// service runs in the background: deliver does their work once. Billing is not idempotent, and gets
// one call for each event of type Due.
type shop struct {
	*outage
	env    process.Env
	own    *testkit.Cluster // has Ebb's database
	server *testkit.Cluster // has the outbox
	// database is the name of the outbox's database.
	database string
	file     string // the text of the source's file
	spec     *sources.Spec
	// calls holds the names of the events that billing was called for.
	calls []string
}

func setupShop(t *testing.T, o shopOptions) *shop {
	t.Helper()
	testkit.Slow(t)
	s := &shop{outage: &outage{kafka: stream.New(t, 1)}, database: "ebb"}
	s.own = testkit.StartCluster(t, testkit.Databases{"ebb": sagastore.Migrate})
	s.server = s.own
	s.testBundle = newBundle(t, s.own.DSN("ebb"), s.kafka.Codec)
	s.watermark = func(ctx context.Context, topic string) (*sagastore.Watermark, error) {
		return inbox.Watermark(ctx, s.kafka.Client, topic)
	}
	s.open()
	s.env = testkit.Env(s.pool, s.kafka.Brokers...)
	_, err := cdc.StartOwn(t.Context(), s.own.Connect("ebb"), s.env.Slot)
	require.NoError(t, err)
	s.addSource(o)
	s.subscribe("billing", "order", "Placed", "Due")
	s.r, err = Open(t.Context(), s.config())
	require.NoError(t, err)
	t.Cleanup(s.r.Close)
	s.deliver()
	return s
}

func (s *shop) addSource(o shopOptions) {
	outbox := "table: public.outbox"
	if o.remote {
		s.database = "shop"
		s.server = testkit.StartCluster(s.t, testkit.Databases{s.database: nil})
		secret := filepath.Join(s.t.TempDir(), "dsn")
		require.NoError(s.t, os.WriteFile(secret, []byte(s.server.DSN(s.database)), 0o600))
		outbox += ", database: '${file:" + secret + "}'"
	}
	if o.deleted {
		outbox += ", rows: deleted"
	}
	fields := "key: cart, type: kind, payload: body, aggregate: entity"
	if strings.Contains(o.columns, "created_at") {
		fields += ", time: created_at"
	}
	s.exec("CREATE TABLE public.outbox (" + o.columns + ", entity text DEFAULT 'order', cart text, kind text DEFAULT 'Due', body jsonb)")
	s.write("1", o.prior...)
	s.writePrior(o.dated)
	s.exec(cdc.CreatePublicationSQL(shopStream, "public.outbox"))
	s.applySource(fmt.Sprintf("aggregate: order\noutbox: {%s}\nfields: {%s}\ncreated_by: Placed\ncanceled_by: Canceled\n"+
		"unique_by: {Placed: id, Canceled: id}\nignore: [invoice, Viewed]\namount: $.total\ncurrency: {const: EUR}\n", outbox, fields))
}

// shopStream is the name of the source's slot and of its publication.
const shopStream = "ebb_outbox_order"

func (s *shop) applySource(file string) {
	s.t.Helper()
	spec, err := sources.Parse("order.yaml", []byte(file))
	require.NoError(s.t, err)
	_, err = cdc.StartSource(s.t.Context(), s.pool, spec, s.server.DSN(s.database), s.env.Slot)
	require.NoError(s.t, err)
	_, err = s.store.Definitions.RegisterSource(s.t.Context(), spec)
	require.NoError(s.t, err)
	s.file = file
	s.spec = spec
}

// subscribe registers a destination that is not idempotent.
func (s *shop) subscribe(destination, source string, eventTypes ...string) {
	s.t.Helper()
	_, err := storetest.Add(s.t.Context(), s.store, []sagastore.Destination{{
		Name: destination, Hash: "1", Source: []byte(destination), Aggregate: source, EventTypes: eventTypes, Rules: saga.Rules{MaxAttempts: 3},
	}})
	require.NoError(s.t, err)
}

// exec runs statements in the outbox's database.
func (s *shop) exec(statements ...string) { s.server.Exec(s.database, statements...) }

// write commits one event for each name, in turn.
func (s *shop) write(order string, events ...string) {
	for _, name := range events {
		s.exec(fmt.Sprintf(`INSERT INTO public.outbox (cart, body) VALUES ('%s', '{"name": "%s"}')`, order, name))
	}
}

func (s *shop) dropSlot() { s.exec("SELECT pg_drop_replication_slot('" + shopStream + "')") }

// publish runs the relay of a stream until Kafka has all of its rows.
func (s *shop) publish(cfg relay.Config) {
	s.t.Helper()
	cfg.StatusInterval = 10 * time.Millisecond
	r, err := relay.New(cfg)
	require.NoError(s.t, err)
	db := testkit.Pool(s.t, cfg.DSN)
	defer db.Close()
	var end string
	require.NoError(s.t, db.QueryRow(s.t.Context(), "SELECT pg_logical_emit_message(true, 'test', '')::text").Scan(&end))
	ctx, stop := context.WithCancel(s.t.Context())
	defer stop()
	stopped := make(chan error, 1)
	go func() { stopped <- r.Run(ctx) }()
	awaitSlot := func(condition string) {
		testkit.Eventually(s.t, func() (bool, string) {
			var met bool
			err := db.QueryRow(s.t.Context(), "SELECT "+condition+" FROM pg_replication_slots WHERE slot_name = $1", cfg.Slot).Scan(&met)
			return met, fmt.Sprint("slot ", cfg.Slot, ": want ", condition, ": ", err, r.Healthy())
		})
	}
	awaitSlot("confirmed_flush_lsn >= '" + end + "'")
	stop()
	require.NoError(s.t, testkit.Receive(s.t, stopped, "the relay's exit"))
	awaitSlot("NOT active")
}

func (s *shop) publishSource() {
	s.t.Helper()
	cfg, err := relay.Config{Env: s.env}.ForSource(s.spec)
	require.NoError(s.t, err)
	s.publish(cfg)
}

// publishOwn publishes Ebb's own events, and records the end offsets of their topics.
func (s *shop) publishOwn() {
	s.t.Helper()
	s.publish(relay.Config{Env: s.env})
	_, err := recordEndOffsets(s.t.Context(), names.Default, s.store.Inbox, s.kafka.Client, nil)
	require.NoError(s.t, err)
}

// deliver publishes the source's rows, stores their events and makes the calls that are due.
func (s *shop) deliver() {
	s.t.Helper()
	s.publishSource()
	s.consume()
	s.consumeAsCompensator()
	for {
		got, err := s.store.Steps.Claim(s.t.Context(), sagastore.ClaimRequest{
			Destination: "billing", Direction: saga.Do, Worker: "w", Limit: 1, Lease: time.Minute,
			Prepare: func(context.Context, sagastore.Claimed, map[string]sagastore.Response) sagastore.Prepared {
				return sagastore.Prepared{Content: []byte("charge"), Route: 1}
			},
		})
		require.NoError(s.t, err)
		if len(got.Claimed) == 0 {
			return
		}
		s.respond(got.Claimed[0])
		const nameSQL = "SELECT convert_from(body, 'UTF8')::json ->> 'name' FROM ebb.events WHERE id = $1"
		s.calls = append(s.calls, s.query(nameSQL, [16]byte(got.Claimed[0].Saga))...)
	}
}

// consumeAsCompensator stores the source's cancels, and a dead letter for each event that no file mentions.
func (s *shop) consumeAsCompensator() {
	s.t.Helper()
	ctx := s.t.Context()
	topic, _ := s.unread()
	group := names.Default.CancelGroup("order")
	stored, err := s.store.Inbox.Offsets(ctx, group)
	require.NoError(s.t, err)
	topic.readers = []reader{{stored: stored}}
	require.NoError(s.t, s.r.read(ctx, topic.name, topic.earliestOffset, func(batch []*kgo.Record) error {
		records, err := s.r.mappingOf(topic).LabeledRecords(ctx, batch)
		require.NoError(s.t, err)
		_, err = s.store.Inbox.Ingest(ctx, sagastore.Poll{
			Reader:  sagastore.Reader{Name: group, TopicIDs: map[string][16]byte{topic.name: topic.state.ID}},
			Records: records, Source: topic.source, RejectUnmentioned: true,
		})
		return err
	}))
}

// requireCalls calls deliver, and requires that all calls so far were for these space-separated events.
func (s *shop) requireCalls(events string) {
	s.t.Helper()
	s.deliver()
	require.Equal(s.t, events, strings.Join(s.calls, " "))
}

// track stores the gaps of both streams, as the monitor does.
func (s *shop) track() {
	s.t.Helper()
	_, err := cdc.Track(s.t.Context(), s.pool, s.pool, cdc.OwnStream(s.env.Slot), nil)
	require.NoError(s.t, err)
	_, err = cdc.Track(s.t.Context(), s.pool, s.server.Connect(s.database), cdc.SourceStream(s.spec, s.env.Slot), nil)
	require.NoError(s.t, err)
}

// gaps returns the cause and the resolution of each gap that was not requested, oldest first.
func (s *shop) gaps() []string {
	return s.query("SELECT cause || ' ' || coalesce(resolution, 'open') FROM ebb.gaps WHERE cause <> 'requested' ORDER BY found_at")
}

// verify returns the result of a new service's check of the database.
func (s *shop) verify() error {
	s.t.Helper()
	checker, err := dbidentity.New(dbidentity.Config{Env: s.env})
	require.NoError(s.t, err)
	defer checker.Close()
	return checker.Verify(s.t.Context())
}

// backUp copies the files of Ebb's server. The result returns the server to that state.
func (s *shop) backUp() (restore func()) {
	s.publishOwn()
	backup := s.own.Snapshot()
	s.pool.Reset()
	return func() {
		s.own.Restore(backup)
		s.reconnect()
	}
}

// dump is like backUp, for a logical backup of Ebb's database.
func (s *shop) dump() (restore func()) {
	s.publishOwn()
	s.own.Dump("ebb")
	s.pool.Reset()
	return func() {
		s.own.Load("ebb")
		s.reconnect()
	}
}

// reconnect drops the connections and the caches that a replaced database has made stale.
func (s *shop) reconnect() {
	s.pool.Reset()
	s.open()
	s.r.cfg.Store = s.store
}

func (s *shop) deleteTopics(list ...string) {
	s.t.Helper()
	deleted, err := s.kafka.Admin.DeleteTopics(s.t.Context(), list...)
	require.NoError(s.t, err)
	require.NoError(s.t, deleted.Error())
	s.kafka.Client.PurgeTopicsFromClient(list...)
	s.r.client.PurgeTopicsFromClient(list...)
}

// loseKafka deletes every topic, and with them the committed offsets.
func (s *shop) loseKafka() {
	s.t.Helper()
	listed, err := s.kafka.Admin.ListTopics(s.t.Context())
	require.NoError(s.t, err)
	s.deleteGroups()
	s.deleteTopics(listed.Names()...)
}

func (s *shop) deleteGroups() {
	s.t.Helper()
	groups, err := s.kafka.Admin.ListGroups(s.t.Context())
	require.NoError(s.t, err)
	_, err = s.kafka.Admin.DeleteGroups(s.t.Context(), groups.Groups()...)
	require.NoError(s.t, err)
}

// expireRecords deletes all records of the source's topic.
func (s *shop) expireRecords() {
	s.t.Helper()
	ends, err := s.kafka.Admin.ListEndOffsets(s.t.Context(), testkit.TopicOrder)
	require.NoError(s.t, err)
	_, err = s.kafka.Admin.DeleteRecords(s.t.Context(), ends.Offsets())
	require.NoError(s.t, err)
}

// option changes the configuration of a recovery, as a flag of `ebb recover` does.
type option func(*Config)

func nothingLost(c *Config) { c.Stream.NothingLost = true }
func sinceAnHour(c *Config) { c.Stream.Since = time.Now().Add(-time.Hour) }

var acceptLoss = Decisions{AcceptLoss: true, Reason: "reconciled"}

func (s *shop) config(options ...option) Config {
	s.t.Helper()
	set, err := sources.Load(s.t.Context(), s.pool)
	require.NoError(s.t, err)
	cfg := Config{
		Env: s.env, Store: s.store, Codec: s.codec, InFlight: time.Millisecond,
		Stream: republish.Config{Env: s.env, Store: s.store, Decoder: s.codec, Sources: set},
	}
	for _, name := range schemas.OwnTopics(names.Default) {
		spec := topics.Spec{Name: name, Partitions: 1, Configs: map[string]string{"retention.ms": "604800000"}}
		cfg.Stream.Topics = append(cfg.Stream.Topics, spec)
	}
	for _, change := range options {
		change(&cfg)
	}
	return cfg
}

func (s *shop) newRecovery(options ...option) *Recovery {
	s.t.Helper()
	r, err := Open(s.t.Context(), s.config(options...))
	require.NoError(s.t, err)
	return r
}

// planError returns the error with which a recovery refuses to begin, or nil.
func (s *shop) planError(options ...option) error {
	s.t.Helper()
	r := s.newRecovery(options...)
	defer r.Close()
	_, err := r.Plan(s.t.Context())
	return err
}

func (s *shop) previewAll(options ...option) Result {
	s.t.Helper()
	return s.runPlan(options, (*Plan).Preview)
}

func (s *shop) recoverAll(d Decisions, options ...option) Result {
	s.t.Helper()
	return s.runPlan(options, func(p *Plan, ctx context.Context) (Result, error) { return p.Apply(ctx, d) })
}

func (s *shop) runPlan(options []option, run func(*Plan, context.Context) (Result, error)) Result {
	s.t.Helper()
	r := s.newRecovery(options...)
	defer r.Close()
	plan, err := r.Plan(s.t.Context())
	require.NoError(s.t, err)
	out, err := run(plan, s.t.Context())
	require.NoError(s.t, err)
	return out
}

func (s *shop) previewSource(source string, options ...option) *StreamResult {
	s.t.Helper()
	r := s.newRecovery(options...)
	defer r.Close()
	plan, err := r.PlanSource(s.t.Context(), source)
	require.NoError(s.t, err)
	return plan.Preview(s.t.Context())
}

func (s *shop) recoverSource(source string, d Decisions, options ...option) *StreamResult {
	s.t.Helper()
	r := s.newRecovery(options...)
	defer r.Close()
	plan, err := r.PlanSource(s.t.Context(), source)
	require.NoError(s.t, err)
	out, err := plan.Apply(s.t.Context(), d)
	require.NoError(s.t, err)
	return out
}

// repair recovers the source order without accepting a loss.
func (s *shop) repair(options ...option) *StreamResult {
	s.t.Helper()
	return s.recoverSource("order", Decisions{}, options...)
}

// releaseHeld releases the held events with the given names, in that order. They must belong to one order.
func (s *shop) releaseHeld(events ...string) {
	s.t.Helper()
	held, err := s.store.DeadLetters.HeldEvents(s.t.Context(), "order")
	require.NoError(s.t, err)
	var decision sagastore.HeldDecision
	for _, name := range events {
		for _, e := range held {
			if strings.Contains(string(e.Body), `"`+name+`"`) {
				decision.Aggregate = e.Aggregate
				decision.Release = append(decision.Release, e.HeldID)
			}
		}
	}
	require.Len(s.t, decision.Release, len(events))
	require.NoError(s.t, s.store.DeadLetters.DecideHeld(s.t.Context(), decision, by))
}

// requireHeld requires that the recovery has left nothing but n held events, of which the first has a reason.
func requireHeld(t *testing.T, out *StreamResult, n int, reason string) {
	t.Helper()
	require.True(t, out.OnlyHeld(), out.Err())
	require.Len(t, out.Held, n)
	require.Contains(t, out.Held[0].Reason, reason)
}

// requirePeriod requires that the recovery asks the operator to accept the loss of one period.
func requirePeriod(t *testing.T, out *StreamResult, reason string) {
	t.Helper()
	require.ErrorContains(t, out.Err(), "--accept-loss")
	require.Len(t, out.Periods, 1)
	require.Contains(t, out.Periods[0].Reason, reason)
	require.Empty(t, out.Lost)
}
