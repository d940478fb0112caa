package health

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/cdc"
)

func TestFailoverRisks(t *testing.T) {
	safe := cdc.Observation{
		Settings: cdc.Settings{Version: 170002, SynchronousCommit: "on", SynchronousStandbyNames: "b", SynchronizedStandbySlots: "b"},
		Slot:     cdc.Slot{Exists: true, Failover: true},
	}
	require.Empty(t, failoverRisks(safe))
	for want, change := range map[string]func(*cdc.Observation){
		"synchronous_standby_names":   func(o *cdc.Observation) { o.Settings.SynchronousStandbyNames = "" },
		"synchronized_standby_slots":  func(o *cdc.Observation) { o.Settings.SynchronizedStandbySlots = "" },
		"synchronous_commit is local": func(o *cdc.Observation) { o.Settings.SynchronousCommit = "local" },
		"before PostgreSQL 17":        func(o *cdc.Observation) { o.Settings.Version = 160004 },
		"without the failover option": func(o *cdc.Observation) { o.Slot.Failover = false },
	} {
		now := safe
		change(&now)
		risks := failoverRisks(now)
		require.Len(t, risks, 1, want)
		require.Contains(t, risks[0], want)
	}
}
