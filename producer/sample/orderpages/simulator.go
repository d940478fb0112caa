package orderpages

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/ebbline/ebb/internal/embedded/simulator"
)

// ledgerSize is the number of ledger entries shown.
const ledgerSize = 50

// simulatorView holds the simulator's settings and latest ledger entries.
type simulatorView struct {
	simulator.Settings
	Effects []simulator.Effect // latest first
}

func (s *site) showSimulator(w http.ResponseWriter, r *http.Request) error {
	settings, err := s.Simulator.Settings(r.Context())
	if err != nil {
		return simulatorError(err)
	}
	effects, err := s.Simulator.Effects(r.Context(), simulator.Filter{Latest: ledgerSize})
	if err != nil {
		return simulatorError(err)
	}
	slices.Reverse(effects)
	return s.render(w, r, http.StatusOK, "simulator", simulatorView{settings, effects})
}

func (s *site) changeRates(w http.ResponseWriter, r *http.Request) error {
	form, err := readForm(r)
	if err != nil {
		return err
	}
	change, err := parseRates(form)
	if err != nil {
		return err
	}
	if _, err := s.Simulator.ChangeSettings(r.Context(), change); err != nil {
		return simulatorError(err)
	}
	http.Redirect(w, r, Path+"simulator", http.StatusSeeOther)
	return nil
}

// parseRates reads the fields failure:OPERATION and rejection:DESTINATION, whose values are
// decimals from 0 to 1.
func parseRates(form url.Values) (simulator.Settings, error) {
	change := simulator.Settings{Rates: map[string]simulator.Rate{}, Rejections: map[string]simulator.Rate{}}
	ratesByKind := map[string]map[string]simulator.Rate{"failure": change.Rates, "rejection": change.Rejections}
	for _, name := range slices.Sorted(maps.Keys(form)) {
		kind, key, _ := strings.Cut(name, ":")
		rates, known := ratesByKind[kind]
		if !known {
			return simulator.Settings{}, unknownField(name)
		}
		rate, err := simulator.ParseRate(form.Get(name))
		if err != nil {
			return simulator.Settings{}, badRequest(fmt.Errorf("%s %s rate: %w", key, kind, err))
		}
		rates[key] = rate
	}
	return change, nil
}

// simulatorError adds the HTTP status to the error of a request to the simulator.
func simulatorError(err error) error {
	rejected, ok := errors.AsType[*simulator.APIError](err)
	if ok && rejected.Status == http.StatusUnprocessableEntity {
		return badRequest(errors.New(rejected.Message))
	}
	return &statusError{http.StatusBadGateway, err}
}
