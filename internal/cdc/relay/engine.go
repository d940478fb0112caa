package relay

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/jackc/pglogrepl"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/kafka/topics"
	"github.com/ebbline/ebb/internal/process/failpoint"
	"github.com/ebbline/ebb/internal/process/sleep"
)

// engine owns the Kafka side: the clients, the tracker and the stored position. It outlives
// connections to PostgreSQL, so that unacknowledged records survive a restart of the server.
type engine struct {
	relay  *Relay
	events *producer
	state  *state

	// ctx is canceled Config.Grace after Run's context, so that shutdown can wait for
	// acknowledgments.
	ctx        context.Context
	cancel     context.CancelFunc
	stopLinger func() bool

	topics   map[string]bool // topics produced to; reader goroutine only
	tracker  tracker
	tails    tails
	received pglogrepl.LSN // end of the last complete transaction; reader goroutine only

	stored  atomic.Uint64 // position in the state topic, acknowledged by Kafka
	server  cdc.Server
	storing atomic.Bool   // a position is being stored
	wakeup  chan struct{} // wakes the confirm goroutine

	// failed is canceled at the first failure, which is its cause.
	failed    context.Context
	setFailed context.CancelCauseFunc
}

func newEngine(ctx context.Context, r *Relay) (*engine, error) {
	events, err := newProducer(r.cfg)
	if err != nil {
		return nil, fmt.Errorf("kafka client: %w", err)
	}
	state, err := newState(r.cfg)
	if err != nil {
		events.Close()
		return nil, err
	}
	e := &engine{relay: r, events: events, state: state, topics: map[string]bool{}, wakeup: make(chan struct{}, 1)}
	e.failed, e.setFailed = context.WithCancelCause(context.Background())
	e.ctx, e.cancel = context.WithCancel(context.WithoutCancel(ctx))
	e.stopLinger = context.AfterFunc(ctx, func() {
		// There is no need to stop the timer, because cancel is idempotent.
		time.AfterFunc(r.cfg.Grace, e.cancel)
	})
	return e, nil
}

// newEventClient returns a client for the event producer. Per-partition ordering and at-least-once
// delivery require idempotence, acks from all in-sync replicas, unlimited retries and a single
// in-flight request. The last is the client's default with idempotence; a higher limit permanently
// blocks new partitions on some broker versions.
func newEventClient(cfg Config, batchBytes int32) (*kgo.Client, error) {
	kafka := cfg.Kafka.Override(
		kgo.RequiredAcks(kgo.AllISRAcks()),
		kgo.MaxProduceRequestsInflightPerBroker(1),
		kgo.ProducerLinger(linger),
		kgo.RecordPartitioner(kgo.StickyKeyPartitioner(nil)), // murmur2 of the key, like the Java client
		kgo.ProducerBatchMaxBytes(batchBytes),
		kgo.MaxBufferedBytes(cfg.MaxBufferedBytes),
		kgo.MaxBufferedRecords(1<<20), // the limit is in bytes
		kgo.UnknownTopicRetries(-1),   // preserve order if a topic is created late
	)
	return kafka.NewClient(kgo.ClientID("ebb-relay"), kgo.ProducerBatchCompression(kgo.Lz4Compression(), kgo.NoCompression()))
}

func (e *engine) close() {
	e.stopLinger()
	e.cancel()
	e.events.Close()
	e.state.client.Close()
}

// fail records the first failure and stops the engine, unblocking a reader that is waiting for
// buffer space.
func (e *engine) fail(err error) {
	e.setFailed(err)
	e.cancel()
}

// failure returns the first failure, or nil.
func (e *engine) failure() error { return context.Cause(e.failed) }

// publish sends a record to Kafka. If the buffer is full, it blocks until there is space or the
// engine stops.
func (e *engine) publish(table string, record *kgo.Record, tx *transaction, promise func(*kgo.Record, error)) error {
	if !e.topics[record.Topic] {
		e.topics[record.Topic] = true
		go e.createTopic(record.Topic)
	}
	e.tracker.add(tx)
	e.events.produce(e.ctx, table, record, promise)
	return failpoint.Hit("relay.produced")
}

