package dbidentity

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ebbline/ebb/internal/kafka/topics"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/process/lifecycle"
	"github.com/ebbline/ebb/internal/process/loop"
	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/internal/process/sleep"
)

// Config configures a Checker. It needs no pool. Its DSN must be a direct connection, because the
// lock is session-scoped. A database of another namespace is rejected.
type Config struct {
	process.Env
	// Interval is the check interval. The default is 10s.
	Interval time.Duration
	// StopTimeout is how long a recovery waits for running services to stop. The default is 30s.
	StopTimeout time.Duration
	// ReportTimeout is how long a recovery then waits for their reports. The default is 5s.
	ReportTimeout time.Duration
	// ReadOnly admits a new database without claiming it. A service still stores its address.
	ReadOnly bool
}

func (c Config) withDefaults() Config {
	c.Interval = cmp.Or(c.Interval, 10*time.Second)
	c.StopTimeout = cmp.Or(c.StopTimeout, 30*time.Second)
	c.ReportTimeout = cmp.Or(c.ReportTimeout, 5*time.Second)
	return c
}

// lockKey is the advisory lock that services hold in shared mode and a recovery holds exclusively.
const lockKey = 0x6562622d696e6361 // "ebb-inca"

// Checker verifies that a service may use its database. Create one with New, then call Start and
// Run.
type Checker struct {
	cfg   Config
	kafka *kafka

	verifying sync.Mutex
	conn      *pgx.Conn // holds the lock

	recheck       chan struct{}
	firstVerified chan struct{} // closed on first admission

	mu       sync.Mutex
	started  bool
	verified *Server
	number   int // first admitted identity
	token    uuid.UUID
	last     error // why connections are rejected

	isService bool // Start or Run was called; guarded by mu
}

// New validates cfg and returns a Checker. It does not connect.
func New(cfg Config) (*Checker, error) {
	cfg = cfg.withDefaults()
	if cfg.DSN == "" || len(cfg.Kafka.Brokers) == 0 {
		return nil, errors.New("dbidentity: Config.DSN and Brokers are required")
	}
	k, err := newKafka(cfg.Kafka, cfg.Namespace.IdentityTopic())
	if err != nil {
		return nil, err
	}
	return &Checker{cfg: cfg, kafka: k, recheck: make(chan struct{}, 1), firstVerified: make(chan struct{}), last: ErrNotVerified}, nil
}

// Close closes the checker's connections, which releases its lock.
func (c *Checker) Close() {
	c.verifying.Lock()
	defer c.verifying.Unlock()
	c.kafka.client.Close()
	c.disconnect()
}

// GuardPool configures a pool to reject connections to any server that has not been admitted. The
// guard takes effect at Start.
func (c *Checker) GuardPool(cfg *pgxpool.Config) {
	before := cfg.AfterConnect
	cfg.AfterConnect = func(ctx context.Context, conn *pgx.Conn) error {
		if before != nil {
			if err := before(ctx, conn); err != nil {
				return err
			}
		}
		c.mu.Lock()
		armed := c.started
		c.mu.Unlock()
		if !armed {
			return nil
		}
		server, err := ReadServer(ctx, conn)
		if err != nil {
			return err
		}
		return c.checkServer(server)
	}
}

// checkServer requests a check if the server is not the admitted one. Its error then says why the last check failed.
func (c *Checker) checkServer(s Server) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.verified != nil && c.verified.instance() == s.instance() {
		return nil
	}
	select {
	case c.recheck <- struct{}{}:
	default:
	}
	if c.last == nil || errors.Is(c.last, ErrNotVerified) {
		return ErrNotVerified
	}
	// The cause is not wrapped, or callers would take its SQLSTATE for that of their own statement.
	return fmt.Errorf("%w: %s", ErrNotVerified, c.last.Error())
}

// Start enables the pool guard and runs the first check. It returns an error only if the database
// is rejected, because Run retries inconclusive checks.
func (c *Checker) Start(ctx context.Context) error {
	c.mu.Lock()
	c.started = true
	c.isService = true
	c.mu.Unlock()
	err := c.Verify(ctx)
	if _, ok := errors.AsType[*RejectedError](err); ok {
		return err
	}
	return nil
}

// Run checks the database periodically until it is rejected, or until ctx is canceled, in which
// case it returns nil. Once the database is admitted, Run keeps this process in the presence group.
func (c *Checker) Run(ctx context.Context) error {
	c.mu.Lock()
	c.isService = true
	c.mu.Unlock()
	running, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	member := &presence{cfg: c.cfg, denied: fail}
	defer member.leave()
	if err := c.joinPresence(member); err != nil {
		return err
	}
	checks := loop.Loop{
		Name:    "verify database identity",
		Timeout: 2 * verifyTimeout, // a turn may have to wait for a call of Verify
		Wake:    c.recheck,
		Logger:  c.cfg.Logger,
	}
	checks.Run(running, func(ctx context.Context) error {
		err := c.Verify(ctx)
		if _, rejected := errors.AsType[*RejectedError](err); rejected {
			fail(err)
			return err
		}
		if err := c.joinPresence(member); err != nil {
			fail(err)
		}
		checks.Interval = c.cfg.Interval
		if err != nil {
			checks.Interval = min(time.Second, c.cfg.Interval)
		}
		return err
	})
	if ctx.Err() != nil {
		return nil
	}
	return context.Cause(running)
}

