package health_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/endpoint"
	"github.com/ebbline/ebb/internal/ops/health"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

func TestStatus_ReportsRegisteredFilesThatDropCalls(t *testing.T) {
	t.Parallel()
	f := newSourceFixture(t, "aggregate: trip\ntopic: Trips\ncreated_by: Booked\nunique_by: {Booked: once, Returned: id}")
	register := func(version int, files ...string) {
		var versions []*sagastore.Version
		for _, keys := range files {
			spec, err := config.Parse("file.yaml", []byte("{aggregate: trip, handler: go, undo: none, "+keys+"}"))
			require.NoError(t, err)
			versions = append(versions, &sagastore.Version{Destination: endpoint.Destination(spec), Version: version})
		}
		_, err := f.Store.Definitions.Register(t.Context(), versions)
		require.NoError(t, err)
	}

	register(1, "destination: pay, on: Booked, when: false", "destination: refund, on: Returned")
	finding := f.requireFinding(health.SourceDropsCalls)
	require.Equal(t, inspect.Warning, finding.Severity, "an error would fail the deployment that upgrades Ebb")
	require.Contains(t, finding.Message, "without its call to pay")
	require.Contains(t, finding.Message, "on_rejected is required, because refund runs on Returned")

	register(2, "destination: pay, on: Booked", "destination: refund, on: Returned, on_rejected: park")
	require.Empty(t, f.problems(health.SourceDropsCalls))
}
