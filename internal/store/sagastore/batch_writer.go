package sagastore

import (
	"context"
	"errors"
	"time"

	"github.com/ebbline/ebb/internal/process/sleep"
)

// BatchConfig configures a BatchWriter.
type BatchConfig[T any] struct {
	// Max is the maximum batch size, at least 1.
	Max int
	// Expected returns the keys of the members that belong with the first of a batch, including its own. The batch waits up
	// to MaxWait for them. It stops waiting as soon as an unexpected member arrives. If Expected is nil, no batch waits.
	Expected func(first T) []any
	MaxWait  time.Duration
	// Key identifies what a member modifies. A batch has at most one member per key.
	Key func(T) any
	// Run stores a batch in one transaction. It returns either per-member errors or an error for
	// the whole batch.
	Run func(ctx context.Context, batch []T) ([]error, error)
	// RunFailed is called when a failure has been isolated to a single member. If nil, the error is
	// passed to that member.
	RunFailed func(ctx context.Context, member T, err error) error
	// Retryable reports whether an error is unrelated to the batch's contents, such as a lost
	// connection. If so, the batch is retried unchanged.
	Retryable func(error) bool
	// Pause is the delay between retries.
	Pause time.Duration
}

// BatchWriter commits values from many callers in shared transactions. The next batch accumulates
// while the current one is being stored. A failed batch is bisected to isolate the failing member.
type BatchWriter[T any] struct {
	cfg  BatchConfig[T]
	in   chan batchItem[T]
	done chan struct{}
}

type batchItem[T any] struct {
	value T
	done  func(error)
}

// ErrBatchWriterClosed is returned by Submit after Run has returned.
var ErrBatchWriterClosed = errors.New("sagastore: batch writer is closed")

// NewBatchWriter returns a BatchWriter. Call Run to start it.
func NewBatchWriter[T any](cfg BatchConfig[T]) *BatchWriter[T] {
	cfg.Max = max(cfg.Max, 1)
	if cfg.Retryable == nil {
		cfg.Retryable = func(error) bool { return false }
	}
	return &BatchWriter[T]{cfg: cfg, in: make(chan batchItem[T]), done: make(chan struct{})}
}

// Submit enqueues a value, blocking while a full batch is pending. Run's goroutine calls done once
// with the result. If ctx is canceled first or Run has returned, Submit returns an error and done
// is not called.
func (g *BatchWriter[T]) Submit(ctx context.Context, value T, done func(error)) error {
	select {
	case g.in <- batchItem[T]{value, done}:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-g.done:
		return ErrBatchWriterClosed
	}
}

// Run stores batches until ctx is canceled, then flushes the values already submitted. Canceling
// hard stops it from retrying a batch while the database is down.
func (g *BatchWriter[T]) Run(ctx, abort context.Context) {
	defer close(g.done)
	var left []batchItem[T]
	for {
		batch, rest, ok := g.collect(ctx, left)
		left = rest
		if len(batch) > 0 {
			g.store(abort, batch)
		}
		if !ok && len(left) == 0 {
			return
		}
	}
}

// collect builds a batch with at most one member per key and returns the remaining members for the
// next batch. It returns false once ctx is canceled.
func (g *BatchWriter[T]) collect(ctx context.Context, left []batchItem[T]) (batch, rest []batchItem[T], ok bool) {
	seen := map[any]bool{}
	take := func(m batchItem[T]) {
		k := g.cfg.Key(m.value)
		if len(batch) < g.cfg.Max && !seen[k] {
			seen[k] = true
			batch = append(batch, m)
			return
		}
		rest = append(rest, m)
	}
	for _, m := range left {
		take(m)
	}
	if len(batch) == 0 {
		select {
		case m := <-g.in:
			take(m)
		case <-ctx.Done():
			return nil, rest, false
		}
	}
	var expected []any
	if g.cfg.Expected != nil {
		expected = g.cfg.Expected(batch[0].value)
	}
	var late <-chan time.Time
	for len(batch) < g.cfg.Max && len(rest) < g.cfg.Max {
		select {
		case m := <-g.in:
			take(m)
			continue
		default:
		}
		if !isProperSubset(seen, expected) {
			return batch, rest, ctx.Err() == nil
		}
		if late == nil {
			late = time.After(g.cfg.MaxWait)
		}
		select {
		case m := <-g.in:
			take(m)
		case <-late:
			return batch, rest, ctx.Err() == nil
		case <-ctx.Done():
			return batch, rest, false
		}
	}
	return batch, rest, ctx.Err() == nil
}

// isProperSubset reports whether keys holds some of the expected keys, but neither all of them nor any other.
func isProperSubset(keys map[any]bool, expected []any) bool {
	present := 0
	for _, key := range expected {
		if keys[key] {
			present++
		}
	}
	return present == len(keys) && present < len(expected)
}

// store writes a batch. It retries on retryable errors and bisects the batch on any other error.
func (g *BatchWriter[T]) store(ctx context.Context, batch []batchItem[T]) {
	values := make([]T, len(batch))
	for i, m := range batch {
		values[i] = m.value
	}
	errs, err := g.cfg.Run(ctx, values)
	for err != nil && ctx.Err() == nil && g.cfg.Retryable(err) {
		sleep.For(ctx, g.cfg.Pause)
		errs, err = g.cfg.Run(ctx, values)
	}
	switch {
	case err == nil:
		for i, m := range batch {
			m.done(errs[i])
		}
	case len(batch) == 1:
		if g.cfg.RunFailed != nil {
			err = g.cfg.RunFailed(ctx, batch[0].value, err)
		}
		batch[0].done(err)
	default:
		half := len(batch) / 2
		g.store(ctx, batch[:half])
		g.store(ctx, batch[half:])
	}
}
