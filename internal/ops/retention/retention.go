package retention

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/kafka/topics"
	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/internal/process/sleep"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/schemas"
)

// Cleaner drops old partitions. Create it with New.
type Cleaner struct{ cfg Config }

// New validates cfg and returns a Cleaner.
func New(cfg Config) (*Cleaner, error) {
	cfg.Keep = cmp.Or(cfg.Keep, DefaultKeep)
	if cfg.Keep < sagastore.MinRetention {
		return nil, fmt.Errorf("retention config: retention must be at least 24h, got %s", cfg.Keep)
	}
	return &Cleaner{cfg}, nil
}

// Action is what the cleaner did to a table.
type Action string

// Action values.
const (
	Dropped Action = "dropped"
	Closed  Action = "closed"  // rejects new rows; dropped once the slot confirms it
	Held    Action = "held"    // expired, but cannot be dropped yet
	Deleted Action = "deleted" // expired rows were deleted; the table remains
)

// Outcome is the result for an expired partition, or for a table from which rows were deleted.
type Outcome struct {
	Table  string `json:"table"` // schema.table
	Action Action `json:"action"`
	Rows   int64  `json:"rows,omitempty"`   // number deleted
	Reason string `json:"reason,omitempty"` // reason for Held
}

// Run processes all tables once. Tables without expired data yield no outcome. Multiple processes
// may call Run concurrently, and the next call resumes after a crash.
func (c *Cleaner) Run(ctx context.Context) (out []Outcome, err error) {
	var problems []error
	add := func(o Outcome, err error) {
		if pgsession.ErrorCode(err) == "42501" { // insufficient_privilege
			err = fmt.Errorf("%w; use the database role that owns the tables (the one for ebb admin migrate)", err)
		}
		if err != nil {
			problems = append(problems, fmt.Errorf("%s: %w", o.Table, err))
		} else if o.Action != Deleted || o.Rows > 0 {
			out = append(out, o)
			c.cfg.Logger.InfoContext(ctx, "applied retention", "table", o.Table, "action", string(o.Action), "rows", o.Rows, "reason", o.Reason)
		}
	}
	all, err := sources.Load(ctx, c.cfg.Pool)
	if err != nil {
		return nil, err
	}
	c.cleanOutbox(ctx, add)
	c.cleanSagas(ctx, all, add)
	return out, errors.Join(problems...)
}

// cleanOutbox closes and drops expired partitions of Ebb's outbox. The tables of sources belong to
// their services.
func (c *Cleaner) cleanOutbox(ctx context.Context, add func(Outcome, error)) {
	stream, err := cdc.Track(ctx, c.cfg.Pool, c.cfg.Pool, cdc.OwnStream(c.cfg.Slot), nil)
	if err != nil {
		add(Outcome{Table: ownOutbox}, err)
		return
	}
	keep, err := c.outboxKeep(ctx)
	if err != nil {
		add(Outcome{Table: ownOutbox, Action: Held, Reason: fmt.Sprintf("kept for %s: %v", keep, err)}, nil)
	}
	expire := func(p partition) (Action, string, error) { return c.expireOutbox(ctx, stream, p) }
	c.forEachExpired(ctx, ownOutbox, keep, add, expire)
}

const ownOutbox = cdc.OwnOutbox

// outboxKeep returns how long rows of ebb.outbox are kept. They exist to refill a lost topic, so
// they are of no use once the topic would have deleted their records. It returns Keep with any
// error, in particular if a topic is missing and may need them.
func (c *Cleaner) outboxKeep(ctx context.Context) (time.Duration, error) {
	if len(c.cfg.Kafka.Brokers) == 0 {
		return c.cfg.Keep, nil
	}
	client, err := c.cfg.Kafka.NewMetadataClient()
	if err != nil {
		return c.cfg.Keep, err
	}
	defer client.Close()
	longest := sagastore.MinRetention
	for _, topic := range schemas.OwnTopics(c.cfg.Namespace) {
		keep, err := topics.Retention(ctx, kadm.NewClient(client), topic)
		if err != nil {
			return c.cfg.Keep, err
		}
		if keep == 0 {
			return c.cfg.Keep, nil
		}
		longest = max(longest, keep)
	}
	return min(longest, c.cfg.Keep), nil
}

