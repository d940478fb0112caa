package harness

import (
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/kafka/topicread"
	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/test/testkit"
)

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }

// Kafka returns clients for the pipeline's broker. They are closed when the test finishes.
func (e *Ebb) Kafka(opts ...kgo.Opt) (*kgo.Client, *kadm.Client) {
	e.t.Helper()
	a, _ := e.Addresses()
	c, err := kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(a.Brokers...)}, opts...)...)
	require.NoError(e.t, err)
	e.t.Cleanup(c.Close)
	return c, kadm.NewClient(c)
}

// Group returns the consumer group of a destination.
func Group(destination string) string { return "ebb." + destination }

// Consumer groups that do not belong to a destination.
const (
	CompensatorGroup = "ebb.compensator"
	CancelGroup      = "ebb.compensator.order"
	ProducerGroup    = "ebb.producer"
)

// lostSQL lists the records that a consumer has advanced past without storing a step, cancel marker
// or dead letter. A destination version applies to events created after it was registered,
// according to their UUIDv7 timestamps.
const lostSQL = `WITH passed AS (
	SELECT f.consumer_group, r.*,
		f.consumer_group || ' has passed ' || type || ' of ' || key || ' at ' || r.topic || '/' || r.partition || '@' || at AS what
	FROM unnest($1::text[], $2::int[], $3::bigint[], $4::text[], $5::text[], $6::text[]) AS r (topic, partition, at, key, id, type)
	JOIN ebb.offsets f ON f.topic = r.topic AND f.partition = r.partition AND f.next_offset > at
	WHERE NOT EXISTS (SELECT FROM ebb.dead_letters d WHERE d.topic = r.topic AND d.partition = r.partition AND record_offset = at)
)
SELECT what || ' without a step' FROM passed p CROSS JOIN LATERAL (
	SELECT * FROM ebb.destinations
	WHERE 'ebb.' || name = p.consumer_group
		AND extract(epoch FROM applied_at) * 1000 <= ('x' || substr(replace(id, '-', ''), 1, 12))::bit(48)::bigint
	ORDER BY version DESC LIMIT 1) d
WHERE NOT removed AND type = ANY (event_types) AND NOT EXISTS (SELECT FROM ebb.steps t WHERE saga_id::text = id AND destination = d.name)
UNION ALL
SELECT what || ' without a tombstone' FROM passed
WHERE consumer_group = 'ebb.compensator.order' AND type = 'OrderCanceled'
	AND NOT EXISTS (SELECT FROM ebb.cancel_markers WHERE aggregate_id = key)`

// offsets checks I3, and that every outbox row is in Kafka (G1).
func (j *checker) offsets(e *Ebb) {
	client, admin := e.Kafka()
	var topics, keys, ids, types, all []string
	var partitions []int32
	var offsets []int64
	for _, r := range Records(j.t, client, testkit.TopicOrder, testkit.TopicCompensation,
		testkit.TopicSaga, testkit.TopicStep, testkit.TopicJournal) {
		h := headers(r)
		all = append(all, h[schemas.HeaderID])
		if r.Value != nil {
			topics = append(topics, r.Topic)
			partitions = append(partitions, r.Partition)
			offsets = append(offsets, r.Offset)
			keys = append(keys, string(r.Key))
			ids = append(ids, h[schemas.HeaderID])
			types = append(types, h[schemas.HeaderEventType])
		}
	}
	j.queryViolations(j.db, "I3", lostSQL, topics, partitions, offsets, keys, ids, types)
	const unpublishedSQL = `SELECT aggregatetype || ' ' || type || ' ' || id || ' is not in Kafka' FROM %s
WHERE NOT EXISTS (SELECT FROM unnest($1::text[]) AS k WHERE k = id::text)`
	j.queryViolations(j.ordersDB, "G1", fmt.Sprintf(unpublishedSQL, "orders.outbox"), all)
	j.queryViolations(j.db, "G1", fmt.Sprintf(unpublishedSQL, "ebb.outbox"), all)
	groups, err := admin.ListGroups(testkit.Context(j.t))
	require.NoError(j.t, err)
	for _, group := range groups.Groups() {
		if group == ProducerGroup || !strings.HasPrefix(group, "ebb.") {
			continue // the order service stores no offsets; I2 detects lost records
		}
		got, err := admin.FetchOffsets(testkit.Context(j.t), group)
		require.NoError(j.t, err)
		got.Each(func(o kadm.OffsetResponse) {
			j.queryViolations(j.db, "I3",
				`SELECT $1 || ': Kafka has ' || $4::bigint || ' of ' || $2 || '/' || $3::int || ', the saga store ' || stored
FROM (SELECT coalesce((SELECT next_offset FROM ebb.offsets WHERE consumer_group = $1 AND topic = $2 AND partition = $3), 0) AS stored) s
WHERE stored < $4`, group, o.Topic, o.Partition, o.At)
		})
	}
}

