package sources

import (
	"context"
	"iter"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ebbline/ebb/internal/process/loop"
	"github.com/ebbline/ebb/internal/process/pgsession"
)

// FollowInterval is how often a service checks for changes to the registered sources.
const FollowInterval = time.Second

// pollTimeout keeps a dead connection from stopping a Follower.
const pollTimeout = 10 * time.Second

// Follower polls the registered sources on behalf of a whole process. A poll costs one statement,
// and the files are parsed only after a version has been registered.
type Follower struct {
	db       pgsession.Database
	interval time.Duration
	log      *slog.Logger

	mu        sync.Mutex
	followers map[chan Set]bool
	joined    chan struct{}      // makes the next poll start immediately
	stop      context.CancelFunc // stops polling
}

// NewFollower returns a Follower that polls db at the given interval while Follow is in use. db must
// be safe for concurrent use.
func NewFollower(db pgsession.Database, interval time.Duration, log *slog.Logger) *Follower {
	return &Follower{db: db, interval: interval, log: log, followers: map[chan Set]bool{}}
}

// Follow yields the registered sources immediately and after every later poll, changed or not, until
// ctx is canceled. Every set was read after the iteration started, and must not be modified. Failed
// polls are logged and yield nothing.
func (f *Follower) Follow(ctx context.Context) iter.Seq[Set] {
	return func(yield func(Set) bool) {
		sets := make(chan Set, 1)
		defer f.join(ctx, sets)()
		for {
			select {
			case <-ctx.Done():
				return
			case set := <-sets:
				if ctx.Err() != nil || !yield(set) {
					return
				}
			}
		}
	}
}

func (f *Follower) join(ctx context.Context, sets chan Set) (leave func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.followers[sets] = true
	if len(f.followers) == 1 {
		ctx, f.stop = context.WithCancel(context.WithoutCancel(ctx))
		f.joined = make(chan struct{}, 1)
		go f.run(ctx, f.joined)
	}
	select {
	case f.joined <- struct{}{}:
	default:
	}
	return func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		delete(f.followers, sets)
		if len(f.followers) == 0 {
			f.stop()
		}
	}
}

func (f *Follower) run(ctx context.Context, joined <-chan struct{}) {
	var cache setCache
	polls := loop.Loop{Name: "read sources", Interval: f.interval, Timeout: pollTimeout, WaitFirst: true, Wake: joined, Logger: f.log}
	polls.Run(ctx, func(turn context.Context) error {
		f.mu.Lock()
		followers := slices.Collect(maps.Keys(f.followers))
		f.mu.Unlock()
		if err := cache.refresh(turn, f.db); err != nil {
			return err
		}
		f.publish(ctx, followers, cache.set)
		return nil
	})
}

// publish replaces any set that a follower has not received yet.
func (f *Follower) publish(ctx context.Context, followers []chan Set, set Set) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if ctx.Err() != nil {
		return // another run has taken over
	}
	for _, sets := range followers {
		select {
		case <-sets:
		default:
		}
		sets <- set
	}
}

// setCache holds the last set that was loaded.
type setCache struct {
	set      Set
	revision string
}

// refresh loads the set if a source has changed. The revision includes the latest registration
// time, because a restored database reuses version numbers.
func (c *setCache) refresh(ctx context.Context, db pgsession.Database) error {
	var revision string
	// After an error, Load either reports it or finds that the database has not been migrated.
	err := db.QueryRow(ctx, "SELECT concat(count(*), ' ', max(applied_at)) FROM ebb.sources").Scan(&revision)
	if err == nil && revision == c.revision {
		return nil
	}
	set, err := Load(ctx, db)
	if err == nil {
		c.set = set
		c.revision = revision
	}
	return err
}
