package dbidentity

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/internal/process/sleep"
)

// BusyError reports that services are still connected to the database.
type BusyError struct{ Sessions int }

func (e *BusyError) Error() string {
	if e.Sessions == 0 {
		return "another recovery is running, or services are still finishing their calls; rerun `ebb recover`"
	}
	return fmt.Sprintf("%d sessions of Ebb are still connected to the database; end their processes, then rerun `ebb recover`", e.Sessions)
}

// State is the result of comparing the database with Kafka.
type State struct {
	Server   Server
	Identity *Identity // nil if the database was never used
	// Latest is the highest identity number in the database or Kafka, or 0 if there is none.
	Latest int
	// Rejected is the reason a service would reject the database, or nil.
	Rejected *RejectedError
	// Behind reports whether Kafka has a later identity, committed offsets or events than the
	// database.
	Behind  bool
	History History
	// OtherKeys reports whether the database has sagas whose idempotency keys derive from another
	// secret than the one in Kafka. It then keeps its secret in a recovery.
	OtherKeys bool

	published *identityRecord
	topic     uuid.UUID // the ID of the identity topic
}

// Unfinished reports whether a recovery has started and not finished.
func (s State) Unfinished() bool { return s.Identity != nil && !s.Identity.Done }

// Intact reports whether a rejected database is known to have every commit. That is the case if
// only Kafka was lost, or an unfinished recovery had established that, and the server has not
// restarted since.
func (s State) Intact() bool {
	if s.Rejected == nil || s.Behind || s.History.Restarted {
		return false
	}
	return s.Rejected.Code == OtherKafka || s.Rejected.Code == Unfinished && s.Identity.From.IsZero()
}

// superseded reports whether Kafka has an identity that the database has never had.
func (s State) superseded() bool {
	known := s.published
	id := s.Identity
	return known != nil && (id == nil || known.Number >= id.Number && known.Token != id.Token)
}

// Recovery changes the database's identity. It has exclusive access to the database once Lock
// succeeds.
type Recovery struct{ checker *Checker }

// OpenRecovery connects to the database. It fails if that belongs to another namespace.
func OpenRecovery(ctx context.Context, cfg Config) (*Recovery, error) {
	c, err := New(cfg)
	if err != nil {
		return nil, err
	}
	c.conn, err = pgsession.Connect(ctx, cfg.DSN, "ebb-recover")
	if err != nil {
		c.Close()
		return nil, err
	}
	if err := CheckNamespace(ctx, c.conn, cfg.Namespace); err != nil {
		c.Close()
		return nil, err
	}
	return &Recovery{c}, nil
}

// Close releases the database.
func (r *Recovery) Close() { r.checker.Close() }

// Inspect returns the current state without modifying anything.
func (r *Recovery) Inspect(ctx context.Context) (s State, err error) {
	c := r.checker
	s.Server, err = ReadServer(ctx, c.conn)
	if err != nil {
		return s, err
	}
	s.Identity, err = ReadIdentity(ctx, c.conn)
	if err != nil {
		return s, err
	}
	known, topic, err := c.readKafka(ctx)
	if err != nil {
		return s, err
	}
	if s.Identity == nil && known == nil {
		return s, nil
	}
	if known != nil {
		s.Latest = known.Number
		err := c.conn.QueryRow(ctx, "SELECT EXISTS (SELECT FROM ebb.sagas, ebb.key_secret WHERE secret <> $1)", known.KeySecret).
			Scan(&s.OtherKeys)
		if err != nil {
			return s, fmt.Errorf("compare key secrets: %w", err)
		}
	}
	if s.Identity != nil {
		s.Latest = max(s.Latest, s.Identity.Number)
	}
	s.History, err = c.readHistory(ctx, s.Server)
	if err != nil {
		return s, err
	}
	rolledBack := c.checkOffsets(ctx)
	if rolledBack == nil {
		rolledBack = c.checkTail(ctx, s.History)
	}
	if rolledBack != nil && !errors.As(rolledBack, &s.Rejected) {
		return s, rolledBack
	}
	s.published = known
	s.topic = topic
	s.Behind = rolledBack != nil || s.superseded()
	mismatch := c.compareWithAddress(ctx, s.Server, s.Identity, known, topic)
	if mismatch != nil && !errors.As(mismatch, &s.Rejected) {
		return s, mismatch
	}
	s.Rejected, _ = errors.AsType[*RejectedError](cmp.Or(mismatch, rolledBack, s.History.check()))
	return s, nil
}

// WaitForServices waits until no service is running on another copy of the database. After an
// ordinary restore, services stop on their own. It returns a [*RejectedError] with the code [InUse]
// if some are still running after Config.StopTimeout.
func (r *Recovery) WaitForServices(ctx context.Context, server Server) error {
	cfg := r.checker.cfg
	for start, first := time.Now(), true; ; first = false {
		services, err := r.checker.kafka.servicesOnOtherDatabases(ctx, cfg.Namespace, server)
		if err != nil {
			return err
		}
		if len(services) == 0 {
			return nil
		}
		if time.Since(start) > cfg.StopTimeout {
			return reject(InUse, "services are running on another copy of this database (%s)", strings.Join(services, ", "))
		}
		if first {
			cfg.Logger.InfoContext(ctx, "waiting for services to stop", "services", services, "timeout", cfg.StopTimeout)
		}
		if !sleep.For(ctx, 200*time.Millisecond) {
			return ctx.Err()
		}
	}
}

