package main

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/producer/sample/project"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/flowtest"
)

func requireExit(t *testing.T, want int, args ...string) (stdout, stderr string) {
	t.Helper()
	status, stdout, stderr := ebb(t, args...)
	require.Equal(t, want, status, "%v: %s%s", args, stdout, stderr)
	return stdout, stderr
}

const billingCases = `event: { orderId: 1, customerId: c-1, totalAmount: 99.90, currency: USD }
from: { fraudCheck: { riskScore: 10 } }
cases:
  - name: charged, then refunded
    calls:
      - request: { url: /api/billing, body: { orderId: 1, customerId: c-1, amount: 99.90, currency: USD } }
        response: { status: 200, body: { status: success, transaction: { id: tx-1 } } }
        result: succeeded
      - call: undo
        request: { url: /api/billing/tx-1/refund }
  - name: declined
    calls:
      - { response: { status: 422, body: { code: card_declined } }, result: rejected }
`

func TestCheck_PrintsCallsAndRunsCases(t *testing.T) {
	testkit.Slow(t)
	t.Chdir(t.TempDir())
	shipped, err := fs.Sub(project.Files, "consumers")
	require.NoError(t, err)
	require.NoError(t, os.CopyFS("consumers", shipped))
	require.NoError(t, os.WriteFile("consumers/billing.test.yaml", []byte(billingCases), 0o600))
	calls, _ := requireExit(t, exitOK, "check", "consumers/billing.yaml",
		"--event", `{"orderId": 1, "customerId": "c-1", "totalAmount": 99.90, "currency": "USD"}`,
		"--from", `fraudCheck={"riskScore": 10}`,
		"--response", `200 {"status": "success", "transaction": {"id": "tx-1"}}`)
	results, _ := requireExit(t, exitOK, "check")
	for _, want := range []string{
		"request\n    POST ${env:BILLING_URL}/api/billing\n", `"amount": 99.90`, "response 200: succeeded\n    matched result[0] at line",
		"undo\n    POST ${env:BILLING_URL}/api/billing/tx-1/refund\n", "shipping.yaml has no test file", "2 passed, 0 failed",
	} {
		require.Contains(t, calls+results, want)
	}

	broken := strings.Replace(billingCases, "tx-1/refund", "tx-2/refund", 1)
	require.NoError(t, os.WriteFile("consumers/billing.test.yaml", []byte(broken), 0o600))
	stdout, _ := requireExit(t, exitFailed, "check")
	require.Contains(t, stdout, "consumers/billing.test.yaml:9: FAIL charged, then refunded: undo (- expected, + actual)\n"+
		"    - url: /api/billing/tx-2/refund\n    + url: /api/billing/tx-1/refund\n")
	stdout, _ = requireExit(t, exitFailed, "check", "--json")
	require.Len(t, parseJSONLines(t, stdout)[0]["cases"], 2)
}

func TestDestinationAdd_ReferenceExample(t *testing.T) {
	testkit.Slow(t)
	page, err := os.ReadFile("../../docs/reference/destination-files.md")
	require.NoError(t, err)
	var written string
	for _, example := range strings.Split(string(page), "```sh\n")[1:] { // each is for a project of its own
		t.Chdir(t.TempDir())
		for _, command := range regexp.MustCompile("(?m)^ebb (.*)$").FindAllStringSubmatch(example, -1) {
			stdout, _ := requireExit(t, exitOK, strings.Fields(command[1])...)
			written += stdout
		}
	}
	for _, name := range []string{"stripe", "stripe-authorize", "stripe-capture", "stripe-refund"} {
		require.Contains(t, written, "wrote consumers/"+name+".yaml\nwrote consumers/"+name+".test.yaml\n")
	}
}

func TestCheck_ExitCodes(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	const file = "../../consumers/fraudCheck.yaml"
	event := filepath.Join(t.TempDir(), "order.json")
	require.NoError(t, os.WriteFile(event, []byte(`{"orderId":1,"customerId":"c","totalAmount":1.50,"currency":"USD"}`), 0o600))
	stdout, _ := requireExit(t, exitOK, "check", file, "--event", event, "--response", `200 {"riskScore": 10}`, "--json")
	require.Contains(t, stdout, `\"totalAmount\":1.50`)
	stdout, _ = requireExit(t, exitFailed, "check", file, "--event", "{}")
	require.Contains(t, stdout, "request: parked\n    body.orderId")
	for want, args := range map[string][]string{
		"found no source or destination files": {t.TempDir()},
		"require --event":                      {file, "--response", "200"},
		"requires a destination file":          {"../../consumers", "--event", "{}"},
		"--event: invalid JSON":                {file, "--event", "{a}"},
		"expected [CALL] STATUS":               {file, "--event", event, "--response", "{}"},
		"the file has no poll":                 {file, "--event", event, "--response", "poll 200"},
	} {
		_, stderr := requireExit(t, exitUsage, append([]string{"check"}, args...)...)
		require.Contains(t, stderr, want)
	}
}

