package orderpages

import (
	"context"
	"errors"
	"net/http"

	"github.com/ebbline/ebb/internal/embedded/simulator"
	"github.com/ebbline/ebb/producer/sample/incident"
	"github.com/ebbline/ebb/producer/sample/order"
)

// IncidentsPath is the path of the page whose buttons cause incidents. It exists only with a simulator.
const IncidentsPath = Path + "incidents"

// incidents holds the incident of each button, by the name in its path.
var incidents = map[string]incident.Incident{
	"decline": incident.DeclinedCard,
	"outage":  incident.Outage,
	"lose":    incident.LostResponse,
	"refuse":  incident.RefusedRefund,
	"repair":  incident.Repair,
}

var errOrdersNotPlaced = &statusError{
	http.StatusServiceUnavailable,
	errors.New("the simulated APIs were changed, but not all orders were placed; see the order service's log, and press the button again"),
}

// incidentsView is what is broken now, and what each button last did.
type incidentsView struct {
	BillingDown    bool
	RefundsRefused bool
	Cards          map[string]incidentCard // by name
}

// incidentCard is one button with the orders that it last placed.
type incidentCard struct {
	Name     string
	Disabled bool
	Orders   []order.Order
	// OrderURL is the last order's page in Ebb's console. It is empty while that order is pending,
	// because Ebb may not have read it yet.
	OrderURL string
}

func (s *site) showIncidents(w http.ResponseWriter, r *http.Request) error {
	settings, err := s.Simulator.Settings(r.Context())
	if err != nil {
		return simulatorError(err)
	}
	v := incidentsView{
		BillingDown:    settings.IsDown(simulator.Billing),
		RefundsRefused: settings.RefusesRefunds(),
		Cards:          map[string]incidentCard{},
	}
	allowed := s.allows(r, ChangeSimulator) && s.allows(r, ChangeOrders)
	for name := range incidents {
		card, err := s.readCard(r.Context(), name)
		if err != nil {
			return err
		}
		card.Disabled = !allowed
		v.Cards[name] = card
	}
	return s.render(w, r, http.StatusOK, "incidents", v)
}

func (s *site) readCard(ctx context.Context, name string) (incidentCard, error) {
	orders, err := incidents[name].LatestOrders(ctx, s.Store)
	if err != nil {
		return incidentCard{}, err
	}
	card := incidentCard{Name: name, Orders: orders}
	if len(orders) == 0 {
		return card, nil
	}
	if last := orders[len(orders)-1]; last.Status != order.StatusPending {
		card.OrderURL = s.consoleOrderLink(last)
	}
	return card, nil
}

func (s *site) stageIncident(w http.ResponseWriter, r *http.Request) error {
	if _, err := s.Authorize(r, ChangeOrders); err != nil {
		return &statusError{http.StatusForbidden, err}
	}
	name := r.PathValue("name")
	staged, known := incidents[name]
	if !known {
		return errNotFound
	}
	if _, err := readFields(r); err != nil {
		return err
	}
	if _, err := s.Simulator.ChangeSettings(r.Context(), staged.Settings()); err != nil {
		return simulatorError(err)
	}
	if err := staged.PlaceOrders(r.Context(), s.Store); err != nil {
		s.logError(r, err)
		return errOrdersNotPlaced
	}
	http.Redirect(w, r, IncidentsPath+"#"+name, http.StatusSeeOther)
	return nil
}
