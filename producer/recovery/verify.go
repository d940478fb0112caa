package recovery

import (
	"context"
	"errors"
	"fmt"

	"github.com/ebbline/ebb/schemas"
)

// ErrRequired matches the errors for a database that must not be used until [Run] has finished.
var ErrRequired error = requiredError{}

type requiredError struct{}

func (requiredError) Error() string { return "run `ebb run producer recover` and then `ebb recover`" }

// AwaitsRecovery makes the service wait instead of exiting.
func (requiredError) AwaitsRecovery() bool { return true }

// tailRecords is how many records Verify reads per partition. Lost events are among the last,
// because the service has not written since the restore.
const tailRecords = 100

// Verify marks the running instance of the database as verified if it has the latest events of the
// order topic. Otherwise, it returns an error that matches [ErrRequired]. If the topic no longer
// shows the highest order ID, a restore cannot be ruled out, so Verify first advances the sequence
// past every possible ID.
//
// Once the topic exists, Verify needs Kafka only once per instance, so the service can start while
// Kafka is unreachable.
func Verify(ctx context.Context, cfg Config) error {
	server, err := cfg.Store.Server(ctx)
	switch {
	case err != nil:
		return err
	case server.Recovering:
		return fmt.Errorf("the recovery of the order database has not finished: %w", ErrRequired)
	case server.Verified && server.TopicID != "":
		return nil
	}
	client, err := cfg.newClient()
	if err != nil {
		return err
	}
	defer client.Close()
	creates, err := cfg.readLost(ctx, client, tailRecords, func(e event) error { return cfg.rejectLost(ctx, e) })
	if err != nil {
		return err
	}
	topic, err := cfg.describeTopic(ctx, client)
	if err != nil {
		return err
	}
	if server.Verified && topic.id == "" { // the source has not been applied yet
		return nil
	}
	// A database that has never seen the topic is new, and starts at the first ID.
	if server.TopicID != "" && !topic.showsHighestID(server.TopicID, creates) {
		if err := cfg.Store.SkipIDs(ctx, idCeiling(), unpublishedIDs); err != nil {
			return err
		}
		cfg.Logger.InfoContext(ctx, "skipped order IDs, because Kafka no longer shows which were used", "topic", cfg.orderTopic())
	}
	return cfg.Store.MarkVerified(ctx, server.Instance, topic.id)
}

// rejectLost returns an error if an event that the database lacks proves a restore.
func (c Config) rejectLost(ctx context.Context, e event) error {
	_, err := c.Decoder.DecodeMessage(ctx, e.Payload)
	if isTransient(ctx, err) {
		return err
	}
	if err != nil { // not written by the service
		return nil
	}
	server, err := c.Store.Server(ctx)
	if err != nil {
		return err
	}
	if server.Verified { // by another replica, whose commit reached Kafka before it became visible
		return nil
	}
	return fmt.Errorf("the order database was restored, because it lacks event %s of order %d, which is in Kafka: %w",
		e.ID, e.OrderID, ErrRequired)
}

// isTransient reports whether a decoder's error says nothing about the record.
func isTransient(ctx context.Context, err error) bool {
	_, unavailable := errors.AsType[*schemas.UnavailableError](err)
	return unavailable || err != nil && ctx.Err() != nil
}
