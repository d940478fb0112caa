package inspect

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// Explanation explains the state of an aggregate.
type Explanation struct {
	Why  string         `json:"why"`
	Next suggest.Inline `json:"next,omitzero"` // suggested command, if any
	// Headline says what happened to the matching aggregate.
	Headline wording.Headline `json:"-"`
	// Notes are sentences that complete Headline, without their periods. Why includes both.
	Notes []string `json:"-"`
	// Reason is Ebb's own account of a failure without a response, such as a certificate that is not trusted.
	Reason string `json:"reason,omitempty"`
	// Deadline is when an awaited result is overdue, and NextTry is when a failed call is due again.
	Deadline *time.Time `json:"overdueAt,omitempty"`
	NextTry  *time.Time `json:"nextTryAt,omitempty"`
	// Aggregate and AggregateID are the type and ID of the matching aggregate. They are empty for an
	// event that is not stored, and for an ambiguous ID.
	Aggregate   string `json:"source,omitempty"`
	AggregateID string `json:"aggregateId,omitempty"`
	Event       string `json:"event,omitempty"` // event type, commit time and read time
	// DeadLetter is the ID of an open dead letter that is an event of the aggregate, or zero. Undelivered reports
	// whether Headline and Next are about it.
	DeadLetter  int64 `json:"-"`
	Undelivered bool  `json:"-"`
	// Matches lists up to 50 aggregates that contain the search value.
	Matches []Match `json:"matches,omitempty"`
	// Customer is set if all of the matches are those of one customer. It has the stored spelling.
	Customer string `json:"-"`
	// Incomplete reports that the search reached its time or result limit, or lacks an encryption
	// key.
	Incomplete bool `json:"incomplete,omitempty"`
}

// Key returns the matching aggregate.
func (a Explanation) Key() sagastore.Key { return sagastore.Key{Type: a.Aggregate, ID: a.AggregateID} }

// Ref returns the matching aggregate as TYPE/ID.
func (a Explanation) Ref() string { return a.Key().String() }

// Ambiguous reports whether the value is the ID of several aggregates.
func (a Explanation) Ambiguous() bool { return len(a.Matches) > 1 && a.Matches[1].Kind == MatchID }

// Only reports whether there are matches and all are of one kind.
func (a Explanation) Only(kind MatchKind) bool {
	return len(a.Matches) > 0 && !slices.ContainsFunc(a.Matches, func(m Match) bool { return m.Kind != kind })
}

// Why searches for a whole value: the ID of an aggregate, event, saga, customer or call, or a
// value in a masked request, a masked response or a masked event. It ignores surrounding spaces, a "#" before an ID,
// and the case of aggregate, customer and search IDs that are stored as text. It explains the
// aggregate that the value identifies, or only lists the matches if the value is ambiguous. If the
// store has no match, it looks for an event or aggregate ID in the sources' topics and tables. It
// returns sagastore.ErrNoSaga if nothing matches, with Notes on what could not be searched.
func Why(ctx context.Context, cfg StatusConfig, id string) (Explanation, error) {
	s := newSearch(cfg, id)
	if err := s.run(ctx); err != nil {
		return Explanation{}, err
	}
	if len(s.matches) == 0 {
		return s.withoutMatch(ctx)
	}
	list := Explanation{Matches: s.matches, Incomplete: s.incomplete || s.missingKey != nil}
	if list.Only(MatchCustomer) && len(s.customers) == 1 {
		list.Customer = s.customers[0]
	}
	first := s.matches[0]
	target := Target{Key: first.Key()}
	prefix := "matched " + first.Location() + " in "
	switch {
	case list.Ambiguous():
		list.Why = "found several aggregates with the ID " + s.value
		return list, nil
	case first.Kind == MatchID:
		prefix = ""
	case s.identifiesOne():
		target = s.identified[0]
	case list.Customer != "":
		prefix = "the latest " + first.Aggregate + " for customer " + list.Customer + " is "
	case len(s.matches) > 1:
		list.Why = fmt.Sprintf("found %s that match %s", explain.Count(len(s.matches), s.types()), s.value)
		return list, nil
	}
	a, err := whyTarget(ctx, cfg, target)
	a.Why = prefix + a.Why
	a.Matches = s.matches
	a.Incomplete = list.Incomplete
	a.Customer = list.Customer
	return a, err
}

