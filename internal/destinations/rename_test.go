package destinations

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/test/testkit"
)

type noEncoder struct{}

func (noEncoder) Encode(context.Context, schemas.Event) ([]byte, error) {
	return nil, errors.New("unexpected Encode call")
}

func TestRename_CarriesLineagePauseAndHold(t *testing.T) {
	t.Parallel()
	pay := destinationFile("pay", "/charges")
	moved := destinationFile("payments", "/intents", "renamed_from: pay")
	for name, c := range map[string]struct {
		steps  []files
		former string // of the last file
	}{
		"renamed":       {[]files{{moved}}, "pay"},
		"undone":        {[]files{{moved}, {pay}}, "payments"},
		"deleted first": {[]files{{}, {destinationFile("payments", "/charges")}}, "pay"},
		"second rename": {[]files{{moved}, {destinationFile("psp", "/psp", "renamed_from: pay")}}, "pay payments"},
		"distinct":      {[]files{{}, {destinationFile("payments", "/charges", "distinct_from: pay")}}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ctx := t.Context()
			pool := testkit.Pool(t, testkit.DB(t, sagastore.Migrate, testkit.OrderSource))
			by := sagastore.Action{Who: "ops", Reason: "outage"}
			store, err := sagastore.Open(sagastore.Config{Env: testkit.Env(pool), Encoder: noEncoder{}})
			require.NoError(t, err)
			var versions []*sagastore.Version
			register := func(set files) {
				plan := NewPlan(PlanConfig{
					Files: append(set, destinationFile("mail", "/mail")), Registered: versions, Sources: activeSources("order"), Prune: true,
				})
				require.NoError(t, refusals(plan))
				_, err := store.Definitions.Register(ctx, next(plan))
				require.NoError(t, err)
				versions, err = store.Definitions.Versions(ctx)
				require.NoError(t, err)
			}
			register(files{pay})
			require.NoError(t, store.Operator.Pause(ctx, "pay", 0, by))
			_, err = pool.Exec(ctx, "INSERT INTO ebb.compensation_holds (destination, active, reason) VALUES ('pay', true, 'failures')")
			require.NoError(t, err)
			for _, set := range c.steps {
				register(set)
			}
			latest := sagastore.Latest(versions)
			current := c.steps[len(c.steps)-1][0].Stem()
			inherits := c.former != ""
			require.Equal(t, c.former, strings.Join(latest[current].FormerNames, " "))
			require.Equal(t, inherits, Serves(latest, "pay", current))
			expect := func(paused bool) {
				t.Helper()
				backlogs, err := store.Views.Backlogs(ctx, current)
				require.NoError(t, err)
				require.Equal(t, []bool{paused, inherits}, []bool{backlogs[current].Paused, backlogs[current].OnHold})
			}
			expect(inherits)
			require.NoError(t, store.Operator.Resume(ctx, "pay", by))
			expect(false)
			require.NoError(t, store.Operator.Pause(ctx, "pay", 0, by))
			expect(inherits)
		})
	}
}
