package console_test

import (
	"net/url"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
)

// planIn returns the first plan ID in a page or JSON response.
func planIn(t *testing.T, text string) string {
	t.Helper()
	found := regexp.MustCompile(`"plan"(?: value=|:)"([^"]+)"`).FindStringSubmatch(text)
	require.NotNil(t, found, "no plan in %s", text)
	return found[1]
}

func TestOperationForm_StartsPreviewedPlanOnce(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.parked("timeout")
	b.parked("timeout")
	b.parked("no address")
	page := b.get("/operations/new?action=cancel&destination=inventory&cause=timeout").text
	require.Contains(t, page, ">Cancel 2 orders</button>")
	b.parked("timeout")

	form := url.Values{"plan": {planIn(t, page)}, "reason": {"out of stock"}, "cause": {"address"}}
	require.Equal(t, 400, b.post("/api/operations", form).status, "a filter edited after the preview")
	form.Del("cause")
	require.Equal(t, 400, b.post("/api/operations?cause=address", form).status)
	for range 2 {
		require.Equal(t, "/operations/1", b.post("/api/operations", form).header.Get("Location"))
	}
	require.Contains(t, b.get("/api/operations/1").text, `"items":2,`)
}

func TestConsole_RejectsFieldsItWouldIgnore(t *testing.T) {
	t.Parallel()
	b := setup(t)
	page := b.parked("timeout")
	for _, path := range []string{
		"/api/plan?action=cancel&from=1h&custmer=c", "/operations/new?action=cancel&from=1h&since=5m",
		"/api/plan?action=cancel&from=1h&customer=&customer=c", "/api/plan?action=cancel&from=1h&customer=a;b",
		"/api/plan?action=cancel&from=1h&customer[0]=c", "/api/plan?action=again&destination=inventory&from=1h&cause=x",
		"/api/deadletters/dismiss?customer=c", "/deadletters/redrive?to=1h", "/api/destinations/inventory/compensate?id=1",
	} {
		require.Equal(t, 400, b.get(path).status, path)
	}
	require.Equal(t, 400, b.post("/orders", form("discount", "5")).status)
	for action, field := range map[string]string{"skip": "response", "retry": "reference", "compensate": "destination"} {
		fields := actionFields(t, b.get(page).text, "skip")
		fields.Set("action", action)
		fields.Set(field, "inventory")
		require.Equal(t, 400, b.post("/api/actions", fields).status, action)
	}
}

func TestCancelPlan_IncludesUnreadOrders(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.parked("timeout")
	b.create()
	plan := b.get("/api/plan?action=cancel&from=1h").text
	require.Contains(t, plan, `"Cancel 2 orders"`)
}

func TestHoldRelease_RequiresPreview(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.parked("timeout")
	_, err := b.pool.Exec(t.Context(), "INSERT INTO ebb.compensation_holds (destination, active, reason) VALUES ('inventory', true, 'test')")
	require.NoError(t, err)
	const path = "/destinations/inventory/compensate"
	require.Contains(t, b.get("/").text, `href="`+path+`"`)
	form := url.Values{"reason": {"the rejections are valid"}}
	require.Equal(t, 400, b.post("/api"+path, form).status)
	form.Set("plan", planIn(t, b.get(path).text))
	require.Equal(t, 303, b.post("/api"+path, form).status)
	require.Contains(t, b.get("/api/destinations/inventory").text, `"onHold":false`)
	require.NotContains(t, b.get("/api"+path).text, `"plan"`)
}
