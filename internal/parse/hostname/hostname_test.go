package hostname

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestPrivate(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]bool{
		"localhost": true, "LocalHost.": true, "producer": true, "ebb-producer.shop.svc": true, "ebb-producer.shop.svc.cluster.local": true,
		"host.docker.internal": true, "api.example.com": false, "svc.example.com": false, "localhost.example.com": false, "internal.com": false,
		"10.0.0.1": false, "::1": false,
	} {
		require.Equal(t, want, Private(name), name)
	}
}