// queryViolations records each row that the query returns as a violation of rule.
func (j *checker) queryViolations(db *pgxpool.Pool, rule, sql string, args ...any) {
	rows, err := db.Query(testkit.Context(j.t), sql, args...)
	require.NoError(j.t, err)
	texts, err := pgx.CollectRows(rows, pgx.RowTo[string])
	require.NoError(j.t, err)
	for _, text := range texts {
		j.addViolation("%s: %s", rule, text)
	}
}

func headers(r *kgo.Record) map[string]string {
	out := make(map[string]string, len(r.Headers))
	for _, h := range r.Headers {
		out[h.Key] = string(h.Value)
	}
	return out
}

// Records reads topics from the start to their current end offsets.
func Records(t testing.TB, client *kgo.Client, topics ...string) []*kgo.Record {
	t.Helper()
	records, err := topicread.All(testkit.Context(t), client, topics...)
	require.NoError(t, err)
	return records
}

// deleteOffsets makes every group consume from the start. It deletes the groups, like
// `kafka-consumer-groups --delete`, and the offsets in the saga store, which a restored store would
// lack. The infrastructure must be running and all consumers must be stopped.
func deleteOffsets(t testing.TB, e *Ebb) {
	t.Helper()
	_, admin := e.Kafka()
	testkit.Eventually(t, func() (bool, string) {
		groups, err := admin.ListGroups(testkit.Context(t))
		if err != nil {
			return false, err.Error()
		}
		left := ""
		for _, group := range groups.Groups() {
			if group == names.Default.PresenceGroup() {
				continue // it has no offsets
			}
			got, err := admin.DeleteGroup(testkit.Context(t), group)
			if err := errors.Join(err, got.Err); err != nil {
				left += fmt.Sprintf("%s: %v; ", group, err) // the group still has a killed member
			}
		}
		return left == "", left
	})
	_, err := e.DB().Exec(testkit.Context(t), "DELETE FROM ebb.offsets")
	require.NoError(t, err)
}

// AwaitCaughtUp waits until all groups have read their topics to the end.
func AwaitCaughtUp(t testing.TB, e *Ebb) {
	t.Helper()
	_, admin := e.Kafka()
	names := []string{ProducerGroup, CompensatorGroup, CancelGroup}
	rows, err := e.DB().Query(testkit.Context(t), "SELECT DISTINCT name FROM ebb.destinations WHERE NOT removed")
	require.NoError(t, err)
	destinations, err := pgx.CollectRows(rows, pgx.RowTo[string])
	require.NoError(t, err)
	for _, d := range destinations {
		names = append(names, Group(d))
	}
	testkit.Eventually(t, func() (bool, string) {
		for _, name := range names {
			lags, err := admin.Lag(testkit.Context(t), name)
			if err != nil {
				return false, err.Error()
			}
			lag, ok := lags[name]
			switch {
			case !ok || lag.Error() != nil:
				return false, fmt.Sprintf("%s: %v", name, lag.Error())
			case lag.State != "Stable":
				return false, name + " is " + lag.State
			case lag.Lag.Total() > 0:
				return false, fmt.Sprintf("%s is %d records behind", name, lag.Lag.Total())
			}
		}
		return true, ""
	})
}

// Rerun checks I5. It stops `ebb up`, deletes all groups and offsets, and restarts it. Consuming
// every record again must cause no calls or effects.
func Rerun(t testing.TB, e *Ebb, s *Sim) {
	t.Helper()
	AwaitCaughtUp(t, e)
	before := s.Stats()
	require.Zero(t, e.Stop(), "graceful shutdown")
	infra := e.infrastructure()
	infra.AwaitReady()
	deleteOffsets(t, infra)
	require.Zero(t, infra.Stop(), "graceful shutdown")
	e.Restart()
	AwaitCaughtUp(t, e)
	after := s.Stats()
	require.Equal(t, before.Effects, after.Effects, "I5: replay caused new effects")
	require.Equal(t, before.Calls, after.Calls, "I5: replay made new calls")
}

