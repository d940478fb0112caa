package simulation

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/ebbline/ebb/test/simulation/oracle"
	"github.com/ebbline/ebb/test/simulation/story"
)

// calm ends all trouble, and lets time pass until Ebb has nothing left to do.
func (w *world) calm(ctx context.Context) error {
	if err := w.endTrouble(ctx); err != nil {
		return err
	}
	if err := w.waitUntilIdle(ctx, w.workAndCheck); err != nil {
		return err
	}
	for _, o := range w.orders {
		w.report(o.CheckCalm())
	}
	return nil
}

// waitUntilIdle alternates work and ever longer waits, until time alone can change no order or many days have passed.
func (w *world) waitUntilIdle(ctx context.Context, work func(context.Context) error) error {
	if err := work(ctx); err != nil {
		return err
	}
	const maxWaits = 40
	pause := time.Minute
	for range maxWaits {
		if !slices.ContainsFunc(w.orders, (*order).hasScheduledWork) {
			break
		}
		if err := w.wait(ctx, pause); err != nil {
			return err
		}
		if err := work(ctx); err != nil {
			return err
		}
		pause = min(8*pause, 25*time.Hour)
	}
	return nil
}

func (w *world) endTrouble(ctx context.Context) error {
	w.outages = nil
	clear(w.answers)
	clear(w.mishaps)
	for _, r := range w.readers {
		r.stalled = false
	}
	for _, a := range w.inFlight {
		a.mishap = ""
	}
	for _, name := range slices.Sorted(maps.Keys(w.paused)) {
		if err := w.setPaused(ctx, name, false); err != nil {
			return err
		}
	}
	for _, r := range w.records {
		if r.State == oracle.Pending {
			w.end(r, oracle.Done)
		}
		if !r.owesCallback {
			continue
		}
		if err := w.sendCallback(ctx, r); err != nil {
			return err
		}
	}
	return nil
}

// hasScheduledWork reports whether time alone may change an order that is still being checked.
func (o *order) hasScheduledWork() bool {
	isScheduled := func(s oracle.Step) bool { return s.State == "READY" || s.State == "CALLING" || s.State == "RESOLVING" }
	hasStep := slices.ContainsFunc(o.Events, func(e *oracle.Event) bool { return slices.ContainsFunc(e.Steps, isScheduled) })
	return !o.failed && (o.IsBusy() || hasStep)
}

// closeOrders checks that the offered actions can end every order (T5).
func (w *world) closeOrders(ctx context.Context) error {
	if err := w.play(ctx, story.Move{Kind: story.Calm}); err != nil {
		return err
	}
	for _, o := range w.orders {
		if err := w.closeOrder(ctx, o); err != nil {
			return err
		}
	}
	// A violation belongs to the next move that is recorded, which only now is the Close itself.
	for _, o := range w.orders {
		w.report(o.CheckCalm())
		if !o.HasEnded() {
			w.report(o.Violation("T5/no-way-to-end", "no offered action ends the order"))
		}
	}
	return nil
}

// maxTries is how often the operator takes the same offer. It may come too early at first.
const maxTries = 3

func (w *world) closeOrder(ctx context.Context, o *order) error {
	tries := map[oracle.Offer]int{}
	for !o.HasEnded() && !o.failed {
		offers, err := w.untriedOffers(ctx, o, tries)
		if err != nil {
			return err
		}
		if len(offers) == 0 {
			return nil
		}
		offer := slices.MinFunc(offers, func(a, b oracle.Offer) int {
			return cmp.Or(cmp.Compare(tries[a], tries[b]), cmp.Compare(w.rank(o.Number, a.Call, a.Action), w.rank(o.Number, b.Call, b.Action)))
		})
		tries[offer]++
		if err := w.play(ctx, story.Move{Kind: story.Act, What: offer.Action, Call: offer.Call}); err != nil {
			return err
		}
		if !o.hasScheduledWork() {
			continue
		}
		if err := w.play(ctx, story.Move{Kind: story.Calm}); err != nil {
			return err
		}
	}
	return nil
}

// untriedOffers returns the truthful offers with tries left, for the first event that requires action and has any.
func (w *world) untriedOffers(ctx context.Context, o *order, tries map[oracle.Offer]int) ([]oracle.Offer, error) {
	for _, e := range o.Events {
		if !e.Shown.RequiresAction {
			continue
		}
		offers, err := w.offersFor(ctx, o, e)
		if err != nil {
			return nil, err
		}
		offers = slices.DeleteFunc(offers, func(offer oracle.Offer) bool { return tries[offer] == maxTries || !w.isTruthful(offer) })
		if len(offers) > 0 {
			return offers, nil
		}
	}
	return nil, nil
}
