package outcome_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"syscall"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/process/failpoint"
	"github.com/ebbline/ebb/producer/sample/order"
	"github.com/ebbline/ebb/producer/sample/outcome"
	"github.com/ebbline/ebb/producer/sample/postgres"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/orders"
)

// crashEnv is the environment variable that makes the test binary run the consumer as a child
// process. Its format is "<DSN> <broker>".
const crashEnv = "EBB_OUTCOME_CRASH_CHILD"

func crashChild() int {
	var dsn, broker string
	if _, err := fmt.Sscan(os.Getenv(crashEnv), &dsn, &broker); err != nil {
		panic(err)
	}
	pool, err := pgxpool.New(context.Background(), dsn)
	if err != nil {
		panic(err)
	}
	defer pool.Close()
	store := postgres.New(postgres.Config{Pool: pool, Encoder: orders.Encoder{}})
	err = outcome.Run(context.Background(), outcome.Config{Env: testkit.Env(pool, broker), Store: store, Decoder: &decoder{}})
	fmt.Fprintln(os.Stderr, err)
	return 1
}

// TestRun_KilledAroundCommit kills the consumer just before and just after the database commit. No
// offset may be committed, and the next consumer must reach the same state as an uninterrupted one
// (G2, G11, G12).
func TestRun_KilledAroundCommit(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	for where, afterwards := range map[string]order.Status{
		"before-commit": order.StatusPending,
		"after-commit":  order.StatusConfirmed,
	} {
		t.Run(where, func(t *testing.T) {
			t.Parallel()
			b := setup(t)
			o := b.create()
			b.send(o, order.SagaCompleted, 1)
			cmd := exec.CommandContext(testkit.Context(t), os.Args[0])
			cmd.Env = append(os.Environ(), crashEnv+"="+b.dsn+" "+b.brokers[0], failpoint.EnvVar+"=producer.outcome."+where+"=kill")
			var exit *exec.ExitError
			require.ErrorAs(t, cmd.Run(), &exit)
			require.Equal(t, syscall.SIGKILL, exit.Sys().(syscall.WaitStatus).Signal())
			require.Equal(t, afterwards, b.status(o.ID))
			committed, _ := b.offsets()
			require.Zero(t, committed)

			b.start(b.config())
			b.waitFor(o.ID, order.StatusConfirmed)
			if afterwards == order.StatusConfirmed {
				b.waitSeen(order.Stale, 1)
			} else {
				b.waitSeen(order.Applied, 1)
			}
			require.Empty(t, b.deadLetters())
		})
	}
}
