package sagastore

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/test/testkit"
)

// testBundle is a Store with its own database.
type testBundle struct {
	*Store
	t    testing.TB
	pool *pgxpool.Pool
	// offset allocates record offsets in partition 0 of topic "orders".
	offset atomic.Int64
}

// typeEncoder is a fake codec that encodes an event as its Go type name.
type typeEncoder struct{}

func (typeEncoder) Encode(_ context.Context, v schemas.Event) ([]byte, error) {
	return fmt.Appendf(nil, "%T", v), nil
}

func setup(t testing.TB, dests ...Destination) *testBundle {
	t.Helper()
	return setupAt(t, testkit.DB(t, Migrate, testkit.OrderSource), dests...)
}

// setupFresh is like setup, for tests that would notice the dead rows or the prepared statements of
// a reused database.
func setupFresh(t *testing.T, dests ...Destination) *testBundle {
	t.Helper()
	return setupAt(t, testkit.FreshDB(t, Migrate, testkit.OrderSource), dests...)
}

func setupAt(t testing.TB, dsn string, dests ...Destination) *testBundle {
	t.Helper()
	pool := testkit.Pool(t, dsn)
	s, err := Open(Config{Env: testkit.Env(pool), Encoder: typeEncoder{}})
	require.NoError(t, err)
	b := &testBundle{Store: s, t: t, pool: pool}
	if len(dests) > 0 {
		_, err := s.replace(t.Context(), dests)
		require.NoError(t, err)
	}
	return b
}

// versionOf returns a registered version.
func (b *testBundle) versionOf(name string, version int) *Version {
	b.t.Helper()
	v, err := b.Definitions.VersionOf(b.t.Context(), name, version)
	require.NoError(b.t, err)
	return v
}

// dest returns an idempotent OrderCreated destination with the given dependencies.
func dest(name string, after ...string) Destination {
	return Destination{
		Name: name, Hash: name + "-v1", Source: []byte("destination: " + name), Aggregate: "order", EventTypes: []string{"OrderCreated"},
		Rules: saga.Rules{After: after, Idempotency: saga.SameResponse, MaxAttempts: 4},
	}
}

func (d Destination) on(types ...string) Destination { d.EventTypes = types; return d }

func eventID(n int) saga.ID {
	var id saga.ID
	binary.BigEndian.PutUint64(id[8:], uint64(n))
	id[6] = 0x70
	id[8] = 0x80
	return id
}

func event(n int, eventType string, order string, version int64) *Event {
	return &Event{
		ID: eventID(n), Type: eventType, Aggregate: Key{"order", order}, Version: version,
		Payload: []byte("avro"), Body: []byte(`{"orderId":` + strconv.Quote(order) + `}`),
	}
}

// read ingests events as the destination's consumer.
func (b *testBundle) read(dest string, events ...*Event) IngestResult {
	b.t.Helper()
	var records []Record
	for _, e := range events {
		records = append(records, Record{Position: Position{"orders", 0, b.offset.Add(1)}, Event: e})
	}
	got, err := b.Inbox.Ingest(b.t.Context(), Poll{Reader: reader(dest), Records: records})
	require.NoError(b.t, err)
	return got[0]
}

func reader(dest string) Reader { return Reader{Name: "ebb." + dest, Destination: dest} }

// claim claims the due steps of the destination, in both directions.
func (b *testBundle) claim(dest string) []Claimed {
	b.t.Helper()
	var out []Claimed
	for _, dir := range []saga.Direction{saga.Do, saga.Undo} {
		got, err := b.Steps.Claim(b.t.Context(), ClaimRequest{
			Destination: dest, Direction: dir, Worker: "w1", Limit: 100, Lease: time.Minute,
			Prepare: func(_ context.Context, c Claimed, _ map[string]Response) Prepared {
				return Prepared{Content: []byte("call " + c.Dest)}
			},
		})
		require.NoError(b.t, err)
		out = append(out, got.Claimed...)
	}
	return out
}

// finish records the result of one claim.
func (b *testBundle) finish(c Claimed, r saga.Result) error {
	b.t.Helper()
	m := AttemptResult{
		Claimed: c, Worker: "w1", Result: r,
		Exchange: Exchange{Sent: true, Status: 200, Body: []byte("response of " + c.Dest), Started: time.Now()},
	}
	if r.UndoMode == saga.UndoPinned {
		m.Undo = []byte("undo " + c.Dest)
	}
	errs, err := b.Steps.Record(b.t.Context(), []AttemptResult{m})
	require.NoError(b.t, err)
	return errs[0]
}

