package dbidentity_test

import (
	"context"
	"log/slog"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/ebbline/ebb/internal/store/dbidentity"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
)

// refuseCoordinator returns a verified database whose broker then has no coordinator for as long as refuses returns true.
func refuseCoordinator(t *testing.T, refuses func() bool) *bundle {
	t.Helper()
	cluster := testkit.KafkaCluster(t, nil)
	env := testkit.Env(testkit.Pool(t, testkit.DB(t, sagastore.Migrate)), cluster.ListenAddrs()...)
	env.Kafka = env.Kafka.Override(kgo.RequestRetries(0))
	b := &bundle{t: t, pool: env.Pool, cfg: dbidentity.Config{Env: env}}
	require.NoError(t, b.guard().Verify(t.Context()))

	cluster.ControlKey(kmsg.FindCoordinator.Int16(), func(request kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		if !refuses() {
			return nil, nil, false
		}
		response := request.ResponseKind().(*kmsg.FindCoordinatorResponse)
		for _, key := range request.(*kmsg.FindCoordinatorRequest).CoordinatorKeys {
			refusal := kmsg.FindCoordinatorResponseCoordinator{Key: key, ErrorCode: kerr.CoordinatorNotAvailable.Code}
			response.Coordinators = append(response.Coordinators, refusal)
		}
		return response, nil, true
	})
	return b
}

// A broker that has lost its data creates its topic of offsets only when it is first asked for a coordinator.
func TestInspect_WaitsForCoordinator(t *testing.T) {
	t.Parallel()
	var refusals atomic.Int32
	b := refuseCoordinator(t, func() bool { return refusals.Add(1) <= 3 })
	recovery, err := dbidentity.OpenRecovery(t.Context(), b.cfg)
	require.NoError(t, err)
	defer recovery.Close()
	_, err = recovery.Inspect(t.Context())
	require.NoError(t, err)
	require.Greater(t, refusals.Load(), int32(3))
}

// cancelOnWrite is a log that cancels a context with its first line.
type cancelOnWrite context.CancelFunc

func (cancel cancelOnWrite) Write(p []byte) (int, error) {
	cancel()
	return len(p), nil
}

func TestVerify_LogsItsWaitAndNamesTheMissingCoordinator(t *testing.T) {
	t.Parallel()
	b := refuseCoordinator(t, func() bool { return true })
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	b.cfg.Logger = slog.New(slog.NewTextHandler(cancelOnWrite(cancel), nil))
	require.ErrorIs(t, b.guard().Verify(ctx), kerr.CoordinatorNotAvailable)
	require.Error(t, ctx.Err(), "nothing was logged")
}
