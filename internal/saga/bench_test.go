package saga_test

import (
	"testing"
	"time"

	"github.com/ebbline/ebb/internal/saga"
)

// BenchmarkOrder runs the transitions of an order that is placed and then shipped. Every transition asks
// for each waiting step whether it may start.
func BenchmarkOrder(b *testing.B) {
	rules := []saga.Rules{after(), after("A"), after("B"), after("B")}
	planned := func(d int) saga.Planned { return saga.Planned{Dest: destNames[d], Rules: &rules[d]} }
	plans := [][]saga.Planned{{planned(0), planned(1), planned(2)}, {planned(3)}}
	kinds := []saga.EventKind{saga.Create, saga.Change}
	env := saga.Env{Now: early}
	b.ReportAllocs()
	for b.Loop() {
		a := &saga.Aggregate{}
		for e, plan := range plans {
			for _, p := range plan {
				a.Ingest(env, saga.Event{ID: eventID(e), Kind: kinds[e], Version: version(e)}, plan, p.Dest, deadline)
			}
		}
		for e, plan := range plans {
			for _, p := range plan {
				succeed(b, a, env, eventID(e), p.Dest)
			}
		}
	}
}

func succeed(b *testing.B, a *saga.Aggregate, env saga.Env, id saga.ID, dest string) {
	epoch, err := a.Claim(env, id, dest, saga.Do, "w", env.Now.Add(time.Minute))
	if err != nil {
		b.Fatal(err)
	}
	err = a.Record(env, id, dest, saga.Do, epoch, saga.Result{Outcome: saga.OutcomeSucceeded, UndoMode: saga.UndoPinned})
	if err != nil {
		b.Fatal(err)
	}
}
