package console_test

import (
	"html"
	"net/url"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/store/sagastore"
)

// addDeadLetters stores n records that belong to no source.
func (b fixture) addDeadLetters(n int) {
	b.Helper()
	_, err := b.pool.Exec(b.Context(), `INSERT INTO ebb.dead_letters (topic, partition, record_offset, reason, headers)
		SELECT 'other', 0, n, 'no header id', '[]' FROM generate_series(1, $1::int) n`, n)
	require.NoError(b, err)
}

func TestDeadLetters_ShowTheSameResultEveryTime(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.addDeadLetters(30)
	const preview = "/deadletters/retry?topic=other"
	form := url.Values{"plan": {planIn(t, b.get(preview).text)}, "reason": {"test records"}}
	path := "/deadletters/results/" + form.Get("plan")
	require.Equal(t, 404, b.get(path).status, "nothing has been done yet")

	var clicks sync.WaitGroup
	targets := make([]string, 2)
	for i := range targets {
		replica := newConsole(t, b.console.Config)
		clicks.Go(func() { targets[i] = call(t, replica, "POST", "/api/deadletters/dismiss", form).header.Get("Location") })
	}
	clicks.Wait()
	require.Equal(t, []string{path, path}, targets)
	require.Equal(t, 400, b.post("/api/deadletters/retry", form).status, "the plan is for the other button")

	b.exec("UPDATE ebb.plans SET reported_at = reported_at - interval '59 minutes'")
	require.Contains(t, b.get(preview).text, "<h1>30 dead letters dismissed", "Back")
	b.exec("UPDATE ebb.plans SET created_at = created_at - interval '1 day', reported_at = reported_at - interval '1 day'")
	require.Contains(t, b.get(preview).text, "No matching dead letters")
	b.exec(`INSERT INTO ebb.dead_letters (topic, partition, record_offset, reason, headers) VALUES ('other', 1, 1, 'new', '[]')`)
	planIn(t, b.get(preview).text) // deletes the expired plans
	require.Equal(t, path, b.post("/api/deadletters/dismiss", form).header.Get("Location"))

	first := b.get(path).text
	require.Contains(t, first, "<h1>30 dead letters dismissed")
	require.Contains(t, first, `href="/deadletters/1"`)
	next := regexp.MustCompile(`id="next" href="([^"]+)"`).FindStringSubmatch(first)
	second := b.get(html.UnescapeString(next[1])).text
	require.Equal(t, 5, strings.Count(second, "Ebb never sends it"))
	require.Contains(t, second, `id="previous" href="`+path+`"`)
	var entries int
	require.NoError(t, b.pool.QueryRow(t.Context(), "SELECT count(*) FROM ebb.operator_actions WHERE reason = 'test records'").Scan(&entries))
	require.Equal(t, 30, entries)
}

func TestDeadLetters_ResultSaysWhyARecordWasSkipped(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.addDeadLetters(1)
	b.hold("changed")
	const preview = "/deadletters/retry?id=1&id=2"
	plan := regexp.MustCompile(`id="retry" name="plan" value="([^"]+)"`).FindStringSubmatch(b.get(preview).text)
	require.NotNil(t, plan)
	path := b.post("/api/deadletters/retry", url.Values{"plan": {plan[1]}, "reason": {"checked"}}).header.Get("Location")

	const summary = "2 dead letters: 1 skipped, 1 delivered"
	page := textOf(b.get(path).text)
	require.Contains(t, page, summary)
	require.Contains(t, page, "Dead letter 1 Skipped The record belongs to no source.")
	require.Regexp(t, "Dead letter 2 Delivered .*The held event is released", page)
	require.Contains(t, b.get(preview).text, `href="`+path+`">`+summary)
}

func TestDeadLetters_ErasureRemovesTheResult(t *testing.T) {
	t.Parallel()
	for name, erase := range map[string]func(*pgx.Batch){
		"its aggregate":   func(b *pgx.Batch) { sagastore.QueueErase(b, sagastore.Erasure{Type: "booking", ID: "7"}) },
		"its dead letter": func(b *pgx.Batch) { sagastore.QueueEraseDeadLetters(b, []int64{2}) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := setup(t)
			b.addDeadLetters(1)
			b.hold("changed")
			dismiss := func(id string) string {
				plan := regexp.MustCompile(`"plan": ?"([^"]+)"`).FindStringSubmatch(b.get("/api/deadletters/dismiss?id=" + id).text)
				require.NotNil(t, plan)
				return b.post("/api/deadletters/dismiss", url.Values{"plan": {plan[1]}, "reason": {"checked"}}).header.Get("Location")
			}
			other := dismiss("1")
			erased := dismiss("2")
			require.Contains(t, textOf(b.get(erased).text), "booking/7")

			batch := &pgx.Batch{}
			erase(batch)
			require.NoError(t, b.pool.SendBatch(t.Context(), batch).Close())
			require.Equal(t, 404, b.get(erased).status)
			require.Equal(t, 200, b.get(other).status)
			var plans int
			require.NoError(t, b.pool.QueryRow(t.Context(), "SELECT count(*) FROM ebb.plans").Scan(&plans))
			require.Equal(t, 1, plans)
		})
	}
}
