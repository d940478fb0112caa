package host

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/gocall"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

func TestCheckVersions_RequiresARegisteredDestination(t *testing.T) {
	t.Parallel()
	var h host
	h.Handlers = &Handlers{ByName: map[string]gocall.Handler{"charge": {}}}
	require.ErrorContains(t, h.checkVersions(nil), "no Go destination charge is registered; run `ebb apply`")

	// A new installation has never registered the former name.
	const file = "{ destination: pay, renamed_from: charge, on: placed, handler: go }"
	renamed := sagastore.Destination{Name: "pay", Source: []byte(file), FormerNames: []string{"charge"}}
	require.NoError(t, h.checkVersions([]*sagastore.Version{{Destination: renamed, Version: 1}}))
}
