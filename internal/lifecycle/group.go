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

// Add adds an actor. run must return when ctx ends.
func (g *Group) Add(name string, run func(ctx context.Context) error) {
	g.actors = append(g.actors, actor{name, run})
}

// Run starts all actors and returns when all have ended. The first to end, with or without an error, stops the rest. The error is
// that of the first that failed, with its name; the end of ctx is not an error.
func (g *Group) Run(ctx context.Context) error {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	var all sync.WaitGroup
	for _, a := range g.actors {
		all.Go(func() {
			err := a.run(ctx)
			// An actor that was cancelled although the group was not stopped has failed by itself.
			if err != nil && (ctx.Err() == nil || !errors.Is(err, context.Canceled)) {
				stop(&failure{a.name, err})
				return
			}
			stop(errEnded)
		})
	}
	all.Wait()
	return Failure(ctx)
}

// Failure returns the error that stopped a group, given the context of one of its actors. It returns
// nil while the group runs and after a clean shutdown.
func Failure(ctx context.Context) error {
	var f *failure
	if errors.As(context.Cause(ctx), &f) {
		return f
	}
	return nil
}

var errEnded = errors.New("an actor has ended")

// failure holds the error of the first actor that failed.
type failure struct {
	actor string
	err   error
}

func (f *failure) Error() string { return fmt.Sprintf("%s: %v", f.actor, f.err) }

func (f *failure) Unwrap() error { return f.err }

// Signals returns a context that ends with the first SIGINT or SIGTERM. A second one ends the process with status 130.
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
