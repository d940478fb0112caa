package main

import (
	"bytes"
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestAPI_CountsEffectOncePerKey(t *testing.T) {
	t.Parallel()
	a := &api{seen: map[string]bool{}}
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

func TestCompare_FailsOnLedgerMismatch(t *testing.T) {
	t.Parallel()
	a := &api{seen: map[string]bool{}, totals: ledger{Calls: 4, Charged: 1}}
	server := httptest.NewServer(a)
	defer server.Close()
	process := &apiProcess{url: server.URL}
	require.NoError(t, compare(t.Context(), fakeProgram{ledger: ledger{Calls: 4, Charged: 1}}, process))
	require.ErrorContains(t, compare(t.Context(), fakeProgram{ledger: ledger{Calls: 4, Charged: 2}}, process), "do not match")
}

// fakeProgram is a stub program that implements only books.
type fakeProgram struct {
	program
	ledger ledger
}

func (s fakeProgram) totals(context.Context) (ledger, error) { return s.ledger, nil }

func TestParseStat_IncludesExitedChildren(t *testing.T) {
	t.Parallel()
	parent, ticks := parseStat([]byte("42 (a) b) S 7 42 42 0 -1 0 0 0 0 0 1 20 300 4000 20 0 1 0\n"))
	require.Equal(t, "7", parent)
	require.Equal(t, 4321, ticks)
}

func TestReport_PrintsRatiosOfMedians(t *testing.T) {
	t.Parallel()
	r := report{At: time.Now()}
	for _, v := range [][2]float64{{100, 50}, {300, 100}, {200, 100}} {
		r.Rounds = append(r.Rounds, round{Ebb: result{v[0], 1, 1, 1}, Pool: result{v[1], 1, 1, 1}})
	}
	var out bytes.Buffer
	require.NoError(t, r.print(&out))
	require.Contains(t, out.String(), "| orders per second | 200 | 100 | 2.00 | 2.00, 3.00, 2.00 |\n")
}
