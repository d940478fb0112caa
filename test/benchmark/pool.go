package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"golang.org/x/sync/errgroup"
)

// orderAmount is the amount of every order.
const orderAmount = "49.90"

// pool is a typical hand-written worker pool. It commits the intent before each call, and the
// result and an audit row afterward. It runs the same steps as the shipped destinations and undoes
// them in reverse if an order is rejected. It has no Kafka, retries or recovery.
type pool struct {
	db     *pgxpool.Pool
	client *http.Client
	api    string
}

const poolSchema = `
CREATE TABLE orders (
	id            bigint        GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
	customer_id   text          NOT NULL,
	total_amount  numeric(19,4) NOT NULL,
	currency      text          NOT NULL,
	shipping_type text          NOT NULL,
	status        text          NOT NULL DEFAULT 'PENDING',
	created_at    timestamptz   NOT NULL DEFAULT clock_timestamp(),
	updated_at    timestamptz   NOT NULL DEFAULT clock_timestamp()
) WITH (fillfactor = 80);
CREATE TABLE steps (
	order_id    bigint      NOT NULL,
	destination text        NOT NULL,
	direction   text        NOT NULL,
	state       text        NOT NULL,
	request     bytea       NOT NULL,
	response    bytea,
	created_at  timestamptz NOT NULL DEFAULT clock_timestamp(),
	updated_at  timestamptz NOT NULL DEFAULT clock_timestamp(),
	PRIMARY KEY (order_id, destination, direction)
) WITH (fillfactor = 80);
CREATE TABLE calls (
	order_id    bigint      NOT NULL,
	destination text        NOT NULL,
	direction   text        NOT NULL,
	status      int         NOT NULL,
	response       bytea       NOT NULL,
	started_at  timestamptz NOT NULL,
	duration_us bigint      NOT NULL,
	recorded_at timestamptz NOT NULL DEFAULT clock_timestamp()
);`

func startPool(ctx context.Context, h *host, api string) (program, error) {
	if _, err := h.db.Exec(ctx, poolSchema); err != nil {
		return nil, fmt.Errorf("create the tables: %w", err)
	}
	p := &pool{db: h.db, api: api}
	p.client = &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 2 * p.open()}} // up to two concurrent calls per order
	h.cleanup(p.client.CloseIdleConnections)
	return p, nil
}

func (*pool) open() int { return 96 }

func (p *pool) table() (*pgxpool.Pool, string) { return p.db, "orders" }

func (p *pool) totals(ctx context.Context) (l ledger, err error) {
	err = p.db.QueryRow(ctx, `SELECT count(*) FILTER (WHERE status = 'REJECTED'), count(*) FILTER (WHERE status <> 'REJECTED'),
	(SELECT count(*) FROM calls), (SELECT count(*) FROM steps WHERE direction = 'undo' AND state = 'SUCCEEDED')
FROM orders`).Scan(&l.Rejected, &l.Charged, &l.Calls, &l.Undone)
	return l, err
}

// call describes a request to a destination.
type call struct{ destination, direction, method, path string }

var (
	reserve = call{"inventory", "do", http.MethodPost, "/api/inventory/reserve"}
	release = call{"inventory", "undo", http.MethodDelete, "/api/inventory/%s/release"}
	check   = call{"fraudCheck", "do", http.MethodPost, "/api/fraud/check"}
	ship    = call{"shipping", "do", http.MethodPost, "/api/domestic-shipping"}
	cancel  = call{"shipping", "undo", http.MethodPost, "/api/domestic-shipping/%s/cancel"}
	bill    = call{"billing", "do", http.MethodPost, "/api/billing"}
)

func (p *pool) order(ctx context.Context, customer string) (committed time.Time, err error) {
	o := &poolOrder{pool: p, customer: customer}
	err = p.db.QueryRow(ctx, `INSERT INTO orders (customer_id, total_amount, currency, shipping_type)
VALUES ($1, $2::text::numeric, 'USD', 'domestic') RETURNING id`, customer, orderAmount).Scan(&o.id)
	if err != nil {
		return time.Time{}, err
	}
	committed = time.Now()
	status := "CONFIRMED"
	confirmed, err := o.forward(ctx)
	if err == nil && !confirmed {
		status = "REJECTED"
		err = o.compensate(ctx)
	}
	if err != nil {
		return time.Time{}, fmt.Errorf("order %d: %w", o.id, err)
	}
	_, err = p.db.Exec(ctx, `UPDATE orders SET status = $2, updated_at = clock_timestamp() WHERE id = $1`, o.id, status)
	return committed, err
}

