package health_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/endpoint"
	"github.com/ebbline/ebb/internal/ops/health"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

func TestStatus_ReportsRegisteredSourceWithUnsafeRules(t *testing.T) {
	t.Parallel()
	const source = "aggregate: trip\ntopic: Trips\ncreated_by: Booked\ncanceled_by: Dropped\n"
	f := newSourceFixture(t, source+"unique_by: {Booked: $.try, Dropped: once}")
	var versions []*sagastore.Version
	for _, keys := range []string{"destination: payout, on: [Booked, Ended]", "destination: mail, on: Noted, on_rejected: ignore"} {
		spec, err := config.Parse("file.yaml", []byte("{aggregate: trip, handler: go, undo: none, "+keys+"}"))
		require.NoError(t, err)
		versions = append(versions, &sagastore.Version{Destination: endpoint.Destination(spec), Version: 1})
	}
	_, err := f.Store.Definitions.Register(t.Context(), versions)
	require.NoError(t, err)

	finding := f.requireFinding(health.SourceRepeats)
	require.Equal(t, inspect.Warning, finding.Severity, "an error would fail the deployment that upgrades Ebb")
	require.Equal(t, "source trip", finding.Subject)
	require.Contains(t, finding.Message, "the cancel of a second attempt would be ignored")
	require.Contains(t, finding.Message, "needs unique_by for Ended")
	require.NotContains(t, finding.Message, "Noted")

	corrected, err := sources.Parse("file.yaml", []byte(source+"unique_by: {Booked: $.try, Dropped: $.try, Ended: once}"))
	require.NoError(t, err)
	_, err = f.Store.Definitions.RegisterSource(t.Context(), corrected)
	require.NoError(t, err)
	require.Empty(t, f.problems(health.SourceRepeats))
}
