package worker

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/ebbline/ebb/internal/process/loop"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// recorder batches the polled records and attempt results of all destinations in a process, to
// amortize the cost of transactions.
type recorder struct {
	store   *sagastore.Store
	log     *slog.Logger
	results *sagastore.BatchWriter[sagastore.AttemptResult]
	polls   *sagastore.BatchWriter[*poll]
	db      *dbConnectivity
	// failure reports results that cannot be stored. On a full disk, heartbeats may succeed while those fail.
	failure loop.Failure
	// callers may claim the steps that stored results unblock.
	callers *callerSet
	open    openAttempts
}

// poll is one consumer's batch of records and the outcome of ingesting it.
type poll struct {
	sagastore.Poll
	// expected lists the destinations whose consumers are about to submit the same records.
	expected []any
	got      sagastore.IngestResult
}

// maxPolls is the maximum number of polls per transaction.
const maxPolls = 16

// A batch consists of what has arrived during the previous transaction. It waits only for members that would lock the same
// aggregate, because a second transaction would have to wait for that lock anyway.
const (
	// resultWait is how long a result waits for those of the saga's other calls in flight.
	resultWait = 2 * time.Millisecond
	// pollWait is how long a poll waits for the other consumers that are fetching the same records.
	pollWait = 5 * time.Millisecond
)

func newRecorder(cfg ProcessConfig, callers *callerSet) *recorder {
	r := &recorder{store: cfg.Store, log: cfg.Logger, db: newDBConnectivity(), callers: callers}
	r.results = sagastore.NewBatchWriter(sagastore.BatchConfig[sagastore.AttemptResult]{
		Max: cfg.Batch, MaxWait: resultWait, Pause: 100 * time.Millisecond,
		Expected:  func(m sagastore.AttemptResult) []any { return r.open.stepsOf(m.Saga) },
		Key:       func(m sagastore.AttemptResult) any { return stepOf(m.Claimed) },
		Run:       r.recordResults,
		RunFailed: r.recordMinimal,
		Retryable: sagastore.IsTransient,
	})
	r.polls = sagastore.NewBatchWriter(sagastore.BatchConfig[*poll]{
		Max: maxPolls, MaxWait: pollWait,
		Expected: func(p *poll) []any { return p.expected },
		Key:      func(p *poll) any { return p.Reader.Destination },
		Run:      r.ingest,
	})
	return r
}

// recordResults stores attempt results and starts the steps that they unblock.
func (r *recorder) recordResults(ctx context.Context, results []sagastore.AttemptResult) ([]error, error) {
	slots := r.callers.newReservation()
	got, err := r.store.Steps.RecordAndClaimNext(ctx, results, slots.reserve)
	r.db.observe(err)
	if err == nil || sagastore.IsTransient(err) { // other errors are not retried
		r.failure.Observe(ctx, r.log, err, "failed to store results")
	}
	slots.start(got.Claimed)
	for i := range got.StepsAfter {
		logResult(ctx, r.log, &results[i], got.StepsAfter[i], got.Errs[i])
	}
	return got.Errs, err
}

// ingest stores polls. On failure, each consumer retries its own.
func (r *recorder) ingest(ctx context.Context, polls []*poll) ([]error, error) {
	in := make([]sagastore.Poll, len(polls))
	for i, p := range polls {
		in[i] = p.Poll
	}
	got, err := r.store.Inbox.Ingest(ctx, in...)
	r.db.observe(err)
	for i := range got {
		polls[i].got = got[i]
	}
	return make([]error, len(polls)), err
}

// submitPoll submits a poll and waits until it is durable.
func (r *recorder) submitPoll(ctx context.Context, in sagastore.Poll, expected []any) (sagastore.IngestResult, error) {
	p := &poll{Poll: in, expected: expected}
	done := make(chan error, 1)
	if err := r.polls.Submit(ctx, p, func(err error) { done <- err }); err != nil {
		return sagastore.IngestResult{}, err
	}
	err := <-done
	return p.got, err
}

// run stores submissions until ctx is canceled, then flushes the rest. Canceling hard aborts
// retries during a database outage.
func (r *recorder) run(ctx, hard context.Context) {
	var all sync.WaitGroup
	all.Go(func() { r.results.Run(ctx, hard) })
	all.Go(func() { r.polls.Run(ctx, hard) })
	all.Wait()
}

// recordMinimal stores a minimal form of a success whose full result the database rejected. The
// call took effect, so it must be recorded.
func (r *recorder) recordMinimal(ctx context.Context, m sagastore.AttemptResult, cause error) error {
	if m.Result.Outcome != saga.OutcomeSucceeded {
		return cause
	}
	r.log.ErrorContext(ctx, "failed to store full result; storing a minimal one",
		"destination", m.Dest, "saga", m.Saga.String(), "error", cause)
	errs, err := r.store.Steps.Record(ctx, []sagastore.AttemptResult{m.Minimal()})
	if err != nil {
		return err
	}
	return errs[0]
}
