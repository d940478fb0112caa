// Package loop runs polling loops. It logs a repeated failure, such as an unreachable database, once
// when it starts and once on recovery.
//
// A turn that runs long past its deadline fails the liveness check. One that returns errors does
// not, or an outage would restart every process.
//
// The workers' dispatch and the relay's status updates keep their own select statements, because
// they wait for several kinds of events and are on the hot path.
package loop

import (
	"context"
	"errors"
	"log/slog"
	"time"
)

// ErrAgain is returned by a turn that succeeded and has left more work. The next turn starts at once.
var ErrAgain = errors.New("loop: run again")

// Loop repeats a task. Each run of the task is a turn.
type Loop struct {
	// Name says what a turn does, such as "sweep sagas". It completes the message "failed to ..."
	// and labels the loop's metric, so a variable part belongs in the attributes of Logger.
	Name string
	// Interval is the pause after a turn. A turn may change it.
	Interval time.Duration
	// Timeout limits a turn, so that a dead connection cannot stop the loop. It must exceed the
	// duration of the longest legitimate turn. A turn that ignores it is listed by [Health.Stuck].
	Timeout time.Duration
	// WaitFirst makes the loop pause before its first turn too.
	WaitFirst bool
	// Wake, if not nil, ends a pause early.
	Wake <-chan struct{}
	// LogOnly keeps failures out of the [Health]. It is for a loop that has its own readiness
	// check, or whose failures do not affect the service's health.
	LogOnly bool
	Logger  *slog.Logger
}

// Run calls runOnce repeatedly until ctx is canceled. The context of a turn ends with that turn, so
// work that outlives it must use ctx.
func (l *Loop) Run(ctx context.Context, runOnce func(ctx context.Context) error) {
	progress, untrack := track(ctx, l.Name)
	defer untrack()
	if l.WaitFirst {
		l.pause(ctx)
	}
	var failure Failure
	observe := failure.Observe
	if l.LogOnly {
		observe = failure.Log
	}
	for ctx.Err() == nil {
		again, err := l.turn(ctx, progress, runOnce)
		observe(ctx, l.Logger, err, "failed to "+l.Name)
		if !again {
			l.pause(ctx)
		}
	}
}

func (l *Loop) turn(ctx context.Context, p *progress, runOnce func(ctx context.Context) error) (again bool, err error) {
	deadline := time.Now().Add(l.Timeout)
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	p.deadline.Store(&deadline)
	err = runOnce(ctx)
	p.deadline.Store(nil)
	p.lastTurn.Store(time.Now().UnixMilli())
	if errors.Is(err, ErrAgain) {
		return true, nil
	}
	return false, err
}

func (l *Loop) pause(ctx context.Context) {
	select {
	case <-ctx.Done():
	case <-l.Wake:
	case <-time.After(l.Interval):
	}
}
