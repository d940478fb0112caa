package e2e

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/health"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/test/fakeapi"
)

// A wrong currency in a new version of a file once canceled 50 of 120 orders before anyone was asked.
func TestBadDeploy_UndoesOnlyAFewOrders(t *testing.T) {
	t.Parallel()
	var charges, releases fakeapi.Ledger
	api := startFakeAPI(t, func(r fakeapi.Request) fakeapi.Response {
		switch {
		case r.Target == "/releases":
			releases.Add(r.Aggregate, "release")
		case r.Target == "/charges/EUR":
			charges.Add(r.Aggregate, "charge")
		case strings.HasPrefix(r.Target, "/charges/"):
			return respondWith(http.StatusUnprocessableEntity, `{"error":{"code":"invalid_currency"}}`)
		}
		return respondWith(http.StatusOK, `{"id":"1"}`)
	})
	chargeIn := func(currency string) string {
		return destinationFile("charge", "Placed", "after: hold\nrequest: { url: /charges/"+currency+" }\nundo: none\n")
	}
	s := api.pipeline(t, map[string]string{"hold": holdFile, "charge": chargeIn("EUR")})
	deploy := func(currency, version string) {
		require.NoError(t, os.WriteFile(filepath.Join(s.dir, "charge.yaml"), []byte(chargeIn(currency)), 0o600))
		s.awaitText(version, "SELECT max(version)::text FROM ebb.destinations WHERE name = 'charge'")
	}
	const statesSQL = `SELECT coalesce(string_agg(n || ' ' || state, ', ' ORDER BY state), '') FROM (
		SELECT CASE attention WHEN '' THEN state ELSE 'PARKED' END AS state, count(*) AS n FROM ebb.sagas GROUP BY 1) AS states`
	place := func(prefix string, n int) {
		for i := range n {
			s.event(fmt.Sprint(prefix, i), "Placed", `{}`)
		}
	}

	place("early-", 20)
	s.awaitText("20 COMPLETED", statesSQL)
	deploy("EURO", "2")
	place("late-", 120)
	s.awaitText("5 COMPENSATED, 20 COMPLETED, 115 PARKED", statesSQL)

	status, _ := s.run("status")
	require.Regexp(t, `^115 orders need action`, status)
	require.Contains(t, status, "Version 2 of charge failed 6 times in a row, before any success.")
	require.Regexp(t, `next: ebb saga retry --destination charge --step HELD .*\n +note: .*\n +ask: .*\n.*\n.*: ebb saga undo-held `, status)
	list := regexp.MustCompile(`5 orders were already undone: ebb (.*)`).FindStringSubmatch(status)
	require.NotNil(t, list, status)
	undone := regexp.MustCompile(`late-\d+`).FindAllString(s.exits(0, strings.Fields(list[1])...), -1)
	require.ElementsMatch(t, slices.Collect(maps.Keys(releases.Accounts())), undone)

	out, _ := s.run("status", "--json")
	var parsed health.Status
	require.NoError(t, json.NewDecoder(strings.NewReader(out)).Decode(&parsed))
	i := slices.IndexFunc(parsed.Findings, func(f inspect.Finding) bool { return f.Code == inspect.DestinationHeld })
	require.Equal(t, 2, parsed.Findings[i].Impact.Hold.Version)
	require.Equal(t, strings.Fields(list[1]), parsed.Findings[i].Impact.Hold.ListRejected)
	require.Contains(t, parsed.Findings[i].Fix.Choice.Answers[1].Args, "undo-held")

	deploy("EUR", "3")
	s.confirm("saga", "retry", "--destination", "charge", "--step", "HELD")
	s.awaitText("5 COMPENSATED, 135 COMPLETED", statesSQL)
	s.awaitText("false", "SELECT active::text FROM ebb.compensation_holds")
	require.Len(t, releases.Accounts(), 5)
	require.Len(t, charges.Accounts(), 135)
	for order, effects := range charges.Accounts() {
		require.Len(t, effects, 1, order)
		require.Empty(t, releases.Effects(order), order)
	}
}