var succeeded = saga.Result{Outcome: saga.OutcomeSucceeded, UndoMode: saga.UndoPinned}

// do claims one step and records its result.
func (b *testBundle) do(dest string, r saga.Result) Claimed {
	b.t.Helper()
	got := b.claim(dest)
	require.Len(b.t, got, 1, "claims at %s", dest)
	require.NoError(b.t, b.finish(got[0], r))
	return got[0]
}

func (b *testBundle) saga(n int) SagaJSON {
	b.t.Helper()
	return b.view(n).JSON()
}

func (b *testBundle) view(n int) SagaView {
	b.t.Helper()
	v, err := b.Views.SagaOf(b.t.Context(), eventID(n))
	require.NoError(b.t, err)
	return v
}

// state returns the "STATE" of a saga's step.
func (v SagaJSON) state(dest, dir string) string {
	for _, s := range v.Steps {
		if s.Destination == dest && s.Direction == dir {
			return s.State
		}
	}
	return ""
}

// published returns the event types in ebb.outbox in ID order, excluding journal entries.
func (b *testBundle) published() []string {
	b.t.Helper()
	return b.texts("SELECT type FROM ebb.outbox WHERE aggregatetype <> 'ebb-journal' ORDER BY id")
}

// actions returns the recorded operator actions in order.
func (b *testBundle) actions() []string {
	b.t.Helper()
	return b.texts("SELECT who || ': ' || action || ': ' || reason FROM ebb.operator_actions ORDER BY id")
}

// texts returns the results of a query that selects a single text column.
func (b *testBundle) texts(query string) []string {
	b.t.Helper()
	rows, err := b.pool.Query(b.t.Context(), query)
	require.NoError(b.t, err)
	out, err := pgx.CollectRows(rows, pgx.RowTo[string])
	require.NoError(b.t, err)
	return out
}

// Retry retries one step the way a bulk operation does.
func (b *testBundle) Retry(ctx context.Context, id saga.ID, dest string, dir saga.Direction, by Action) error {
	return b.retryWith(ctx, sameFile{}, id, dest, dir, by)
}

func (b *testBundle) retryWith(ctx context.Context, files Reviser, id saga.ID, dest string, dir saga.Direction, by Action) error {
	selected := SelectedStep{Saga: id, Dest: dest, Dir: dir}
	err := b.pool.QueryRow(ctx, "SELECT epoch FROM ebb.steps WHERE saga_id = $1 AND destination = $2 AND direction = $3",
		[16]byte(id), dest, dir.String()).Scan(&selected.Epoch)
	if err != nil && !errors.Is(err, pgx.ErrNoRows) {
		return err
	}
	return b.Operator.RetryAll(ctx, []SelectedStep{selected}, files, 1, by, func(_ context.Context, _ pgx.Tx, results []Released) error {
		return results[0].Err
	})
}

// sameFile is a Reviser for destination files that have not changed.
type sameFile struct{}

func (sameFile) Reclassify(context.Context, OpenStep, Exchange) (*AttemptResult, error) {
	return nil, nil
}

func (sameFile) CorrectUndo(context.Context, OpenStep, OpenStep, Exchange) (*CorrectedUndo, error) {
	return nil, nil
}

func (sameFile) RenewUndo(_ context.Context, undo, _ OpenStep, _ Exchange) (*CorrectedUndo, error) {
	return &CorrectedUndo{Version: undo.SpecVersion, Route: undo.Route, Content: undo.Content}, nil
}

// replace registers the destinations that are new or changed, and removes all others.
func (c *core) replace(ctx context.Context, set []Destination) ([]Change, error) {
	versions, err := c.definitions.Versions(ctx)
	if err != nil {
		return nil, err
	}
	latest := Latest(versions)
	var next []*Version
	for _, d := range set {
		v := cmp.Or(latest[d.Name], &Version{Removed: true})
		if !v.Same(d) {
			next = append(next, &Version{Destination: d, Version: v.Version + 1})
		}
		delete(latest, d.Name)
	}
	for _, v := range latest {
		if !v.Removed {
			next = append(next, &Version{Destination: v.Destination, Version: v.Version + 1, Removed: true})
		}
	}
	return c.definitions.Register(ctx, next)
}
