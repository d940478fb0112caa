package worker

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/kafka/groupconsumer"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/inbox"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// ConsumerConfig configures a Consumer.
type ConsumerConfig struct {
	// Process hosts the consumer. Required.
	Process *Process
	// Destination receives the events. Required.
	Destination Destination
	// Decoder decodes record values. Required.
	Decoder inbox.Decoder
	// MaxDue is the number of due steps above which consumption pauses. The default is 10,000.
	MaxDue int
	// ReadOnly stores the destination's events, but makes no calls. Destination then needs no
	// Endpoint, and the process does not count as serving it.
	ReadOnly bool
}

// Consumer consumes a destination's events and makes its forward calls. Create one with
// NewConsumer, then call Run once.
type Consumer struct {
	cfg      ConsumerConfig
	env      process.Env // logs the destination
	group    string
	calls    *caller
	follower *inbox.Follower
	peers    *peerGroup
	since    intakeStats
	// reportedAt is when backpressure was last reported. Only the consume loop uses it.
	reportedAt time.Time
	// failing is the error of the last attempt to store records.
	failing atomic.Pointer[error]
}

// NewConsumer validates cfg and returns a Consumer. It does not connect.
func NewConsumer(cfg ConsumerConfig) (*Consumer, error) {
	calls := cfg.Process.caller(cfg.Destination, saga.Do)
	calls.decoder = cfg.Decoder
	cfg.MaxDue = cmp.Or(cfg.MaxDue, sagastore.DefaultMaxDue)
	env := calls.cfg.Env
	env.Logger = calls.log
	c := &Consumer{cfg: cfg, env: env, group: env.Namespace.Group(cfg.Destination.Name), calls: calls}
	c.peers = cfg.Process.peersOf(calls.dest.Aggregate)
	c.follower = &inbox.Follower{
		Env: c.env, Store: calls.cfg.Store, Aggregate: calls.dest.Aggregate, Create: c.isNew, Read: c.readTopic,
	}
	_, err := c.newReader(sources.Set{}.Get(calls.dest.Aggregate))
	return c, err
}

func (c *Consumer) newReader(source *sources.Version) (*groupconsumer.Consumer, error) {
	return groupconsumer.New(groupconsumer.Config{
		Env: c.env, Group: c.group,
		Groups:  c.calls.cfg.Store.Definitions.DestinationCount(),
		Topics:  []string{source.Topic(c.env.Namespace)},
		Offsets: c.storedOffsets, Since: c.addedAt, MaxStartOffset: c.addedOffset, Ready: c.ready, Budget: c.cfg.Process.Budget(),
		Losses: inbox.Losses{Store: c.calls.cfg.Store, Group: c.group},
		Handle: func(ctx context.Context, ids map[string][16]byte, records []*kgo.Record) error {
			err := inbox.AwaitRestart(ctx, c.handleRecords(ctx, source, ids, records))
			if ctx.Err() == nil {
				c.failing.Store(&err)
			}
			return err
		},
	})
}

// Run consumes until ctx is canceled, then shuts down gracefully. It stops fetching records and
// starting calls, waits up to the grace period for calls in flight, releases the claims of
// interrupted calls, and leaves the group. It returns nil after a graceful shutdown, or the error
// that stopped it.
func (c *Consumer) Run(ctx context.Context) error {
	if c.cfg.ReadOnly {
		return c.follower.Run(ctx)
	}
	var background sync.WaitGroup
	defer background.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if c.mustCatchUp(ctx) {
		c.calls.catchingUp.Store(true)
		background.Go(func() { c.catchUp(ctx) })
	}
	return c.calls.run(ctx, c.follower.Run)
}
