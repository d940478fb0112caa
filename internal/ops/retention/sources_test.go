package retention_test

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/retention"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/keyring"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/storetest"
)

const (
	roles = "created_by: placed\ncanceled_by: dropped\n"
	facts = roles + "amount: $.price\ncurrency: {const: EUR}\ncustomer: $.guest.id\nsearch: $.guest.name\n"
	// secret is in every payload, request and response of guest 7.
	secret = "Ann Secret"
)

var operator = sagastore.Action{Who: "ops", Reason: "request 114"}

// team is an installation whose test registers the sources.
type team struct {
	*bundle
	store  *sagastore.Store
	eraser retention.Eraser
	offset int64
}

func setupTeam(t *testing.T, keys keyring.Keyring) *team {
	t.Helper()
	b := setupWith(t, sagastore.Migrate)
	store, err := sagastore.Open(sagastore.Config{Env: testkit.Env(b.pool), Encoder: encoder{}, Keyring: keys})
	require.NoError(t, err)
	return &team{bundle: b, store: store, eraser: retention.Eraser{Env: testkit.Env(b.pool), Keyring: keys}}
}

// source registers a source, and a destination with the same name.
func (b *team) source(name, keys string) {
	b.t.Helper()
	b.exec(`INSERT INTO ebb.destinations (name, version, hash, spec, aggregate, event_types, rules, applied_at)
		VALUES ($1, 1, '', '', $1, '{placed,changed}', '{"Idempotency":"same_response"}', 'epoch') ON CONFLICT DO NOTHING`, name)
	spec, err := sources.Parse(name+".yaml", fmt.Appendf(nil, "aggregate: %s\ntopic: %[1]s.events\n%s", name, keys))
	require.NoError(b.t, err)
	_, err = b.store.Definitions.RegisterSource(b.t.Context(), spec)
	require.NoError(b.t, err)
}

// event returns an event of a guest, with an ID that is not a UUIDv7. Version 1 is the create event.
func event(ref string, version, guest int) *sagastore.Event {
	aggregate, id, _ := strings.Cut(ref, "/")
	name := "Bob"
	kind := "changed"
	if guest == 7 {
		name = secret
	}
	if version == 1 {
		kind = "placed"
	}
	body := fmt.Appendf(nil, `{"price":12.50,"guest":{"id":%d,"name":%q}}`, guest, name)
	return &sagastore.Event{
		ID: saga.ID(uuid.New()), Type: kind, Aggregate: sagastore.Key{Type: aggregate, ID: id}, Version: int64(version),
		Payload: body, Body: body, CreatedAt: time.Now(),
	}
}

// ingest consumes an event and returns the claimed steps, at most limit.
func (b *team) ingest(e *sagastore.Event, limit int) []sagastore.Claimed {
	b.t.Helper()
	name := e.Aggregate.Type
	b.offset++
	got, err := b.store.Inbox.Ingest(b.t.Context(), sagastore.Poll{
		Reader:  sagastore.Reader{Name: "ebb." + name, Destination: name},
		Records: []sagastore.Record{{Position: sagastore.Position{Topic: name + ".events", Offset: b.offset}, Event: e}},
		Claim: sagastore.ClaimRequest{
			Destination: name, Worker: "w", Limit: limit, Lease: time.Minute,
			Prepare: func(context.Context, sagastore.Claimed, map[string]sagastore.Response) sagastore.Prepared {
				return sagastore.Prepared{Content: e.Body}
			},
		},
	})
	require.NoError(b.t, err)
	return got[0].Claimed
}

// deliver consumes events and returns the number of resulting calls, which succeed.
func (b *team) deliver(events ...*sagastore.Event) (calls int) {
	b.t.Helper()
	for _, e := range events {
		for _, c := range b.ingest(e, 1) {
			_, err := b.store.Steps.Record(b.t.Context(), []sagastore.AttemptResult{{
				Claimed: c, Result: saga.Result{Outcome: saga.OutcomeSucceeded, UndoMode: saga.UndoPinned}, Undo: e.Body,
				Exchange: sagastore.Exchange{Sent: true, Status: 200, Body: e.Body},
			}})
			require.NoError(b.t, err)
			calls++
		}
	}
	return calls
}

func (b *team) deadLetter(e *sagastore.Event, offset int64) {
	b.t.Helper()
	storetest.SaveDeadLetter(b.t, b.store, sagastore.Position{Topic: e.Aggregate.Type + ".events", Offset: offset},
		&sagastore.DeadLetter{Reason: "no ID", Key: []byte(e.Aggregate.ID), Value: e.Payload})
}

