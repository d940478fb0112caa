package project

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/sources"
)

func TestApplySteps_AskForApplyOnlyWithoutAWatcher(t *testing.T) {
	t.Parallel()
	spec, err := sources.Parse("booking.yaml", []byte("aggregate: booking\noutbox: {table: public.outbox}"))
	require.NoError(t, err)
	for _, opts := range []SourceOptions{{Debezium: true}, {Echo: true}, {Debezium: true, Echo: true}} {
		require.Contains(t, strings.Join(applySteps(spec, opts, false), "\n"), "`ebb apply`", "%+v", opts)
		require.NotContains(t, strings.Join(applySteps(spec, opts, true), "\n"), "`ebb apply`", "%+v", opts)
	}
	require.Empty(t, applySteps(spec, SourceOptions{}, false), "the relay needs only the registered source")
}
