package relay_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/process/failpoint"
	"github.com/ebbline/ebb/test/testkit"
)

// TestG12_NoLossAfterKill kills and restarts the relay under write load, at every point where its
// state differs from Kafka's or PostgreSQL's. Every committed row must arrive, in order per key,
// and duplicates must be identical.
func TestG12_NoLossAfterKill(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	const topic = "outbox.event.o"
	for _, fault := range []string{
		"relay.produced=kill@700", "relay.acked=kill@700",
		"relay.before-store=kill@2", "relay.stored=kill@2", "relay.before-confirm=kill@6",
	} {
		t.Run(fault, func(t *testing.T) {
			t.Parallel()
			b := setup(t, goldenTable, map[string]int32{topic: 4})
			rows := 0
			var dead atomic.Bool
			var writing sync.WaitGroup
			writing.Go(func() { // keep writing until the relay hits the failpoint
				for ; !dead.Load(); rows += 100 {
					b.write(t, rows, rows+100)
				}
			})
			stop := func() {
				dead.Store(true)
				testkit.Wait(t, &writing, "the writers")
			}
			defer stop()
			require.Equal(t, syscall.SIGKILL, b.child(t, fault))
			stop()

			b.start(t)
			total := int(b.countAfterConfirm(t, topic))
			require.GreaterOrEqual(t, total, rows)
			b.checkDelivered(t, topic, total, rows)
			t.Logf("%d rows, %d duplicates", rows, total-rows)
		})
	}
}

// write inserts the rows numbered [from, to) across seven keys, one to three per transaction.
func (b *fixture) write(t *testing.T, from, to int) {
	ctx := context.Background()
	for i := from; i < to; {
		n := min(1+i%3, to-i)
		_, err := b.pool.Exec(ctx, `INSERT INTO outbox (id, aggregatetype, aggregateid, type, payload)
			SELECT lpad(i::text, 32, '0')::uuid, 'o', (i % 7)::text, 't', convert_to('payload ' || i, 'UTF8')
			FROM generate_series($1::int, $2::int) i ORDER BY i`, i, i+n-1)
		if err != nil {
			t.Error(err) // require is unsafe outside the test goroutine
			return
		}
		i += n
	}
}

// childCommand returns the command of a relay process. fault is its failpoint, or "".
func (b *fixture) childCommand(t *testing.T, fault string) *exec.Cmd {
	t.Helper()
	exe, err := os.Executable()
	require.NoError(t, err)
	cmd := exec.CommandContext(testkit.Context(t), exe)
	cmd.Env = append(os.Environ(), failpoint.EnvVar+"="+fault,
		childVariable+"="+b.dsn+"|"+b.cfg.Slot+"|"+strings.Join(b.cfg.Kafka.Brokers, ","))
	return cmd
}

// child runs a relay process with a failpoint and returns the signal that terminated it.
func (b *fixture) child(t *testing.T, fault string) syscall.Signal {
	t.Helper()
	cmd := b.childCommand(t, fault)
	out, err := cmd.CombinedOutput()
	require.Error(t, err)
	require.Contains(t, string(out), "failpoint")
	status, ok := cmd.ProcessState.Sys().(syscall.WaitStatus)
	require.True(t, ok)
	require.True(t, status.Signaled(), string(out))
	return status.Signal()
}

// checkDelivered verifies that every row was delivered at least once, that first deliveries are in
// order per key, and that duplicates are identical.
func (b *fixture) checkDelivered(t *testing.T, topic string, total, rows int) {
	t.Helper()
	seen := map[string]string{}
	latest := map[string]string{} // by key
	for _, r := range b.read(t, topic, total) {
		id := string(r.Headers[0].Value)
		body := fmt.Sprintf("%s %s %v", r.Key, r.Value, r.Headers)
		if before, again := seen[id]; again {
			require.Equal(t, before, body, "duplicate of %s differs", id)
			continue
		}
		seen[id] = body
		require.Greater(t, id, latest[string(r.Key)], "order of key %s", r.Key)
		latest[string(r.Key)] = id
	}
	require.Len(t, seen, rows)
}