func (b *team) plan(s retention.Selection) *retention.Plan {
	b.t.Helper()
	plan, err := b.eraser.Plan(b.t.Context(), s)
	require.NoError(b.t, err)
	return plan
}

// erase returns the erased aggregates, and the skipped ones with their reason.
func (b *team) erase(s retention.Selection) (out []string) {
	b.t.Helper()
	plan := b.plan(s)
	require.NoError(b.t, b.eraser.Erase(b.t.Context(), plan, operator))
	for _, a := range plan.Aggregates {
		out = append(out, strings.TrimSpace(a.Type+"/"+a.ID+" "+a.SkipReason))
	}
	return out
}

// tablesWithSecret searches every table of Ebb's.
func (b *team) tablesWithSecret() (out []string) {
	b.t.Helper()
	for _, table := range b.texts("SELECT 'ebb.' || relname FROM pg_class WHERE relnamespace = 'ebb'::regnamespace " +
		"AND relkind IN ('r', 'p') AND NOT relispartition") {
		out = append(out, b.texts(fmt.Sprintf("SELECT '%s' FROM %[1]s r WHERE r::text ~ '%[2]s|%[2]x' LIMIT 1", table, secret))...)
	}
	return out
}

func TestErase_RemovesCopiesAndKeepsAggregateAlive(t *testing.T) {
	t.Parallel()
	b := setupTeam(t, keyring.Keyring{})
	b.source("booking", facts)
	placed := event("booking/77", 1, 7)
	changed := event("booking/77", 2, 7)
	unrouted := event("booking/77", 3, 7)
	unrouted.Type = "noted"
	require.Equal(t, 3, b.deliver(placed, changed, event("booking/78", 1, 8)))
	require.NoError(t, b.store.Inbox.StoreEvents(t.Context(), []*sagastore.Event{unrouted}))
	deadLetters := func() {
		b.deadLetter(event("booking/79", 1, 7), 100)
		b.deadLetter(event("booking/80", 1, 8), 101)
	}
	deadLetters()
	require.Subset(t, b.tablesWithSecret(), []string{"ebb.events", "ebb.requests", "ebb.calls", "ebb.dead_letters"})

	require.Empty(t, b.plan(retention.Selection{Customer: "7"}).Unsearched)
	require.Equal(t, []string{"booking/77", "booking/79"}, b.erase(retention.Selection{Customer: "7"}))
	require.Empty(t, b.tablesWithSecret())
	require.Equal(t, []string{"77 12.50 EUR", "78 12.50 EUR 8"},
		b.texts("SELECT concat_ws(' ', aggregate_id, amount, currency, customer) FROM ebb.events WHERE is_create ORDER BY 1"))
	require.Empty(t, b.texts("SELECT type FROM ebb.outbox WHERE aggregateid = '77'"))
	require.Empty(t, b.erase(retention.Selection{Customer: "7"}))

	placed.Payload = append(placed.Payload, ' ') // as another converter would write it
	require.Zero(t, b.deliver(placed, changed))
	deadLetters()
	older := event("booking/77", 3, 7)
	older.Type = "noted"
	older.CreatedAt = unrouted.CreatedAt
	missing, err := b.store.Inbox.MissingEvents(t.Context(), []*sagastore.Event{unrouted, older})
	require.NoError(t, err)
	require.Empty(t, missing)
	require.Empty(t, b.tablesWithSecret(), "redelivery must not restore the data")
	require.Equal(t, []string{"erased", ""}, b.texts("SELECT resolution FROM ebb.dead_letters ORDER BY id"))

	require.Equal(t, 1, b.deliver(event("booking/77", 4, 0)), "a later event runs")
	canceled := event("booking/77", 2, 0)
	canceled.Type = "dropped"
	b.deliver(canceled)
	request := sagastore.Signal{Begin: &sagastore.Begin{Saga: placed.ID}}
	require.NoError(t, b.store.Compensations.Compensate(t.Context(), sagastore.Reader{Name: "ebb.compensator"}, []sagastore.Signal{request}))
	require.Equal(t, []string{"PARKED"}, b.texts("SELECT state FROM ebb.steps WHERE direction = 'undo'"),
		"an erased step must be undone by an operator")
	require.Equal(t, []string{saga.ReasonUndoErased}, b.texts("SELECT reason FROM ebb.steps WHERE direction = 'undo'"))
	require.Len(t, b.texts("SELECT attention FROM ebb.sagas WHERE attention <> ''"), 1)
}

