package console_test

import (
	"html"
	"net/url"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/keyring"
)

func TestOperation_KeepsWhatAStoppedCancelHasLeft(t *testing.T) {
	t.Parallel()
	b := withoutSources(t, keyring.Keyring{})
	b.addSource("booking", guestFacts)
	b.consume("booking/a", 1, `{}`, saga.OutcomeSucceeded)
	b.consume("booking/b", 1, `{}`, saga.OutcomeSucceeded)
	reason := url.Values{"reason": {"the concert takes place"}}
	plan := planIn(t, b.get("/operations/new?action=cancel&source=booking").text)
	path := b.post("/api/operations", url.Values{"plan": {plan}, "reason": {"the concert is off"}}).header.Get("Location")
	require.NotContains(t, b.get(path).text, `id="keep"`, "it may yet cancel them")
	require.Equal(t, 303, b.post("/api"+path+"/stop", reason).status)

	require.Contains(t, b.get("/").text, `href="`+path+`">Keep or cancel…`)
	page := b.get(path).text
	require.Contains(t, page, "Keep 2 bookings")
	again := regexp.MustCompile(`id="cancel-rest" href="([^"]+)"`).FindStringSubmatch(page)
	require.Contains(t, b.get(html.UnescapeString(again[1])).text, "Cancel 2 bookings?")

	for range 2 {
		require.Equal(t, path, b.post("/api"+path+"/accept-loss", reason).header.Get("Location"))
	}
	var entries int
	require.NoError(t, b.pool.QueryRow(t.Context(), "SELECT count(*) FROM ebb.operator_actions WHERE action = 'accept loss'").Scan(&entries))
	require.Equal(t, 1, entries)
	require.Equal(t, []string{"operator-1 Accept loss and keep the rest of operation Operation 1 the concert takes place"},
		b.auditRows("/audit?action=keep"))
	page = b.get(path).text
	require.Contains(t, page, "has kept the remaining bookings")
	require.NotContains(t, page, `id="keep"`)
	require.NotContains(t, b.get("/").text, "Cancel stopped")
}
