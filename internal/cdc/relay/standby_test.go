package relay_test

import (
	"encoding/json"
	"fmt"
	"os"
	"syscall"
	"testing"

	"github.com/jackc/pglogrepl"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/cdc/relay"
	"github.com/ebbline/ebb/test/testkit"
)

const standbyTopic = "outbox.event.o"

// startPair starts a relay process, which streams the first 100 rows, and then a healthy standby.
func (b *fixture) startPair(t *testing.T) (holder *os.Process, standby *running) {
	t.Helper()
	cmd := b.childCommand(t, "")
	require.NoError(t, cmd.Start())
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	})
	b.write(t, 0, 100)
	b.countAfterConfirm(t, standbyTopic)
	standby = b.start(t)
	testkit.Eventually(t, func() (bool, string) {
		err := standby.Healthy()
		return err == nil, fmt.Sprint(err)
	})
	return cmd.Process, standby
}

func TestStandby_ReplacesKilledRelay(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	b := setup(t, goldenTable, map[string]int32{standbyTopic: 4})
	holder, standby := b.startPair(t)
	b.write(t, 100, 200)
	require.NoError(t, holder.Kill())
	b.write(t, 200, 300)

	b.checkDelivered(t, standbyTopic, int(b.countAfterConfirm(t, standbyTopic)), 300)
	require.NoError(t, standby.Healthy())
}

func TestStandby_FrozenRelayWakesAfterTakeover(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	b := setup(t, goldenTable, map[string]int32{standbyTopic: 4})
	b.dsn += "&wal_sender_timeout=5s"
	holder, standby := b.startPair(t)
	require.NoError(t, holder.Signal(syscall.SIGSTOP))
	b.write(t, 100, 200) // the frozen relay will find these in its socket
	b.countAfterConfirm(t, standbyTopic)
	b.write(t, 200, 300)
	b.countAfterConfirm(t, standbyTopic)

	// Without the standby, nothing overwrites the position that the woken relay stores.
	require.NoError(t, standby.stop())
	require.NoError(t, holder.Signal(syscall.SIGCONT))
	b.write(t, 300, 400)
	b.checkDelivered(t, standbyTopic, int(b.countAfterConfirm(t, standbyTopic)), 400)
}

func TestPosition_OnlyAcceptMovesItBack(t *testing.T) {
	t.Parallel()
	b := setup(t, goldenTable, map[string]int32{standbyTopic: 1})
	require.NoError(t, relay.Accept(t.Context(), b.cfg))
	stream, err := relay.Check(t.Context(), b.cfg, 0)
	require.NoError(t, err)
	store := func(lsn pglogrepl.LSN) {
		value, err := json.Marshal(relay.Position{Slot: b.cfg.Slot, Server: stream.Server, LSN: lsn})
		require.NoError(t, err)
		b.storeState(t, b.cfg.Slot, string(value))
	}

	store(1) // as a relay does that wakes after a takeover
	require.NoError(t, relay.Preflight(t.Context(), b.cfg))

	store(1 << 60) // as if a restore had rewound the WAL
	requireGap(t, relay.Preflight(t.Context(), b.cfg), cdc.Moved)
	require.NoError(t, relay.Accept(t.Context(), b.cfg))
	require.NoError(t, relay.Preflight(t.Context(), b.cfg))
}