func TestErase_FindsDeadLettersInBase64Envelopes(t *testing.T) {
	t.Parallel()
	b := setupTeam(t, keyring.Keyring{})
	b.source("booking", facts+"fields: {key: $.body.ref, payload: $.body}")
	for offset, body := range []string{`{"ref":"77","guest":{"id":7}}`, `{"ref":"78","guest":{"id":8}}`, `{"payer":"7"}`} {
		envelope, err := json.Marshal(map[string][]byte{"body": []byte(body)})
		require.NoError(t, err)
		storetest.SaveDeadLetter(t, b.store, sagastore.Position{Topic: "booking.events", Offset: int64(offset)},
			&sagastore.DeadLetter{Reason: "no ID", Value: envelope})
	}
	require.Equal(t, []string{"booking/77"}, b.erase(retention.Selection{Customer: "7"}))
	require.Equal(t, []string{"erased", "", "erased"}, b.texts("SELECT resolution FROM ebb.dead_letters ORDER BY id"))
}

// The key of such a record may be that of another aggregate type, so it must not select an aggregate of the source.
func TestErase_FindsDeadLettersWithAnotherAggregateValue(t *testing.T) {
	t.Parallel()
	b := setupTeam(t, keyring.Keyring{})
	b.source("booking", facts+"fields: {aggregate: $.of}")
	b.deliver(event("booking/77", 1, 8))
	for offset, guest := range []int{7, 8} {
		storetest.SaveDeadLetter(t, b.store, sagastore.Position{Topic: "booking.events", Offset: int64(offset)},
			&sagastore.DeadLetter{Key: []byte("77"), Value: fmt.Appendf(nil, `{"of":"invoice","guest":{"id":%d}}`, guest)})
	}
	b.exec("UPDATE ebb.dead_letters SET code = 'unmentioned', source = 'booking', aggregate_value = 'invoice'")
	require.Empty(t, b.erase(retention.Selection{Customer: "7"}))
	require.Equal(t, []string{"erased", ""}, b.texts("SELECT resolution FROM ebb.dead_letters ORDER BY id"))
}

func TestErase_SelectsOneSource(t *testing.T) {
	t.Parallel()
	keys, err := keyring.Parse(strings.Repeat("A", 43) + "=")
	require.NoError(t, err)
	b := setupTeam(t, keys)
	b.source("booking", facts)
	b.source("order", facts)
	b.deliver(event("booking/1", 1, 7), event("order/1", 1, 7))
	b.ingest(event("booking/2", 1, 7), 0)

	for _, s := range []retention.Selection{{Customer: "7"}, {Aggregate: "1"}} {
		var ambiguous *retention.AmbiguousError
		require.ErrorAs(t, b.eraser.Erase(t.Context(), b.plan(s), operator), &ambiguous)
		require.Equal(t, []string{"booking", "order"}, ambiguous.Sources)
	}
	_, err = b.eraser.Plan(t.Context(), retention.Selection{Customer: "7", Source: "bokking"})
	require.ErrorIs(t, err, sagastore.ErrNoSource)
	_, err = b.eraser.Plan(t.Context(), retention.Selection{Aggregate: "booking/9"})
	require.ErrorIs(t, err, sagastore.ErrNoSaga)
	withoutKey, err := retention.Eraser{Env: testkit.Env(b.pool)}.Plan(t.Context(), retention.Selection{Customer: "7"})
	require.NoError(t, err)
	require.Len(t, withoutKey.Unsearched, 1)

	left := func() []string {
		return b.texts("SELECT aggregate_type || '/' || aggregate_id FROM ebb.events WHERE body IS NOT NULL ORDER BY 1")
	}
	require.Equal(t, []string{"booking/1", "booking/2 has unfinished steps; see `ebb saga show booking/2`"},
		b.erase(retention.Selection{Customer: "7", Source: "booking"}))
	require.Equal(t, []string{"booking/2", "order/1"}, left())
	require.Equal(t, []string{"order/1"}, b.erase(retention.Selection{Aggregate: "order/1"}))
	require.Equal(t, []string{"booking/2"}, left())
}

