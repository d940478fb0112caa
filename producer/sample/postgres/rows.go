package postgres

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/ebbline/ebb/producer/sample/order"
)

// columns is the select list of an orderRow. The amount is read as text, never as a float.
const columns = `id, customer_id, round(total_amount, amount_scale)::text AS amount_text, amount_scale, currency, shipping_type, status,
	coalesce(attention, '') AS attention, version, created_event::text, saga_revision, created_at, updated_at, deleted_at,
	lines AS stored_lines, metadata, step_skipped`

// orderRow is a row of orders.orders, whose amount and lines are not parsed yet.
type orderRow struct {
	order.Order
	AmountText  string
	AmountScale int
	StoredLines []storedLine
}

func scanOrder(row pgx.CollectableRow) (order.Order, error) {
	stored, err := pgx.RowToStructByNameLax[orderRow](row)
	if err != nil {
		return order.Order{}, err
	}
	o := stored.Order
	o.Amount, err = order.ParseAmount(stored.AmountText, stored.AmountScale)
	if err != nil {
		return o, fmt.Errorf("order %d: %w", o.ID, err)
	}
	o.Lines, err = parseLines(stored.StoredLines, stored.AmountScale)
	if err != nil {
		return o, fmt.Errorf("order %d: %w", o.ID, err)
	}
	o.CreatedAt = o.CreatedAt.UTC()
	o.UpdatedAt = o.UpdatedAt.UTC()
	if o.DeletedAt != nil {
		*o.DeletedAt = o.DeletedAt.UTC()
	}
	return o, nil
}

// The insert statements return only database-generated columns.
const (
	intoOrders   = `INSERT INTO orders.orders (customer_id, total_amount, amount_scale, currency, shipping_type, lines, metadata) `
	returningSQL = ` RETURNING id, status, version, created_event::text, created_at, updated_at`

	insertOrderSQL = intoOrders + `VALUES ($1, $2::text::numeric, $3, $4, $5, $6, $7)` + returningSQL

	// insertKeyedOrderSQL combines claimKeySQL with the insert. It inserts no order if the key was
	// already used.
	insertKeyedOrderSQL = `WITH taken AS (
		INSERT INTO orders.request_keys (key, request_hash) VALUES ($8, $9) ON CONFLICT (key) DO NOTHING RETURNING key
	) ` + intoOrders + `SELECT $1::text, $2::text::numeric, $3::smallint, $4::text, $5::text, $6::jsonb, $7::jsonb FROM taken` + returningSQL
)

func queueOrder(b *pgx.Batch, n order.New, o *order.Order) {
	b.Queue(insertOrderSQL, newOrderArgs(n)...).Query(func(rows pgx.Rows) error {
		created, err := scanNew(rows, n, o)
		if err == nil && !created {
			return fmt.Errorf("insert order: %w", pgx.ErrNoRows)
		}
		return err
	})
}

func queueKeyedOrder(b *pgx.Batch, n order.New, r order.Request, o *order.Order, claimed *bool) {
	b.Queue(insertKeyedOrderSQL, append(newOrderArgs(n), r.Key, r.Hash[:])...).Query(func(rows pgx.Rows) (err error) {
		*claimed, err = scanNew(rows, n, o)
		return err
	})
}

func newOrderArgs(n order.New) []any {
	return []any{
		n.CustomerID, n.Amount.String(), n.Amount.Scale(), n.Currency, string(n.ShippingType),
		jsonOrNull(n.Lines, len(n.Lines)), jsonOrNull(n.Metadata, len(n.Metadata)),
	}
}

func scanNew(rows pgx.Rows, n order.New, o *order.Order) (created bool, err error) {
	*o = order.Order{
		CustomerID: n.CustomerID, Amount: n.Amount, Currency: n.Currency, ShippingType: n.ShippingType, Lines: n.Lines, Metadata: n.Metadata,
	}
	_, err = pgx.ForEachRow(rows, []any{&o.ID, &o.Status, &o.Version, &o.CreatedEvent, &o.CreatedAt, &o.UpdatedAt}, func() error {
		o.CreatedAt = o.CreatedAt.UTC()
		o.UpdatedAt = o.UpdatedAt.UTC()
		created = true
		return nil
	})
	if err != nil {
		return false, fmt.Errorf("insert order: %w", err)
	}
	return created, nil
}

const oneOrderSQL = `SELECT ` + columns + ` FROM orders.orders WHERE id = $1 AND deleted_at IS NULL`