// explainWithoutSaga explains an ID that has no saga. If nothing has the ID, the explanation is empty, and the caveats
// say what could not be searched.
func explainWithoutSaga(ctx context.Context, cfg StatusConfig, id string) (a Explanation, caveats []string, err error) {
	for _, find := range []func(context.Context, StatusConfig, string) (Explanation, error){explainDeadLetter, explainMissed} {
		a, err = find(ctx, cfg, id)
		if err != nil {
			return a, nil, err
		}
		if a.Why != "" {
			return a, nil, nil
		}
	}
	return explainUnstored(ctx, cfg, id)
}

// caseMatters says where a search cannot ignore case. It is a clause, to be joined with others.
const caseMatters = "case matters in event IDs, in the IDs that encrypted events contain, " +
	"and in the data of events, requests and responses, and it can matter in letters other than A to Z"

func (s *search) withoutMatch(ctx context.Context) (a Explanation, err error) {
	var caveats []string
	for _, spelling := range s.spellings {
		a, caveats, err = explainWithoutSaga(ctx, s.StatusConfig, spelling)
		if err != nil {
			return a, err
		}
		if a.Why != "" {
			return a, nil
		}
	}
	caveats = append(caveats, caseMatters)
	switch {
	case s.missingKey != nil:
		a.Notes = []string{"the search is incomplete: " + s.missingKey.Error()}
		return a, fmt.Errorf("%w for this ID, but the search is incomplete: %s", sagastore.ErrNoSaga, s.missingKey.Error())
	case s.incomplete:
		a.Notes = []string{"the search timed out before it reached older data", caseMatters}
		return a, fmt.Errorf("%w in recent data: the search timed out after %s; %s", sagastore.ErrNoSaga, searchTimeout, caseMatters)
	}
	a.Notes = caveats
	return a, fmt.Errorf("%w for this ID: search matches whole values, and skips redacted fields and the data of encrypted events%s",
		sagastore.ErrNoSaga, strings.Join(append([]string{""}, caveats...), "; "))
}

// whyTarget explains an aggregate or saga.
func whyTarget(ctx context.Context, cfg StatusConfig, t Target) (Explanation, error) {
	sagas, err := t.Sagas(ctx, cfg.Store.Views)
	if err != nil {
		return Explanation{}, err
	}
	if err := Explain(ctx, cfg.Pool, cfg.Store, sagas); err != nil {
		return Explanation{}, err
	}
	return WhySagas(ctx, cfg, sagas)
}

// WhySagas explains the sagas of an aggregate. They must already have been passed to
// Explain.
func WhySagas(ctx context.Context, cfg StatusConfig, sagas []sagastore.SagaView) (a Explanation, err error) {
	v := *explain.DecidingSaga(sagas)
	sagas, err = withCreate(ctx, cfg, sagas)
	if err != nil {
		return a, err
	}
	a = Explanation{
		Aggregate: v.Aggregate.Type, AggregateID: v.Aggregate.Key, Next: v.Next,
		Headline: explain.OrderHeadline(sagas), Notes: explain.Notes(sagas...),
	}
	if t := explain.MostUrgentStep(v.Steps); t != nil {
		a.Reason = explain.Diagnosis(t.Failure, t.Reason)
		a.Deadline = t.Deadline
		a.NextTry = t.NextTry
	}
	if slices.ContainsFunc(v.Steps, explain.IsParked) {
		if err := a.addOperation(ctx, cfg, v.ID.String()); err != nil {
			return a, err
		}
	}
	if err := a.addUndoOutputs(ctx, cfg, sagas); err != nil {
		return a, err
	}
	if err := a.addMissed(ctx, cfg); err != nil {
		return a, err
	}
	if err := a.addUndelivered(ctx, cfg, sagas); err != nil {
		return a, err
	}
	if a.DeadLetter == 0 {
		if err := a.addUnstored(ctx, cfg); err != nil {
			return a, err
		}
	}
	a.Why = v.Aggregate.Type + " " + v.Aggregate.Key + ": " + a.Headline.String()
	for _, note := range a.Notes {
		a.Why += " " + note + "."
	}
	published := v.CreatedAt
	err = cfg.Pool.QueryRow(ctx, "SELECT created_at FROM ebb.events WHERE id = $1", [16]byte(v.ID)).Scan(&published)
	if err != nil && !errors.Is(err, pgx.ErrNoRows) {
		return a, fmt.Errorf("read event: %w", err)
	}
	a.Event = fmt.Sprintf("%s, published at %s and read at %s", v.EventType, formatTime(&published), v.CreatedAt.UTC().Format("15:04:05Z"))
	return a, nil
}

