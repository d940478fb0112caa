package sagastore

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/store/keyring"
	"github.com/ebbline/ebb/producer/outbox"
	"github.com/ebbline/ebb/schemas"
)

// Encoder encodes the payload of a published event, which is one of the types in package schemas.
// It is called with aggregates locked, so it must not block on other systems.
type Encoder interface {
	Encode(ctx context.Context, event schemas.Event) ([]byte, error)
}

// Config configures a Store. The configuration of its pool must have been passed to Prepare.
type Config struct {
	process.Env
	// Encoder encodes published events. Required.
	Encoder Encoder
	// Keyring is the keyring that encrypts stored events, requests and responses. If it is empty,
	// they are stored unencrypted.
	Keyring keyring.Keyring
	// Watermark returns a topic's current end offsets. If nil, timestamps alone determine whether
	// an event precedes a destination version.
	Watermark func(ctx context.Context, topic string) (*Watermark, error)
	// DisableJitter makes retry delays exact, for runs that must be repeatable.
	DisableJitter bool
}

// consumeTimeout is how long a planned destination may take to read an event before its saga is
// flagged for attention.
const consumeTimeout = 15 * time.Minute

// Prepare configures the store's connections to favor index scans. Every frequent statement looks
// up a few keys by index, but the planner may otherwise choose sequential scans because its
// statistics date from when the tables were small and it does not know the length of array
// parameters.
//
// It also turns off parallel queries. If many steps are asleep, the planner overestimates the others, and would start
// worker processes to read an empty index.
func Prepare(cfg *pgxpool.Config) {
	before := cfg.AfterConnect
	cfg.AfterConnect = func(ctx context.Context, conn *pgx.Conn) error {
		if before != nil {
			if err := before(ctx, conn); err != nil {
				return err
			}
		}
		_, err := conn.Exec(ctx, plannerSettings)
		return err
	}
}

const plannerSettings = `SET enable_seqscan = off; SET enable_hashjoin = off; SET enable_mergejoin = off; SET jit = off;
SET plan_cache_mode = force_generic_plan; SET max_parallel_workers_per_gather = 0`

func (c Config) validate() error {
	var problems []error
	if c.Pool == nil {
		problems = append(problems, errors.New("sagastore: Config.Pool is nil"))
	}
	if c.Encoder == nil {
		problems = append(problems, errors.New("sagastore: Config.Encoder is nil"))
	}
	return errors.Join(problems...)
}

// Store runs the step protocol on PostgreSQL. It has one part for each subject; pass on only the parts that a caller
// needs. All of them are safe for concurrent use.
type Store struct {
	Definitions   *Definitions
	Inbox         *Inbox
	Steps         *Steps
	Workers       *Workers
	Compensations *Compensations
	Operator      *Operator
	DeadLetters   *DeadLetters
	Outcomes      *Outcomes
	Views         *Views
	Restorer      *Restorer
	Keys          *Keys

	*core
}

// Open returns a store for a migrated database; it does not connect.
func Open(cfg Config) (*Store, error) {
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	c := newCore(cfg)
	return &Store{
		Definitions:   c.definitions,
		Inbox:         c.inbox,
		Steps:         c.steps,
		Workers:       c.workers,
		Compensations: &Compensations{c},
		Operator:      c.operator,
		DeadLetters:   c.deadLetters,
		Outcomes:      &Outcomes{c},
		Views:         c.views,
		Restorer:      &Restorer{core: c},
		Keys:          c.keys,
		core:          c,
	}, nil
}

// Maintain creates upcoming daily partitions. Call it at least once a week.
func (s *Store) Maintain(ctx context.Context) error {
	if _, err := s.pool.Exec(ctx, "SELECT ebb.calls_make_partitions()"); err != nil {
		return fmt.Errorf("create partitions of ebb.calls: %w", err)
	}
	_, err := Outbox.MakePartitions(ctx, s.pool, outbox.PartitionDays)
	return err
}
