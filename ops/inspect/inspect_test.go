package inspect

import (
	"context"
	"encoding/json"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/suggest"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/saga/sagastore"
)

func step(dest, dir, state string, seq int64) sagastore.StepView {
	return sagastore.StepView{Destination: dest, Direction: dir, State: state, Seq: seq}
}

func TestExplainer_StepWaitReasons(t *testing.T) {
	t.Parallel()
	at := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	later := step("billing", "do", "READY", 0)
	later.Attempt = 2
	later.DueAt = &at
	later.Failure = saga.Failure{Status: 503, Name: "busy"}
	inDoubt := step("billing", "do", "RESOLVING", 0)
	inDoubt.DueAt = &at
	inDoubtUndo := step("billing", "undo", "RESOLVING", 0)
	inDoubtUndo.DueAt = &at
	again := step("billing", "do", "CALLING", 0)
	again.Outage = true
	parked := step("billing", "do", "PARKED", 0)
	parked.Failure = saga.Failure{Status: 401, Name: "bad_key"}
	failing := []Finding{{Code: DestinationFailing, Headline: wording.Headline{Title: "API down"}, Impact: &Impact{Destination: "billing"}}}
	busy := []Finding{{
		Code: DestinationBehind, Headline: wording.Headline{Title: "Busy"}, Impact: &Impact{Destination: "billing", Aggregates: 2},
	}}
	noUndo := []Finding{{Code: SagaUnattended, Impact: &Impact{Destination: "billing", direction: "undo"}}}
	type surroundings struct {
		causes []Finding
		rules  *saga.Rules
	}
	for name, tt := range map[string]struct {
		state  string
		steps  []sagastore.StepView // the first is the step under test
		around surroundings
		want   string
	}{
		"unread": {
			"RUNNING", []sagastore.StepView{step("billing", "do", "EXPECTED", 0)}, surroundings{causes: busy},
			"Queued. billing has not read the event yet.",
		},
		"unread during outage": {
			"RUNNING", []sagastore.StepView{step("billing", "do", "EXPECTED", 0)}, surroundings{causes: failing}, "API down.",
		},
		"destination busy": {
			"RUNNING", []sagastore.StepView{step("billing", "do", "READY", 0)}, surroundings{causes: busy}, "Busy.",
		},
		"queued": {
			"RUNNING", []sagastore.StepView{step("billing", "do", "READY", 0)}, surroundings{}, "Queued. billing is next.",
		},
		"queued during outage": {
			"RUNNING", []sagastore.StepView{step("billing", "do", "READY", 0)}, surroundings{causes: failing}, "API down.",
		},
		"retry during outage": {"RUNNING", []sagastore.StepView{again}, surroundings{causes: failing}, "API down."},
		"no compensator": {
			"RUNNING", []sagastore.StepView{step("billing", "do", "READY", 0)}, surroundings{causes: noUndo}, "Queued. billing is next.",
		},
		"next attempt": {
			"RUNNING", []sagastore.StepView{later}, surroundings{}, "Retrying. billing returned 503 busy.",
		},
		"in flight": {
			"RUNNING", []sagastore.StepView{step("billing", "do", "CALLING", 0)}, surroundings{causes: busy}, "Calling billing.",
		},
		"in doubt without lookup": {
			"RUNNING", []sagastore.StepView{inDoubt}, surroundings{}, "Retrying. billing has not confirmed the request.",
		},
		"looked up": {
			"RUNNING", []sagastore.StepView{inDoubt}, surroundings{rules: &saga.Rules{Lookup: true}},
			"Checking the outcome. billing has not confirmed the request.",
		},
		"undo looked up": {
			"COMPENSATING", []sagastore.StepView{inDoubtUndo}, surroundings{rules: &saga.Rules{UndoLookup: true}},
			"Checking the outcome. billing has not confirmed the request.",
		},
		"parked": {
			"RUNNING", []sagastore.StepView{parked}, surroundings{causes: failing}, "Call blocked. billing returned 401 bad_key.",
		},
		"settled": {"RUNNING", []sagastore.StepView{step("billing", "do", "SUCCEEDED", 1)}, surroundings{}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			x := explainer{saga: sagastore.SagaView{State: tt.state, Steps: tt.steps}, causes: tt.around.causes}
			for i := range tt.steps {
				tt.steps[i].Undoable = tt.steps[i].State == "SUCCEEDED"
			}
			x.annotateStep(&tt.steps[0], tt.around.rules)
			require.Equal(t, tt.want, tt.steps[0].Waits)
		})
	}
}

// Retrying would charge a booking whose cancel is already spent.
func TestExplainer_DoesNotLeadWithRetryAfterCancel(t *testing.T) {
	t.Parallel()
	x := explainer{
		stored: &saga.Saga{Steps: []*saga.Step{{Dest: "billing", Dir: saga.Do, State: saga.Parked, Code: saga.ReasonCanceledFirst}}},
		actions: []AvailableAction{
			{Action: Retry, Destination: "billing", Direction: "do", Command: suggest.RetrySaga("1")},
			{Action: Compensate, Command: suggest.Compensate("1")},
		},
	}
	next := x.parkedAdvice(step("billing", "do", "PARKED", 0))
	require.Equal(t, suggest.Compensate("1").Args(), next.Args)
	require.Equal(t, "if the cancel was meant for this create; if the create is new: "+suggest.RetrySaga("1").Code(), next.Note)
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