// withCreate adds the completed create of a compensated change that was selected by its own ID, so that the
// headline does not suggest that the whole aggregate is undone.
func withCreate(ctx context.Context, cfg StatusConfig, sagas []sagastore.SagaView) ([]sagastore.SagaView, error) {
	v := sagas[0]
	if len(sagas) > 1 || v.Kind == saga.Create || !explain.IsUndoing(v) {
		return sagas, nil
	}
	all, err := cfg.Store.Views.SagasOf(ctx, v.Key())
	if err != nil {
		return nil, err
	}
	if create := explain.CreateOf(v, all); create != nil && create.State == saga.Completed {
		withoutSteps := &saga.Saga{Kind: create.Kind, State: create.State, Version: create.Version}
		return []sagastore.SagaView{{Saga: withoutSteps, Aggregate: v.Aggregate}, v}, nil
	}
	return sagas, nil
}

// addOperation adds the bulk operation that has yet to retry a step of the saga.
func (a *Explanation) addOperation(ctx context.Context, cfg StatusConfig, id string) error {
	var operation int64
	var action, state string
	err := cfg.Pool.QueryRow(ctx,
		`SELECT o.id, o.action, o.state FROM ebb.operations o JOIN ebb.operation_items i ON i.operation = o.id AND i.state = 'PENDING'
		WHERE o.finished_at IS NULL AND i.saga_id = $1::text::uuid ORDER BY o.id DESC LIMIT 1`, id).Scan(&operation, &action, &state)
	switch {
	case errors.Is(err, pgx.ErrNoRows):
		return nil
	case err != nil:
		return fmt.Errorf("read operations: %w", err)
	case state == "PAUSED":
		a.Notes = append(a.Notes, fmt.Sprintf("It is queued in operation %d (%s), which is paused", operation, action))
		a.Next.Fix = suggest.ShowOperation(operation).WithChoice(explain.ResumeChoice(suggest.ResumeOperation(operation)))
	default:
		a.Notes = append(a.Notes, fmt.Sprintf("It is queued in operation %d (%s)", operation, action))
		a.Next.Fix = suggest.Run(suggest.ShowOperation(operation))
	}
	return nil
}

// explainDeadLetter describes the latest open dead letter whose key is ref, or the ID in TYPE/ID.
func explainDeadLetter(ctx context.Context, cfg StatusConfig, ref string) (a Explanation, err error) {
	var l DeadLetter
	set, err := cfg.Store.Definitions.Sources(ctx)
	if err != nil {
		return a, err
	}
	aggregate, key, _ := strings.Cut(ref, "/")
	err = cfg.Pool.QueryRow(ctx,
		`SELECT `+deadLetterColumns+` FROM `+sagastore.DeadLettersSQL+`
		WHERE (key = $1 OR key = $2 AND (convert_to(topic, 'UTF8') = $3 OR convert_to(cancel_source, 'UTF8') = $4 AND cancel_source <> ''))
		AND resolution = '' ORDER BY id DESC LIMIT 1`,
		[]byte(ref), []byte(key), []byte(set.Get(aggregate).Topic(cfg.Namespace)), []byte(aggregate)).Scan(l.columns()...)
	switch {
	case errors.Is(err, pgx.ErrNoRows):
		return a, nil
	case err != nil:
		return a, fmt.Errorf("search dead letters: %w", err)
	}
	a.Why = fmt.Sprintf("%s has a record in %s that is dead letter %d: %s", ref, l.Topic, l.ID, l.Reason)
	if l.Canceled() != "" {
		a.Why = fmt.Sprintf("%s was canceled, but not undone: its %s (dead letter %d)", l.Canceled(), l.Reason, l.ID)
	}
	a.Next.Fix = l.Advice()
	return a, nil
}
