package inspect_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/inbox"
	"github.com/ebbline/ebb/internal/store/keyring"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/storetest"
)

// twoSources is a store with the sources booking and order.
type twoSources struct {
	*testing.T
	inspect.StatusConfig
}

func newTwoSources(t *testing.T, key, redact string) twoSources {
	t.Helper()
	pool := testkit.Pool(t, testkit.DB(t, sagastore.Migrate))
	keys, err := keyring.Parse(key)
	require.NoError(t, err)
	store, err := sagastore.Open(sagastore.Config{Env: testkit.Env(pool), Encoder: encoder{}, Keyring: keys})
	require.NoError(t, err)
	for _, name := range []string{"booking", "order"} {
		spec, err := sources.Parse("source.yaml", fmt.Appendf(nil,
			"{aggregate: %s, topic: %[1]ss, created_by: placed, amount: $.sum, currency: $.in, customer: $.guest, search: $.ref}", name))
		require.NoError(t, err)
		_, err = store.Definitions.RegisterSource(t.Context(), spec)
		require.NoError(t, err)
		_, err = storetest.Add(t.Context(), store, []sagastore.Destination{{
			Name: name, Hash: name, Aggregate: name, EventTypes: []string{"placed", "moved"}, Rules: saga.Rules{MaxAttempts: 1},
			Source: fmt.Appendf(nil, "destination: %s\non: placed\nbase_url: http://partner.example\nidempotent: true\nundo: none\n"+
				"result: [{succeeded: status == 200}]\nrequest: {method: POST, url: /calls, body: {guest: \"{{ event.guest }}\"}}\n%s", name, redact),
		}})
		require.NoError(t, err)
	}
	return twoSources{t, inspect.StatusConfig{Env: testkit.Env(pool), Store: store}}
}

// ingest stores an event whose published ID and version are n.
func (s twoSources) ingest(n int64, eventType, ref, body string) saga.ID {
	s.Helper()
	aggregate, id, _ := strings.Cut(ref, "/")
	e := &sagastore.Event{
		ID: inbox.EventID(names.Default, aggregate, fmt.Sprint(n)), Type: eventType,
		Aggregate: sagastore.Key{Type: aggregate, ID: id}, Version: n,
		Body: []byte(body),
	}
	_, err := s.Store.Inbox.Ingest(s.Context(), sagastore.Poll{
		Reader:  sagastore.Reader{Name: "ebb." + aggregate, Destination: aggregate},
		Records: []sagastore.Record{{Position: sagastore.Position{Topic: aggregate + "s", Offset: n}, Event: e}},
	})
	require.NoError(s, err)
	return e.ID
}

// matches returns what a search finds, as "TYPE/ID KIND".
func (s twoSources) matches(value string) (out []string) {
	s.Helper()
	a, err := inspect.Why(s.Context(), s.StatusConfig, value)
	if err != nil {
		require.ErrorIs(s, err, sagastore.ErrNoSaga)
	}
	for _, m := range a.Matches {
		out = append(out, m.Ref()+" "+string(m.Kind))
	}
	return out
}

func TestResolve_TypeAndID(t *testing.T) {
	t.Parallel()
	s := newTwoSources(t, "", "")
	s.ingest(1, "placed", "booking/77", `{"guest":"ada","ref":"R1"}`)
	s.ingest(2, "placed", "order/77", `{"guest":"ada"}`)
	s.ingest(3, "placed", "order/booking/77", `{}`)
	odd := s.ingest(4, "placed", "booking/it's eu/1", `{}`)
	s.ingest(5, "placed", "order/1", `{}`)
	for value, want := range map[string][]string{
		"77": {"booking/77 id", "order/77 id"}, "booking/77": {"booking/77 id"}, "order/booking/77": {"order/booking/77 id"},
		"it's eu/1": {"booking/it's eu/1 id"}, "booking/1": nil, "2": {"order/77 eventId"}, "1": {"order/1 id", "booking/77 eventId"},
		"ada": {"order/77 customer", "booking/77 customer"}, "R1": {"booking/77 searchId"},
	} {
		require.Equal(t, want, s.matches(value), value)
	}
	_, err := inspect.Sagas(t.Context(), s.StatusConfig, "77")
	require.ErrorAs(t, err, new(*inspect.AmbiguousError))
	_, err = inspect.ResolveAggregate(t.Context(), s.StatusConfig, "2")
	require.ErrorIs(t, err, sagastore.ErrNoSaga, "an event ID must not select an aggregate to cancel")

	actions, err := inspect.AvailableActions(t.Context(), s.StatusConfig, odd)
	require.NoError(t, err)
	require.Equal(t, `ebb saga cancel 'booking/it'\''s eu/1' --reason TEXT`, actions[len(actions)-1].Command.String())
}

