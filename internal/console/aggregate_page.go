package console

import (
	"context"
	"net/http"
	"net/url"
	"slices"

	"github.com/ebbline/ebb/internal/console/signin"
	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
)

const (
	// maxSagas limits the sagas shown on a page, because an aggregate can have any number of them.
	maxSagas = 50
	// maxEffects limits each list of effects.
	maxEffects = 8
)

// aggregateView is an aggregate with its events.
type aggregateView struct {
	scope
	inspect.Summary
	Explanation inspect.Explanation
	// Step is the step that the headline is about, or nil.
	Step      *sagastore.StepView
	Menu      actionMenu
	SameError *link // to the other aggregates that have the error of Step
	Effects   explain.Effects
	Labels    map[string]wording.Labels
	Events    []eventView
	Omitted   int // events that are not in Events
	Activity  []inspect.OperatorAction

	changeUndone bool // the headline is about an event that was compensated
}

// ListPath and CustomerPath return the lists of the source and of the customer.
func (v aggregateView) ListPath() string     { return listPath(v.Aggregate, "") }
func (v aggregateView) CustomerPath() string { return listPath(v.Aggregate, v.Customer) }

// Ref returns the aggregate as TYPE/ID.
func (v aggregateView) Ref() string { return v.Explanation.Ref() }

// Look returns the status whose color and icon the headline has. A completed aggregate does not look healthy
// if one of its events has failed, or has not been delivered.
func (v aggregateView) Look() wording.Status {
	switch {
	case v.Explanation.DeadLetter != 0:
		return wording.NeedsAction
	case v.Status != wording.Completed:
		return v.Status
	case !v.Explanation.Next.IsZero():
		return wording.Waiting
	case v.changeUndone:
		return wording.Undone
	}
	return v.Status
}

// Held reports whether a compensation hold has stopped the aggregate.
func (v aggregateView) Held() bool { return v.Step != nil && v.Step.Code == saga.ReasonHeld }

// Undoing reports whether an undo has been planned for any of the effects.
func (v aggregateView) Undoing() bool {
	return len(v.Effects.Undone) > 0 || slices.ContainsFunc(v.Effects.Standing, func(e explain.Effect) bool { return e.Undo != nil })
}

// effectList is the start of a list of effects.
type effectList struct {
	Effects []explain.Effect
	More    int
	Labels  map[string]wording.Labels
}

// Listed returns as many of the effects as fit beside the headline.
func (v aggregateView) Listed(effects []explain.Effect) effectList {
	n := min(len(effects), maxEffects)
	return effectList{Effects: effects[:n], More: len(effects) - n, Labels: v.Labels}
}

// aggregatePath returns the path of an aggregate's page.
func aggregatePath(source, id string) string {
	return "/aggregates/" + url.PathEscape(source) + "/" + url.PathEscape(id)
}

func keyOf(r *http.Request) sagastore.Key {
	return sagastore.Key{Type: r.PathValue("source"), ID: r.PathValue("aggregateId")}
}

func (c *Console) aggregatePage(r *http.Request) (v aggregateView, err error) {
	ctx := r.Context()
	key := keyOf(r)
	v.Summary, err = c.summary(ctx, key)
	if err != nil {
		return v, err
	}
	v.scope, err = c.readScope(ctx, key.Type)
	if err != nil {
		return v, err
	}
	all, err := inspect.Target{Key: key}.Sagas(ctx, c.Store.Views)
	if err != nil {
		return v, err
	}
	if err := inspect.Explain(ctx, c.Pool, c.Store, all); err != nil {
		return v, err
	}
	v.Explanation, err = inspect.WhySagas(ctx, c.StatusConfig, all)
	if err != nil {
		return v, err
	}
	shown := shownSagas(all)
	if err := inspect.Details(ctx, c.Pool, c.Store, false, shown); err != nil { // they share their steps with all
		return v, err
	}
	events, err := inspect.Events(ctx, c.StatusConfig, shown, hasRole(r, signin.Operator))
	if err != nil {
		return v, err
	}
	v.Events = timelineOf(events, shown)
	v.Omitted = len(all) - len(shown)
	v.Effects = explain.EffectsOf(all)
	deciding := *explain.DecidingSaga(all)
	v.Step = explain.DecidingStep(deciding)
	v.changeUndone = deciding.State == saga.Compensated
	v.Labels, err = inspect.LabelsOf(ctx, c.Store.Definitions)
	if err != nil {
		return v, err
	}
	v.Menu, err = c.newActionMenu(ctx, v.Summary, shown)
	if err != nil {
		return v, err
	}
	v.SameError, err = c.sameErrorLink(ctx, deciding)
	if err != nil {
		return v, err
	}
	v.Activity, err = inspect.OperatorActions(ctx, c.Pool, key, shown)
	return v, err
}

// shownSagas returns the latest sagas, along with the first one, the one that the headline is about, and those that lack
// a call.
func shownSagas(all []sagastore.SagaView) []sagastore.SagaView {
	deciding := explain.DecidingSaga(all).ID
	var shown []sagastore.SagaView
	for i, v := range all {
		if i == 0 || v.ID == deciding || v.LacksCall() || i >= len(all)-maxSagas {
			shown = append(shown, v)
		}
	}
	return shown
}

// summary returns the aggregate's row in the list, or sagastore.ErrNoSaga.
func (c *Console) summary(ctx context.Context, k sagastore.Key) (inspect.Summary, error) {
	found, err := inspect.List(ctx, c.StatusConfig, inspect.ListFilter{Key: k, Limit: 1})
	if err != nil {
		return inspect.Summary{}, err
	}
	if len(found) == 0 {
		return inspect.Summary{}, noSagaError(k)
	}
	return found[0], nil
}

// sameErrorLink returns the link to the aggregates that have the same error as a saga, or nil if no other has.
func (c *Console) sameErrorLink(ctx context.Context, v sagastore.SagaView) (*link, error) {
	filter, failed := inspect.SameError(v)
	if !failed {
		return nil, nil
	}
	counts, err := inspect.CountByStatus(ctx, c.StatusConfig, filter)
	if err != nil {
		return nil, err
	}
	others := counts[""]
	others.Number--
	list := listFilter{Filter: filter}
	types := []string{v.Aggregate.Type}
	switch {
	case others.Number < 1:
		return nil, nil
	case others.Number == 1:
		return &link{Path: list.path(), Text: "1 other " + explain.Noun(types) + " has this error"}, nil
	}
	return &link{Path: list.path(), Text: others.String() + " other " + explain.Nouns(types) + " have this error"}, nil
}