// joinPresence joins the presence group for the admitted server. A service that has lost its
// database stays a member, because it resumes work if that database returns.
func (c *Checker) joinPresence(member *presence) error {
	c.mu.Lock()
	server := c.verified
	c.mu.Unlock()
	if server == nil {
		return nil
	}
	return member.join(*server)
}

// WhenVerified returns a function that calls run after the first admission.
func (c *Checker) WhenVerified(run func(ctx context.Context) error) func(ctx context.Context) error {
	return lifecycle.After(c.firstVerified, run)
}

// Verified returns nil if the service may use the database, and otherwise an error explaining why
// not.
func (c *Checker) Verified() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.verified != nil {
		return nil
	}
	return fmt.Errorf("waiting to verify database identity: %w", c.last)
}

const verifyTimeout = 30 * time.Second

// Verify runs one check immediately, and admits or rejects the server. Readers that verify the database
// each time they start call it in addition to Run.
func (c *Checker) Verify(ctx context.Context) error {
	c.verifying.Lock()
	defer c.verifying.Unlock()
	ctx, cancel := context.WithTimeout(ctx, verifyTimeout)
	defer cancel()
	server, id, err := c.verifyOrClaim(ctx)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.last = err
	var rejected *RejectedError
	switch {
	case err == nil:
		if id != nil && c.number == 0 {
			c.number = id.Number
			c.token = id.Token
		}
		if c.verified == nil {
			c.cfg.Logger.Info("database identity verified", "server", server.String(), "identity", c.number)
		}
		c.verified = &server
		select {
		case <-c.firstVerified:
		default:
			close(c.firstVerified)
		}
	case errors.As(err, &rejected), c.conn == nil: // after any other error, an admitted server stays admitted
		c.verified = nil
	}
	return err
}

// verifyOrClaim compares the database with Kafka. It claims a database that has no identity yet,
// and publishes an identity that Kafka lacks. On success, the advisory lock is held.
func (c *Checker) verifyOrClaim(ctx context.Context) (Server, *Identity, error) {
	if err := c.connect(ctx); err != nil {
		return Server{}, nil, err
	}
	server, err := ReadServer(ctx, c.conn)
	if err != nil {
		c.disconnect()
		return server, nil, err
	}
	if err := c.checkNamespace(ctx, server); err != nil {
		return server, nil, err
	}
	id, known, topic, kafkaErr, err := c.readIdentities(ctx)
	if err != nil {
		if pgsession.ErrorCode(err) == "" {
			c.disconnect()
		}
		return server, nil, err
	}
	if kafkaErr != nil {
		return server, id, kafkaErr
	}
	if id == nil && known == nil {
		id, err = c.claimDatabase(ctx, server)
		if err != nil {
			return server, id, err
		}
		if id == nil {
			return server, id, nil
		}
		topic = id.Kafka
	}
	if err := c.compareWithAddress(ctx, server, id, known, topic); err != nil {
		return server, id, err
	}
	if err := c.checkOffsets(ctx); err != nil {
		return server, id, err
	}
	if err := c.checkAndSaveHistory(ctx, server); err != nil {
		return server, id, err
	}
	if err := c.saveAddress(ctx, *id); err != nil {
		return server, id, err
	}
	if known == nil && !c.cfg.ReadOnly {
		err = c.kafka.publish(ctx, c.conn, *id, c.address())
	}
	return server, id, err
}

// claimTimeout is how long to wait for another service to finish claiming the database.
const claimTimeout = 5 * time.Second

// readIdentities reads the identity from Kafka and then from the database. A service claims a
// database by creating the topic, writing to the database and publishing to Kafka, in that order.
// If that happens between the two reads, or a broker's metadata is stale, the database refers to a
// topic that appears to be missing. In that case readIdentities retries for up to claimTimeout.
func (c *Checker) readIdentities(ctx context.Context) (id *Identity, known *identityRecord, topic uuid.UUID, kafkaErr, err error) {
	var deadline time.Time
	for {
		known, topic, kafkaErr = c.readKafka(ctx)
		id, err = ReadIdentity(ctx, c.conn)
		if errors.Join(kafkaErr, err) != nil {
			return id, known, topic, kafkaErr, err
		}
		if id == nil || topic != uuid.Nil {
			return id, known, topic, nil, nil
		}
		if deadline.IsZero() {
			deadline = time.Now().Add(claimTimeout)
		} else if time.Now().After(deadline) {
			return id, known, topic, nil, nil
		}
		if !sleep.For(ctx, 100*time.Millisecond) {
			return id, known, topic, nil, ctx.Err()
		}
	}
}

