package inspect

import (
	"context"
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/store/sagastore"
)

func TestExplainer_StepWaitReasons(t *testing.T) {
	t.Parallel()
	later := with(doStep("billing", saga.Ready), func(t *saga.Step) {
		t.Attempt = 2
		t.Failure = saga.Failure{Status: 503, Name: "busy"}
	})
	inDoubt := doStep("billing", saga.Resolving)
	lookedUp := with(inDoubt, func(t *saga.Step) { t.Rules.Lookup = true })
	undoLookedUp := with(undoStep("billing", saga.Resolving), func(t *saga.Step) { t.Rules.UndoLookup = true })
	again := with(doStep("billing", saga.Calling), func(t *saga.Step) { t.Outage = true })
	parked := with(doStep("billing", saga.Parked), func(t *saga.Step) { t.Failure = saga.Failure{Status: 401, Name: "bad_key"} })
	failing := []Finding{{Code: DestinationFailing, Headline: wording.Headline{Title: "API down"}, Impact: &Impact{Destination: "billing"}}}
	busy := []Finding{{
		Code: DestinationBehind, Headline: wording.Headline{Title: "Busy"}, Impact: &Impact{Destination: "billing", Aggregates: 2},
	}}
	noUndo := []Finding{{Code: SagaUnattended, Impact: &Impact{Destination: "billing", direction: "undo"}}}
	for name, tt := range map[string]struct {
		step   *saga.Step
		causes []Finding
		want   string
	}{
		"unread":                  {doStep("billing", saga.Expected), busy, "Queued. billing has not read the event yet."},
		"unread during outage":    {doStep("billing", saga.Expected), failing, "API down."},
		"destination busy":        {doStep("billing", saga.Ready), busy, "Busy."},
		"queued":                  {doStep("billing", saga.Ready), nil, "Queued. billing is next."},
		"queued during outage":    {doStep("billing", saga.Ready), failing, "API down."},
		"retry during outage":     {again, failing, "API down."},
		"no compensator":          {doStep("billing", saga.Ready), noUndo, "Queued. billing is next."},
		"next attempt":            {later, nil, "Retrying. billing returned 503 busy."},
		"in flight":               {doStep("billing", saga.Calling), busy, "Calling billing."},
		"in doubt without lookup": {inDoubt, nil, "Retrying. billing has not confirmed the request."},
		"looked up":               {lookedUp, nil, "Checking the outcome. billing has not confirmed the request."},
		"undo looked up":          {undoLookedUp, nil, "Checking the outcome. billing has not confirmed the request."},
		"parked":                  {parked, failing, "Call blocked. billing returned 401 bad_key."},
		"settled":                 {doStep("billing", saga.Succeeded), nil, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			views := sagastore.ViewsOf(aggregateOf(createSaga(saga.Running, tt.step)), testEnv)
			surroundings{causes: tt.causes}.explain(views)
			require.Equal(t, tt.want, views[0].Steps[0].Waits)
		})
	}
}

func TestBytes_MarshalsLosslessly(t *testing.T) {
	t.Parallel()
	for want, b := range map[string]Bytes{
		`null`:                              nil,
		`{"base64":"","utf8":""}`:           {},
		`{"base64":"eA==","utf8":"x"}`:      Bytes("x"),
		`{"base64":"/wA="}`:                 {0xff, 0},
		`{"base64":"AA==","utf8":"\u0000"}`: {0},
	} {
		got, err := json.Marshal(b)
		require.NoError(t, err)
		require.JSONEq(t, want, string(got))
	}
}

// registered is an in-memory implementation of Versions.
type registered []*sagastore.Version

func (r registered) Versions(context.Context) ([]*sagastore.Version, error) { return r, nil }

func (registered) VersionOf(context.Context, string, int) (*sagastore.Version, error) {
	return nil, sagastore.ErrUnknownVersion
}
