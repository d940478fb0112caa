package saga_test

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"text/tabwriter"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
)

var update = flag.Bool("update", false, "update the golden files")

// attemptResult describes one way an attempt can finish.
type attemptResult struct {
	name      string
	outcome   saga.Outcome
	exhausted bool // the last allowed attempt
	healthy   bool // other sagas succeed
	waited    bool // Rules.MaxElapsed has elapsed
}

var attemptResults = []attemptResult{
	{name: "SUCCEEDED", outcome: saga.OutcomeSucceeded},
	{name: "SKIPPED", outcome: saga.OutcomeSkipped},
	{name: "REJECTED", outcome: saga.OutcomeRejected},
	{name: "UNMATCHED", outcome: saga.OutcomeUnmatched},
	{name: "PENDING", outcome: saga.OutcomePending},
	{name: "PENDING, after a long outage", outcome: saga.OutcomePending, waited: true},
	{name: "RETRY", outcome: saga.OutcomeRetry},
	{name: "RETRY, exhausted, healthy", outcome: saga.OutcomeRetry, exhausted: true, healthy: true},
	{name: "RETRY, max_elapsed exceeded", outcome: saga.OutcomeRetry, waited: true},
	{name: "NOT_SENT", outcome: saga.OutcomeNotSent},
	{name: "NOT_SENT, exhausted, healthy", outcome: saga.OutcomeNotSent, exhausted: true, healthy: true},
	{name: "NOT_SENT, max_elapsed exceeded", outcome: saga.OutcomeNotSent, waited: true},
	{name: "UNKNOWN", outcome: saga.OutcomeUnknown},
	{name: "UNKNOWN, exhausted, unhealthy", outcome: saga.OutcomeUnknown, exhausted: true},
	{name: "UNKNOWN, exhausted, healthy", outcome: saga.OutcomeUnknown, exhausted: true, healthy: true},
	{name: "UNKNOWN, max_elapsed exceeded", outcome: saga.OutcomeUnknown, waited: true},
	{name: "MISCONFIGURED", outcome: saga.OutcomeMisconfigured},
	{name: "MISCONFIGURED, healthy", outcome: saga.OutcomeMisconfigured, healthy: true},
	{name: "MISCONFIGURED, max_elapsed exceeded", outcome: saga.OutcomeMisconfigured, waited: true},
	{name: "PARKED", outcome: saga.OutcomeParked},
	{name: "shutdown before send"},
	{name: "shutdown after send"},
	{name: "lease expired"},
}

// attempt returns an aggregate with an attempt in flight. A second destination, Z, keeps the saga
// from finishing.
func attempt(state saga.State, dir saga.Direction, r *saga.Rules, inDoubt bool, attempts int) (*saga.Aggregate, *saga.Step) {
	s := &saga.Saga{ID: eventID(0), Kind: saga.Create, Version: 10, State: state}
	other := &saga.Step{Dest: "Z", Dir: saga.Do, State: saga.Expected, Rules: &saga.Rules{}}
	if state == saga.Completed {
		other.State = saga.Succeeded
		other.Seq = 1
		other.UndoMode = saga.UndoNone
	} else if state.BeingCompensated() {
		// Z is never resolved, so the saga cannot finish.
		other.State = saga.Parked
		other.Doubt = saga.AttemptInDoubt
		other.Reason = "kept"
	}
	t := &saga.Step{Dest: "A", Dir: dir, State: saga.Calling, Attempt: attempts, Epoch: 5, Rules: r, FirstAttempt: early}
	if inDoubt {
		t.Doubt = saga.AttemptInDoubt
	}
	t.SentByOperator = state == saga.Completed
	if dir == saga.Undo {
		t.Seq = 2
		s.Steps = append(s.Steps, &saga.Step{Dest: "A", Dir: saga.Do, State: saga.Succeeded, Seq: 2, UndoMode: saga.UndoPinned, Rules: r})
	}
	s.Steps = append(s.Steps, other, t)
	return &saga.Aggregate{Sagas: []*saga.Saga{s}}, t
}

