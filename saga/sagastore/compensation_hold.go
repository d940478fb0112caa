package sagastore

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/ebbline/ebb/saga"
)

const (
	activeSQL = `SELECT destination FROM ebb.compensation_holds WHERE active`

	// failuresSQL counts failures since the start of the window or the last release, whichever is
	// later. The check for a nonempty cause is required to use the partial index.
	failuresSQL = `SELECT count(*) FROM ebb.sagas WHERE cause = $1 AND cause <> '' AND failing_since > greatest(
	statement_timestamp() - $2::interval, (SELECT changed_at FROM ebb.compensation_holds WHERE destination = $1))`

	// successesSQL counts successes within the window, up to $3.
	successesSQL = `SELECT count(*) FROM (SELECT FROM ebb.calls WHERE destination = $1
		AND direction = 'do' AND outcome = 'SUCCEEDED' AND settled
	AND recorded_at > statement_timestamp() - $2::interval LIMIT $3) AS c`

	holdSQL = `INSERT INTO ebb.compensation_holds AS b (destination, active, reason) VALUES ($1, true, $2)
ON CONFLICT (destination) DO UPDATE SET active = true, reason = excluded.reason, changed_at = clock_timestamp() WHERE NOT b.active`
)

// holdCompensations puts compensation on hold if too many sagas fail because of the same
// destination (G10). A problem in the destination or in Ebb is then more likely than that many
// simultaneous customer errors.
func (u *unitOfWork) holdCompensations(ctx context.Context, ids []saga.ID, owners map[saga.ID]Key) error {
	causes := u.causes(ids, owners)
	if len(causes) == 0 {
		return nil
	}
	rows, err := u.tx.Query(ctx, activeSQL)
	if err != nil {
		return fmt.Errorf("read compensation holds: %w", err)
	}
	names, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if err != nil {
		return fmt.Errorf("read compensation holds: %w", err)
	}
	onHold := map[string]bool{}
	for _, name := range names {
		onHold[name] = true
	}
	for dest, rules := range causes {
		if onHold[dest] {
			continue
		}
		if onHold[dest], err = u.checkHoldThreshold(ctx, dest, rules.Hold.OrDefault()); err != nil {
			return fmt.Errorf("check compensation hold on %s: %w", dest, err)
		}
	}
	u.env.OnHold = func(dest string) bool { return onHold[dest] }
	if !slices.Contains(slices.Collect(maps.Values(onHold)), true) {
		return nil
	}
	if rows, err = u.tx.Query(ctx, "SELECT saga_id FROM ebb.hold_releases WHERE saga_id = ANY ($1::uuid[])", uuidsOf(ids)); err != nil {
		return fmt.Errorf("read hold releases: %w", err)
	}
	u.released, err = pgx.CollectRows(rows, func(row pgx.CollectableRow) (id saga.ID, err error) {
		return id, row.Scan((*[16]byte)(&id))
	})
	return err
}

// startCompensation starts compensating a FAILING saga, unless a hold applies to it.
func (u *unitOfWork) startCompensation(a *saga.Aggregate, id saga.ID) {
	env := u.env
	if slices.Contains(u.released, id) {
		env.OnHold = nil
	}
	a.StartCompensation(env, id)
}

func uuidsOf(ids []saga.ID) []pgtype.UUID {
	out := make([]pgtype.UUID, len(ids))
	for i, id := range ids {
		out[i] = pgtype.UUID{Bytes: id, Valid: true}
	}
	return out
}

// causes returns the destinations that caused the sagas to fail, with the rules that the sagas use
// for each.
func (u *unitOfWork) causes(ids []saga.ID, owners map[saga.ID]Key) map[string]*saga.Rules {
	out := map[string]*saga.Rules{}
	for _, id := range ids {
		l := u.aggs[owners[id]]
		if l == nil || l.err != nil {
			continue
		}
		s := l.agg.Find(id)
		if s == nil || s.State != saga.Failing || s.Cause == "" {
			continue
		}
		out[s.Cause] = &saga.Rules{}
		if t := s.Step(s.Cause, saga.Do); t != nil {
			out[s.Cause] = t.Rules
		}
	}
	return out
}