// Lock makes the services stop, and acquires exclusive access to the database. It returns a
// [*BusyError] if they are still using it after Config.StopTimeout.
func (r *Recovery) Lock(ctx context.Context) error {
	conn := r.checker.conn
	timeout := r.checker.cfg.StopTimeout
	if _, err := conn.Exec(ctx, fmt.Sprintf("SET lock_timeout = %d", timeout.Milliseconds())); err != nil {
		return err
	}
	_, err := conn.Exec(ctx, "SELECT pg_advisory_lock($1)", int64(lockKey))
	if pgsession.ErrorCode(err) == "55P03" { // lock_not_available
		return &BusyError{}
	}
	if err != nil {
		return fmt.Errorf("lock database: %w", err)
	}
	for start := time.Now(); ; {
		var sessions int
		err := conn.QueryRow(ctx, `SELECT count(*) FROM pg_stat_activity
			WHERE datname = current_database() AND (application_name = 'ebb' OR application_name LIKE 'ebb %')`).Scan(&sessions)
		switch {
		case err != nil:
			return err
		case sessions == 0:
			return nil
		case time.Since(start) > timeout:
			return &BusyError{sessions}
		case !sleep.For(ctx, 100*time.Millisecond):
			return ctx.Err()
		}
	}
}

// Plan describes the recovery that Begin records. From, Gaps, Automatic and ImportsForeign are
// those of the [Identity].
type Plan struct {
	From      time.Time
	Gaps      []string
	Automatic bool
	// InFlight is how long a request that was already sent may still take effect.
	InFlight    time.Duration
	Who, Reason string

	ImportsForeign bool
	// Takeover makes the address of this process the only stored one.
	Takeover bool
}

// Begin records that a recovery is in progress, or continues an unfinished one. No service is
// admitted until Finish, and every older state and copy of the database is rejected from now on.
// A database without sagas adopts the key secret in Kafka, whose events it is about to process.
func (r *Recovery) Begin(ctx context.Context, s State, p Plan) (*Identity, error) {
	c := r.checker
	topic, err := c.kafka.ensure(ctx)
	if err != nil {
		return nil, err
	}
	if s.published != nil && !s.OtherKeys {
		if _, err := c.conn.Exec(ctx, "UPDATE ebb.key_secret SET secret = $1 WHERE secret <> $1", s.published.KeySecret); err != nil {
			return nil, fmt.Errorf("restore key secret: %w", err)
		}
	}
	number := s.Latest + 1
	installation := uuid.New()
	if s.Identity != nil {
		installation = s.Identity.Installation
	}
	if s.Unfinished() && !s.superseded() {
		number = s.Identity.Number
	}
	_, err = c.conn.Exec(ctx, `INSERT INTO ebb.database_identities AS i
			(number, token, installation, system_id, timeline, oids, kafka, lost_from, lost_until, gaps, who, reason, automatic,
			addresses, imports_foreign)
		VALUES ($1, gen_random_uuid(), $2::text::uuid, $3, $4, $5, $6::text::uuid, $7, clock_timestamp() + $8::interval, $9, $10, $11, $12,
			$13, $14)
		ON CONFLICT (number) DO UPDATE SET system_id = $3, timeline = $4, oids = $5, kafka = excluded.kafka, gaps = $9, automatic = $12,
			addresses = $13, imports_foreign = $14,
			lost_from = least(i.lost_from, $7), lost_until = greatest(i.lost_until, excluded.lost_until)`,
		number, installation.String(), s.Server.SystemID, s.Server.Timeline, s.Server.Database, topic.String(),
		pgtype.Timestamptz{Time: p.From, Valid: !p.From.IsZero()}, p.InFlight, p.Gaps, p.Who, p.Reason, p.Automatic,
		c.addressesAfter(s, p), p.ImportsForeign)
	if err != nil {
		return nil, fmt.Errorf("start recovery: %w", err)
	}
	id, err := ReadIdentity(ctx, c.conn)
	if err != nil {
		return nil, err
	}
	if err := c.kafka.publish(ctx, c.conn, *id, c.address()); err != nil {
		return nil, err
	}
	return id, r.AcceptTopics(ctx) // the identity now records what was lost
}

// Groups returns the consumer groups whose offsets belong in the database.
func (r *Recovery) Groups(ctx context.Context) ([]string, error) { return r.checker.groups(ctx) }

// AcceptTopics makes the topics that exist now the baseline of later checks. See [History].
func (r *Recovery) AcceptTopics(ctx context.Context) error {
	server, err := ReadServer(ctx, r.checker.conn)
	if err != nil {
		return err
	}
	h, err := r.checker.readHistory(ctx, server)
	if err != nil {
		return err
	}
	return r.checker.saveHistory(ctx, server, h)
}

// Finish completes the recovery, so that services are admitted again. acceptedLoss is stored as
// JSON for auditing; nil means that everything was restored.
func (r *Recovery) Finish(ctx context.Context, id Identity, acceptedLoss any) error {
	if err := r.AcceptTopics(ctx); err != nil {
		return err
	}
	_, err := r.checker.conn.Exec(ctx,
		"UPDATE ebb.database_identities SET accepted_loss = $2, finished_at = clock_timestamp() WHERE number = $1",
		id.Number, acceptedLoss)
	if err != nil {
		return fmt.Errorf("finish recovery: %w", err)
	}
	return nil
}
