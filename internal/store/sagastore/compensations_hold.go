package sagastore

import (
	"context"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/ebbline/ebb/internal/saga"
)

// HeldStepsSQL selects the saga_id and destination of the steps that compensation holds have
// parked.
const HeldStepsSQL = `SELECT saga_id, destination FROM ebb.steps WHERE state = 'PARKED' AND reason_code = '` + string(saga.ReasonHeld) + `'`

const (
	// lockHoldSQL makes the transactions that record a destination's rejections take turns, so that each
	// counts the rejections of the others.
	lockHoldSQL = `SELECT pg_advisory_xact_lock(hashtextextended('ebb hold ' || $1, 0))`

	// heldVersionSQL returns the version that started the destination's active hold, or 0.
	heldVersionSQL = `SELECT coalesce((SELECT version FROM ebb.compensation_holds WHERE destination = $1 AND active), 0)`

	holdSQL = `INSERT INTO ebb.compensation_holds (destination, active, reason, version, failing_since) VALUES ($1, true, $2, $3, $4)
ON CONFLICT (destination) DO UPDATE SET active = true, reason = excluded.reason, version = excluded.version,
	failing_since = excluded.failing_since, changed_at = clock_timestamp()`

	// endEmptyHoldsSQL ends the holds that have no held steps. Callers add a condition on h.
	endEmptyHoldsSQL = `UPDATE ebb.compensation_holds h SET active = false, changed_at = clock_timestamp()
WHERE active AND NOT EXISTS (` + HeldStepsSQL + ` AND destination = h.destination)`

	// endRecoveredHoldsSQL requires a success that follows the destination's latest rejection or comes from a
	// corrected version, so that a hold outlasts a premature retry of all its steps, or their cancellation.
	endRecoveredHoldsSQL = endEmptyHoldsSQL + ` AND EXISTS (SELECT FROM (
	SELECT saga_id, recorded_at FROM ebb.calls
	WHERE destination = h.destination AND direction = 'do' AND outcome = 'SUCCEEDED' AND settled AND recorded_at > h.changed_at
	ORDER BY recorded_at DESC LIMIT 1
) latest JOIN ebb.steps t ON (t.saga_id, t.destination, t.direction) = (latest.saga_id, h.destination, 'do')
WHERE t.spec_version > h.version OR t.spec_version = h.version AND NOT EXISTS (SELECT FROM ebb.calls
	WHERE destination = h.destination AND direction = 'do' AND outcome = 'REJECTED' AND recorded_at > latest.recorded_at))`
)

// endRecoveredHolds ends the holds of the destinations that succeed again. It first looks for an active hold, because
// there is rarely one, and the update is expensive to plan.
func (comp *Compensations) endRecoveredHolds(ctx context.Context) error {
	var anyActive bool
	err := comp.pool.QueryRow(ctx, "SELECT EXISTS (SELECT FROM ebb.compensation_holds WHERE active)").Scan(&anyActive)
	if err != nil {
		return err
	}
	if !anyActive {
		return nil
	}
	_, err = comp.pool.Exec(ctx, endRecoveredHoldsSQL)
	return err
}

// holdCheck returns the transaction's saga.Env.OnHold.
func (u *unitOfWork) holdCheck(ctx context.Context) func(*saga.Step) bool {
	return func(t *saga.Step) bool {
		if u.err != nil {
			return true
		}
		held, err := u.holdIfExceeded(ctx, t)
		if err != nil {
			u.fail(fmt.Errorf("check compensation hold on %s: %w", t.Dest, err))
			return true
		}
		return held
	}
}

// holdIfExceeded reports whether the failure of step t is held. It starts a hold if the failure makes a
// [rejectionRun] too long (G10). A problem in the destination or its file is then more likely than that
// many customer errors.
//
// An active hold also applies to a later version until that has succeeded. From then on, the version's
// declines are ordinary, even if an operator has yet to decide about the held sagas.
func (u *unitOfWork) holdIfExceeded(ctx context.Context, t *saga.Step) (bool, error) {
	heldVersion, err := u.lockHold(ctx, t.Dest)
	if err != nil {
		return false, err
	}
	active := heldVersion != 0
	if active && t.SpecVersion <= heldVersion {
		return true, nil
	}
	policy := t.Rules.Hold.OrDefault()
	run, err := u.readRejectionRun(ctx, t, policy)
	if err != nil {
		return false, err
	}
	if active && !run.proven {
		return true, nil
	}
	if !run.exceeds(policy) {
		return false, nil
	}
	reason := run.describe(t.Dest, t.SpecVersion)
	if _, err := u.tx.Exec(ctx, holdSQL, t.Dest, reason, t.SpecVersion, run.since); err != nil {
		return false, err
	}
	u.store.log.ErrorContext(ctx, "compensation on hold: too many sagas failed", "destination", t.Dest, "reason", reason)
	return true, nil
}

// lockHold locks a destination's hold until the transaction ends. It returns the version that started the
// hold, or 0 if none is active.
func (u *unitOfWork) lockHold(ctx context.Context, dest string) (version int, err error) {
	b := &pgx.Batch{}
	b.Queue(lockHoldSQL, dest)
	b.Queue(heldVersionSQL, dest).QueryRow(func(row pgx.Row) error { return row.Scan(&version) })
	err = u.tx.SendBatch(ctx, b).Close()
	return version, err
}