func (u *unitOfWork) checkHoldThreshold(ctx context.Context, dest string, b saga.HoldPolicy) (bool, error) {
	var failed, succeeded int64
	if err := u.tx.QueryRow(ctx, failuresSQL, dest, b.Window).Scan(&failed); err != nil || failed <= int64(b.Count) {
		return false, err
	}
	percent := int64(b.Percent)
	enough := (failed*(100-percent) + percent - 1) / percent
	if err := u.tx.QueryRow(ctx, successesSQL, dest, b.Window, enough).Scan(&succeeded); err != nil ||
		failed*(100-percent) <= percent*succeeded {
		return false, err
	}
	reason := fmt.Sprintf("%d sagas failed because of %s within %s, while %d calls succeeded", failed, dest, b.Window, succeeded)
	if _, err := u.tx.Exec(ctx, holdSQL, dest, reason); err != nil {
		return false, err
	}
	u.store.log.ErrorContext(ctx, "compensation on hold: too many sagas failed; release it with `ebb destination compensate`",
		"destination", dest, "reason", reason)
	return true, nil
}

// HoldRelease is the result of ReleaseHold.
type HoldRelease struct {
	Destination string `json:"destination"`
	// Released is the number of sagas that this call released.
	Released int64 `json:"released"`
	// Held is the number of sagas still on hold. The hold is lifted if there are none.
	Held int64 `json:"held"`
}

const (
	releaseSagasSQL = `INSERT INTO ebb.hold_releases (saga_id)
SELECT id FROM ebb.sagas WHERE id = ANY ($2::uuid[]) AND state = 'FAILING' AND cause = $1 ORDER BY id ON CONFLICT DO NOTHING`

	liftHoldSQL = `WITH held AS (
	SELECT count(*) AS n FROM ebb.sagas s JOIN ebb.compensation_holds h ON h.destination = s.cause AND h.active
	WHERE s.state = 'FAILING' AND s.cause = $1 AND NOT EXISTS (SELECT FROM ebb.hold_releases r WHERE r.saga_id = s.id)
), lifted AS (
	UPDATE ebb.compensation_holds SET active = false, changed_at = clock_timestamp() FROM held
	WHERE destination = $1 AND active AND n = 0 RETURNING 1
) SELECT n, EXISTS (SELECT FROM lifted) FROM held`
)

// ReleaseHold exempts the given sagas from the destination's hold; the sweeper then starts their
// compensation. The hold is lifted only if it holds no other saga. ReleaseHold is atomic and
// idempotent. Errors: ErrNoReason.
func (s *Store) ReleaseHold(ctx context.Context, dest string, sagas []saga.ID, by Action) (HoldRelease, error) {
	out := HoldRelease{Destination: dest}
	if by.Who == "" || by.Reason == "" {
		return out, ErrNoReason
	}
	err := pgx.BeginFunc(ctx, s.pool, func(tx pgx.Tx) error {
		tag, err := tx.Exec(ctx, releaseSagasSQL, dest, uuidsOf(sagas))
		if err != nil {
			return err
		}
		out.Released = tag.RowsAffected()
		var lifted bool
		if err := tx.QueryRow(ctx, liftHoldSQL, dest).Scan(&out.Held, &lifted); err != nil || out.Released == 0 && !lifted {
			return err
		}
		_, err = tx.Exec(ctx, `INSERT INTO ebb.operator_actions (who, action, target, reason)
VALUES ($1, 'release the hold of destination', $2, $3)`, sanitize(by.Who), dest, sanitize(by.Reason))
		return err
	})
	if err != nil {
		return HoldRelease{}, fmt.Errorf("release hold on %s: %w", dest, err)
	}
	return out, nil
}

// PreviewRelease is like PreviewCancel for releasing the sagas from a hold.
func (s *Store) PreviewRelease(ctx context.Context, sagas []saga.ID) (out []Released, err error) {
	u, owners, err := s.loadSnapshot(ctx, sagas)
	if err != nil {
		return nil, fmt.Errorf("plan hold release: %w", err)
	}
	seen := map[Key]bool{}
	for _, id := range sagas {
		if l := u.aggs[owners[id]]; l != nil && l.err == nil && !seen[owners[id]] {
			seen[owners[id]] = true
			out = append(out, u.stepsToUndo(l.agg)...)
		}
	}
	return slices.DeleteFunc(out, func(r Released) bool { return !slices.Contains(sagas, r.Saga) }), nil
}
