package inspect

import (
	"context"
	"encoding/json"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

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
	later.Reason = "status 503"
	inDoubt := step("billing", "do", "RESOLVING", 0)
	inDoubt.DueAt = &at
	inDoubtUndo := step("billing", "undo", "RESOLVING", 0)
	inDoubtUndo.DueAt = &at
	again := step("billing", "do", "CALLING", 0)
	again.Outage = true
	parked := step("billing", "do", "PARKED", 0)
	parked.Reason = "status 401"
	after := &saga.Rules{After: []string{"inventory", "shipping"}}
	failing := []Cause{{Kind: Failing, Destination: "billing", What: "billing has failed"}}
	busy := []Cause{{Kind: Busy, Destination: "billing", What: "billing is busy", Aggregates: 2}}
	noUndo := []Cause{{Kind: Unattended, Destination: "billing", What: "no process", direction: "undo"}}
	for name, tt := range map[string]struct {
		state string
		steps []sagastore.StepView // the first is the step under test
		x     explainer
		want  string
	}{
		"unread": {
			"RUNNING", []sagastore.StepView{step("billing", "do", "EXPECTED", 0)}, explainer{causes: busy},
			"the billing consumer has not read the event yet",
		},
		"unread during outage": {
			"RUNNING", []sagastore.StepView{step("billing", "do", "EXPECTED", 0)}, explainer{causes: failing}, "billing has failed",
		},
		"destination busy": {
			"RUNNING", []sagastore.StepView{step("billing", "do", "READY", 0)}, explainer{causes: busy}, "billing is busy",
		},
		"queued": {
			"RUNNING", []sagastore.StepView{step("billing", "do", "READY", 0)}, explainer{}, "the call to billing is queued",
		},
		"queued during outage": {
			"RUNNING", []sagastore.StepView{step("billing", "do", "READY", 0)}, explainer{causes: failing}, "billing has failed",
		},
		"retry during outage": {"RUNNING", []sagastore.StepView{again}, explainer{causes: failing}, "billing has failed"},
		"no compensator": {
			"RUNNING", []sagastore.StepView{step("billing", "do", "READY", 0)}, explainer{causes: noUndo}, "the call to billing is queued",
		},
		"next attempt": {
			"RUNNING", []sagastore.StepView{later}, explainer{}, "the call to billing will be retried at 2026-01-02 03:04:05Z: status 503",
		},
		"in flight": {
			"RUNNING", []sagastore.StepView{step("billing", "do", "CALLING", 0)}, explainer{causes: busy}, "the call to billing is in progress",
		},
		"in doubt without lookup": {
			"RUNNING", []sagastore.StepView{inDoubt}, explainer{}, "the call to billing will be retried at 2026-01-02 03:04:05Z",
		},
		"looked up": {
			"RUNNING", []sagastore.StepView{inDoubt}, explainer{rules: &saga.Rules{Lookup: true}},
			"the call to billing is in doubt and will be looked up at 2026-01-02 03:04:05Z",
		},
		"undo looked up": {
			"COMPENSATING", []sagastore.StepView{inDoubtUndo}, explainer{rules: &saga.Rules{UndoLookup: true}},
			"the undo call to billing is in doubt and will be looked up at 2026-01-02 03:04:05Z",
		},
		"parked": {
			"RUNNING", []sagastore.StepView{parked}, explainer{causes: failing}, "billing requires operator action: status 401",
		},
		"settled":       {"RUNNING", []sagastore.StepView{step("billing", "do", "SUCCEEDED", 1)}, explainer{}, ""},
		"unknown state": {"RUNNING", []sagastore.StepView{step("billing", "do", "NEW", 1)}, explainer{}, ""},
		"dependency": {"RUNNING", []sagastore.StepView{
			step("billing", "do", "WAITING", 0), step("inventory", "do", "CALLING", 0),
			step("shipping", "do", "SUCCEEDED", 1), step("fraudCheck", "do", "CALLING", 0),
		}, explainer{rules: after}, "runs after inventory"},
		"behind an earlier saga": {"RUNNING", []sagastore.StepView{step("billing", "do", "WAITING", 0)},
			explainer{rules: after, before: []predecessor{
				{saga: "s-2", version: 2, state: "RUNNING", open: map[string]string{"crm": "READY"}},
				{saga: "s-1", version: 1, state: "RUNNING", attention: "billing do parked: x", open: map[string]string{"billing": "PARKED"}},
			}}, "saga s-1 (version 1) must finish first, and its step is PARKED: billing do parked: x"},
		"behind an undo": {"RUNNING", []sagastore.StepView{step("billing", "do", "WAITING", 0)}, explainer{before: []predecessor{
			{saga: "s-1", version: 1, state: "COMPENSATING"},
		}}, "saga s-1 (version 1) must be compensated first"},
		"saga compensating": {
			"FAILING", []sagastore.StepView{step("billing", "do", "WAITING", 0)}, explainer{rules: after}, "the saga is being compensated",
		},
		"no known blocker": {"RUNNING", []sagastore.StepView{step("billing", "do", "WAITING", 0)}, explainer{}, "queued behind earlier events"},
		"undo": {"COMPENSATING", []sagastore.StepView{
			step("inventory", "undo", "WAITING", 0), step("inventory", "do", "SUCCEEDED", 1),
			step("shipping", "do", "SUCCEEDED", 2), step("billing", "do", "SUCCEEDED", 3),
			step("shipping", "undo", "CALLING", 0), step("billing", "undo", "SUCCEEDED", 0),
		}, explainer{}, "will be undone after shipping"},
		"undo of another saga": {"COMPENSATING", []sagastore.StepView{
			step("inventory", "undo", "WAITING", 0), step("inventory", "do", "SUCCEEDED", 1),
		}, explainer{}, "queued behind other undo steps"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			tt.x.saga = sagastore.SagaView{State: tt.state, Steps: tt.steps}
			waits, _ := tt.x.step(tt.steps[0])
			require.Equal(t, tt.want, waits)
		})
	}
}

