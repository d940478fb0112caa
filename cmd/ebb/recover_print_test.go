package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/recovery"
	"github.com/ebbline/ebb/store/dbidentity"
)

func TestRecover_DoesNotRuleOutTheLossOfAFailover(t *testing.T) {
	t.Parallel()
	output := func(failovers ...dbidentity.Failover) string {
		var out strings.Builder
		new(recoverCmd).print(&out, recovery.Result{Report: &recovery.Report{}, Stream: &recovery.StreamResult{}, Failovers: failovers})
		return out.String()
	}
	require.Contains(t, output(), "no data was lost")
	reviewed := output(dbidentity.Failover{})
	require.Contains(t, reviewed, "may be lost")
	require.NotContains(t, reviewed, "no data was lost")
}