// cleanSagas deletes expired sagas, their related rows and other expired rows.
func (c *Cleaner) cleanSagas(ctx context.Context, all sources.Set, add func(Outcome, error)) {
	purger := sagastore.Purger{Pool: c.cfg.Pool, Sources: all}
	since, err := purger.AdvanceHorizon(ctx, c.cfg.Keep)
	if err != nil {
		add(Outcome{Table: "ebb.retention"}, err)
		return
	}
	n, err := purger.DeleteSagas(ctx, since)
	add(Outcome{Table: "ebb.sagas", Action: Deleted, Rows: n}, err)
	c.forEachExpired(ctx, "ebb.calls", c.cfg.Keep, add, func(p partition) (Action, string, error) { return c.expireCalls(ctx, p) })
	purger.DeleteExpired(ctx, since, func(table string, n int64, err error) { add(Outcome{Table: table, Action: Deleted, Rows: n}, err) })
}

// forEachExpired calls expire for each partition of the table that is older than keep.
func (c *Cleaner) forEachExpired(
	ctx context.Context, table string, keep time.Duration, add func(Outcome, error), expire func(partition) (Action, string, error),
) {
	expiredPartitions, err := c.expiredPartitions(ctx, table, keep)
	if err != nil {
		add(Outcome{Table: table}, err)
	}
	for _, p := range expiredPartitions {
		action, reason, err := expire(p)
		add(Outcome{Table: p.name, Action: action, Reason: reason}, err)
	}
}

// partition is a table partition older than the retention period.
type partition struct {
	name, parent string    // schema.table
	low, high    string    // UUID bounds
	end          time.Time // the time in high
}

// expiredPartitions returns the table's partitions whose upper bound has expired, oldest first. It
// excludes the default partition, which has no bounds.
func (c *Cleaner) expiredPartitions(ctx context.Context, table string, keep time.Duration) ([]partition, error) {
	rows, _ := c.cfg.Pool.Query(ctx, `
		WITH part AS (
			SELECT n.nspname || '.' || c.relname AS name, pg_get_expr(c.relpartbound, c.oid) AS bound
			FROM pg_inherits i JOIN pg_class c ON c.oid = i.inhrelid JOIN pg_namespace n ON n.oid = c.relnamespace
			WHERE i.inhparent = `+pgsession.TableOID("$1")+`
		), bounds AS (
			SELECT name, substring(bound FROM $$FROM \('([0-9a-f-]{36})'\)$$) AS low, substring(bound
				FROM $$TO \('([0-9a-f-]{36})'\)$$) AS high FROM part
		)
		SELECT name, $1, low, high, until
		FROM bounds, to_timestamp(('x' || substr(replace(high, '-', ''), 1, 12))::bit(48)::bigint / 1000.0) AS until
		WHERE low IS NOT NULL AND until <= statement_timestamp() - $2::interval ORDER BY high`, table, keep) // CollectRows returns the error
	expiredPartitions, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (p partition, err error) {
		return p, row.Scan(&p.name, &p.parent, &p.low, &p.high, &p.end)
	})
	if err != nil {
		return nil, fmt.Errorf("list partitions: %w", err)
	}
	return expiredPartitions, nil
}

// expireOutbox closes a partition of an outbox, or drops it once the slot has confirmed its rows.
func (c *Cleaner) expireOutbox(ctx context.Context, stream cdc.Assessment, p partition) (Action, string, error) {
	if len(stream.Gaps) > 0 { // its repair may need the rows
		return Held, strings.Join(stream.Gaps.Reasons(), "; ") + "; run `ebb recover` to republish the missing events", nil
	}
	closed, confirmed, err := c.confirmed(ctx, stream.Slot, p)
	switch {
	case err != nil:
		return "", "", err
	case !closed:
		return c.close(ctx, p)
	case !confirmed:
		return Held, fmt.Sprintf("slot %s has not yet confirmed all rows in the partition", c.cfg.Slot), nil
	}
	return c.drop(ctx, p, nil)
}

// confirmed reports whether the partition is closed, and whether the slot has confirmed the
// position at which it was closed. A position that the server has not reached must come from
// another server, so the partition then counts as open.
func (c *Cleaner) confirmed(ctx context.Context, slot cdc.Slot, p partition) (closed, confirmed bool, err error) {
	err = c.cfg.Pool.QueryRow(ctx, `SELECT lsn <= pg_current_wal_insert_lsn(), lsn - '0/0' <= $2::bigint
		FROM ebb.closed_partitions WHERE name = $1`, p.name, slot.Confirmed).Scan(&closed, &confirmed)
	if errors.Is(err, pgx.ErrNoRows) {
		return false, false, nil
	}
	return closed, confirmed, err
}

