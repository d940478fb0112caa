package main

import (
	"context"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"
)

// orderTables lists the tables that grow with each order, and their total.
var orderTables = []string{"ebb.events", "ebb.sagas", "ebb.steps", "ebb.requests", "ebb.calls", "ebb.outbox", allTables}

// storage measures how much Ebb's tables and their indexes grow per order. Each order is sent in
// full to four destinations, which return small responses.
func storage(ctx context.Context, b *bench) error {
	const destinations = 4
	for _, v := range []struct {
		name    string
		orders  int
		padding padding
	}{
		{"small bodies", scaled(b, 10_000, 200), padding{}},
		{"1–20 KB bodies", scaled(b, 2000, 100), padding{1, 20}},
	} {
		err := b.withShop(ctx, shopConfig{subscribers: destinations, sendPadding: true}, func(ctx context.Context, s shop) error {
			before := s.tableSizes(ctx)
			if err := s.writeOrders(ctx, v.orders, v.padding); err != nil {
				return err
			}
			if err := s.settle(ctx, v.orders*destinations); err != nil {
				return err
			}
			after := s.tableSizes(ctx)
			perOrder := func(table string) float64 { return (after[table] - before[table]) / float64(v.orders) }
			for _, table := range orderTables {
				b.record(fmt.Sprintf("%s: bytes per order in %s", v.name, table), perOrder(table))
			}
			b.record(v.name+": share of ebb.outbox, %", 100*perOrder("ebb.outbox")/perOrder(allTables))
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// sampleStorage measures the growth per order of the sample, whose steps also store undo requests.
func sampleStorage(ctx context.Context, b *bench) error {
	_, err := measureVersions(ctx, b, func(ctx context.Context, v version) (figures []measurement, err error) {
		err = b.withHost(ctx, withoutStatistics, func(ctx context.Context, h *host) error {
			h.ebb = v
			return runProgram(ctx, h, startSample, func(p program) error {
				growth, err := measureGrowth(ctx, h, p, scaled(b, 10_000, 200))
				if err != nil {
					return err
				}
				replay, err := measureReplay(ctx, h)
				if err != nil {
					return err
				}
				figures = slices.Concat(growth, replay)
				return nil
			})
		})
		return figures, err
	})
	return err
}

// measureGrowth finishes a number of orders, and returns how much the tables have grown for each.
func measureGrowth(ctx context.Context, h *host, p program, orders int) (figures []measurement, err error) {
	db, _ := p.table()
	service := &host{db: db, fail: h.fail}
	const serviceSize = `SELECT sum(pg_total_relation_size(oid)) FROM pg_class WHERE relkind = 'r' AND relnamespace = 'orders'::regnamespace`
	before := h.tableSizes(ctx)
	serviceBefore := service.number(ctx, serviceSize)
	l := startLoad(ctx, h, p, 3*busyRate)
	err = l.await(ctx, orders)
	l.stop()
	if err != nil {
		return nil, err
	}
	finished := float64(l.finished.Load())
	after := h.tableSizes(ctx)
	for _, table := range orderTables {
		figures = append(figures, measurement{name: "bytes per order in " + table, value: (after[table] - before[table]) / finished})
	}
	serviceGrowth := service.number(ctx, serviceSize) - serviceBefore
	return append(figures, measurement{name: "bytes per order in the order service's tables", value: serviceGrowth / finished}), nil
}

// measureReplay resends the charges of 100 orders, and returns how much the journal has grown for each.
func measureReplay(ctx context.Context, h *host) ([]measurement, error) {
	const (
		orders = 100
		idsSQL = `SELECT string_agg(id::text, E'\n') FROM (SELECT id FROM ebb.sagas WHERE state = 'COMPLETED' LIMIT $1) AS completed`

		publishedSQL = "SELECT sum(octet_length(payload)) FROM ebb.outbox WHERE aggregatetype = 'ebb-journal'"
		storedSQL    = "SELECT sum(pg_column_size(payload)) FROM ebb.outbox WHERE aggregatetype = 'ebb-journal'"
	)
	var ids []byte
	if err := h.db.QueryRow(ctx, idsSQL, orders).Scan(&ids); err != nil {
		return nil, fmt.Errorf("select orders to replay: %w", err)
	}
	if err := h.writeFile("ids", ids); err != nil {
		return nil, err
	}
	published := h.number(ctx, publishedSQL)
	stored := h.number(ctx, storedSQL)
	err := h.run(ctx, "replay", "billing", "--mode=resend", "--ids=ids", "--reason=benchmark", "--yes", "--wait")
	if err != nil {
		return nil, err
	}
	return []measurement{
		{name: "journal bytes per replayed order", value: (h.number(ctx, publishedSQL) - published) / orders},
		{name: "journal bytes per replayed order, as PostgreSQL stores them", value: (h.number(ctx, storedSQL) - stored) / orders},
	}, nil
}

// allTables is the key of the total size of Ebb's schema.
const allTables = "all tables"

// tableSizes returns the size in bytes of each of Ebb's tables, including its indexes and
// partitions. An error cancels the run.
func (h *host) tableSizes(ctx context.Context) map[string]float64 {
	rows, _ := h.db.Query(ctx, `SELECT 'ebb.' || root.relname, pg_total_relation_size(t.oid)
FROM pg_class t JOIN pg_class root ON root.oid = coalesce(pg_partition_root(t.oid), t.oid)
WHERE t.relkind = 'r' AND t.relnamespace = 'ebb'::regnamespace`)
	sizes := map[string]float64{}
	var table string
	var size float64
	_, err := pgx.ForEachRow(rows, []any{&table, &size}, func() error {
		sizes[table] += size
		sizes[allTables] += size
		return nil
	})
	if err != nil {
		h.fail(fmt.Errorf("read table sizes: %w", err))
	}
	return sizes
}
