package inspect

import (
	"context"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/saga/sagastore"
	"github.com/ebbline/ebb/sources"
)

// Sample reads what only the sample order service knows.
type Sample interface {
	// Orders returns the matching orders, latest first.
	Orders(ctx context.Context, f sources.SampleFilter) ([]sources.SampleOrder, error)
}

// SampleAggregate returns the sample's aggregate type, or "" if the sample is not an active source.
// Another source may then use the same name.
func SampleAggregate(set sources.Set) string {
	if v := set.ActiveSample(); v != nil {
		return v.Aggregate
	}
	return ""
}

// SampleOrder is an order of the sample service.
type SampleOrder struct {
	sources.SampleOrder
	Key sagastore.Key
}

// SampleOrders returns the sample's matching orders, or none if the sample is not an active source.
func SampleOrders(ctx context.Context, cfg StatusConfig, f sources.SampleFilter) ([]SampleOrder, error) {
	set, err := cfg.Store.Sources(ctx)
	aggregate := SampleAggregate(set)
	if err != nil || aggregate == "" || cfg.Sample == nil {
		return nil, err
	}
	found, err := cfg.Sample.Orders(ctx, f)
	out := make([]SampleOrder, len(found))
	for i, o := range found {
		out[i] = SampleOrder{o, sagastore.Key{Type: aggregate, ID: o.ID}}
	}
	return out, err
}

// sampleOrder returns the sample's order with the given key, or nil.
func sampleOrder(ctx context.Context, cfg StatusConfig, key sagastore.Key) (*SampleOrder, error) {
	found, err := SampleOrders(ctx, cfg, sources.SampleFilter{IDs: []string{key.ID}})
	if len(found) == 0 || found[0].Key != key {
		return nil, ignoreMissingTables(err)
	}
	return &found[0], nil
}

// CancelRejection returns why the order service rejects a cancel of o, or "". o is nil if the service
// does not know the order.
func (o *SampleOrder) CancelRejection() string {
	switch {
	case o == nil || o.Deleted:
		return "order not found in the order service"
	case !o.Cancelable:
		return "the order is " + o.Status
	}
	return ""
}

// WithoutSaga returns the orders whose create event has no saga.
func WithoutSaga(ctx context.Context, db Database, orders []SampleOrder) ([]SampleOrder, error) {
	if len(orders) == 0 {
		return nil, nil
	}
	ids := make([]string, len(orders))
	for i, o := range orders {
		ids[i] = o.ID
	}
	// CollectRows returns the error
	rows, _ := db.Query(ctx, `SELECT n - 1 FROM unnest($1::text[]) WITH ORDINALITY AS o (id, n)
		WHERE NOT EXISTS (SELECT FROM ebb.sagas s WHERE s.aggregate_type = $2 AND s.aggregate_id = o.id AND s.kind = 'create') ORDER BY n`,
		ids, orders[0].Key.Type)
	return pgx.CollectRows(rows, func(row pgx.CollectableRow) (SampleOrder, error) {
		var i int
		err := row.Scan(&i)
		return orders[i], err
	})
}
