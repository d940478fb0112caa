//go:build containers

package contract

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/testkit"
)

// clients lists, by package, the tests that depend on broker, consumer group or registry behavior
// and can run against an external Kafka or registry.
var clients = []struct{ pkg, run string }{
	{"./schemas", "^Test(RegistryDownAtStart|Await|Register|SchemaReferences|ForeignSchemaType|CheckAgainstRegistry|UnknownSchemaIsRemembered|RoundTrip)"},
	{"./kafka/groupconsumer", "^Test(G02|G11|Mistyped|PartitionsWithout|RecordsThatWereDeleted|StopLeaves)"},
	{"./compensator", "^Test(G09LostRequest|G10|G11|Poison)"},
	{"./producer/outcome", "^Test(NothingIsCommitted|OutcomesReach|Poison|TwoConsumers)"},
	{"./consumers/worker", "^Test(G02|G05CallsInFlight|G10Registry|G11Group|Poison)"},
}

// TestClients_RealKafkaAndRegistry reruns the Kafka and registry client tests against the real
// servers.
func TestTheClientsOnTheRealThing(t *testing.T) {
	registry, err := containers.registry.PortEndpoint(t.Context(), "8080/tcp", "http")
	require.NoError(t, err)
	dsn, err := containers.dsn(t.Context(), admin)
	require.NoError(t, err)
	for _, c := range clients {
		t.Run(filepath.Base(c.pkg), func(t *testing.T) {
			// The tests run one at a time. Raise -parallel so that the active test never waits for
			// a slot held by a blocked one.
			cmd := exec.CommandContext(t.Context(), "go", "test", "-v", "-count=1", "-parallel=1000", "-run", c.run, c.pkg)
			cmd.Dir = "../.."
			cmd.Env = append(os.Environ(),
				testkit.BrokersVariable+"="+containers.brokers, testkit.RegistryVariable+"="+registry+"/apis/ccompat/v7", testkit.DSNVariable+"="+dsn)
			out, err := cmd.CombinedOutput()
			require.NoError(t, err, "%s", out)
			passed := bytes.Count(out, []byte("\n--- PASS"))
			require.NotZero(t, passed, "%s", out)
			t.Logf("%d tests passed, %d skipped", passed, bytes.Count(out, []byte("\n--- SKIP")))
		})
	}
}
