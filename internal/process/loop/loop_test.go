package loop_test

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/process/loop"
	"github.com/ebbline/ebb/test/testkit"
)

var errDown = errors.New("database is down")

func sweeper() *loop.Loop {
	return &loop.Loop{Name: "sweep sagas", Interval: 10 * time.Second, Timeout: time.Minute, Logger: slog.New(slog.DiscardHandler)}
}

// startTimes runs l until it has made n turns, and returns the second at which each started.
func startTimes(ctx context.Context, l *loop.Loop, n int, runOnce func(ctx context.Context, turn int) error) []int {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	start := time.Now()
	var seconds []int
	l.Run(ctx, func(ctx context.Context) error {
		seconds = append(seconds, int(time.Since(start)/time.Second))
		if len(seconds) == n {
			cancel()
		}
		return runOnce(ctx, len(seconds))
	})
	return seconds
}

func TestLoop_Schedule(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		waitFirst bool
		firstTurn func(ctx context.Context, l *loop.Loop) error
		want      []int
	}{
		"starts at once": {
			firstTurn: func(context.Context, *loop.Loop) error { return nil },
			want:      []int{0, 10, 20},
		},
		"waits first": {
			waitFirst: true,
			firstTurn: func(context.Context, *loop.Loop) error { return nil },
			want:      []int{10, 20, 30},
		},
		"pauses after a failure": {
			firstTurn: func(context.Context, *loop.Loop) error { return errDown },
			want:      []int{0, 10, 20},
		},
		"runs again at once": {
			firstTurn: func(context.Context, *loop.Loop) error { return loop.ErrAgain },
			want:      []int{0, 0, 10},
		},
		"ends a turn that hangs": {
			firstTurn: func(ctx context.Context, _ *loop.Loop) error {
				<-ctx.Done()
				return ctx.Err()
			},
			want: []int{0, 70, 80},
		},
		"follows a new interval": {
			firstTurn: func(_ context.Context, l *loop.Loop) error {
				l.Interval = time.Second
				return nil
			},
			want: []int{0, 1, 2},
		},
		"wakes early": {
			firstTurn: func(_ context.Context, l *loop.Loop) error {
				wake := make(chan struct{}, 1)
				l.Wake = wake
				time.AfterFunc(3*time.Second, func() { wake <- struct{}{} })
				return nil
			},
			want: []int{0, 3, 13},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				l := sweeper()
				l.WaitFirst = test.waitFirst
				got := startTimes(t.Context(), l, 3, func(ctx context.Context, turn int) error {
					if turn == 1 {
						return test.firstTurn(ctx, l)
					}
					return nil
				})
				require.Equal(t, test.want, got)
			})
		})
	}
}

func TestLoop_LogsAFailureAndItsEndOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		logs := &testkit.Log{}
		l := sweeper()
		l.Logger = slog.New(slog.NewTextHandler(logs, nil))
		results := []error{nil, errDown, errDown, errDown, loop.ErrAgain, nil, context.Canceled}

		startTimes(t.Context(), l, len(results), func(_ context.Context, turn int) error { return results[turn-1] })

		lines := strings.Split(strings.TrimSpace(logs.String()), "\n")
		require.Len(t, lines, 2)
		require.Contains(t, lines[0], `level=WARN msg="failed to sweep sagas; retrying" error="database is down"`)
		require.Contains(t, lines[1], `msg="resolved: failed to sweep sagas" duration=30s failures=3`)
	})
}

func TestLoop_ReportsAPersistentFailureUnlessLogOnly(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var health loop.Health
		ctx := loop.WithHealth(t.Context(), &health)
		quiet := sweeper()
		quiet.Name = "delete expired data"
		quiet.LogOnly = true
		for _, l := range []*loop.Loop{sweeper(), quiet} {
			go l.Run(ctx, func(context.Context) error { return errDown })
		}

		<-time.After(15 * time.Second)

		require.Equal(t, []string{"failed to sweep sagas: database is down"}, health.Failures())
	})
}

func TestHealth_ListsOnlyLoopsThatIgnoreTheirDeadlineAsStuck(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var health loop.Health
		ctx := loop.WithHealth(t.Context(), &health)
		timingOut := sweeper()
		timingOut.Name = "delete expired data"
		timingOut.LogOnly = true
		go timingOut.Run(ctx, func(ctx context.Context) error {
			<-ctx.Done()
			return ctx.Err()
		})
		release := make(chan struct{})
		go sweeper().Run(ctx, func(context.Context) error {
			<-release
			return nil
		})

		<-time.After(sweeper().Timeout)
		require.Empty(t, health.Stuck())

		<-time.After(time.Minute)
		require.Equal(t, []string{"stuck trying to sweep sagas: restart the process"}, health.Stuck())
		require.Equal(t, health.Stuck(), health.Failures())

		close(release)
		synctest.Wait()
		require.Empty(t, health.Stuck())
	})
}

func TestHealth_ExportsTheOldestLastTurnOfRunningLoops(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var health loop.Health
		metrics := prometheus.NewPedanticRegistry()
		metrics.MustRegister(&health)
		age := func() time.Duration {
			families, err := metrics.Gather()
			require.NoError(t, err)
			require.Len(t, families, 1)
			require.Len(t, families[0].GetMetric(), 1)
			return time.Since(time.Unix(int64(families[0].GetMetric()[0].GetGauge().GetValue()), 0))
		}
		ctx := loop.WithHealth(t.Context(), &health)
		go sweeper().Run(ctx, func(context.Context) error { return nil })
		stuck, stop := context.WithCancel(ctx)
		go sweeper().Run(stuck, func(context.Context) error {
			<-stuck.Done() // ignores the deadline
			return nil
		})

		<-time.After(95 * time.Second)
		require.Equal(t, 95*time.Second, age())

		stop()
		synctest.Wait()
		require.Equal(t, 5*time.Second, age())
	})
}
