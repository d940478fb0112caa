package orderpages

import (
	"net/http"
	"strconv"

	"github.com/ebbline/ebb/producer/sample/order"
)

// orderView is an order with the commands that its status allows.
type orderView struct {
	order.Order
	// SagasURL is the order's page in Ebb's console, or empty.
	SagasURL string

	CanShip    bool
	CanDeliver bool
	CanCancel  bool
}

func (s *site) showOrder(w http.ResponseWriter, r *http.Request) error {
	id, err := orderID(r)
	if err != nil {
		return err
	}
	o, err := s.Store.Get(r.Context(), id)
	if err != nil {
		return err
	}
	return s.render(w, r, http.StatusOK, "order", orderView{
		Order:      o,
		SagasURL:   s.consoleOrderLink(o),
		CanShip:    changes(o, order.Ship),
		CanDeliver: changes(o, order.Deliver),
		CanCancel:  changes(o, order.Cancel),
	})
}

// changes reports whether a command would change the order.
func changes(o order.Order, command order.Trigger) bool {
	_, changed, err := o.Command(command)
	return err == nil && changed
}

// setStatus returns a handler that marks an order as shipped or delivered.
func (s *site) setStatus(to order.Status) handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		id, err := orderID(r)
		if err != nil {
			return err
		}
		if _, err := readFields(r); err != nil {
			return err
		}
		if _, err := s.Store.UpdateStatus(r.Context(), id, to, order.Request{}); err != nil {
			return err
		}
		redirectToOrder(w, r, id)
		return nil
	}
}

func (s *site) cancelOrder(w http.ResponseWriter, r *http.Request) error {
	id, err := orderID(r)
	if err != nil {
		return err
	}
	form, err := readFields(r, "reason")
	if err != nil {
		return err
	}
	reason := form.Get("reason")
	if err := order.CheckReason(reason); err != nil {
		return err
	}
	user, err := s.Authorize(r, ChangeOrders)
	if err != nil {
		return err
	}
	if _, err := s.Store.Cancel(r.Context(), id, reason, order.Request{By: user}); err != nil {
		return err
	}
	redirectToOrder(w, r, id)
	return nil
}

// orderID returns the ID in the request's path. An order has only one path, so "01" is not found.
func orderID(r *http.Request) (int64, error) {
	text := r.PathValue("id")
	id, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return 0, errNotFound
	}
	if strconv.FormatInt(id, 10) != text {
		return 0, errNotFound
	}
	return id, nil
}

func redirectToOrder(w http.ResponseWriter, r *http.Request, id int64) {
	http.Redirect(w, r, Path+"orders/"+strconv.FormatInt(id, 10), http.StatusSeeOther)
}
