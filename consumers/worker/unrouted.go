package worker

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/process/loop"
	"github.com/ebbline/ebb/internal/process/sleep"
	"github.com/ebbline/ebb/internal/store/inbox"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// unroutedRetryInterval is the delay after a failure to store the unrouted events.
const unroutedRetryInterval = time.Second

// awaitUnroutedEvents retries storeUnroutedEvents until it succeeds or ctx is canceled.
func (c *Consumer) awaitUnroutedEvents(ctx context.Context) {
	var failures loop.Failure
	for {
		err := c.storeUnroutedEvents(ctx)
		failures.Observe(ctx, c.env.Logger, err, "failed to look for missed events")
		if err == nil {
			return
		}
		c.failing.Store(&err)
		if !sleep.For(ctx, unroutedRetryInterval) {
			return
		}
	}
}

// storeUnroutedEvents stores the events of the destination's [sagastore.UnroutedPeriod], so that `ebb status` reports
// them as missed. It starts no saga.
//
// The consumer reads nothing else until this has succeeded. A stored offset therefore shows that it has, and after a
// crash it starts over.
func (c *Consumer) storeUnroutedEvents(ctx context.Context) error {
	store := c.calls.cfg.Store
	versions, err := store.Definitions.Versions(ctx)
	if err != nil {
		return err
	}
	first, err := store.Definitions.VersionOf(ctx, c.calls.dest.Name, 1)
	if err != nil {
		return err
	}
	period, found := sagastore.UnroutedPeriodOf(first, versions)
	if !found {
		return nil
	}
	offsets, err := c.storedOffsets(ctx)
	if err != nil {
		return err
	}
	if len(offsets) > 0 {
		return nil
	}
	client, err := c.env.Kafka.NewClient(kgo.KeepControlRecords(), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	if err != nil {
		return fmt.Errorf("create Kafka client: %w", err)
	}
	defer client.Close()

	// Storing the other destinations' events too keeps the status from listing a capture without its authorization.
	all := &sagastore.Version{Destination: sagastore.Destination{Aggregate: first.Aggregate, EventTypes: period.EventTypes}}
	topic := inbox.Topic{Env: c.env, Client: client, Decoder: c.cfg.Decoder, Store: store}
	_, err = topic.Backfill(ctx, all, period.From, period.Until)
	return err
}
