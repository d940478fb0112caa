package retention

import (
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/pgsession"
	"github.com/ebbline/ebb/saga/sagastore"
	"github.com/ebbline/ebb/sources"
)

// Sample is the sample order service, whose tables are in Ebb's database. IDs are aggregate IDs.
type Sample interface {
	// Canceling returns those of the orders whose cancel is in progress.
	Canceling(ctx context.Context, tx pgx.Tx, ids []string) ([]string, error)
	// OrdersOf returns a customer's orders.
	OrdersOf(ctx context.Context, tx pgx.Tx, customer string) ([]string, error)
	// CheckErasure locks an order. It returns why the order cannot be erased yet, or "", and the time
	// of its last change, which is zero if the order does not exist.
	CheckErasure(ctx context.Context, tx pgx.Tx, id string) (skipReason string, changed time.Time, err error)
	// Erase removes the customer from an order, regardless of its status. It returns the customer, or
	// "" if the order was already erased.
	Erase(ctx context.Context, tx pgx.Tx, id string) (customer string, err error)
}

// sourceSet holds the registered sources.
type sourceSet struct {
	sources.Set
	// sample is nil unless the sample is or was a source and its tables still exist.
	sample *sources.Version
	orders Sample
}

func loadSources(ctx context.Context, db pgsession.Database, orders Sample) (sourceSet, error) {
	set, err := sources.Load(ctx, db)
	if err != nil {
		return sourceSet{}, err
	}
	s := sourceSet{Set: set, orders: orders}
	v := set.Get(sources.Sample().Aggregate)
	if !v.Sample {
		return s, nil
	}
	missing, err := pgsession.MissingTables(ctx, db, []string{v.Outbox.Table})
	if err != nil || len(missing) > 0 {
		return s, err
	}
	if s.sample = v; orders == nil {
		return s, errors.New("the sample order service is a source, but Sample is not set")
	}
	return s, nil
}

func (s sourceSet) isSample(aggregate string) bool {
	return s.sample != nil && s.sample.Aggregate == aggregate
}

// canceling returns the sample's orders whose cancel is on its way to the compensator.
func (s sourceSet) canceling(ctx context.Context, tx pgx.Tx, aggregates []sagastore.Key) (out []sagastore.Key, err error) {
	var ids []string
	for _, k := range aggregates {
		if s.isSample(k.Type) {
			ids = append(ids, k.ID)
		}
	}
	if len(ids) == 0 {
		return nil, nil
	}
	ids, err = s.orders.Canceling(ctx, tx, ids)
	for _, id := range ids {
		out = append(out, sagastore.Key{Type: s.sample.Aggregate, ID: id})
	}
	return out, err
}