// readKafka reads the published identity from Kafka, with a short timeout.
func (c *Checker) readKafka(ctx context.Context) (*identityRecord, uuid.UUID, error) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	known, err := c.kafka.latest(ctx)
	if err != nil {
		return nil, uuid.Nil, err
	}
	topic, err := topics.ObserveID(ctx, c.kafka.client, c.kafka.topic)
	return known, topic, err
}

// compare compares the identities in the database and in Kafka.
func (c *Checker) compare(server Server, id *Identity, known *identityRecord, topic uuid.UUID) error {
	switch {
	case id == nil:
		return reject(OtherDatabase, "Kafka belongs to installation %s, but this database has never been used", known.Installation)
	case known != nil && known.Installation != id.Installation:
		return reject(OtherDatabase, "Kafka belongs to installation %s, but this database belongs to installation %s",
			known.Installation, id.Installation)
	case !id.Done:
		return reject(Unfinished, "a recovery has not finished (database identity %d)", id.Number)
	case c.number != 0 && (id.Number != c.number || id.Token != c.token):
		return reject(Recovered, "the database was recovered while this process was running: its identity is %d, expected %d",
			id.Number, c.number)
	case !id.Server.same(server):
		return reject(ServerChanged, "the saga store was registered on %s but is now on %s: it was restored, failed over or copied",
			id.Server, server)
	case id.Kafka != topic:
		return reject(OtherKafka, "the saga store belongs to another Kafka cluster, or topic %s was deleted; this database may be a copy",
			c.kafka.topic)
	case known == nil:
		return nil // the first service exited before publishing the identity
	case known.Number > id.Number || known.Number == id.Number && known.Token != id.Token:
		return reject(Superseded, "Kafka has database identity %d, but this database has %d: it is a backup or copy from before a recovery",
			known.Number, id.Number)
	case known.Number < id.Number:
		return reject(OtherKafka, "this database has identity %d, but the latest in Kafka is %d: Kafka was restored to an earlier state",
			id.Number, known.Number)
	}
	return nil
}

// claimDatabase creates the first identity of a new database. Kafka must not belong to another
// database.
func (c *Checker) claimDatabase(ctx context.Context, server Server) (*Identity, error) {
	if c.cfg.ReadOnly {
		return nil, nil
	}
	topic, err := c.kafka.ensure(ctx)
	if err != nil {
		return nil, err
	}
	_, err = c.conn.Exec(ctx, `INSERT INTO ebb.database_identities (token, system_id, timeline, kafka, oids, reason, finished_at)
		VALUES ($1::text::uuid, $2, $3, $4::text::uuid, $5, 'first service start', clock_timestamp()) ON CONFLICT DO NOTHING`,
		uuid.NewString(), server.SystemID, server.Timeline, topic.String(), server.Database)
	if err != nil {
		return nil, fmt.Errorf("claim database: %w", err)
	}
	return ReadIdentity(ctx, c.conn)
}

// recoveryWaitsSQL reports whether a recovery is waiting for the lock. pg_locks shows the halves of
// a 64-bit key in classid and objid.
const recoveryWaitsSQL = `SELECT EXISTS (SELECT FROM pg_locks WHERE locktype = 'advisory' AND NOT granted
	AND database = (SELECT oid FROM pg_database WHERE datname = current_database()) AND (classid::int8 << 32 | objid::int8) = $1)`

// connect ensures that c.conn is open and holds the lock. It rejects the database if a recovery
// wants the lock.
func (c *Checker) connect(ctx context.Context) error {
	if c.conn != nil {
		var recoveryWaits bool
		err := c.conn.QueryRow(ctx, recoveryWaitsSQL, int64(lockKey)).Scan(&recoveryWaits)
		switch {
		case err != nil:
			c.disconnect()
		case recoveryWaits:
			return errRecovering // the lock is held until the service has stopped and calls Close
		default:
			return nil
		}
	}
	conn, err := pgsession.Connect(ctx, c.cfg.DSN, "ebb-identity")
	if err != nil {
		return err
	}
	var locked bool
	err = conn.QueryRow(ctx, "SELECT pg_try_advisory_lock_shared($1)", int64(lockKey)).Scan(&locked)
	if err == nil && !locked {
		err = errRecovering
	}
	if err != nil {
		_ = conn.Close(context.WithoutCancel(ctx))
		return err
	}
	c.conn = conn
	return nil
}

func (c *Checker) disconnect() {
	if c.conn == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = c.conn.Close(ctx)
	c.conn = nil
}
