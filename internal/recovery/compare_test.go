package recovery

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/recovery/audit"
	"github.com/ebbline/ebb/internal/recovery/republish"
)

func TestUnexplained_KeepsRowsThatTheRecoveryWouldSkip(t *testing.T) {
	t.Parallel()
	written := time.Date(2026, time.March, 2, 10, 0, 0, 0, time.UTC)
	missing := audit.Missing{Source: "shop", CreatedAt: written}
	earlier := &republish.Window{Since: written.Add(-time.Minute)}
	later := &republish.Window{Since: written.Add(time.Minute)}
	for name, c := range map[string]struct {
		preview republish.Report
		kept    int
	}{
		"no gap":                {republish.Report{Source: "shop"}, 1},
		"gap of another source": {republish.Report{Source: "trip", Detected: true, Window: earlier}, 1},
		"no rows are compared":  {republish.Report{Source: "shop", Detected: true}, 1},
		"before the window":     {republish.Report{Source: "shop", Detected: true, Window: later}, 1},
		"in the window":         {republish.Report{Source: "shop", Detected: true, Window: earlier}, 0},
		"all rows are compared": {republish.Report{Source: "shop", Detected: true, Window: &republish.Window{}}, 0},
		"table may be a copy":   {republish.Report{Source: "shop", MayBeCopy: true}, 0},
	} {
		report := unexplained(audit.Report{Missing: []audit.Missing{missing}}, []*StreamResult{{Report: c.preview}})
		require.Len(t, report.Missing, c.kept, name)
	}
}
