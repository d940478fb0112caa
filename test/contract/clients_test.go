//go:build containers

package contract

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/testkit"
)

// clients lists, by package, the tests that depend on broker, consumer group or registry behavior
// and can run against an external Kafka or registry.
var clients = []struct {
	pkg   string
	tests []string
}{
	{"./schemas", []string{
		"TestClient_RegistryDownAtStartup",
		"TestAwait",
		"TestClient_CachesUnknownID",
		"TestSchemaReferences",
		"TestDecode_RejectsNonAvroSchema",
		"TestRegister",
		"TestRegister_ChecksCompatibilityLocally",
		"TestRoundTrip",
		"TestCheck_DetectsRegistryConflicts",
	}},
	{"./internal/kafka/groupconsumer", []string{
		"TestG02_CommitsOffsetAfterStore",
		"TestG11_ChangedGroupOffsetSkipsNoRecords",
		"TestConsumer_MistypedGroupRereadsTopic",
		"TestConsumer_StartsAtSinceWithoutOffset",
		"TestG02_FailsOnRecreatedTopic",
		"TestG02_FailsOnOffsetBeyondEnd",
		"TestConsumer_StoresExpiredRecordsBeforeStarting",
		"TestConsumer_LeavesGroupOnStop",
		"TestG11_RebalanceLosesNoRecords",
	}},
	{"./compensator", []string{
		"TestG11_DuplicateRequestsCompensateOnce",
		"TestG09_SweeperRecoversLostRequest",
		"TestG11_DuplicateCancel",
		"TestCompensator_PoisonRecordsDoNotBlock",
		"TestG10_CompensatesDuringRegistryOutage",
		"TestG11_ReplayIsNoOp",
	}},
	{"./producer/sample/outcome", []string{
		"TestRun_AppliesOutcomes",
		"TestRun_CommitsOffsetAfterStore",
		"TestRun_DeadLettersPoisonRecord",
		"TestRun_MultipleConsumers",
	}},
	{"./consumers/worker", []string{
		"TestConsumer_StoresPoisonRecordsAndContinues",
		"TestG02_CommitsOffsetAfterStore",
		"TestG11_IgnoresGroupOffsetChanges",
		"TestG02_ExitsOnRecreatedOrTruncatedTopic",
		"TestG05_CallsSurviveRebalance",
	}},
}

// TestClients_RealKafkaAndRegistry reruns the Kafka and registry client tests against the real
// servers.
func TestClients_RealKafkaAndRegistry(t *testing.T) {
	registry, err := containers.registry.PortEndpoint(t.Context(), "8080/tcp", "http")
	require.NoError(t, err)
	dsn, err := containers.dsn(t.Context(), admin)
	require.NoError(t, err)
	for _, c := range clients {
		t.Run(filepath.Base(c.pkg), func(t *testing.T) {
			// The tests run one at a time. Raise -parallel so that the active test never waits for
			// a slot held by a blocked one.
			pattern := "^(" + strings.Join(c.tests, "|") + ")$"
			cmd := exec.CommandContext(t.Context(), "go", "test", "-v", "-count=1", "-parallel=1000", "-run", pattern, c.pkg)
			cmd.Dir = "../.."
			cmd.Env = append(os.Environ(),
				testkit.BrokersVariable+"="+containers.brokers, testkit.RegistryVariable+"="+registry+"/apis/ccompat/v7", testkit.DSNVariable+"="+dsn)
			out, err := cmd.CombinedOutput()
			require.NoError(t, err, "%s", out)
			for _, name := range c.tests {
				require.Contains(t, string(out), "=== RUN   "+name+"\n", "the test was renamed or removed")
			}
			passed := bytes.Count(out, []byte("\n--- PASS"))
			require.NotZero(t, passed, "%s", out)
			t.Logf("%d tests passed, %d skipped", passed, bytes.Count(out, []byte("\n--- SKIP")))
		})
	}
}
