package inspect

import (
	"context"

	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// missedNote says which destinations have missed events of an aggregate. It has no period.
func missedNote(destinations []string) string {
	return "Events missed: at least one event was never sent to " + wording.List(destinations)
}

// missedFix leads to the status, which lists the replays in order, each with the question that decides about it.
func missedFix() suggest.Fix { return suggest.Run(suggest.StatusAll()) }

// addMissed adds the destinations that have missed an event of the explained aggregate.
func (a *Explanation) addMissed(ctx context.Context, cfg StatusConfig) error {
	destinations, err := cfg.Store.Inbox.MissedBy(ctx, a.Key())
	if err != nil {
		return err
	}
	if len(destinations) == 0 {
		return nil
	}
	a.Notes = append(a.Notes, missedNote(destinations))
	if a.Next.IsZero() {
		a.Next.Fix = missedFix()
	}
	return nil
}

// explainMissed explains an aggregate ID, optionally as TYPE/ID, that has missed events but no saga. If there is none,
// the explanation is empty.
func explainMissed(ctx context.Context, cfg StatusConfig, ref string) (Explanation, error) {
	if !storable(ref) {
		return Explanation{}, nil
	}
	types, id, err := splitReference(ctx, cfg.Store, ref)
	if err != nil {
		return Explanation{}, err
	}
	for _, source := range types {
		destinations, err := cfg.Store.Inbox.MissedBy(ctx, sagastore.Key{Type: source, ID: id})
		if err != nil {
			return Explanation{}, err
		}
		if len(destinations) > 0 {
			why := source + " " + id + " has not started. " + missedNote(destinations)
			return Explanation{Why: why, Next: suggest.Inline{Fix: missedFix()}}, nil
		}
	}
	return Explanation{}, nil
}
