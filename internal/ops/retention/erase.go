package retention

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/process/failpoint"
	"github.com/ebbline/ebb/internal/store/keyring"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// Eraser removes the data of a customer or an aggregate. Its pool must connect as the owner of the
// tables.
type Eraser struct {
	process.Env
	// Keyring is needed to find customers whose events are encrypted.
	Keyring keyring.Keyring
}

// Aggregate is an aggregate in an erasure plan.
type Aggregate struct {
	Type string `json:"source"`
	ID   string `json:"aggregateId"`
	// SkipReason explains why the aggregate cannot be erased yet. It is empty otherwise.
	SkipReason string `json:"kept,omitempty"`
	// Last is the time of its last known activity.
	Last time.Time `json:"lastActivityAt"`

	events      []uuid.UUID
	deadLetters []int64
	held        bool // it has events that wait for an operator
}

func (a *Aggregate) key() sagastore.Key { return sagastore.Key{Type: a.Type, ID: a.ID} }

// ErrReasonMentionsCustomer is returned if the reason mentions the customer, because the reason is
// retained.
var ErrReasonMentionsCustomer = errors.New("the reason is stored permanently and must not contain the customer ID")

// AmbiguousError is returned for a plan that matches in several sources, where the same ID may
// stand for different people or things.
type AmbiguousError struct{ Sources []string }

func (e *AmbiguousError) Error() string {
	return "nothing was erased: the ID matches in several sources, where it may stand for different people: " + strings.Join(e.Sources, ", ")
}

// Erase executes a plan and updates it in place: aggregates that are no longer eligible get a
// SkipReason. It is idempotent, so planning and erasing again resumes after a crash.
func (x Eraser) Erase(ctx context.Context, p *Plan, by sagastore.Action) error {
	if err := p.Check(); err != nil {
		return err
	}
	switch {
	case by.Who == "" || by.Reason == "":
		return sagastore.ErrNoReason
	case p.customer != "" && sagastore.Mentions(by.Reason, p.customer):
		return ErrReasonMentionsCustomer
	}
	if p.customer != "" { // first, because an erased aggregate no longer refers to its customer
		b := &pgx.Batch{}
		sagastore.QueueEraseMentions(b, p.customer)
		sagastore.QueueEraseDeadLetters(b, p.strays)
		if err := x.Pool.SendBatch(ctx, b).Close(); err != nil {
			return fmt.Errorf("erase customer from audit records and dead letters: %w", err)
		}
	}
	for _, a := range p.Aggregates {
		if a.SkipReason != "" {
			continue
		}
		if err := pgx.BeginFunc(ctx, x.Pool, func(tx pgx.Tx) error { return a.erase(ctx, tx, by) }); err != nil {
			return fmt.Errorf("erase %s: %w", a.key(), err)
		}
		if err := failpoint.Hit("retention.erased"); err != nil {
			return err
		}
	}
	return nil
}

// erase erases the aggregate, unless it is no longer eligible.
func (a *Aggregate) erase(ctx context.Context, tx pgx.Tx, by sagastore.Action) error {
	if err := sagastore.LockAggregate(ctx, tx, a.key()); err != nil {
		return err
	}
	if err := a.refresh(ctx, tx); err != nil {
		return err
	}
	if a.SkipReason != "" {
		return nil
	}
	e := sagastore.Erasure{Type: a.Type, ID: a.ID, Events: a.events}
	if err := tx.QueryRow(ctx, "SELECT clock_timestamp()").Scan(&e.At); err != nil {
		return err
	}
	b := &pgx.Batch{}
	sagastore.QueueEraseDeadLetters(b, a.deadLetters)
	sagastore.QueueErase(b, e)
	sagastore.QueueErasureAudit(b, e, by)
	return tx.SendBatch(ctx, b).Close()
}

const sagasSQL = `SELECT coalesce(array_agg(id), '{}'), coalesce(max(updated_at), 'epoch'),
	coalesce(bool_or(state IN ('RUNNING', 'FAILING', 'COMPENSATING') OR attention <> '' OR reopened), false),
	EXISTS (SELECT FROM ebb.held_events WHERE aggregate_type = $1 AND aggregate_id = $2 AND resolution = ''),
	max((SELECT max(not_before) FROM ebb.steps t
		WHERE t.saga_id = s.id AND t.asleep AND not_before > statement_timestamp()))
FROM ebb.sagas s WHERE aggregate_type = $1 AND aggregate_id = $2`

// refresh reads the aggregate's current state into a.
func (a *Aggregate) refresh(ctx context.Context, tx pgx.Tx) error {
	var sagas []uuid.UUID
	var open bool
	var sleepsUntil *time.Time
	if err := tx.QueryRow(ctx, sagasSQL, a.Type, a.ID).Scan(&sagas, &a.Last, &open, &a.held, &sleepsUntil); err != nil {
		return err
	}
	a.events = append(a.events, sagas...)
	slices.SortFunc(a.events, func(x, y uuid.UUID) int { return slices.Compare(x[:], y[:]) })
	a.events = slices.Compact(a.events)
	show := suggest.ShowSaga(a.key().String()).Code()
	if open {
		a.SkipReason = "has unfinished steps; see " + show
	}
	if sleepsUntil != nil {
		a.SkipReason = fmt.Sprintf("has a call that is delayed until %s; wait for it, send it now or cancel %s, then erase again; see %s",
			sleepsUntil.UTC().Format(time.RFC3339), a.key(), show)
	}
	if a.held { // erasing a held cancel would leave its charge in place
		list := suggest.ListDeadLetters().WithCause(string(sagastore.DeadLetterHeld))
		a.SkipReason = "has held events; retry or dismiss those that " + list.Code() + " lists"
	}
	return nil
}
