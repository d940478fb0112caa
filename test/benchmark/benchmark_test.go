package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/fakeapi"
)

func TestAPI_CountsEffectOncePerKey(t *testing.T) {
	t.Parallel()
	a := newAPI(defaultAPILatency)
	ask := func(method, path, key, customer string) int {
		r := httptest.NewRequestWithContext(t.Context(), method, path, strings.NewReader(`{"customerId":"`+customer+`"}`))
		r.Header.Set("Idempotency-Key", key)
		w := httptest.NewRecorder()
		a.ServeHTTP(w, r)
		return w.Code
	}
	require.Equal(t, http.StatusOK, ask(http.MethodPost, "/api/billing", "1:billing:do", customer(1)))
	require.Equal(t, http.StatusOK, ask(http.MethodPost, "/api/billing", "1:billing:do", customer(1)))
	require.Equal(t, ledger{Calls: 2, Charged: 1}, a.totals)
	require.Equal(t, http.StatusOK, ask(http.MethodPost, "/api/inventory/reserve", "30:inventory:do", customer(30)))
	require.Equal(t, http.StatusUnprocessableEntity, ask(http.MethodPost, "/api/billing", "30:billing:do", customer(30)))
	require.Equal(t, http.StatusOK, ask(http.MethodDelete, "/api/inventory/R-30/release", "30:inventory:undo", ""))
	require.Equal(t, ledger{Calls: 5, Charged: 1, Rejected: 1, Undone: 1}, a.totals)
	require.Equal(t, http.StatusBadRequest, ask(http.MethodPost, "/api/billing", "", customer(1)))
}

func TestAPI_ReportsFirstCallOfEachCustomerOnce(t *testing.T) {
	t.Parallel()
	a := newAPI(defaultAPILatency)
	first := time.Unix(100, 0).UTC()
	a.noteArrival(`{"orderId":1,"customerId":"a"}`, first)
	a.noteArrival(`{"orderId":1,"customerId":"a"}`, first.Add(time.Second))
	a.noteArrival("", first)
	process := &apiProcess{url: a.Start(t)}

	calls, err := process.takeFirstCalls(t.Context())
	require.NoError(t, err)
	require.Equal(t, map[string]time.Time{"a": first}, calls)
	calls, err = process.takeFirstCalls(t.Context())
	require.NoError(t, err)
	require.Empty(t, calls)
}

func TestAPI_AnswersLookups(t *testing.T) {
	t.Parallel()
	a := newAPI(defaultAPILatency)
	a.results.Store("1:billing:do", fakeapi.Response{Status: http.StatusOK})
	a.results.Store("30:billing:do", fakeapi.Response{Status: http.StatusUnprocessableEntity})
	lookUp := func(key string) *httptest.ResponseRecorder {
		w := httptest.NewRecorder()
		a.ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/api/billing/by-key/"+key, nil))
		return w
	}
	require.Contains(t, lookUp("1:billing:do").Body.String(), `"transaction":{"id":"T-1"}`)
	require.JSONEq(t, `{"status":"rejected"}`, lookUp("30:billing:do").Body.String())
	require.Equal(t, http.StatusNotFound, lookUp("2:billing:do").Code)
	require.Equal(t, ledger{}, a.totals)
}

func TestCompare_FailsOnLedgerMismatch(t *testing.T) {
	t.Parallel()
	a := newAPI(defaultAPILatency)
	a.totals = ledger{Calls: 4, Charged: 1}
	process := &apiProcess{url: a.Start(t)}
	require.NoError(t, compare(t.Context(), fakeProgram{ledger: ledger{Calls: 4, Charged: 1}}, process))
	require.ErrorContains(t, compare(t.Context(), fakeProgram{ledger: ledger{Calls: 4, Charged: 2}}, process), "do not match")
}

