package failover

import (
	"context"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/cdc/relay"
)

// declarationApplies reports whether the failover of a stream's database can be taken as lossless.
// If not, it logs why.
func declarationApplies(ctx context.Context, stream relay.Config) (bool, error) {
	a, err := relay.Check(ctx, stream, 0)
	if err != nil {
		return false, err
	}
	history, err := cdc.ReadHistory(ctx, stream.DSN, a.Server)
	if err != nil {
		return false, err
	}
	doubt := findDoubt(a, history)
	if doubt != "" {
		stream.Logger.WarnContext(ctx, "the failover was declared lossless, but "+doubt, "slot", stream.Slot)
	}
	return doubt == "", nil
}

// findDoubt returns the evidence against a lossless failover, or "".
func findDoubt(a cdc.Assessment, history cdc.History) string {
	switch {
	case !a.Slot.Usable() || !a.Slot.Synced || a.Gaps.Has(cdc.SlotLost):
		return "the replication slot did not survive it"
	case a.Gaps.Has(cdc.RowsVanished):
		return "the table lacks rows that are in Kafka"
	case history.Lacks(cdc.Position{Server: a.Record.Server, LSN: a.Record.Confirmed}), history.Lacks(a.Reader):
		return "the new primary lacks WAL that was already streamed"
	}
	return ""
}
