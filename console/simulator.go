package console

import (
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/ebbline/ebb/embedded/simulator"
	"github.com/ebbline/ebb/saga/sagastore"
)

// simulatorView holds the simulator's settings and latest ledger entries.
type simulatorView struct {
	simulator.Settings
	Effects []simulator.Effect `json:"effects"` // latest first
}

func (c *Console) simulatorState(r *http.Request) (v simulatorView, err error) {
	if c.Simulator == nil {
		return v, errNotFound
	}
	if v.Settings, err = c.Simulator.Settings(r.Context()); err != nil {
		return v, &simulatorError{err}
	}
	if v.Effects, err = c.Simulator.Effects(r.Context(), simulator.Filter{Latest: 50}); err != nil {
		return v, &simulatorError{err}
	}
	slices.Reverse(v.Effects)
	return v, nil
}

// simulatorError indicates that a request to the simulator failed.
type simulatorError struct{ error }

func (e *simulatorError) Unwrap() error { return e.error }

// ratesInput holds probabilities as decimals from 0 to 1. Rates are call failure rates by
// operation, and Rejections are order rejection rates by destination.
type ratesInput struct {
	reasonInput
	Rates      map[string]string `json:"rates"`
	Rejections map[string]string `json:"rejections"`
}

func (c *Console) changeRates(r *http.Request, in ratesInput, _ sagastore.Action) (actionResult, error) {
	if c.Simulator == nil {
		return actionResult{}, errNotFound
	}
	var problems []error
	parsed := func(texts map[string]string) map[string]simulator.Rate {
		out := map[string]simulator.Rate{}
		for key, text := range texts {
			rate, err := simulator.ParseRate(text)
			if err != nil {
				problems = append(problems, fmt.Errorf("%s: %w", key, err))
			}
			out[key] = rate
		}
		return out
	}
	change := simulator.Settings{Rates: parsed(in.Rates), Rejections: parsed(in.Rejections)}
	if len(problems) > 0 {
		return actionResult{}, &inputError{errors.Join(problems...)}
	}
	now, err := c.Simulator.ChangeSettings(r.Context(), change)
	if rejected, ok := errors.AsType[*simulator.APIError](err); ok && rejected.Status == http.StatusUnprocessableEntity {
		return actionResult{}, &inputError{errors.New(rejected.Message)}
	}
	if err != nil {
		return actionResult{}, &simulatorError{err}
	}
	return actionResult{Result: now, Page: "/simulator"}, nil
}
