package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/testkit"
)

func TestMain(m *testing.M) { testkit.Main(m) }

// until blocks until the group stops.
func until(ctx context.Context) error {
	<-ctx.Done()
	return ctx.Err()
}

// The first actor to exit stops the rest, and the group returns its error, so a process does not
// appear healthy after a service has failed.
func TestGroup_FirstExitStopsAll(t *testing.T) {
	t.Parallel()
	broken := errors.New("broken")
	for name, tc := range map[string]struct {
		end  error
		want string
	}{
		"without an error":      {nil, ""},
		"with an error":         {broken, "first: broken"},
		"canceled by a context": {fmt.Errorf("inner call: %w", context.Canceled), "first: inner call: context canceled"},
		"context deadline":      {context.DeadlineExceeded, "first: context deadline exceeded"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var g Group
			var ended atomic.Int32
			rest := func(ctx context.Context) error {
				err := until(ctx)
				ended.Add(1)
				return err
			}
			g.Add("second", rest)
			g.Add("first", func(context.Context) error { return tc.end })
			g.Add("third", func(ctx context.Context) error { return errors.Join(rest(ctx), errors.New("and more")) })
			err := g.Run(t.Context())
			require.EqualValues(t, 2, ended.Load(), "all actors exited")
			if tc.want == "" {
				require.NoError(t, err)
				return
			}
			require.EqualError(t, err, tc.want)
		})
	}
}

// A signal is not a failure, whatever errors the stopped actors return.
func TestGroup_ReturnsNilOnCancel(t *testing.T) {
	t.Parallel()
	ctx, stop := context.WithCancel(t.Context())
	var g Group
	running := make(chan struct{}, 2)
	for _, name := range []string{"a", "b"} {
		g.Add(name, func(ctx context.Context) error {
			running <- struct{}{}
			return fmt.Errorf("reading: %w", until(ctx))
		})
	}
	done := make(chan error, 1)
	go func() { done <- g.Run(ctx) }()
	testkit.Receive(t, running, "the first")
	testkit.Receive(t, running, "the second")
	stop()
	require.NoError(t, testkit.Receive(t, done, "group exit"))
}
