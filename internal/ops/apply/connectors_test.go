package apply_test

import (
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/debezium/connector"
	"github.com/ebbline/ebb/internal/ops/apply"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/connecttest"
)

// useConnect gives the installation a Kafka Connect worker.
func (p *project) useConnect() *connecttest.Server {
	p.t.Helper()
	worker := connecttest.Start(p.t)
	client, err := connector.NewClient(worker.URL, http.DefaultClient)
	require.NoError(p.t, err)
	p.cfg.Connect = client
	p.cfg.Connectors = connector.Settings{Slot: p.cfg.Slot}
	return worker
}

// rejectConnectors makes a worker refuse every new configuration with a message, or accept it if that is empty.
func rejectConnectors(worker *connecttest.Server, message string) {
	worker.Lock()
	defer worker.Unlock()
	worker.Invalid = nil
	if message != "" {
		worker.Invalid = map[string]string{"database.hostname": message}
	}
}

// retryConnectors retries the failed connectors until the test ends.
func (p *project) retryConnectors() {
	var done sync.WaitGroup
	done.Go(func() { apply.RetryConnectors(p.t.Context(), p.cfg.Config) })
	p.t.Cleanup(func() { testkit.Wait(p.t, &done, "the retries to stop") })
}

func TestRetryConnectors_AppliesOnlyTheConnectorsThatFailed(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	worker := p.useConnect()
	p.cfg.Connectors.Set = map[string]string{"max.batch.size": "7"}
	p.saveSource("trip", tableSource("trip"))
	p.apply()

	rejectConnectors(worker, "connection refused")
	p.saveSource("booking", tableSource("booking"))
	save(t, p.cfg.Destinations, "room", "destination: room\nidempotnet: true\n")
	failed := p.cfg.Connectors.NameOf("booking")
	require.Subset(t, p.apply(), []string{"connector " + failed + " failed", "destination room failed"})

	// The deployment has failed, so a file that is corrected afterward must wait for the next one.
	p.saveDestination("room", "booking", "/rooms")
	rejectConnectors(worker, "")
	p.cfg.Connectors.Set = nil
	p.retryConnectors()
	p.awaitProblems(`^destination room .* was not applied: .*$`)
	require.Equal(t, "booking:1 trip:1", p.active())

	worker.Lock()
	defer worker.Unlock()
	require.True(t, worker.Statuses[failed].IsRunning())
	require.Equal(t, "7", worker.Configs[p.cfg.Connectors.NameOf("trip")]["max.batch.size"])
}

func TestRetryConnectors_ReportsTheLatestFailure(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	worker := p.useConnect()
	rejectConnectors(worker, "connection refused")
	p.saveSource("booking", tableSource("booking"))
	p.apply()
	before := p.fileFindings()
	require.Len(t, before, 1)

	rejectConnectors(worker, "wrong password")
	p.retryConnectors()
	p.awaitProblems(`^connector .*booking.yaml\) was not applied: .*wrong password.*$`)
	require.Equal(t, before[0].Since, p.fileFindings()[0].Since)
}

func TestRetryConnectors_TriesOnceForASourceWithSeveralVersions(t *testing.T) {
	t.Parallel()
	p := newProject(t)
	worker := p.useConnect()
	rejectConnectors(worker, "connection refused")
	for _, retention := range []string{"100d", "200d", "300d"} {
		p.saveSource("booking", tableSource("booking")+"retention: "+retention+"\n")
		p.apply()
	}
	require.Equal(t, "booking:3", p.active())

	rejectConnectors(worker, "wrong password")
	before := countValidations(worker)
	p.retryConnectors()
	p.awaitProblems(`^connector .*wrong password.*$`)
	require.Less(t, countValidations(worker)-before, 3)
}

// countValidations returns how many configurations a worker was asked to validate.
func countValidations(worker *connecttest.Server) int {
	worker.Lock()
	defer worker.Unlock()
	return strings.Count(strings.Join(worker.Calls, "\n"), "/validate")
}
