package recovery

import (
	"context"
	"errors"
	"fmt"
	"math"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/failpoint"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/kafka/groupconsumer"
	"github.com/ebbline/ebb/kafka/topics"
	"github.com/ebbline/ebb/producer/outcome"
	"github.com/ebbline/ebb/producer/postgres"
	"github.com/ebbline/ebb/schemas"
)

// Config configures Run and Verify. All fields are required.
type Config struct {
	process.Env
	// Store must accept connections to an unverified database.
	Store   *postgres.Store
	Decoder outcome.Decoder
}

// Report is the result of Run.
type Report struct {
	// Orders and Events count what was reinserted. Events includes the orders' create events.
	Orders int `json:"orders"`
	Events int `json:"events"`
	// DeadLetters counts the lost events that could not be applied. They are in orders.dead_letters.
	DeadLetters int `json:"deadLetters"`
}

// Run rebuilds the orders that the database has lost. The service must be stopped. It is safe to
// interrupt and to repeat, and to call on a database that has lost nothing.
func Run(ctx context.Context, cfg Config) (Report, error) {
	server, err := cfg.Store.Server(ctx)
	if err != nil {
		return Report{}, err
	}
	client, err := cfg.newClient()
	if err != nil {
		return Report{}, err
	}
	defer client.Close()
	r := &run{Config: cfg, client: client, failedIDs: map[int64]bool{}}
	if err := r.begin(ctx); err != nil {
		return Report{}, err
	}
	creates, err := cfg.readLost(ctx, client, math.MaxInt64, func(e event) error { return r.restore(ctx, e) })
	if err != nil {
		return r.report, err
	}
	if err := failpoint.Hit("producer.recover.replayed"); err != nil {
		return r.report, err
	}
	topic, err := cfg.describeTopic(ctx, client)
	if err != nil {
		return r.report, err
	}
	if !server.Verified || r.highestID > 0 {
		if !topic.showsHighestID(server.TopicID, creates) {
			r.highestID = max(r.highestID, idCeiling())
		}
		if err := cfg.Store.SkipIDs(ctx, r.highestID, unpublishedIDs); err != nil {
			return r.report, err
		}
	}
	return r.report, cfg.Store.FinishRecovery(ctx, server.Instance, topic.id)
}

// run holds the state of one recovery.
type run struct {
	Config
	client    *kgo.Client
	report    Report
	highestID int64          // of the orders with a lost event
	failedIDs map[int64]bool // of the lost orders that could not be inserted
}

// begin rewinds the outcomes to retry their dead letters, which fails while the service is running.
// It then marks the database, and deletes the dead letters of the records that will be read again.
func (r *run) begin(ctx context.Context) error {
	admin := kadm.NewClient(r.client)
	outcomeTopic := r.Namespace.Topic(schemas.AggregateSaga)
	starts, err := topics.Offsets(ctx, admin.ListStartOffsets, r.orderTopic(), outcomeTopic)
	if err != nil {
		return err
	}
	if outcomes, exists := starts.Offsets()[outcomeTopic]; exists {
		group := outcome.Group(r.Namespace)
		rewind := func() error { return admin.CommitAllOffsets(ctx, group, kadm.Offsets{outcomeTopic: outcomes}) }
		if err := groupconsumer.RetryUntilEmpty(ctx, rewind); err != nil {
			return fmt.Errorf("rewind consumer group %s: %w; check that the order service is stopped", group, err)
		}
	}
	if err := r.Store.BeginRecovery(ctx); err != nil {
		return err
	}
	for _, start := range starts.Offsets().Sorted() {
		if err := r.Store.DeleteDeadLetters(ctx, start.Topic, start.Partition, start.At); err != nil {
			return err
		}
	}
	return failpoint.Hit("producer.recover.begun")
}

// restore applies a lost event, or stores it as a dead letter.
func (r *run) restore(ctx context.Context, e event) error {
	message, err := r.Decoder.DecodeMessage(ctx, e.Payload)
	if isTransient(ctx, err) {
		return err
	}
	if _, foreign := errors.AsType[*schemas.DecodeError](err); foreign {
		return nil
	}
	r.highestID = max(r.highestID, e.OrderID)
	if err != nil { // the registry has lost the schema
		return r.saveDeadLetter(ctx, e, err)
	}
	if r.failedIDs[e.OrderID] { // the event could change another order with that ID
		return r.saveDeadLetter(ctx, e, errors.New("the create event of its order could not be restored"))
	}
	_, creates := message.(*schemas.OrderCreated)
	restored, err := r.Store.RestoreEvent(ctx, e.PublishedEvent, message)
	if errors.Is(err, postgres.ErrUnrestorable) {
		r.failedIDs[e.OrderID] = creates
		return r.saveDeadLetter(ctx, e, err)
	}
	if err != nil {
		return err
	}
	if restored {
		r.report.Events++
	}
	if restored && creates {
		r.report.Orders++
	}
	return nil
}

func (r *run) saveDeadLetter(ctx context.Context, e event, cause error) error {
	if err := r.Store.SaveDeadLetter(ctx, e.record, cause); err != nil {
		return fmt.Errorf("store dead letter: %w", err)
	}
	r.report.DeadLetters++
	return nil
}