// createTopic creates the topic for a new aggregate type, as Kafka Connect does. Records for the
// topic are buffered in the meantime.
func (e *engine) createTopic(name string) {
	for {
		err := topics.EnsureDefault(e.ctx, e.events.Client, e.relay.cfg.Namespace, name)
		if err == nil || e.ctx.Err() != nil {
			return
		}
		e.relay.cfg.Logger.Warn("relay: waiting for topic; create it if it does not exist", "topic", name, "error", err)
		if !sleep.For(e.ctx, stallAfter) {
			return
		}
	}
}

// commit holds the commit information from a transaction's Begin message.
type commit struct {
	lsn pglogrepl.LSN
	at  time.Time // server time
}

type promiseFunc = func(*kgo.Record, error)

// promise returns the callback for the records of one transaction.
func (e *engine) promise(tx *transaction, c commit) promiseFunc {
	return func(record *kgo.Record, err error) {
		if err != nil {
			e.recordFailed(record, c, err)
			return
		}
		if err := failpoint.Hit("relay.acked"); err != nil {
			e.fail(err)
			return
		}
		if e.relay.cfg.Source != nil {
			e.tails.set(record.Partition, Tail{record.Offset, record.Timestamp.UTC()})
		}
		e.tracker.ack(tx)
		if hook := e.relay.cfg.OnRecord; hook != nil {
			hook(time.Since(c.at))
		}
	}
}

// recordFailed fails the engine so that a new client resends the record from the slot. If the
// record itself caused the error, retries keep failing until the topic accepts it.
func (e *engine) recordFailed(record *kgo.Record, c commit, err error) {
	if e.ctx.Err() != nil || errors.Is(err, kgo.ErrClientClosed) {
		return
	}
	err = fmt.Errorf("topic %s rejected the record: %w", record.Topic, err)
	for _, own := range []error{
		kerr.MessageTooLarge, kerr.RecordListTooLarge, kerr.InvalidTopicException, kerr.InvalidRecord, kerr.InvalidTimestamp,
	} {
		if errors.Is(err, own) {
			err = &RowError{
				Table: "an outbox", ID: recordID(record), LSN: c.lsn, Err: err,
				fix: "change the topic or its limits (max.message.bytes)",
			}
			break
		}
	}
	e.fail(err)
}

// wake signals the confirm goroutine.
func (e *engine) wake() {
	select {
	case e.wakeup <- struct{}{}:
	default: // already signaled
	}
}

// storeProgress asynchronously writes the tracker's position to the state topic, with at most one
// write in flight. Once Kafka acknowledges the write, the confirm goroutine reports the position to
// PostgreSQL.
func (e *engine) storeProgress() {
	position := e.tracker.position()
	if uint64(position) <= e.stored.Load() || !e.storing.CompareAndSwap(false, true) {
		return
	}
	if err := failpoint.Hit("relay.before-store"); err != nil {
		e.fail(err)
		return
	}
	record, err := e.positionAt(position).record(e.state.topic)
	if err != nil {
		e.fail(err)
		return
	}
	e.state.client.Produce(e.ctx, record, func(_ *kgo.Record, err error) {
		defer e.wake()
		if err == nil {
			err = failpoint.Hit("relay.stored")
		}
		switch {
		case err == nil:
			e.stored.Store(uint64(position))
			e.storing.Store(false)
		case e.ctx.Err() != nil || errors.Is(err, kgo.ErrClientClosed):
		default:
			e.fail(fmt.Errorf("write to state topic %s: %w", e.state.topic, err))
		}
	})
}

func (e *engine) positionAt(lsn pglogrepl.LSN) Position {
	p := positionAt(e.relay.cfg, e.server, lsn)
	p.Tails = e.tails.snapshot()
	return p
}
