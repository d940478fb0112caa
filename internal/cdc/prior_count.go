package cdc

import (
	"context"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/internal/sources"
)

// priorCounter counts the rows that predate a source. It leaves out a row only if a file says that its aggregate type is not
// this source's. Any other may turn out to be, because aggregate_value may be misspelled.
type priorCounter struct {
	spec       *sources.Spec
	registered []*sources.Version
	rows       int64
}

// aggregateSQL returns an expression for the value that add takes. It is empty unless fields.aggregate is a plain column.
func (c *priorCounter) aggregateSQL() string {
	f := c.spec.Fields.Aggregate
	if f.IsZero() || f.Path != nil {
		return "''"
	}
	return "coalesce(" + columnOf(c.spec, f) + "::text, '')"
}

// add takes the aggregate type of a row.
func (c *priorCounter) add(aggregate string) {
	if aggregate == "" || c.spec.Owns(aggregate) || !c.belongsElsewhere(aggregate) {
		c.rows++
	}
}

func (c *priorCounter) belongsElsewhere(aggregate string) bool {
	return c.spec.Ignores(aggregate) || slices.ContainsFunc(c.registered, func(other *sources.Version) bool {
		return other.SharesOrigin(c.spec) && other.Owns(aggregate)
	})
}

func (c *priorCounter) store(ctx context.Context, tx pgx.Tx) error {
	_, err := tx.Exec(ctx, "UPDATE ebb.streams SET prior_rows = $2 WHERE source = $1", c.spec.Aggregate, c.rows)
	return err
}

// PriorRowCount returns the number of rows that [StartSource] has last found in the table of a source. It omits those that the
// files assign to other aggregate types.
func PriorRowCount(ctx context.Context, ebb pgsession.Database, source string) (n int64, err error) {
	err = ebb.QueryRow(ctx, "SELECT coalesce((SELECT prior_rows FROM ebb.streams WHERE source = $1), 0)", source).Scan(&n)
	if err != nil {
		return 0, fmt.Errorf("read ebb.streams: %w", err)
	}
	return n, nil
}