func TestResolve_FindsCloudEventByID(t *testing.T) {
	t.Parallel()
	s := newTwoSources(t, "", "")
	spec, err := sources.Parse("source.yaml", []byte("{aggregate: booking, topic: bookings, format: cloudevents}"))
	require.NoError(t, err)
	e, err := inbox.NewMapping(names.Default, spec, nil).Event(t.Context(), &kgo.Record{
		Topic: "bookings", Key: []byte("77"), Value: []byte("{}"), Timestamp: time.Now(),
		Headers: []kgo.RecordHeader{
			{Key: "ce_id", Value: []byte("e-1")}, {Key: "ce_source", Value: []byte("/eu")}, {Key: "ce_type", Value: []byte("placed")},
		},
	})
	require.NoError(t, err)
	e.Body = e.Payload
	_, err = s.Store.Inbox.Ingest(t.Context(), sagastore.Poll{
		Reader:  sagastore.Reader{Name: "ebb.booking", Destination: "booking"},
		Records: []sagastore.Record{{Position: e.Origin.Position, Event: e}},
	})
	require.NoError(t, err)

	found, err := inspect.Resolve(t.Context(), s.StatusConfig, "e-1")
	require.NoError(t, err)
	require.Equal(t, e.ID, found.Saga)
	require.Equal(t, inspect.MatchEventID, found.Match)
}

func TestList_SortsByTime(t *testing.T) {
	t.Parallel()
	s := newTwoSources(t, "", "")
	for n := range int64(6) {
		s.ingest(n+1, "placed", fmt.Sprintf("%s/%d", []string{"booking", "order"}[n%2], n), `{}`)
	}
	for _, state := range []string{"", "RUNNING"} {
		var ids string
		for after := (saga.ID{}); ; {
			found, err := inspect.ListSagas(t.Context(), s.StatusConfig, inspect.Filter{Source: "booking", State: state}, after, 1)
			require.NoError(t, err)
			if len(found) == 0 {
				break
			}
			ids += found[0].Aggregate.Key
			after = found[0].ID
		}
		require.Equal(t, "420", ids)
	}
}

func TestCustomer_MaskedOnlyIfRedacted(t *testing.T) {
	t.Parallel()
	key := strings.Repeat("A", 43)
	for name, c := range map[string]struct{ key, redact, shown string }{
		"encrypted":           {key, "", "ada"},
		"other field":         {key, "redact: { body: $..card }", "ada"},
		"redacted":            {key, "redact: { body: $.guest }", "***"},
		"redacted afterwards": {"", "redact: { body: $.guest }", "***"},
		"unreadable file":     {"", "warp: 9", "***"},
	} {
		s := newTwoSources(t, c.key, c.redact)
		s.ingest(1, "placed", "booking/7", `{"guest":"ada","ref":"R-1","sum":"5","in":"jpy"}`)
		masked := c.shown == "***"
		list, err := inspect.List(t.Context(), s.StatusConfig, inspect.ListFilter{Key: sagastore.Key{Type: "booking", ID: "7"}, Limit: 1})
		require.NoError(t, err)
		require.Equal(t, inspect.Facts{Amount: "5", Currency: "JPY", Customer: c.shown, CustomerMasked: masked}, list[0].Facts, name)
		require.Equal(t, masked, len(s.matches("ada")) == 0, name)
		require.Equal(t, name == "unreadable file", len(s.matches("R-1")) == 0, name)
		_, err = inspect.List(t.Context(), s.StatusConfig, inspect.ListFilter{Filter: inspect.Filter{Customer: "ada"}, Limit: 1})
		require.Equal(t, masked, errors.Is(err, inspect.ErrConfidential), name)
		s.Admin = true
		require.Equal(t, []string{"booking/7 customer", "booking/7 searchId"}, append(s.matches("ada"), s.matches("R-1")...), name)
	}
}

func TestStatus_TotalsCountUnknownAmounts(t *testing.T) {
	t.Parallel()
	s := newTwoSources(t, "", "")
	s.ingest(1, "placed", "booking/a", `{"sum":0.1,"in":"eur"}`)
	s.ingest(2, "moved", "booking/a", `{"sum":99,"in":"eur"}`)
	s.ingest(3, "placed", "booking/b", `{"sum":"0.2","in":"EUR"}`)
	s.ingest(4, "placed", "booking/c", `{"sum":"free","in":"EUR"}`)
	s.ingest(5, "moved", "booking/d", `{}`)
	require.NoError(t, s.Store.Operator.Pause(t.Context(), "booking", time.Duration(0), sagastore.Action{Who: "ops", Reason: "maintenance"}))
	status, err := inspect.ReadWork(t.Context(), s.StatusConfig)
	require.NoError(t, err)
	c := status.Blocked[len(status.Blocked)-1].Impact
	require.Equal(t, []any{map[string]string{"EUR": "0.30"}, 2, "booking", "a"},
		[]any{c.Amounts, c.UnknownAmounts, c.OldestSource, c.OldestID})
}
