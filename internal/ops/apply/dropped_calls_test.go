package apply_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/endpoint"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// An earlier release has registered these files.
func TestRun_RefusesAFileThatDropsCallsOnlyOnceItChanges(t *testing.T) {
	t.Parallel()
	for want, keys := range map[string]string{
		"on_rejected is required":      "on: returned\n",
		"no destination stands in for": "on: placed\nwhen: false\n",
	} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			p := newProject(t)
			p.saveSource("booking", bookingSource("placed: once, returned: id"))
			p.saveDestination("room", "booking", "/rooms")
			p.apply()
			text := "destination: pay\naggregate: booking\nhandler: go\n" + keys
			spec, err := config.Parse("pay.yaml", []byte(text))
			require.NoError(t, err)
			_, err = p.cfg.Store.Definitions.Register(t.Context(), []*sagastore.Version{{Destination: endpoint.Destination(spec), Version: 1}})
			require.NoError(t, err)

			save(t, p.cfg.Destinations, "pay", text)
			p.saveDestination("room", "booking", "/suites")
			require.NoError(t, p.checkAgainstRegistered())
			require.Contains(t, p.apply(), "destination room changed")
			require.Empty(t, p.problems())

			save(t, p.cfg.Destinations, "pay", text+"timeout: 9s\n")
			require.Contains(t, p.apply(), "destination pay failed")
			require.Contains(t, p.problems(), want)
		})
	}
}