func queueLock(b *pgx.Batch, id int64, o *order.Order) {
	b.Queue(oneOrderSQL+` FOR UPDATE`, id).Query(func(rows pgx.Rows) (err error) {
		*o, err = oneOrder(rows, id)
		return err
	})
}

func oneOrder(rows pgx.Rows, id int64) (order.Order, error) {
	o, err := pgx.CollectExactlyOneRow(rows, scanOrder)
	if errors.Is(err, pgx.ErrNoRows) {
		return o, &order.NotFoundError{OrderID: id}
	}
	if err != nil {
		return o, fmt.Errorf("read order %d: %w", id, err)
	}
	return o, nil
}

// storeStatus writes the order's status and version and returns the update time, which never
// decreases even if the server's clock goes backward.
func storeStatus(ctx context.Context, tx pgx.Tx, o order.Order) (time.Time, error) {
	var at time.Time
	err := tx.QueryRow(ctx, `UPDATE orders.orders SET status = $2, version = $3, updated_at = greatest(clock_timestamp(), updated_at)
		WHERE id = $1 RETURNING updated_at`, o.ID, string(o.Status), o.Version).Scan(&at)
	if err != nil {
		return at, fmt.Errorf("update order %d: %w", o.ID, err)
	}
	return at.UTC(), nil
}

func (s *Store) listOrders(ctx context.Context, f order.Filter, limit int) ([]order.Order, error) {
	sql := `SELECT ` + columns + ` FROM orders.orders WHERE deleted_at IS NULL`
	var args []any
	where := func(condition string, value any) {
		args = append(args, value)
		sql += fmt.Sprintf(" AND "+condition, len(args))
	}
	if f.Before > 0 {
		where("id < $%d", f.Before)
	}
	if f.Status != "" {
		where("status = $%d", string(f.Status))
	}
	if f.CustomerID != "" {
		where("customer_id = $%d", f.CustomerID)
	}
	if f.Attention {
		sql += " AND attention IS NOT NULL"
	}
	args = append(args, limit)
	sql += fmt.Sprintf(" ORDER BY id DESC LIMIT $%d", len(args))
	rows, _ := s.cfg.Pool.Query(ctx, sql, args...) // CollectRows returns the error
	found, err := pgx.CollectRows(rows, scanOrder)
	if err != nil {
		return nil, fmt.Errorf("list orders: %w", err)
	}
	return found, nil
}

const claimKeySQL = `INSERT INTO orders.request_keys (key, request_hash) VALUES ($1, $2) ON CONFLICT (key) DO NOTHING`

// queueKey claims the request's key for this transaction unless it was already used. If another
// transaction holds the key, the statement blocks until that transaction finishes.
func queueKey(b *pgx.Batch, r order.Request, claimed *bool) {
	b.Queue(claimKeySQL, r.Key, r.Hash[:]).Exec(func(tag pgconn.CommandTag) error {
		*claimed = tag.RowsAffected() == 1
		return nil
	})
}

// storedResponse returns the stored response for the key, or nil if this transaction has claimed
// the key.
func storedResponse(ctx context.Context, tx pgx.Tx, r order.Request, claimed bool) (*order.Result, error) {
	for !claimed {
		first, err := firstResponse(ctx, tx, r)
		if !errors.Is(err, pgx.ErrNoRows) {
			return first, err
		}
		// The key was deleted between the two statements, so retry the claim.
		tag, err := tx.Exec(ctx, claimKeySQL, r.Key, r.Hash[:])
		if err != nil {
			return nil, fmt.Errorf("claim request key: %w", err)
		}
		claimed = tag.RowsAffected() == 1
	}
	return nil, nil
}

func firstResponse(ctx context.Context, tx pgx.Tx, r order.Request) (*order.Result, error) {
	var (
		hash  []byte
		first = order.Result{Replayed: true}
	)
	// A visible row is always complete, because the key and the response are written in one
	// transaction.
	err := tx.QueryRow(ctx, `SELECT request_hash, order_id, response_status, response_body FROM orders.request_keys WHERE key = $1`, r.Key).
		Scan(&hash, &first.Order.ID, &first.Response.Status, &first.Response.Body)
	if err != nil {
		return nil, fmt.Errorf("read request key: %w", err)
	}
	if string(hash) != string(r.Hash[:]) {
		return nil, order.ErrKeyReused
	}
	return &first, nil
}

func queueResponse(b *pgx.Batch, r order.Request, result order.Result) {
	if r.Key == "" {
		return
	}
	b.Queue(`UPDATE orders.request_keys SET order_id = $2, response_status = $3, response_body = $4 WHERE key = $1`,
		r.Key, result.Order.ID, result.Response.Status, result.Response.Body)
}
