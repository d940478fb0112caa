package e2e

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/test/fakeapi"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

// webhookVendor is a payment API that accepts every request and decides on it later. It numbers
// requests psp-1, psp-2 and so on.
type webhookVendor struct {
	*stack
	api     *fakeAPI
	respond chan struct{} // delays responses until it is closed

	mu     sync.Mutex
	ids    map[string]string // by idempotency key
	ledger map[string]int    // charges minus refunds, by order
}

// The headings of docs/reference/destinations/pending.md.
const (
	pollingSection   = "### Polling when a webhook arrives"
	payloadSection   = "### Reading the result from the payload"
	conflictsSection = "## Conflicts"
)

// callbackDocs returns the first code block of a language after a heading of the reference.
func callbackDocs(t *testing.T, section, language string) string {
	t.Helper()
	page, err := os.ReadFile("../../docs/reference/destinations/pending.md")
	require.NoError(t, err)
	_, text, found := strings.Cut(string(page), "\n"+section+"\n")
	require.True(t, found, section)
	block := regexp.MustCompile("(?s)```" + language + "\n(.*?)```").FindStringSubmatch(text)
	require.NotNil(t, block, section)
	return block[1]
}

func startWebhookVendor(t *testing.T, pendingTimeout, firstRun string) *webhookVendor {
	t.Helper()
	v := &webhookVendor{respond: make(chan struct{}), ids: map[string]string{}, ledger: map[string]int{}}
	v.api = startFakeAPI(t, func(r fakeapi.Request) fakeapi.Response {
		body := fmt.Sprintf(`{"status":"received","pspReference":%q}`, v.idOf(r))
		return fakeapi.Response{Status: http.StatusCreated, Body: body, Hold: v.respond}
	})
	file := strings.Replace(callbackDocs(t, payloadSection, "yaml"), "24h", pendingTimeout, 1) + "timeout: 20s\n"
	dir := harness.WriteDestinations(t, map[string]string{"payments": file})
	v.stack = startStack(t, harness.Options{Destinations: dir, Env: []string{"PAYMENTS_URL=" + v.api.url}, Failpoints: firstRun})
	return v
}

func (v *webhookVendor) idOf(r fakeapi.Request) string {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.ids[r.Key] == "" {
		v.ids[r.Key] = fmt.Sprint("psp-", len(v.ids)+1)
	}
	return v.ids[r.Key]
}

// request waits for the order's nth request, counting from 0.
func (v *webhookVendor) request(order string, n int) fakeapi.Request {
	v.t.Helper()
	v.until(func() (bool, string) { return len(v.api.Calls(order, "")) > n, "no request for order " + order })
	return v.api.Calls(order, "")[n]
}

func (v *webhookVendor) approve(r fakeapi.Request) string { return v.decide(r, true) }
func (v *webhookVendor) decline(r fakeapi.Request) string { return v.decide(r, false) }

// decide books a request if it succeeds, and returns the delivery of its webhook.
func (v *webhookVendor) decide(r fakeapi.Request, success bool) string {
	direction := "do"
	event := "AUTHORISATION"
	amount := 1
	if strings.HasSuffix(r.Target, "/refunds") {
		direction = "undo"
		event = "REFUND"
		amount = -1
	}
	if success {
		v.ledger[r.Aggregate] += amount
	} else if direction == "undo" {
		event = "REFUND_FAILED"
	}
	return fmt.Sprintf(`{"destination":"payments","direction":%q,"id":%[2]q,"payload":{"eventCode":%q,"success":%t,"pspReference":%[2]q}}`,
		direction, v.idOf(r), event, success)
}

// post delivers a webhook once. The status is zero if there is no response.
func (v *webhookVendor) post(delivery string) (status int, result string) {
	r, err := http.NewRequestWithContext(testkit.Context(v.t), http.MethodPost, v.ebb.API()+"/api/results", strings.NewReader(delivery))
	require.NoError(v.t, err)
	r.Header.Set("Content-Type", "application/json")
	response, err := http.DefaultClient.Do(r)
	if err != nil {
		return 0, err.Error()
	}
	defer response.Body.Close()
	body, _ := io.ReadAll(response.Body)
	var out struct{ Result, Detail string }
	_ = json.Unmarshal(body, &out)
	return response.StatusCode, out.Result + out.Detail
}

// deliver retries a webhook while it gets 503, as a vendor does.
func (v *webhookVendor) deliver(delivery, want string) {
	v.t.Helper()
	var status int
	var got string
	v.until(func() (bool, string) {
		status, got = v.post(delivery)
		return status != http.StatusServiceUnavailable, got
	})
	require.Equal(v.t, want, got, "status %d", status)
}

func (v *webhookVendor) awaitStep(order, step, state string) {
	v.t.Helper()
	v.until(func() (bool, string) { return v.states(order)[step] == state, fmt.Sprint(v.states(order)) })
}

// vendorTotals is what the vendor has recorded for an order.
type vendorTotals struct{ balance, requests int }

// requireLedger waits for the order's status, and checks its balance and number of requests.
func (v *webhookVendor) requireLedger(order, status string, want vendorTotals) {
	v.t.Helper()
	v.await(order, status)
	require.Equal(v.t, want.balance, v.ledger[order])
	require.Len(v.t, v.api.Calls(order, ""), want.requests)
}

