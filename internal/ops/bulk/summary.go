package bulk

import (
	"context"

	"github.com/jackc/pgx/v5/pgxpool"
)

// SummaryOf returns the summary of a saved plan, such as "Cancel 351 bookings". It may return ErrInvalid or ErrNoPlan.
func SummaryOf(ctx context.Context, pool *pgxpool.Pool, plan string) (string, error) {
	h, _, err := load(ctx, pool, plan)
	return h.Summary, err
}
