package inspect

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/wording"
)

// Facts holds the values from an aggregate's latest create event. Unknown values are empty.
type Facts struct {
	// Amount is an exact decimal in major units.
	Amount   string `json:"amount,omitempty"`
	Currency string `json:"currency,omitempty"`
	Customer string `json:"customer,omitempty"`
	// CustomerMasked reports whether Customer is a mask, because it is redacted or cannot be decrypted.
	CustomerMasked bool `json:"customerMasked,omitempty"`
}

// Total is the total value of the aggregates in one currency.
type Total struct {
	Aggregates int `json:"aggregates"`
	// Currency and Amount are empty for the aggregates whose amount is unknown. Amount has full
	// precision.
	Currency string `json:"currency,omitempty"`
	Amount   string `json:"amount,omitempty"`
}

// DescribeTotals lists the amount in each currency, as in "612.50 EUR and 20.00 GBP". The text starts with
// "at least" if some amounts are unknown, and is empty if all are.
func DescribeTotals(totals []Total) string {
	var amounts []string
	var atLeast string
	for _, t := range totals {
		if t.Currency == "" {
			atLeast = "at least "
		} else {
			amounts = append(amounts, wording.Money(t.Amount, t.Currency))
		}
	}
	if len(amounts) == 0 {
		return ""
	}
	return atLeast + wording.List(amounts)
}

// totalsSQL counts each selected create event. An aggregate with only other events counts once,
// with the amount of the create event that precedes them. If they include extra creates, which have
// their own amounts, those count instead. $1 holds the event IDs.
const totalsSQL = `WITH selected AS MATERIALIZED (
	SELECT id, aggregate_type, aggregate_id, aggregate_version, is_create FROM ebb.events WHERE id IN (SELECT unnest($1::uuid[]))
), others AS (
	SELECT aggregate_type, aggregate_id, max(aggregate_version) AS version,
		array_agg(id) FILTER (WHERE NOT is_create AND (SELECT s.kind FROM ebb.sagas s WHERE s.id = selected.id) = 'extra_create') AS extras
	FROM selected GROUP BY 1, 2 HAVING NOT bool_or(is_create)
), creates AS (
	SELECT id FROM selected WHERE is_create
	UNION ALL
	SELECT unnest(extras) FROM others
	UNION ALL
	SELECT (SELECT s.id FROM ebb.sagas s WHERE s.aggregate_type = a.aggregate_type AND s.aggregate_id = a.aggregate_id
		AND s.aggregate_version <= a.version AND s.kind = 'create' ORDER BY s.aggregate_version DESC LIMIT 1)
	FROM others a WHERE extras IS NULL
)
SELECT count(*), coalesce(currency, ''), coalesce(sum(amount)::text, '') FROM (
	SELECT e.currency, e.amount FROM creates c LEFT JOIN ebb.events e ON e.id = c.id AND e.amount IS NOT NULL
) AS facts GROUP BY currency ORDER BY currency`

// Totals sums the aggregates of the sagas by currency. Those with an unknown amount come last.
func Totals(ctx context.Context, db Database, sagas []saga.ID) ([]Total, error) {
	rows, _ := db.Query(ctx, totalsSQL, sagas) // CollectRows returns the error
	list, err := pgx.CollectRows(rows, pgx.RowToStructByPos[Total])
	if err != nil {
		return nil, fmt.Errorf("sum amounts: %w", err)
	}
	return list, nil
}

// setAmounts sets the totals of the cause's members.
func (im *Impact) setAmounts(ctx context.Context, db Database) error {
	totals, err := totalsOf(ctx, db, im.members)
	im.Amounts = map[string]string{}
	for _, t := range totals {
		if t.Currency == "" {
			im.UnknownAmounts = t.Aggregates
		} else {
			im.Amounts[t.Currency] = t.Amount
		}
	}
	return err
}

// HasTotal reports whether the file of a source declares an amount. Without one, its aggregates have no total, which
// differs from having an unknown one.
func HasTotal(set sources.Set, source string) bool { return !set.Get(source).Amount.IsZero() }

// markTotals sets [Impact.HasTotal] for each cause.
func markTotals(ctx context.Context, cfg StatusConfig, causes []Finding) error {
	set, err := cfg.Store.Definitions.Sources(ctx)
	if err != nil {
		return err
	}
	for _, c := range causes {
		c.Impact.HasTotal = HasTotal(set, c.Impact.Source) || len(c.Impact.Amounts) > 0
		if !c.Impact.HasTotal {
			c.Impact.UnknownAmounts = 0
		}
	}
	return nil
}