func uuidsOf(ids []saga.ID) []pgtype.UUID {
	out := make([]pgtype.UUID, len(ids))
	for i, id := range ids {
		out[i] = pgtype.UUID{Bytes: id, Valid: true}
	}
	return out
}

// HoldRelease is the result of ReleaseHold.
type HoldRelease struct {
	Destination string `json:"destination"`
	// Released is the number of sagas whose compensation this call started.
	Released int64 `json:"released"`
	// Held is the number of sagas still on hold. The hold ends if there are none.
	Held int64 `json:"held"`
}

// HeldSaga is a saga that an operator has approved for compensation.
type HeldSaga struct {
	ID saga.ID
	// Fingerprint is that of the impact that PreviewRelease returned.
	Fingerprint string
}

// releaseChunk limits the aggregates that one transaction of ReleaseHold locks.
const releaseChunk = 200

// ReleaseHold compensates those of the sagas that have a held step at the destination and have not
// changed since their preview, and ends the hold if it holds no other saga. It is idempotent, and
// must be repeated after an error other than ErrNoReason.
func (comp *Compensations) ReleaseHold(ctx context.Context, dest string, sagas []HeldSaga, by Action) (HoldRelease, error) {
	out := HoldRelease{Destination: dest}
	if by.Who == "" || by.Reason == "" {
		return out, ErrNoReason
	}
	for chunk := range slices.Chunk(sagas, releaseChunk) {
		n, err := comp.compensateHeld(ctx, dest, chunk, by)
		if err != nil {
			return HoldRelease{}, fmt.Errorf("release hold on %s: %w", dest, err)
		}
		out.Released += int64(n)
	}
	err := pgx.BeginFunc(ctx, comp.pool, func(tx pgx.Tx) error {
		ended, err := tx.Exec(ctx, endEmptyHoldsSQL+" AND destination = $1", dest)
		if err != nil {
			return err
		}
		err = tx.QueryRow(ctx, "SELECT count(*) FROM ("+HeldStepsSQL+" AND destination = $1) AS held", dest).Scan(&out.Held)
		if err != nil {
			return err
		}
		if out.Released+ended.RowsAffected() == 0 {
			return nil
		}
		return RecordAction(ctx, tx, "release the hold of destination", dest, by)
	})
	if err != nil {
		return HoldRelease{}, fmt.Errorf("release hold on %s: %w", dest, err)
	}
	return out, nil
}

// compensateHeld compensates the sagas that have a held step at dest, and returns their number.
func (comp *Compensations) compensateHeld(ctx context.Context, dest string, sagas []HeldSaga, by Action) (int, error) {
	ids := make([]saga.ID, len(sagas))
	for i, held := range sagas {
		ids[i] = held.ID
	}
	owners, err := comp.views.AggregatesOf(ctx, ids)
	if err != nil {
		return 0, err
	}
	var done actions
	err = comp.transact(ctx, "operate", fullScopes(owners), func(u *unitOfWork) error {
		u.byOperator = true
		done = actions{}
		for _, held := range sagas {
			a := u.heldAggregate(owners[held.ID], held.ID, dest)
			if a == nil {
				continue
			}
			impact, err := u.compensateWithImpact(a.Clone(), held.ID)
			if err != nil {
				return err
			}
			if impact.Fingerprint != held.Fingerprint {
				continue
			}
			before := snapshot(a, held.ID)
			if err := a.Compensate(u.env, held.ID, by.Reason); err != nil {
				return err
			}
			done.add("compensate", held.ID, before, snapshot(a, held.ID))
		}
		return done.save(ctx, u.tx, by)
	})
	return len(done.targets), err
}

// heldAggregate returns the aggregate of a saga that has a held step at dest, or nil.
func (u *unitOfWork) heldAggregate(k Key, id saga.ID, dest string) *saga.Aggregate {
	l := u.aggs[k]
	if l == nil || l.err != nil {
		return nil
	}
	if t := step(l.agg, id, dest, saga.Do); t == nil || !t.Held() {
		return nil
	}
	return l.agg
}

// PreviewRelease is a dry run of ReleaseHold for the sagas of the items. It returns a result for
// each saga that is still held.
func (comp *Compensations) PreviewRelease(ctx context.Context, dest string, items []SelectedStep) ([]Released, error) {
	u, owners, err := comp.loadSnapshot(ctx, sagaIDsOf(items))
	if err != nil {
		return nil, fmt.Errorf("plan hold release: %w", err)
	}
	var out []Released
	for _, item := range items {
		a := u.heldAggregate(owners[item.Saga], item.Saga, dest)
		if a == nil {
			continue
		}
		impact, err := u.compensateWithImpact(a, item.Saga)
		if err != nil {
			return nil, fmt.Errorf("plan hold release: %w", err)
		}
		out = append(out, Released{SelectedStep: item, Impact: impact})
	}
	return out, nil
}

// compensateWithImpact compensates a held saga, whose rejection supplies the reason.
func (u *unitOfWork) compensateWithImpact(a *saga.Aggregate, id saga.ID) (saga.Impact, error) {
	return a.ApplyWithImpact(u.env, func() error { return a.Compensate(u.env, id, "") })
}
