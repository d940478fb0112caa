package inbox

import (
	"context"
	"slices"
	"time"

	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/process/loop"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// lossInterval is how often WatchLosses compares the stored offsets with Kafka.
const lossInterval = 5 * time.Second

// WatchLosses stores the losses of consumer groups that are not running, until ctx is canceled.
// Multiple processes may run it concurrently.
func WatchLosses(ctx context.Context, env process.Env, store *sagastore.Store) error {
	client, err := env.Kafka.NewMetadataClient()
	if err != nil {
		return err
	}
	defer client.Close()
	var previous []Loss
	polls := loop.Loop{Name: "find records that were lost unread", Interval: lossInterval, Timeout: time.Minute, Logger: env.Logger}
	polls.Run(ctx, func(ctx context.Context) error {
		losses, err := FindLosses(ctx, store, client)
		if err != nil {
			return err
		}
		for _, loss := range losses {
			// A consumer that had fetched the records would have stored them since the previous turn.
			if !slices.Contains(previous, loss) {
				continue
			}
			if err := loss.Record(ctx, store.Inbox); err != nil {
				return err
			}
		}
		previous = losses
		return nil
	})
	return nil
}
