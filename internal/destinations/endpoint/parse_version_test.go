package endpoint

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

func TestParseVersion_ParsesEachFileOnce(t *testing.T) {
	t.Parallel()
	parse := func(aggregate, path string) *config.Spec {
		v := &sagastore.Version{Version: 1}
		v.Name = "pay"
		v.Aggregate = aggregate
		v.Source = []byte(`destination: pay
on: OrderCreated
base_url: https://pay.example
idempotent: true
request: { method: POST, url: /` + path + `, body: {} }
result: [{ succeeded: status == 200 }]
undo: none
`)
		spec, err := ParseVersion(v)
		require.NoError(t, err)
		return spec
	}
	first := parse("order", "charges")
	require.Same(t, first, parse("order", "charges"))
	require.NotSame(t, first, parse("order", "payments"))
	require.Equal(t, "trip", parse("trip", "charges").Aggregate)
}