func TestDestinationAdd_WritesTestedFiles(t *testing.T) {
	testkit.Slow(t)
	t.Chdir(t.TempDir())
	requireExit(t, exitOK, "init", ".", "--example", "--schemas")
	requireExit(t, exitOK, "check")
	list, _ := requireExit(t, exitOK, "destination", "add")
	require.Contains(t, list, "\nstripe-capture ")
	_, stderr := requireExit(t, exitNotFound, "destination", "add", "strype")
	require.Contains(t, stderr, strings.TrimSpace(list))

	_, stderr = requireExit(t, exitUsage, "destination", "add", "stripe-refund")
	require.Contains(t, stderr, "--on is required")
	_, stderr = requireExit(t, exitUsage, "destination", "add", "stripe-refund", "--on", "example.returned")
	require.Contains(t, stderr, "stripe-refund depends on stripe-capture; add that template first")

	stdout, _ := requireExit(t, exitOK, "destination", "add", "stripe-capture", "--aggregate", "example", "--on", "example.shipped")
	require.Contains(t, stdout,
		"stripe-authorize runs on example.created\nstripe-capture runs on example.shipped\nstripe-capture is a pivot")
	requireExit(t, exitOK, "destination", "add", "stripe-refund", "--on", "example.returned")
	require.Contains(t, stdout, "wrote consumers/stripe-authorize.test.yaml")
	require.Contains(t, stdout, "STRIPE_KEY, EBB_ENCRYPTION_KEY")
	require.Regexp(t, `next: correct consumers/stripe-capture.yaml:.* needs unique_by for example.shipped`, stdout)
	source, err := os.ReadFile("sources/example.yaml")
	require.NoError(t, err)
	rules := "unique_by:\n  example.shipped: once\n  example.returned: $.returnId\n"
	require.NoError(t, os.WriteFile("sources/example.yaml", []byte(strings.Replace(string(source), "unique_by:\n", rules, 1)), 0o600))
	stdout, _ = requireExit(t, exitOK, "check", "consumers")
	require.Contains(t, stdout, "redact requires an encryption key")
	t.Setenv("EBB_ENCRYPTION_KEY", "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=")
	requireExit(t, exitOK, "check", "consumers")
	for _, name := range []string{"consumers/echo", "consumers/stripe-capture", "consumers/stripe-capture.test", "sources/example"} {
		path := name + ".yaml"
		text, err := os.ReadFile(path)
		require.NoError(t, err)
		modeline := regexp.MustCompile(`^# yaml-language-server: \$schema=(.*)`).FindSubmatch(text)
		require.NotNil(t, modeline, path)
		require.FileExists(t, filepath.Join(filepath.Dir(path), string(modeline[1])))
	}

	requireExit(t, exitUsage, "destination", "add", "stripe", "--name", "echo")
	require.NoError(t, os.WriteFile("consumers/stripe.test.yaml", []byte("mine"), 0o600))
	_, stderr = requireExit(t, exitUsage, "destination", "add", "stripe")
	require.Contains(t, stderr, "stripe.test.yaml already exists")
	require.NoFileExists(t, "consumers/stripe.yaml")

	requireExit(t, exitOK, "destination", "add", "twilio", "--dir", "drafts", "--name", "sms",
		"--aggregate", "booking", "--on", "booking.placed")
	_, stderr = requireExit(t, exitUsage, "check", "drafts/sms.yaml")
	require.Contains(t, stderr, "no source declares the aggregate booking")
	require.NoError(t, os.WriteFile("sources/booking.yaml", []byte("aggregate: booking\ntopic: bookings"), 0o600))
	requireExit(t, exitOK, "check", "drafts/sms.yaml")
}

func TestCheck_SaysThatAVersionCannotBeAddedLater(t *testing.T) {
	t.Chdir(t.TempDir())
	flowtest.Files{
		"sources/order.yaml": "{ aggregate: order, outbox: { table: public.orders } }",
		"sources/trip.yaml":  "{ aggregate: trip, outbox: { table: public.trips }, fields: { version: version } }",
	}.Write(t, ".")
	_, stdout, stderr := ebb(t, "check")
	require.Contains(t, stdout, "public.orders\n  Without fields.version", stderr)
	require.NotContains(t, stdout, "public.trips\n  Without fields.version")
}
