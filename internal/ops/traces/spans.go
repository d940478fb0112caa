package traces

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	commonpb "go.opentelemetry.io/proto/otlp/common/v1"
	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"

	"github.com/ebbline/ebb/internal/parse/tracecontext"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/schemas"
)

const sagasSQL = `SELECT s.id, s.event_type, s.aggregate_type, s.aggregate_id, e.traceparent, e.created_at, s.created_at
FROM ebb.sagas s JOIN ebb.events e USING (id) WHERE s.id = ANY ($1::uuid[])`

// callsSQL selects attempts with their request number, because a request resent with different
// content has a different idempotency key.
const callsSQL = `SELECT c.*, (SELECT count(*) FROM ebb.requests r WHERE r.saga_id = c.saga_id AND r.destination = c.destination
	AND r.direction = c.direction AND r.created_at <= c.started) AS request
FROM (SELECT saga_id, destination, direction, outcome, status, error,
	recorded_at - duration_us * interval '1 microsecond' AS started, recorded_at
	FROM ebb.calls WHERE saga_id = ANY ($1::uuid[]) AND saga_id BETWEEN $2 AND $3) c
ORDER BY saga_id, destination, direction, request, recorded_at`

// trace collects the spans of a saga.
type trace struct {
	context   tracecontext.Context // of the saga's first span
	startedAt time.Time
	spans     []*tracepb.Span
	step      step // of the latest call
}

// step is a step with its attempts under one idempotency key.
type step struct {
	key      string
	span     *tracepb.Span
	attempts int
	done     bool
}

// readSpans returns the spans of the sagas that are still stored and whose traces are sampled.
func readSpans(ctx context.Context, pool *pgxpool.Pool, ends []end) ([]*tracepb.Span, error) {
	ids := make([]uuid.UUID, len(ends))
	revisions := make([]int64, len(ends))
	for i, e := range ends {
		ids[i] = e.SagaID
		revisions[i] = e.Revision
	}
	if err := awaitVisible(ctx, pool, ids, revisions); err != nil {
		return nil, err
	}
	traces, err := startTraces(ctx, pool, ids)
	if err != nil {
		return nil, fmt.Errorf("read sagas: %w", err)
	}
	for _, e := range ends {
		if t := traces[saga.ID(e.SagaID)]; t != nil {
			t.end(e)
		}
	}
	if err := addCalls(ctx, pool, ids, traces); err != nil {
		return nil, fmt.Errorf("read calls: %w", err)
	}
	var out []*tracepb.Span
	for _, t := range traces {
		out = append(out, t.spans...)
	}
	return out, nil
}

// startTraces creates the first span of each saga.
func startTraces(ctx context.Context, pool *pgxpool.Pool, ids []uuid.UUID) (map[saga.ID]*trace, error) {
	rows, _ := pool.Query(ctx, sagasSQL, ids) // ForEachRow returns the error
	traces := map[saga.ID]*trace{}
	var id saga.ID
	var event, aggregate, aggregateID, traceparent string
	var inKafka, ingested time.Time
	_, err := pgx.ForEachRow(rows, []any{(*[16]byte)(&id), &event, &aggregate, &aggregateID, &traceparent, &inKafka, &ingested}, func() error {
		client := tracecontext.Of(traceparent, id)
		if !client.Sampled() {
			return nil
		}
		t := &trace{context: client.With(tracecontext.SpanID(id.String())), startedAt: uuidTime(uuid.UUID(id), inKafka)}
		traces[id] = t
		first := t.add(client, id.String(), event, t.startedAt, ingested)
		first.Kind = tracepb.Span_SPAN_KIND_CONSUMER
		first.Events = []*tracepb.Span_Event{{Name: "in Kafka", TimeUnixNano: nanos(inKafka)}}
		first.Attributes = []*commonpb.KeyValue{
			stringAttr("ebb.saga", id.String()), stringAttr("ebb.aggregate", aggregate), stringAttr("ebb.aggregate.id", aggregateID),
		}
		return nil
	})
	return traces, err
}

// end adds a span that covers the saga up to e. A saga gets one such span each time it finishes.
func (t *trace) end(e end) {
	s := t.add(t.context, fmt.Sprint(e.SagaID, " ", e.Revision), e.Type, t.startedAt, e.at)
	steps := make([]string, len(e.Destinations))
	for i, d := range e.Destinations {
		steps[i] = d.Name + " " + d.State
	}
	s.Attributes = []*commonpb.KeyValue{stringAttr("ebb.steps", strings.Join(steps, ", "))}
	switch e.Type {
	case schemas.EventSagaCompensated:
		s.Status = errorStatus(e.Reason)
	case schemas.EventSagaPartiallyCompleted:
		s.Status = errorStatus("an operator gave up on " + strings.Join(e.GivenUp, ", "))
	}
}