// shell runs a script from the reference.
func (v *webhookVendor) shell(script string) string {
	v.t.Helper()
	bin := v.t.TempDir()
	require.NoError(v.t, os.Symlink(harness.Build(v.t), filepath.Join(bin, "ebb")))
	cmd := exec.Command("sh", "-ec", script)
	cmd.Env = append(os.Environ(), "PATH="+bin+":"+os.Getenv("PATH"), "CONSOLE="+v.ebb.API(), "EBB_DATA="+v.ebb.Data(), "no_proxy=*")
	out, err := cmd.CombinedOutput()
	require.NoError(v.t, err, string(out))
	return string(out)
}

func TestCallback_StatesFollowTheVendorsLedger(t *testing.T) {
	t.Parallel()
	v := startWebhookVendor(t, "24h", "")

	// The webhook overtakes the response, and is then delivered twice.
	paid := v.create()
	webhook := v.approve(v.request(paid, 0))
	status, detail := v.post(webhook)
	require.Equal(t, http.StatusServiceUnavailable, status, detail)
	close(v.respond)
	v.awaitStep(paid, "payments do", "RESOLVING")
	require.Contains(t, v.shell(callbackDocs(t, payloadSection, "sh")), `"applied"`)
	v.deliver(webhook, "duplicate")
	v.requireLedger(paid, "CONFIRMED", vendorTotals{balance: 1, requests: 1})

	// A contradiction alerts an operator and changes nothing else.
	v.deliver(v.decline(v.request(paid, 0)), "conflict")
	v.awaitAttention(paid, "recorded as succeeded, now reported as failed")
	require.Contains(t, v.metrics(), `ebb_sagas{state="attention"} 1`)
	for _, command := range [][]string{{"status"}, {"why", paid}} {
		out, _ := v.run(command...)
		require.Regexp(t, `ebb saga accept-conflict \S+ payments`, out)
	}
	v.requireLedger(paid, "CONFIRMED", vendorTotals{balance: 1, requests: 1})
	require.Regexp(t, `not applied \(conflict\)\s+response: .*"success": ?false`, v.shell(callbackDocs(t, conflictsSection, "sh")))
	v.until(func() (bool, string) { return v.order(paid).Attention == nil, "the order still requires attention" })

	declined := v.create()
	v.deliver(v.decline(v.request(declined, 0)), "applied")
	v.requireLedger(declined, "REJECTED", vendorTotals{balance: 0, requests: 1})
	v.deliver(v.approve(v.request(declined, 0)), "conflict")
	v.awaitAttention(declined, "recorded as failed, now reported as succeeded")
	v.requireLedger(declined, "REJECTED", vendorTotals{balance: 1, requests: 1})

	// A cancel waits for the payment, and then for the refund.
	canceled := v.create()
	payment := v.request(canceled, 0)
	v.cancel(canceled)
	v.awaitSagaState(v.sagaID(canceled), "COMPENSATING")
	v.awaitStep(canceled, "payments do", "RESOLVING")
	for _, named := range []string{`"id":"` + v.idOf(payment), `"key":"` + payment.Key} {
		status, detail = v.post(strings.Replace(webhook, `"id":"psp-1`, named, 1)) // would refund the first order
		require.Equal(t, http.StatusConflict, status, detail)
	}
	v.deliver(v.approve(payment), "applied")
	refund := v.request(canceled, 1)
	require.Equal(t, "/payments/"+v.idOf(payment)+"/refunds", refund.Target)
	v.awaitStep(canceled, "payments undo", "RESOLVING")
	require.Equal(t, "COMPENSATING", v.saga(canceled).State)
	v.deliver(v.approve(refund), "applied")
	v.requireLedger(canceled, "CANCELED", vendorTotals{balance: 0, requests: 2})

	// A failed refund leaves the money with the vendor.
	v.cancel(paid)
	v.deliver(v.decline(v.request(paid, 1)), "applied")
	v.awaitAttention(paid, "undo rejected")
	v.requireLedger(paid, "CANCELING", vendorTotals{balance: 1, requests: 2})
}

func TestCallback_LateResultSurvivesCrash(t *testing.T) {
	t.Parallel()
	const beforeCommit, afterCommit = "sagastore.deliver.before-commit", "sagastore.deliver.after-commit"
	v := startWebhookVendor(t, "1s", beforeCommit+"=kill@1")
	close(v.respond)
	id := v.create()
	v.awaitParked(id, "payments", "do", saga.ReasonPendingTimeout)

	webhook := v.approve(v.request(id, 0))
	v.post(webhook)
	v.awaitKilled(beforeCommit)
	v.restart(afterCommit + "=kill@1")
	require.Equal(t, "PARKED", v.states(id)["payments do"])
	v.until(func() (bool, string) {
		status, detail := v.post(webhook)
		return status == 0, detail
	})
	v.awaitKilled(afterCommit)
	v.restart()
	v.deliver(webhook, "duplicate")
	v.requireLedger(id, "CONFIRMED", vendorTotals{balance: 1, requests: 1})
}
