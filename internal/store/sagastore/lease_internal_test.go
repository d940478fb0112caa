package sagastore

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
)

func TestLeaseFor_ExtendsOnlyLookups(t *testing.T) {
	t.Parallel()
	req := ClaimRequest{Lease: time.Second, LookupLease: time.Minute}
	step := &saga.Step{Dir: saga.Do, State: saga.Ready, Rules: &saga.Rules{Lookup: true}}
	require.Equal(t, time.Second, req.leaseFor(saga.Env{}, step))
	step.State = saga.Resolving
	require.Equal(t, time.Minute, req.leaseFor(saga.Env{}, step))
	req.LookupLease = 0
	require.Equal(t, time.Second, req.leaseFor(saga.Env{}, step))
}