// call is a stored attempt.
type call struct {
	saga           saga.ID
	destination    string
	direction      string
	outcome        string
	status         int
	problem        string
	started, ended time.Time
	request        int // request number within the step
}

// addCalls adds the spans of all calls.
func addCalls(ctx context.Context, pool *pgxpool.Pool, ids []uuid.UUID, traces map[saga.ID]*trace) error {
	secret, err := sagastore.ReadKeySecret(ctx, pool)
	if err != nil {
		return err
	}
	order := func(x, y uuid.UUID) int { return bytes.Compare(x[:], y[:]) }
	// ForEachRow returns the error
	rows, _ := pool.Query(ctx, callsSQL, ids, slices.MinFunc(ids, order), slices.MaxFunc(ids, order)) // the bounds enable partition pruning
	var c call
	_, err = pgx.ForEachRow(rows, []any{
		(*[16]byte)(&c.saga), &c.destination, &c.direction, &c.outcome, &c.status, &c.problem, &c.started, &c.ended, &c.request,
	}, func() error {
		t := traces[c.saga]
		if t == nil {
			return nil
		}
		dir, err := saga.ParseDirection(c.direction)
		if err == nil {
			t.addAttempt(c, secret.Key(c.saga, c.destination, dir, c.request))
		}
		return err
	})
	return err
}

// addAttempt adds a span for one attempt, creating the step's span on the first.
// Attempts must be grouped by idempotency key.
func (t *trace) addAttempt(c call, key string) {
	if key != t.step.key {
		span := t.add(t.context, key, c.destination+" "+c.direction, c.started, c.ended)
		span.Kind = tracepb.Span_SPAN_KIND_CLIENT
		span.Attributes = []*commonpb.KeyValue{stringAttr("peer.service", c.destination), stringAttr("ebb.idempotency_key", key)}
		t.step = step{key: key, span: span}
	}
	t.step.attempts++
	s := t.add(t.context.With([8]byte(t.step.span.SpanId)), fmt.Sprint(key, " ", c.ended.UnixMicro()),
		fmt.Sprint("attempt ", t.step.attempts), c.started, c.ended)
	s.Attributes = []*commonpb.KeyValue{stringAttr("ebb.outcome", c.outcome)}
	if c.status != 0 {
		s.Attributes = append(s.Attributes, intAttr("http.response.status_code", c.status))
	}
	done := c.outcome == saga.OutcomeSucceeded.String()
	abortAccepted := c.outcome == saga.OutcomeAbort.String() && c.status/100 == 2
	if !done && !abortAccepted && c.outcome != saga.OutcomePending.String() {
		s.Status = errorStatus(c.problem)
	}
	if !t.step.done { // resending after a success must not change the exported span
		t.step.span.EndTimeUnixNano = s.EndTimeUnixNano
		t.step.span.Status = s.Status
	}
	t.step.done = t.step.done || done
}

// add adds a span whose ID is derived from unique, which must be distinct within the trace.
func (t *trace) add(parent tracecontext.Context, unique, name string, from, until time.Time) *tracepb.Span {
	id := tracecontext.SpanID(unique)
	s := &tracepb.Span{
		TraceId: parent.Trace[:], SpanId: id[:], Name: name, Kind: tracepb.Span_SPAN_KIND_INTERNAL,
		StartTimeUnixNano: nanos(from), EndTimeUnixNano: max(nanos(from), nanos(until)), // guard against clock skew
	}
	if parent.Span != [8]byte{} {
		s.ParentSpanId = parent.Span[:]
	}
	t.spans = append(t.spans, s)
	return s
}

func nanos(t time.Time) uint64 { return uint64(t.UnixNano()) }

func errorStatus(reason string) *tracepb.Status {
	return &tracepb.Status{Code: tracepb.Status_STATUS_CODE_ERROR, Message: reason}
}

func stringAttr(name, value string) *commonpb.KeyValue {
	return &commonpb.KeyValue{Key: name, Value: &commonpb.AnyValue{Value: &commonpb.AnyValue_StringValue{StringValue: value}}}
}

func intAttr(name string, value int) *commonpb.KeyValue {
	return &commonpb.KeyValue{Key: name, Value: &commonpb.AnyValue{Value: &commonpb.AnyValue_IntValue{IntValue: int64(value)}}}
}
