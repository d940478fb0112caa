package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"sync"
	"syscall"
)

// Group is a set of actors that run and stop together. The zero value is ready for use.
type Group struct {
	actors []actor
}

type actor struct {
	name string
	run  func(ctx context.Context) error
}

// Add adds an actor. run must return when ctx is canceled.
func (g *Group) Add(name string, run func(ctx context.Context) error) {
	g.actors = append(g.actors, actor{name, run})
}

// After returns an actor that calls run once ready is closed. If ctx is canceled first, it returns nil.
func After(ready <-chan struct{}, run func(ctx context.Context) error) func(ctx context.Context) error {
	return func(ctx context.Context) error {
		select {
		case <-ready:
			return run(ctx)
		case <-ctx.Done():
			return nil
		}
	}
}

// Run starts all actors and waits for them to exit. The first to exit, with or without an error,
// stops the rest. If that actor failed, Run returns its error, prefixed with its name. Cancellation
// of ctx is not an error.
func (g *Group) Run(ctx context.Context) error {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	var all sync.WaitGroup
	for _, a := range g.actors {
		all.Go(func() {
			err := a.run(ctx)
			// context.Canceled is a failure if the group has not been stopped.
			if err != nil && (ctx.Err() == nil || !errors.Is(err, context.Canceled)) {
				stop(&failure{a.name, err})
				return
			}
			stop(errActorExited)
		})
	}
	all.Wait()
	return Failure(ctx)
}

// Failure returns the error that stopped a group, given the context of one of its actors. It
// returns nil while the group runs and after a clean shutdown.
func Failure(ctx context.Context) error {
	if f, ok := errors.AsType[*failure](context.Cause(ctx)); ok {
		return f
	}
	return nil
}

var errActorExited = errors.New("an actor exited")

// failure holds the error of the first actor that failed.
type failure struct {
	actor string
	err   error
}

func (f *failure) Error() string { return fmt.Sprintf("%s: %v", f.actor, f.err) }

func (f *failure) Unwrap() error { return f.err }

// Signals returns a context that is canceled on the first SIGINT or SIGTERM. A second signal exits
// the process with status 130.
func Signals(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	ch := make(chan os.Signal, 2)
	signal.Notify(ch, os.Interrupt, syscall.SIGTERM)
	go func() {
		select {
		case <-ch:
			cancel()
		case <-ctx.Done():
		}
		<-ch
		os.Exit(130)
	}()
	return ctx, cancel
}