// finishAttempt finishes an attempt and describes the resulting step state and any change in saga
// state.
func finishAttempt(t *testing.T, state saga.State, dir saga.Direction, r saga.Rules, inDoubt bool, end attemptResult) string {
	t.Helper()
	r.MaxAttempts = 4
	r.MaxElapsed = 1_000_000_000
	attempts := 2
	if end.exhausted {
		attempts = r.MaxAttempts
	}
	a, step := attempt(state, dir, &r, inDoubt, attempts)
	env := saga.Env{Now: early}
	if end.waited {
		env.Now = early.Add(r.MaxElapsed) + 1
	}
	var err error
	switch {
	case end.outcome != 0:
		err = a.Record(env, eventID(0), "A", dir,
			5, saga.Result{Outcome: end.outcome, Reason: "why", Healthy: end.healthy, UndoMode: saga.UndoPinned})
	case end.name == "lease expired":
		err = a.Expire(env, eventID(0), "A", dir)
	default:
		err = a.Release(env, eventID(0), "A", dir, 5, end.name == "shutdown after send")
	}
	require.NoError(t, err)
	out := step.State.String()
	if step.InDoubt() {
		out += " in-doubt"
	}
	if step.Attempt != attempts {
		out += " uncounted"
	}
	if step.Outage {
		out += " outage"
	}
	if kind := step.Response.Kind; kind != 0 {
		out += " " + kind.String()
	}
	if now := a.Sagas[0].State; now != state {
		out += " → " + now.String()
	}
	return out
}

// TestTransitions compares the effect of every attempt outcome with the golden tables. There,
// `uncounted` means that the attempt was not counted, `outage` that it was inconclusive, and an
// arrow that the saga changed state.
func TestTransitions(t *testing.T) {
	t.Parallel()
	columns := []struct {
		name  string
		dir   saga.Direction
		state saga.State
	}{
		{"do RUNNING", saga.Do, saga.Running},
		{"do FAILING", saga.Do, saga.Failing},
		{"do COMPENSATING", saga.Do, saga.Compensating},
		{"late do COMPLETED", saga.Do, saga.Completed},
		{"undo COMPENSATING", saga.Undo, saga.Compensating},
	}
	for name, r := range map[string]saga.Rules{
		"same-response":      {Idempotency: saga.SameResponse},
		"idempotent":         {Idempotency: saga.Idempotent},
		"not-idempotent":     {Idempotency: saga.NotIdempotent},
		"rejections-ignored": {Idempotency: saga.SameResponse, IgnoreRejections: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var b strings.Builder
			table := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
			fmt.Fprint(table, "attempt result")
			for _, c := range columns {
				fmt.Fprint(table, "\t", c.name)
			}
			fmt.Fprintln(table)
			for _, inDoubt := range []bool{false, true} {
				if inDoubt && r.Idempotency == saga.NotIdempotent {
					continue // such a step is never resent
				}
				for _, end := range attemptResults {
					what := end.name
					if inDoubt {
						what = "in doubt: " + what
					}
					fmt.Fprint(table, what)
					for _, c := range columns {
						fmt.Fprint(table, "\t", finishAttempt(t, c.state, c.dir, r, inDoubt, end))
					}
					fmt.Fprintln(table)
				}
			}
			require.NoError(t, table.Flush())
			golden(t, name, trimRight(b.String()))
		})
	}
}

// The golden tables give a call and its undo the same rules, but only those of the undo matter.
func TestTransitions_UndoIgnoresTheRulesOfItsCall(t *testing.T) {
	t.Parallel()
	levels := []saga.Idempotency{saga.NotIdempotent, saga.Idempotent, saga.SameResponse}
	for _, own := range levels {
		for _, hasLookup := range []bool{false, true} {
			alike := saga.Rules{Idempotency: own, Lookup: hasLookup, UndoLookup: hasLookup}
			for _, call := range levels {
				mixed := saga.Rules{Idempotency: call, Lookup: !hasLookup, UndoLookup: hasLookup, UndoKeyPolicy: &saga.KeyPolicy{Idempotency: own}}
				for _, end := range attemptResults {
					for _, inDoubt := range []bool{false, true} {
						want := finishAttempt(t, saga.Compensating, saga.Undo, alike, inDoubt, end)
						got := finishAttempt(t, saga.Compensating, saga.Undo, mixed, inDoubt, end)
						require.Equal(t, want, got, "%s: undo %s, call %s, undo lookup %t, in doubt %t", end.name, own, call, hasLookup, inDoubt)
					}
				}
			}
		}
	}
}

func trimRight(s string) string {
	lines := strings.Split(s, "\n")
	for i := range lines {
		lines[i] = strings.TrimRight(lines[i], " ")
	}
	return strings.Join(lines, "\n")
}

func golden(t *testing.T, name, got string) {
	t.Helper()
	path := filepath.Join("testdata", "transitions", name+".txt")
	if *update {
		require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
		require.NoError(t, os.WriteFile(path, []byte(got), 0o644))
	}
	want, err := os.ReadFile(path)
	require.NoError(t, err)
	require.Equal(t, string(want), got, "to accept this change, run: go test ./internal/saga -run TestTransitions -update")
}
