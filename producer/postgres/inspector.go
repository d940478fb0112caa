package postgres

import (
	"context"
	"fmt"
	"strconv"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ebbline/ebb/producer/order"
	"github.com/ebbline/ebb/sources"
)

// Inspector gives operator tools read-only access to orders.
type Inspector struct{ Pool *pgxpool.Pool }

// Orders returns the orders that match f, latest first.
func (i Inspector) Orders(ctx context.Context, f sources.SampleFilter) ([]sources.SampleOrder, error) {
	// Only the conditions that apply are included, so that a generic plan uses their indexes.
	from := "SELECT * FROM orders.orders WHERE true"
	if f.IDs != nil {
		from += " AND id = ANY (@ids)"
	}
	if f.ClientKey != "" {
		from += " AND id IN (SELECT order_id FROM orders.request_keys WHERE key = @key)"
	}
	if f.Customer != "" {
		from += " AND customer_id = @customer AND deleted_at IS NULL"
	}
	if f.Latest > 0 {
		from += " ORDER BY id DESC LIMIT @latest"
	}
	// CollectRows returns the error
	rows, _ := i.Pool.Query(ctx, `SELECT id::text, created_event, created_at, customer_id, round(total_amount, amount_scale)::text,
		currency, status, deleted_at IS NOT NULL FROM (`+from+`) o WHERE NOT @pending OR status = 'PENDING' ORDER BY o.id DESC`,
		pgx.NamedArgs{"ids": orderNumbers(f.IDs), "key": f.ClientKey, "customer": f.Customer, "latest": f.Latest, "pending": f.Pending})
	list, err := pgx.CollectRows(rows, scanSampleOrder)
	if err != nil {
		return nil, fmt.Errorf("read orders: %w", err)
	}
	return list, nil
}

func scanSampleOrder(row pgx.CollectableRow) (o sources.SampleOrder, err error) {
	if err := row.Scan(&o.ID, &o.CreateEvent, &o.CreatedAt, &o.Customer, &o.Amount, &o.Currency, &o.Status, &o.Deleted); err != nil {
		return o, err
	}
	o.Pending = order.Status(o.Status) == order.StatusPending
	o.Open = o.Pending || order.Status(o.Status) == order.StatusCanceling
	if _, changed, err := (order.Order{Status: order.Status(o.Status)}).Command(order.Cancel); err == nil {
		o.Cancelable, o.Canceled = changed, !changed
	}
	return o, nil
}

// orderNumbers omits the IDs that are not in canonical form, such as "007".
func orderNumbers(ids []string) []int64 {
	out := []int64{}
	for _, id := range ids {
		if n, err := strconv.ParseInt(id, 10, 64); err == nil && strconv.FormatInt(n, 10) == id {
			out = append(out, n)
		}
	}
	return out
}