type poolOrder struct {
	pool     *pool
	id       int64
	customer string
	undo     []call // undo calls for the successful steps
}

// forward reserves and ships concurrently with the fraud check, then bills. It reports whether
// every destination accepted the order.
func (o *poolOrder) forward(ctx context.Context) (bool, error) {
	var g errgroup.Group
	var harmless bool
	g.Go(func() (err error) {
		harmless, _, err = o.do(ctx, check)
		return err
	})
	sent, err := o.undoable(ctx, reserve, release)
	if sent {
		sent, err = o.undoable(ctx, ship, cancel)
	}
	if err := errors.Join(err, g.Wait()); err != nil {
		return false, err
	}
	if !sent || !harmless {
		return false, nil
	}
	billed, _, err := o.do(ctx, bill)
	return billed, err
}

// undoable makes a call and, on success, saves the corresponding undo call.
func (o *poolOrder) undoable(ctx context.Context, c, undo call) (bool, error) {
	ok, response, err := o.do(ctx, c)
	if !ok {
		return false, err
	}
	var r struct{ ReservationID, ShipmentID string }
	if err := json.Unmarshal(response, &r); err != nil {
		return false, err
	}
	undo.path = fmt.Sprintf(undo.path, cmp.Or(r.ReservationID, r.ShipmentID))
	o.undo = append(o.undo, undo)
	return true, nil
}

func (o *poolOrder) compensate(ctx context.Context) error {
	for _, c := range slices.Backward(o.undo) {
		if ok, _, err := o.do(ctx, c); !ok {
			return errors.Join(fmt.Errorf("%s was not undone", c.destination), err)
		}
	}
	return nil
}

// do commits the intent, makes the call, and commits the result. It reports whether the call was
// accepted.
func (o *poolOrder) do(ctx context.Context, c call) (ok bool, response []byte, err error) {
	body := fmt.Sprintf(`{"orderId":%d,"customerId":%q,"amount":%s,"currency":"USD","shippingType":"domestic"}`, o.id, o.customer, orderAmount)
	_, err = o.pool.db.Exec(ctx, `INSERT INTO steps (order_id, destination, direction, state, request) VALUES ($1, $2, $3, 'CALLING', $4)`,
		o.id, c.destination, c.direction, []byte(c.method+" "+c.path+"\n"+body))
	if err != nil {
		return false, nil, err
	}
	started := time.Now()
	status, response, err := o.pool.send(ctx, c, fmt.Sprintf("%d:%s:%s", o.id, c.destination, c.direction), body)
	if err != nil {
		return false, nil, err
	}
	state := "SUCCEEDED"
	if status != http.StatusOK {
		state = "REJECTED"
	}
	b := &pgx.Batch{} // one transaction and one round trip
	b.Queue(`UPDATE steps SET state = $4, response = $5, updated_at = clock_timestamp()
		WHERE order_id = $1 AND destination = $2 AND direction = $3`,
		o.id, c.destination, c.direction, state, response)
	b.Queue(`INSERT INTO calls (order_id, destination, direction, status, response, started_at, duration_us)
		VALUES ($1, $2, $3, $4, $5, $6, $7)`,
		o.id, c.destination, c.direction, status, response, started, time.Since(started).Microseconds())
	return status == http.StatusOK, response, o.pool.db.SendBatch(ctx, b).Close()
}

func (p *pool) send(ctx context.Context, c call, key, body string) (status int, response []byte, err error) {
	req, err := http.NewRequestWithContext(ctx, c.method, p.api+c.path, strings.NewReader(body))
	if err != nil {
		return 0, nil, err
	}
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("Idempotency-Key", key)
	resp, err := p.client.Do(req)
	if err != nil {
		return 0, nil, err
	}
	defer func() { _ = resp.Body.Close() }()
	response, err = io.ReadAll(resp.Body)
	if err != nil {
		return 0, nil, err
	}
	if resp.StatusCode != http.StatusOK && resp.StatusCode != http.StatusUnprocessableEntity {
		return 0, nil, fmt.Errorf("%s %s: status %d: %s", c.method, c.path, resp.StatusCode, bytes.TrimSpace(response))
	}
	return resp.StatusCode, response, nil
}
