package bulk

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ebbline/ebb/internal/store/sagastore"
)

// executeOnce calls execute for a plan that starts no operation. If the plan has been executed, as by the first half of a
// double click, executeOnce changes nothing and succeeds. by.BeforeCommit must check the change against the plan, and
// execute must make that change in one transaction, as the action that it is given.
func executeOnce(ctx context.Context, pool *pgxpool.Pool, plan string, by sagastore.Action, execute func(sagastore.Action) error) error {
	check := by.BeforeCommit
	by.BeforeCommit = func(ctx context.Context, tx pgx.Tx, results []sagastore.Released) error {
		if err := check(ctx, tx, results); err != nil {
			return err
		}
		return markExecuted(ctx, tx, plan)
	}
	failure := execute(by)
	if failure == nil {
		return nil
	}

	// Most repeats fail before they reach the mark, because the first execution has changed the saga.
	var executed bool
	err := pool.QueryRow(ctx, "SELECT EXISTS (SELECT FROM ebb.plans WHERE id = $1::text::uuid AND executed)", plan).Scan(&executed)
	if err != nil {
		return errors.Join(failure, fmt.Errorf("check plan %s: %w", plan, err))
	}
	if executed {
		return nil
	}
	return failure
}

func markExecuted(ctx context.Context, tx pgx.Tx, plan string) error {
	marked, err := tx.Exec(ctx, "UPDATE ebb.plans SET executed = true WHERE id = $1::text::uuid AND NOT executed", plan)
	if err != nil {
		return fmt.Errorf("mark plan %s: %w", plan, err)
	}
	if marked.RowsAffected() == 0 {
		return ErrNoPlan // it has been executed, or has just expired
	}
	return nil
}
