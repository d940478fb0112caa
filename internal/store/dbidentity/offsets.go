package dbidentity

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/ebbline/ebb/internal/kafka/groupconsumer"
	"github.com/ebbline/ebb/internal/kafka/topics"
	"github.com/ebbline/ebb/internal/process/sleep"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// checkOffsets rejects a database that is behind an offset Ebb has committed to Kafka. That implies
// data loss, because records are stored before their offsets are committed. Offsets set by other
// tools are ignored.
func (c *Checker) checkOffsets(ctx context.Context) error {
	groups, err := c.groups(ctx)
	if err != nil {
		return err
	}
	committed, err := c.fetchOffsets(ctx, groups) // read first, because stored offsets advance first
	if err != nil {
		return err
	}
	known, err := sagastore.AllOffsets(ctx, c.conn)
	if err != nil {
		return err
	}
	for group, response := range committed {
		if errors.Is(response.Err, kerr.GroupIDNotFound) {
			continue
		}
		if err := errors.Join(response.Err, response.Fetched.Error()); err != nil {
			return fmt.Errorf("read offsets of %s: %w", group, err)
		}
		for _, o := range response.Fetched.Offsets().Sorted() {
			at := known[group][topics.TopicPartition{Topic: o.Topic, Partition: o.Partition}]
			if o.At <= at.Next && o.Metadata == groupconsumer.Metadata(at.TopicID) || o.Metadata == "" {
				continue
			}
			id, err := topics.ObserveID(ctx, c.kafka.client, o.Topic)
			if err != nil {
				return err
			}
			if o.Metadata != groupconsumer.Metadata(id) {
				continue // set by another tool, or for an earlier topic with this name
			}
			return reject(RolledBack,
				"consumer group %s has consumed %s partition %d up to offset %d, but this database has offset %d: it was restored to an "+
					"earlier state or is a copy", group, o.Topic, o.Partition, o.At, at.Next)
		}
	}
	return nil
}

// coordinatorWait is how long a broker that has just started may take to create or load its topic of offsets.
const coordinatorWait = time.Minute

// fetchOffsets returns the committed offsets of the groups. It waits for their coordinators until coordinatorWait has
// passed or ctx is done, and then returns the broker's last error.
func (c *Checker) fetchOffsets(ctx context.Context, groups []string) (kadm.FetchOffsetsResponses, error) {
	ctx, cancel := context.WithTimeout(ctx, coordinatorWait)
	defer cancel()
	admin := kadm.NewClient(c.kafka.client)
	committed := admin.FetchManyOffsets(ctx, groups...)
	if err := coordinatorError(committed); err != nil {
		c.cfg.Logger.InfoContext(ctx, "waiting for Kafka's group coordinator", "error", err)
	}
	for {
		err := coordinatorError(committed)
		if err == nil {
			return committed, nil
		}
		if sleep.For(ctx, 500*time.Millisecond) {
			committed = admin.FetchManyOffsets(ctx, groups...)
		}
		if ctx.Err() != nil {
			return nil, err
		}
	}
}

// coordinatorError returns the error of a group whose coordinator is not ready, or nil.
func coordinatorError(committed kadm.FetchOffsetsResponses) error {
	for group, response := range committed {
		if errors.Is(response.Err, kerr.CoordinatorNotAvailable) || errors.Is(response.Err, kerr.CoordinatorLoadInProgress) {
			return fmt.Errorf("read offsets of %s: %w", group, response.Err)
		}
	}
	return nil
}

// groups returns the consumer groups whose offsets belong in the database. It also derives them
// from the destinations and sources, because a restored database may have no offsets for them.
func (c *Checker) groups(ctx context.Context) ([]string, error) {
	ns := c.cfg.Namespace
	rows, err := c.conn.Query(ctx, `SELECT consumer_group FROM ebb.offsets UNION SELECT $1 || name FROM ebb.destinations
		UNION SELECT prefix || aggregate FROM ebb.sources, unnest($2::text[]) AS prefix UNION SELECT unnest($3::text[])`,
		ns.Group(""), []string{ns.OutcomeGroup(""), ns.CancelGroup("")}, []string{ns.CompensatorGroup(), ns.EndOffsetsGroup()})
	if err != nil {
		return nil, fmt.Errorf("list consumer groups: %w", err)
	}
	return pgx.CollectRows(rows, pgx.RowTo[string])
}