// Retrying would charge a booking whose cancel is already spent.
func TestExplainer_DoesNotLeadWithRetryAfterCancel(t *testing.T) {
	t.Parallel()
	x := explainer{
		stored: &saga.Saga{Steps: []*saga.Step{{Dest: "billing", Dir: saga.Do, State: saga.Parked, Code: saga.ReasonCanceledFirst}}},
		actions: []AvailableAction{
			{Action: Retry, Destination: "billing", Direction: "do", Command: "retry"},
			{Action: Compensate, Command: "compensate"},
		},
	}
	_, next := x.step(step("billing", "do", "PARKED", 0))
	require.Equal(t, "compensate # if the cancel was meant for this create; if the create is new: `retry`", next)
}

// A saga reports the root cause of its wait rather than a downstream step.
func TestExplainer_SagaReportsRootCause(t *testing.T) {
	t.Parallel()
	waiting := func(dest, state, waits string) sagastore.StepView {
		t := step(dest, "do", state, 0)
		t.Waits = waits
		return t
	}
	for want, tt := range map[string]struct {
		v     sagastore.SagaView
		steps []sagastore.StepView
	}{
		"inventory has failed": {
			sagastore.SagaView{State: "RUNNING"},
			[]sagastore.StepView{waiting("billing", "WAITING", "runs after inventory"), waiting("inventory", "READY", "inventory has failed")},
		},
		"operator action required: no": {
			sagastore.SagaView{State: "RUNNING"},
			[]sagastore.StepView{waiting("billing", "READY", "billing is busy"), waiting("inventory", "PARKED", "operator action required: no")},
		},
		"operator action required: a cancel, after the pivot": {
			sagastore.SagaView{State: "COMPLETED", Attention: "a cancel, after the pivot"}, nil,
		},
		"": {sagastore.SagaView{State: "COMPLETED"}, []sagastore.StepView{step("billing", "do", "SUCCEEDED", 1)}},
	} {
		x := explainer{saga: tt.v}
		got, _ := x.sagaReason(tt.steps)
		require.Equal(t, want, got)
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
