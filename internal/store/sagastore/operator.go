package sagastore

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// Operator applies the decisions of operators, and records them in the audit log.
type Operator struct{ *core }

// Action records who performed an operator action and why. It is stored in ebb.operator_actions.
type Action struct {
	Who    string
	Reason string
	// BeforeCommit, if set, receives the impact of an action on one saga while its aggregate is
	// locked, as a single result. Methods that act on many steps take it as an argument instead.
	BeforeCommit BeforeCommitFunc `json:"-"`
}

// ErrNoSaga is returned if the saga does not exist.
var ErrNoSaga = errors.New("no such saga")

// ErrNoReason is returned if an Action lacks Who or Reason.
var ErrNoReason = errors.New("operator name and reason are required")

// maxReason is the maximum length of an operator's reason, in characters.
const maxReason = 500

// ParseReason returns an operator's reason with plain spaces, since pasted text often has no-break spaces or tabs. The error
// completes a sentence about the reason, as in "must not be empty".
func ParseReason(text string) (string, error) {
	if !utf8.ValidString(text) {
		return "", errors.New("must be valid UTF-8")
	}
	reason := strings.TrimSpace(strings.Map(plainSpace, text))
	unprintable := strings.IndexFunc(reason, func(r rune) bool { return !unicode.IsPrint(r) })
	switch n := utf8.RuneCountInString(reason); {
	case reason == "":
		return "", errors.New("must not be empty")
	case suggest.IsPlaceholder(reason):
		return "", fmt.Errorf("is still the placeholder %s; replace it with your reason", reason)
	case n > maxReason:
		return "", fmt.Errorf("has %d characters, the limit is %d", n, maxReason)
	case unprintable == 0:
		return "", errors.New("starts with an invisible character; remove it")
	case unprintable > 0:
		return "", fmt.Errorf("has an invisible character after %q; remove it", reason[:unprintable])
	}
	return reason, nil
}

func plainSpace(r rune) rune {
	if r == '\t' || unicode.Is(unicode.Zs, r) {
		return ' '
	}
	return r
}

// pin moves a do step that is known to have had no effect to its destination's latest version. Claim
// then re-renders the request, so a corrected file applies to all such steps. Whether its conditions
// apply too is left to chooseVersion.
func (u *unitOfWork) pin(a *saga.Aggregate, s *saga.Saga, t *saga.Step) {
	if t.Dir == saga.Undo || t.InDoubt() {
		return
	}
	// Another process may have claimed or finished the step since it was selected. With a new version, a resend would get another key.
	if t.State == saga.Calling || t.State.Terminal() {
		return
	}
	if v := u.store.catalog.latest(t.Dest, s.EventType); v != nil && v.Version > t.SpecVersion {
		a.Upgrade(u.env, s.ID, t.Dest, v.Version, &v.Rules)
	}
}

// operate runs an operator action on a saga's aggregate and records the changes in an audit entry.
func (o *Operator) operate(
	ctx context.Context, id saga.ID, what string, by Action, transition func(context.Context, *unitOfWork, *saga.Aggregate) error,
) error {
	if by.Who == "" || by.Reason == "" {
		return ErrNoReason
	}
	owners, err := o.views.AggregatesOf(ctx, []saga.ID{id})
	if err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	key, known := owners[id]
	if !known {
		return fmt.Errorf("%s: %w: %s", what, ErrNoSaga, id)
	}
	return o.transactAndNotify(ctx, "operate", []loadScope{{key: key, saga: id, from: wholeHistory}}, func(u *unitOfWork) error {
		u.byOperator = true
		l := u.aggs[key]
		if l.err != nil {
			return l.err
		}
		before := snapshot(l.agg, id)
		impact, err := l.agg.ApplyWithImpact(u.env, func() error { return transition(ctx, u, l.agg) })
		if err != nil {
			return fmt.Errorf("%s: %w", what, err)
		}
		if by.BeforeCommit != nil {
			result := Released{SelectedStep: SelectedStep{Saga: id}, Impact: impact, Undo: u.renderedUndo}
			if err := by.BeforeCommit(ctx, u.tx, []Released{result}); err != nil {
				return err
			}
		}
		var done actions
		done.add(what, id, before, snapshot(l.agg, id))
		return done.save(ctx, u.tx, by)
	})
}

// RecordAction records an operator action in db, which should be the action's own transaction if it has one.
// target identifies its subject, for example "order 21".
func RecordAction(ctx context.Context, db pgsession.Execer, action, target string, by Action) error {
	if by.Who == "" || by.Reason == "" {
		return ErrNoReason
	}
	_, err := db.Exec(ctx, "INSERT INTO ebb.operator_actions (who, action, target, reason) VALUES ($1, $2, $3, $4)",
		sanitize(by.Who), action, target, sanitize(by.Reason))
	if err != nil {
		return fmt.Errorf("%s %s: %w", action, target, err)
	}
	return nil
}

// IsLatestAction reports whether the latest entry of the audit log about a target is this action, with the same operator
// and reason.
func IsLatestAction(ctx context.Context, db pgsession.Database, action, target string, by Action) (bool, error) {
	const sql = `SELECT coalesce((SELECT (action, who, reason) = ($2, $3, $4)
	FROM ebb.operator_actions WHERE target = $1 ORDER BY id DESC LIMIT 1), false)`
	var isLatest bool
	if err := db.QueryRow(ctx, sql, target, action, sanitize(by.Who), sanitize(by.Reason)).Scan(&isLatest); err != nil {
		return false, fmt.Errorf("read the latest action on %s: %w", target, err)
	}
	return isLatest, nil
}

// RecordDenial records that a user was denied a route, such as "POST /api/operations". It skips repeats within a minute, so
// that a client that retries cannot fill the audit log.
func RecordDenial(ctx context.Context, db pgsession.Execer, route string, by Action) error {
	_, err := db.Exec(ctx, `INSERT INTO ebb.operator_actions (who, action, target, reason) SELECT $1, 'access denied', $2, $3
		WHERE NOT EXISTS (SELECT FROM ebb.operator_actions WHERE who = $1 AND target = $2 AND at > now() - interval '1 minute')`,
		sanitize(by.Who), route, sanitize(by.Reason))
	return err
}

// snapshot encodes the states of a saga and its steps for an audit entry.
func snapshot(a *saga.Aggregate, id saga.ID) []byte {
	s := a.Find(id)
	if s == nil {
		return []byte("{}")
	}
	steps := map[string]string{}
	for _, t := range s.Steps {
		steps[t.Dest+" "+t.Dir.String()] = t.State.String()
	}
	out, err := json.Marshal(map[string]any{"state": s.State.String(), "attention": s.Attention, "steps": steps})
	if err != nil {
		return []byte("{}")
	}
	return out
}
