package dbidentity_test

import (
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

// A broker that has lost its data creates its topic of offsets only when it is first asked for a coordinator.
func TestInspect_WaitsForCoordinator(t *testing.T) {
	t.Parallel()
	cluster := testkit.KafkaCluster(t, nil)
	env := testkit.Env(testkit.Pool(t, testkit.DB(t, sagastore.Migrate)), cluster.ListenAddrs()...)
	env.Kafka = env.Kafka.Override(kgo.RequestRetries(0))
	b := &bundle{t: t, pool: env.Pool, cfg: dbidentity.Config{Env: env}}
	require.NoError(t, b.guard().Verify(t.Context()))

	var refusals atomic.Int32
	cluster.ControlKey(kmsg.FindCoordinator.Int16(), func(request kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		if refusals.Add(1) > 3 {
			return nil, nil, false
		}
		response := request.ResponseKind().(*kmsg.FindCoordinatorResponse)
		for _, key := range request.(*kmsg.FindCoordinatorRequest).CoordinatorKeys {
			refusal := kmsg.FindCoordinatorResponseCoordinator{Key: key, ErrorCode: kerr.CoordinatorNotAvailable.Code}
			response.Coordinators = append(response.Coordinators, refusal)
		}
		return response, nil, true
	})
	recovery, err := dbidentity.OpenRecovery(t.Context(), b.cfg)
	require.NoError(t, err)
	defer recovery.Close()
	_, err = recovery.Inspect(t.Context())
	require.NoError(t, err)
	require.Greater(t, refusals.Load(), int32(3))
}