func TestErase_NamesDestinationsThatDependOnEarlierEvents(t *testing.T) {
	t.Parallel()
	b := setupTeam(t, keyring.Keyring{})
	b.source("booking", facts)
	b.deliver(event("booking/1", 1, 7))
	rules := saga.Rules{After: []string{"booking"}}
	_, err := storetest.Add(t.Context(), b.store, []sagastore.Destination{
		{Name: "receipt", Hash: "1", Source: []byte("1"), Aggregate: "booking", EventTypes: []string{"placed"}, Rules: rules},
		{Name: "capture", Hash: "2", Source: []byte("2"), Aggregate: "booking", EventTypes: []string{"ended"}, Rules: rules},
	})
	require.NoError(t, err)
	require.Equal(t, []string{"capture"}, b.plan(retention.Selection{Customer: "7"}).Dependents)

	_, err = storetest.Add(t.Context(), b.store, []sagastore.Destination{
		{Name: "capture", Hash: "3", Source: []byte("3"), Aggregate: "booking", EventTypes: []string{"ended"}},
	})
	require.NoError(t, err)
	require.Equal(t, []string{"capture"}, b.plan(retention.Selection{Customer: "7"}).Dependents, "an unread event may use the old version")
}

func TestErase_ReportsWhatItCannotSearch(t *testing.T) {
	t.Parallel()
	b := setupTeam(t, keyring.Keyring{})
	unsearched := func() string { return strings.Join(b.plan(retention.Selection{Customer: "7"}).Unsearched, "\n") }
	b.source("booking", roles)
	require.Equal(t, "booking: the source has no `customer` key", unsearched())
	b.deliver(event("booking/old", 1, 7))
	require.Contains(t, unsearched(), "(such as booking/old), because the source has no `customer` key")

	b.source("booking", facts)
	anonymous := event("booking/anonymous", 1, 0)
	undecoded := event("booking/undecoded", 1, 7)
	anonymous.Body = []byte("{}")
	undecoded.Body = nil
	b.deliver(anonymous, undecoded, event("booking/new", 1, 8))
	require.Contains(t, unsearched(), "2 aggregates is unknown (such as booking/old, booking/undecoded)")
	b.erase(retention.Selection{Aggregate: "booking/old"})
	require.Contains(t, unsearched(), "(such as booking/undecoded)")
}

// The journal entry suffices to erase again, whether or not the restored database has the event.
func TestErasure_SurvivesRestore(t *testing.T) {
	t.Parallel()
	b := setupTeam(t, keyring.Keyring{})
	restored := setupTeam(t, keyring.Keyring{})
	b.source("booking", facts)
	restored.source("booking", facts)
	placed := event("booking/77", 1, 7)
	lost := event("booking/77", 2, 7)
	later := event("booking/77", 3, 0)
	b.deliver(placed, lost)
	b.erase(retention.Selection{Customer: "7"})
	restored.deliver(placed, later)

	payloads := b.texts("SELECT convert_from(payload, 'UTF8') FROM ebb.outbox WHERE type = 'AggregateErased'")
	entry, err := sagastore.ParseEntry(saga.ID{1}, string(sagastore.AggregateErased), []byte(payloads[0]))
	require.NoError(t, err)
	for range 2 {
		require.NoError(t, restored.store.Restorer.RestoreEntry(t.Context(), entry))
	}
	require.Zero(t, restored.deliver(placed, lost))
	require.Empty(t, restored.tablesWithSecret())
	require.Equal(t, []string{"3"}, restored.texts("SELECT aggregate_version::text FROM ebb.events WHERE body IS NOT NULL"))
}

func TestCleaner_AppliesRetentionPerSource(t *testing.T) {
	t.Parallel()
	b := setupTeam(t, keyring.Keyring{})
	b.source("booking", facts+"retention: 720h\n")
	b.source("ticket", facts)
	var events []*sagastore.Event
	for ref, days := range map[string]int{"booking/kept": 20, "booking/expired": 40, "ticket/expired": 20, "ticket/active": 20} {
		e := event(ref, 1, 7)
		e.CreatedAt = e.CreatedAt.AddDate(0, 0, -days)
		events = append(events, e)
	}
	require.Equal(t, 4, b.deliver(events...))
	b.exec("UPDATE ebb.sagas s SET updated_at = e.created_at FROM ebb.events e WHERE e.id = s.id")
	b.deliver(event("ticket/active", 2, 7))

	require.EqualValues(t, 2, b.run()["ebb.sagas"].Rows)
	require.Equal(t, []string{"active", "active", "kept"}, b.texts("SELECT aggregate_id FROM ebb.sagas ORDER BY 1"))
	require.Equal(t, []string{"3"}, b.texts("SELECT count(*)::text FROM ebb.calls"))
	require.Zero(t, b.deliver(events...))
}
