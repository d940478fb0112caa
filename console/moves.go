package console

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"

	"github.com/ebbline/ebb/ops/bulk"
	"github.com/ebbline/ebb/ops/inspect"
	"github.com/ebbline/ebb/ops/resolve"
	"github.com/ebbline/ebb/producer/order"
	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/saga/sagastore"
)

// offer is a move as the order's page offers it.
type offer struct {
	inspect.Move
	Path  string // where its form is sent
	First bool   // it is shown with its form, since it most likely helps
}

// ByHand reports whether the form asks where the work is on record.
func (m offer) ByHand() bool { return m.Action == inspect.ByHand }

// Reply reports whether the form asks for the destination's reply, of which the undo request is made.
func (m offer) Reply() bool {
	return m.Direction == saga.Do.String() && (m.Action == inspect.ByHand || m.Action == inspect.Happened)
}

// offers returns what may be done now about an order and its sagas, the most helpful first and a cancel last.
func (c *Console) offers(ctx context.Context, o *order.Order, sagas []sagastore.SagaView) (out []offer, err error) {
	may := func(t order.Trigger) bool {
		if o == nil {
			return false
		}
		_, changed, err := o.Command(t)
		return changed && err == nil
	}
	for i, v := range sagas {
		if i > 0 && v.Waits == "" { // what the first one has done can be undone, also after its end
			continue
		}
		id, err := saga.ParseID(v.ID)
		if err != nil {
			return nil, err
		}
		moves, err := inspect.Moves(ctx, c.Pool, c.Store, id)
		if err != nil && !errors.Is(err, sagastore.ErrNoSaga) {
			return nil, err
		}
		decision := slices.ContainsFunc(moves, func(m inspect.Move) bool { return m.Action == inspect.Keep })
		for j, m := range moves {
			if m.Action == inspect.Cancel || m.Action == inspect.Compensate && may(order.Cancel) && !decision {
				continue
			}
			first := j == 0 && v.Attention != "" && (m.Action == inspect.Retry || m.Action == inspect.Keep)
			out = append(out, offer{Move: m, Path: "/api/moves", First: first})
		}
	}
	if o == nil {
		return out, nil
	}
	page := "/orders/" + o.Number()
	if may(order.Ship) {
		out = append(out, offer{Move: inspect.Move{Title: "Ship", Does: "The goods have left: the destinations that want to know it are told."}, Path: page + "/ship"})
	}
	if may(order.Deliver) {
		out = append(out, offer{Move: inspect.Move{Title: "Deliver", Does: "The goods have arrived: the destinations that want to know it are told."}, Path: page + "/deliver"})
	}
	if may(order.Cancel) {
		out = append(out, offer{Move: inspect.Move{Action: inspect.Cancel, Title: "Cancel the order…"}, Path: page + "/cancel"})
	}
	return out, nil
}

// moves returns the moves that are allowed now for a saga.
func (c *Console) moves(r *http.Request) ([]inspect.Move, error) {
	id, err := saga.ParseID(r.PathValue("saga"))
	if err != nil {
		return nil, &inputError{err}
	}
	return inspect.Moves(r.Context(), c.Pool, c.Store, id)
}

// moveInput is one of the moves of a saga, with what an operator adds to it.
type moveInput struct {
	reasoned
	resolve.Request
	Saga string `json:"saga"`
}

// makeMove makes one of the moves of a saga.
func (c *Console) makeMove(r *http.Request, in moveInput, by sagastore.Action) (d done, err error) {
	ctx := r.Context()
	id, err := saga.ParseID(in.Saga)
	if err != nil {
		return d, &inputError{err}
	}
	v, err := c.Store.SagaOf(ctx, id)
	if err != nil {
		return d, err
	}
	d = done{Result: in, Page: "/orders/" + url.PathEscape(v.AggregateID)}
	if in.Action == inspect.Retry {
		return d, c.retry(ctx, v, in.Request, by)
	}
	err = resolve.Apply(ctx, c.Store, id, in.Request, by)
	if errors.Is(err, resolve.ErrUnconfirmed) {
		err = &inputError{fmt.Errorf("%w; provide the reply, or confirm that there is none (withoutReply)", err)}
	}
	return d, err
}

// retry retries the parked steps of one saga, like `ebb retry SAGA --yes`.
func (c *Console) retry(ctx context.Context, v sagastore.SagaView, in resolve.Request, by sagastore.Action) error {
	if err := in.Validate(); err != nil {
		return err
	}
	for _, t := range v.Steps {
		selected := t.State == saga.Parked.String() && (in.Destination == "" || t.Destination == in.Destination)
		if selected && in.Direction != "" && t.Direction != in.Direction {
			return fmt.Errorf("%w: the parked step is %s %s", bulk.ErrBlocked, t.Destination, t.Direction)
		}
	}
	plan, err := bulk.Preview(ctx, c.Pool, c.Store, bulk.Selection{Action: bulk.Retry, ID: v.ID, Destination: in.Destination}, 0, nil)
	if err != nil || plan.ID == "" {
		return cmp.Or(err, plan.Blocked(), bulk.ErrNothing)
	}
	_, err = bulk.Start(ctx, c.Pool, plan.ID, by)
	return err
}
