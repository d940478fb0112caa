package sagastore

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/sources"
)

// core is what the parts of a Store share: the pool, the caches and the means to start a unitOfWork.
type core struct {
	loadedRows atomic.Int64 // step rows loaded for transitions
	// keySecret is set before acquire first returns a connection.
	keySecret atomic.Pointer[saga.KeySecret]

	cfg       Config
	pool      *pgxpool.Pool
	log       *slog.Logger
	catalog   *catalog
	hub       *hub
	starts    scanStarts
	follower  *sources.Follower
	announcer Announcer // nil unless the process reads topics as a service
	// histories caches which aggregates are loaded partially.
	histories *longHistories
	// responses and texts cache the data needed to render requests for later steps.
	responses *recentCache[responseKey, Response]
	texts     *recentCache[saga.ID, eventData]

	// These parts also serve the others.
	definitions *Definitions
	inbox       *Inbox
	steps       *Steps
	workers     *Workers
	operator    *Operator
	deadLetters *DeadLetters
	views       *Views
	keys        *Keys
}

func newCore(cfg Config) *core {
	c := &core{
		cfg: cfg, pool: cfg.Pool, log: cfg.Logger, catalog: newCatalog(cfg.Namespace), hub: newHub(), histories: newHistories(),
		follower:  sources.NewFollower(cfg.Pool, sources.FollowInterval, cfg.Logger),
		responses: newRecent[responseKey, Response](), texts: newRecent[saga.ID, eventData](),
	}
	c.definitions = &Definitions{c}
	c.inbox = &Inbox{c}
	c.steps = &Steps{c}
	c.workers = &Workers{core: c}
	c.operator = &Operator{c}
	c.deadLetters = &DeadLetters{c}
	c.views = &Views{c}
	c.keys = &Keys{c}
	return c
}

// jitter returns a random duration of at most d, to spread retries.
func (c *core) jitter(d time.Duration) time.Duration {
	if d <= 0 || c.cfg.DisableJitter {
		return 0
	}
	return rand.N(d)
}

// acquire returns a connection with the table codecs registered, and loads the key secret.
func (c *core) acquire(ctx context.Context) (*pgxpool.Conn, error) {
	conn, err := c.pool.Acquire(ctx)
	if err != nil {
		return nil, err
	}
	if err := registerTypes(ctx, conn.Conn()); err != nil {
		conn.Release()
		return nil, err
	}
	if _, err := c.keys.loadKeySecret(ctx, conn); err != nil {
		conn.Release()
		return nil, err
	}
	return conn, nil
}