func TestLedger_AllowsOnlyUnansweredCallsToBeMissed(t *testing.T) {
	t.Parallel()
	api := ledger{Calls: 4, Charged: 1}
	for name, c := range map[string]struct {
		tables  ledger
		matches bool
	}{
		"an unanswered call arrived":    {ledger{Calls: 4, Unanswered: 1, Charged: 1}, true},
		"an unanswered call was missed": {ledger{Calls: 5, Unanswered: 1, Charged: 1}, true},
		"an answered call was missed":   {ledger{Calls: 6, Unanswered: 1, Charged: 1}, false},
		"a call was not stored":         {ledger{Calls: 3, Unanswered: 1, Charged: 1}, false},
		"the charges differ":            {ledger{Calls: 5, Unanswered: 1, Charged: 2}, false},
		"the rejections differ":         {ledger{Calls: 4, Charged: 1, Rejected: 1}, false},
		"the undos differ":              {ledger{Calls: 4, Charged: 1, Undone: 1}, false},
	} {
		require.Equal(t, c.matches, c.tables.matches(api), name)
	}
}

// fakeProgram is a stub program that implements only totals.
type fakeProgram struct {
	program
	ledger ledger
}

func (s fakeProgram) totals(context.Context) (ledger, error) { return s.ledger, nil }

func TestParseStat_IncludesExitedChildren(t *testing.T) {
	t.Parallel()
	parent, ticks := parseStat([]byte("42 (a) b) S 7 42 42 0 -1 0 0 0 0 0 1 20 300 4000 20 0 1 0\n"))
	require.Equal(t, 7, parent)
	require.Equal(t, 4321, ticks)
}

func TestResult_PrintsMedianSpreadAndVerdict(t *testing.T) {
	t.Parallel()
	var r result
	for _, v := range []float64{1.234, 3000, 2} {
		r.expect("fast", v, atMost, 2)
		r.expect("small", v, under, 2)
	}
	require.Contains(t, r.String(), "| fast | 2 | 1.23–3000 | at most 2: met |\n| small | 2 | 1.23–3000 | under 2: MISSED |\n")
	require.NoError(t, r.unmet(), "a performance target is only reported")
}

func TestRunScenarios_FailsIfAnyRoundMissesRequirement(t *testing.T) {
	t.Parallel()
	values := []float64{0, 1, 0}
	missed := scenario{name: "missed", run: func(_ context.Context, b *bench) error {
		b.require("errors", values[0], atMost, 0)
		values = values[1:]
		return nil
	}}
	broken := scenario{name: "broken", run: func(context.Context, *bench) error { return errors.New("no database") }}
	err := runScenarios(t.Context(), options{rounds: 3, scenarios: []scenario{broken, missed}})
	require.EqualError(t, err, "broken: no database\nmissed: errors must be at most 0, got [0 1 0]")
}

func TestParseOptions(t *testing.T) {
	t.Parallel()
	o, err := parseOptions([]string{"--quick", "all"})
	require.NoError(t, err)
	require.Equal(t, 1, o.rounds)
	require.Len(t, o.scenarios, len(scenarios))

	o, err = parseOptions([]string{"--rounds", "3", "--quick"})
	require.NoError(t, err)
	require.Equal(t, 3, o.rounds)
	require.Equal(t, "restate", o.scenarios[0].name)

	for want, args := range map[string][]string{
		`unknown scenario "idel"`: {"idel"},
		"must come before":        {"idle", "--quick"},
		"at least 1":              {"--rounds", "0"},
		"--baseline applies only": {"--baseline", "HEAD", "idle"},
	} {
		_, err := parseOptions(args)
		require.ErrorContains(t, err, want)
	}
}

func TestReceiver_DetectsRepeatedAndReorderedEvents(t *testing.T) {
	t.Parallel()
	send := func(r *receiver, key string, number int) {
		body := fmt.Sprintf(`{"aggregate":"a","number":%d}`, number)
		req := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/d0", strings.NewReader(body))
		req.Header.Set("Idempotency-Key", key)
		r.ServeHTTP(httptest.NewRecorder(), req)
	}
	for number, valid := range map[int]bool{1: false, 2: true, 3: false} {
		var failure error
		r := newReceiver(func(err error) { failure = err })
		send(r, "first", 1)
		send(r, "first", 1)
		send(r, "second", number)
		require.Equal(t, 2, r.effects())
		require.Equal(t, valid, failure == nil, "event %d after event 1", number)
	}
}