// close makes the partition reject new rows. CREATE TRIGGER waits for the transactions that have
// written to the partition, so all of its rows precede the recorded WAL position.
func (c *Cleaner) close(ctx context.Context, p partition) (Action, string, error) {
	err := c.withLockTimeout(ctx, func(tx pgx.Tx) error {
		_, err := tx.Exec(ctx, "CREATE OR REPLACE TRIGGER closed BEFORE INSERT ON "+pgsession.QuoteTable(p.name)+
			" FOR EACH ROW EXECUTE FUNCTION ebb.reject_closed()")
		if err != nil {
			return err
		}
		_, err = tx.Exec(ctx, `
			INSERT INTO ebb.closed_partitions (name, lsn) VALUES ($1, pg_current_wal_insert_lsn())
			ON CONFLICT (name) DO UPDATE SET lsn = excluded.lsn`, p.name)
		return err
	})
	return holdIfLocked(Closed, err)
}

// expireCalls drops a daily partition of ebb.calls once all of its sagas are deleted. Until then,
// it deletes only orphaned calls.
func (c *Cleaner) expireCalls(ctx context.Context, p partition) (Action, string, error) {
	unused := func(db pgsession.Database) error {
		var kept bool
		err := db.QueryRow(ctx, "SELECT EXISTS (SELECT FROM ebb.sagas WHERE id >= $1::uuid AND id < $2::uuid)", p.low, p.high).Scan(&kept)
		if kept {
			return errHasSagas
		}
		return err
	}
	var action Action
	var reason string
	err := unused(c.cfg.Pool)
	if err == nil { // check again under the lock: an ID that is not a UUIDv7 can fall into any partition
		action, reason, err = c.drop(ctx, p, unused)
	}
	if errors.Is(err, errHasSagas) {
		return Held, err.Error(), sagastore.Purger{Pool: c.cfg.Pool}.DeleteOrphanedCalls(ctx, p.name)
	}
	return action, reason, err
}

var errHasSagas = errors.New("the partition has calls for sagas that are open or not expired")

// drop drops the partition unless the optional check fails. It locks the partition first, which has
// no writers, to avoid waiting for that lock while its lock on the parent table blocks writers.
func (c *Cleaner) drop(ctx context.Context, p partition, check func(pgsession.Database) error) (Action, string, error) {
	err := c.withLockTimeout(ctx, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, "LOCK TABLE "+pgsession.QuoteTable(p.name)+" IN ACCESS EXCLUSIVE MODE"); err != nil {
			return err
		}
		if check != nil {
			if err := check(tx); err != nil {
				return err
			}
		}
		if _, err := tx.Exec(ctx, "DELETE FROM ebb.closed_partitions WHERE name = $1", p.name); err != nil {
			return err
		}
		if p.parent == ownOutbox {
			if err := sagastore.AdvanceOutboxHorizon(ctx, tx, p.end); err != nil {
				return err
			}
		}
		_, err := tx.Exec(ctx, "DROP TABLE "+pgsession.QuoteTable(p.name))
		return err
	})
	return holdIfLocked(Dropped, err)
}

// tries is the number of attempts to acquire a lock, and pause is the delay between them.
const (
	lockAttempts   = 5
	lockRetryDelay = 200 * time.Millisecond
)

// withLockTimeout runs a transaction with a lock timeout, retrying a few times if another session
// holds the locks.
func (c *Cleaner) withLockTimeout(ctx context.Context, f func(tx pgx.Tx) error) error {
	for attempt := 1; ; attempt++ {
		err := pgx.BeginFunc(ctx, c.cfg.Pool, func(tx pgx.Tx) error {
			if _, err := tx.Exec(ctx, "SET LOCAL lock_timeout = '50ms'"); err != nil { // bounds how long writers wait
				return err
			}
			return f(tx)
		})
		if !isLockConflict(err) || attempt == lockAttempts {
			return err
		}
		if !sleep.For(ctx, lockRetryDelay) {
			return ctx.Err()
		}
	}
}

// isLockConflict reports whether err is a lock timeout or a deadlock.
func isLockConflict(err error) bool {
	var pgErr *pgconn.PgError
	return errors.As(err, &pgErr) && (pgErr.Code == "55P03" || pgErr.Code == "40P01") // lock_not_available, deadlock_detected
}

// holdIfLocked maps a lock timeout to Held, which leaves the partition for the next run.
func holdIfLocked(done Action, err error) (Action, string, error) {
	switch {
	case isLockConflict(err):
		return Held, "in use; will retry on the next run", nil
	case err != nil:
		return "", "", err
	}
	return done, "", nil
}
