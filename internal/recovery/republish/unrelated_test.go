package republish

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
)

// The service's database has been replaced, and has a row that Ebb does not know.
func TestSource_AsksBeforeSendingTheRowsOfAnotherDatabase(t *testing.T) {
	t.Parallel()
	dsn := testkit.DB(t, sagastore.Migrate)
	for name, c := range map[string]struct {
		sharesEvent bool
		lost        int
		want        string // a regular expression, or "" if the rows are sent
	}{
		"a complete dump of its own database":    {sharesEvent: true},
		"an old dump of its own database":        {sharesEvent: true, lost: 1, want: `own database\? .* --accept-loss.* --force`},
		"production's dump in staging":           {lost: 1, want: `own database\? .* --force.* --accept-loss`},
		"production's dump in an unused staging": {want: `own database\? .* --force.* --accept-loss`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t, dsn, "bigint")
			if c.sharesEvent {
				f.addEvent(1)
			}
			f.addRow(1, "Placed", "payload")
			f.addRow(2, "Placed", "payload")
			require.NoError(t, f.match(t.Context()))
			f.outbox.Gaps = cdc.Gaps{{Cause: cdc.Moved}}
			f.outbox.Record = cdc.Record{Slot: "shop", Server: cdc.Server{Database: 1}}
			f.outbox.Server = cdc.Server{Database: 2}
			s := sourceStream{Stream: &Stream{outbox: f.outbox, foreign: true}}
			s.Report = Report{Source: "shop", Plan: Plan{New: 1}, LostCount: c.lost, Lost: make([]LostEvent, c.lost)}

			require.NoError(t, s.findUnrelatedRows(t.Context(), f.comparison))
			require.Equal(t, c.want != "", s.Report.blocked(false))
			if c.want != "" {
				require.Regexp(t, c.want, s.Report.pending(false).Error())
			}
		})
	}
}