// Infrastructure calls f while running `ebb up --infra` on the data directory of a stopped `ebb
// up`. Use it for commands that require the infrastructure.
func (e *Ebb) Infrastructure(f func(infra *Ebb)) {
	e.t.Helper()
	infra := e.infrastructure()
	infra.AwaitReady()
	f(infra)
	require.Zero(e.t, infra.Stop(), "graceful shutdown")
}

// infrastructure launches `ebb up --infra` on the data directory of a stopped `ebb up`.
func (e *Ebb) infrastructure() *Ebb {
	infra := &Ebb{Installation: e.Installation, t: e.t, opts: e.opts, services: true, dsn: e.dsn, data: e.data, pools: e.pools}
	infra.opts.Args = nil
	infra.Process = e.newProcess("infra of "+e.name, infra.args())
	infra.Launch()
	return infra
}

// RequireNoLeak checks that a credential planted in requests does not appear in the child
// processes' output, the data directory or any database row (I4).
func RequireNoLeak(t testing.TB, e *Ebb, secret string, written ...*Process) {
	t.Helper()
	for _, p := range append(written, e.Process) {
		require.NotContains(t, p.Output(), secret, "I4: in the output of %s", p.Name())
	}
	found, err := exec.CommandContext(testkit.Context(t), "grep", "-rlF", "--exclude-dir=postgres", "--", secret, e.data).Output()
	require.Empty(t, string(found), "I4: in files")
	var exit *exec.ExitError
	require.ErrorAs(t, err, &exit)
	require.Equal(t, 1, exit.ExitCode(), "grep: %s", exit.Stderr)
	for _, where := range TablesWith(t, e, secret) {
		t.Errorf("I4: in %s", where)
	}
}

// TablesWith returns the tables of Ebb and of the sample that contain secret in any column,
// including bytea columns.
func TablesWith(t testing.TB, e *Ebb, secret string) []string {
	found := tablesWith(t, e.DB(), "ebb", secret)
	if checkpointsContain(t, e.DB(), secret) {
		found = append(found, "ebb.outbox (in a checkpoint)")
	}
	if e.OrdersDSN() == "" {
		return found
	}
	return append(found, tablesWith(t, e.OrdersDB(), "orders", secret)...)
}

// checkpointsContain searches the checkpoints in Ebb's outbox, and therefore in Kafka. They are compressed, so a
// search of their bytes would find nothing.
func checkpointsContain(t testing.TB, db *pgxpool.Pool, secret string) bool {
	const kind = string(sagastore.SagaCheckpoint)
	rows, _ := db.Query(testkit.Context(t), "SELECT payload FROM ebb.outbox WHERE type = $1", kind) // CollectRows returns the error
	payloads, err := pgx.CollectRows(rows, pgx.RowTo[[]byte])
	require.NoError(t, err)
	var entries []sagastore.Entry
	for _, payload := range payloads {
		entry, err := sagastore.ParseEntry(saga.ID{}, kind, payload)
		require.NoError(t, err)
		entries = append(entries, entry)
	}
	entries = append(entries, sagastore.Compact(entries)...) // which joins the parts of each saga's latest checkpoint
	return slices.ContainsFunc(entries, func(entry sagastore.Entry) bool {
		if entry.Data == nil {
			return false
		}
		data := string(*entry.Data)
		return strings.Contains(data, secret) || strings.Contains(data, hex.EncodeToString([]byte(secret)))
	})
}

func tablesWith(t testing.TB, db *pgxpool.Pool, schema, secret string) []string {
	rows, err := db.Query(testkit.Context(t), `SELECT oid::regclass::text FROM pg_class
WHERE relnamespace = $1::text::regnamespace AND relkind IN ('r', 'p') AND NOT relispartition`, schema)
	require.NoError(t, err)
	tables, err := pgx.CollectRows(rows, pgx.RowTo[string])
	require.NoError(t, err)
	var found []string
	for _, table := range tables {
		var n int
		sql := fmt.Sprintf("SELECT count(*) FROM %s AS r WHERE position($1 IN r::text) > 0 OR position($2 IN r::text) > 0", table)
		require.NoError(t, db.QueryRow(testkit.Context(t), sql, secret, hex.EncodeToString([]byte(secret))).Scan(&n))
		if n > 0 {
			found = append(found, fmt.Sprintf("%s (%d rows)", table, n))
		}
	}
	return found
}
