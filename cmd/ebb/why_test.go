package main

import (
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/testkit"
)

const (
	loyaltyFile = `destination: loyalty
on: OrderCreated
base_url: "${env:UNSET_LOYALTY_URL}"
idempotent: true
request:
  url: /deals
  body: { order: "{{ event.orderId }}", value: "{{ event.totalAmount }}", customer: "{{ event.customerId }}" }
result:
  - succeeded: has(response.id)
  - rejected: status == 422 && response.code == "customer_unknown"
undo: none
`
	partnerFile = `destination: crm
on: OrderCreated
base_url: "${env:CRM_URL}"
idempotent: true
request:
  url: /deals
  body: { order: "{{ event.orderId }}", value: "{{ event.totalAmount }}", customer: "{{ event.customerId }}" }
result:
  - succeeded: has(response.id)
  - rejected: status == 422 && response.code == "customer_unknown"
undo: none
compensation_hold: { count: 1 }
`
)

// During one outage, 411 orders were reported as waiting "for a free place at the consumer". This
// test triggers each cause externally, then checks that `ebb saga show`, `ebb saga list`, `ebb why`
// and `ebb status` give the same explanation and that the suggested command resolves it.
func TestWhy_ExplainsWaitingOrders(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	files := t.TempDir()
	require.NoError(t, os.CopyFS(files, os.DirFS("testdata/destinations")))
	p := startPipeline(t, files)
	save := func(name, text string) {
		require.NoError(t, os.WriteFile(filepath.Join(files, name+".yaml"), []byte(text), 0o600))
		testkit.Eventually(t, func() (bool, string) {
			out := p.status()
			return strings.Contains(out, name), out
		})
	}
	create := func(customers ...string) (ids []string) {
		for _, customer := range customers {
			ids = append(ids, p.createOrder(customer, "7"))
		}
		return ids
	}
	// show returns the output of `ebb saga show`, which is an error until the event is consumed.
	show := func(id string) string {
		_, text, stderr := p.ebb("saga", "show", id)
		return text + stderr
	}
	// says waits until the saga shows a matching explanation and returns the commands that are suggested for it
	// and for its problem.
	says := func(id, sentence string) (next, nextForAll string) {
		t.Helper()
		testkit.Eventually(t, func() (bool, string) {
			text := show(id)
			found := regexp.MustCompile(`(?m)^  ` + sentence + `.*\n(?:.*\n)*? +next: (.*)$`).FindStringSubmatch(text)
			if found != nil {
				next = found[1]
			}
			return found != nil, text
		})
		require.Regexp(t, sentence, strings.Join(strings.Fields(p.mustRun("saga", "list")), " "))
		require.Regexp(t, sentence, p.mustRun("why", id))
		problem := regexp.MustCompile(sentence + `.*\n.* order total .* USD.*\n(?:.*\n){0,2}? +next: (.*)`)
		status := p.status()
		require.Regexp(t, problem, status)
		return next, problem.FindStringSubmatch(status)[1]
	}
	does := func(command string) {
		t.Helper()
		args := strings.Fields(strings.NewReplacer("ebb ", "", "TEXT", "test").Replace(command))
		p.mustRun(args...)
	}
	ends := func(status string, ids ...string) {
		t.Helper()
		for _, id := range ids {
			testkit.Eventually(t, func() (bool, string) {
				text := show(id)
				return strings.Contains(text, "  "+status+"\n") && !strings.Contains(text, "next: "), text
			})
		}
	}

	p.mustRun("run", "simulator", "rates", "*=1")
	waiting := create("a", "b", "c", "d", "e")
	says(waiting[4], `API down. inventory returned 5\d\d`)
	p.mustRun("run", "simulator", "rates", "--quiet")
	ends("Completed", waiting...)

	p.mustRun("destination", "pause", "billing", "--reason", "duplicate charges")
	waiting = create("f")
	next, nextForAll := says(waiting[0], `Paused. .* paused billing: “duplicate charges”`)
	require.Equal(t, nextForAll, next)
	does(next)
	ends("Completed", waiting...)

	save("crm", partnerFile)
	ends("Completed", create("g")...)
	// The hold starts with the second rejection, and concurrent orders can be rejected in any sequence.
	ends("Undone", create("h-reject-crm")...)
	waiting = create("i-reject-crm", "j-reject-crm")
	const onHold = `Undo on hold. crm returned 4\d\d`
	says(waiting[0], onHold)
	says(waiting[1], onHold)
	compensate := regexp.MustCompile(`must be undone(?: instead)?: (.*)`)
	does(compensate.FindStringSubmatch(show(waiting[1]))[1] + " --yes")
	ends("Undone", waiting[1])
	does(compensate.FindStringSubmatch(p.status())[1] + " --yes")
	ends("Undone", waiting...)

	save("loyalty", loyaltyFile)
	waiting = create("k")
	next, nextForAll = says(waiting[0], `Misconfigured. loyalty needs a valid value in UNSET_LOYALTY_URL`)
	require.Equal(t, nextForAll, next)
	require.Contains(t, next, "set UNSET_LOYALTY_URL")
	resp, err := http.Get(p.run.Ops + "/readyz")
	require.NoError(t, err)
	require.NoError(t, resp.Body.Close())
	require.Equal(t, http.StatusServiceUnavailable, resp.StatusCode, "it cannot do its work")
	save("loyalty", strings.Replace(loyaltyFile, "${env:UNSET_LOYALTY_URL}", p.run.Simulator, 1))
	ends("Completed", waiting...)

	save("crm", partnerFile+"retyr: {}\n")
	status := func(says string, is bool) {
		t.Helper()
		testkit.Eventually(t, func() (bool, string) {
			out := p.status()
			return strings.Contains(out, says) == is, out
		})
	}
	status(`crm.yaml:13:1: unknown key "retyr"`, true)
	save("crm", partnerFile)
	status("a destination file is invalid", false)

	// Any related ID resolves to the order.
	done := p.finishOrder("kim", "7")
	order := strconv.FormatInt(done.Order.ID, 10)
	effects := p.runJSON("run", "simulator", "ledger", order, "--destination", "billing")
	is := "order " + order + `: Completed. \d steps succeeded.\n  event: OrderCreated, published at `
	for id, says := range map[string]string{
		order: "^" + is, done.Saga.ID: "^matched event ID in " + is, done.Saga.Steps[0].Key: "^matched idempotency key in " + is,
		"kim":                           "^the latest order for customer kim is " + is,
		effects[0]["resource"].(string): `^matched \$\S+ in a response from billing in ` + is,
	} {
		require.Regexp(t, says, p.mustRun("why", id), id)
	}
	_, stderr := p.requireExit(exitNotFound, "why", "nothing-like-it")
	require.Contains(t, stderr, "no such saga")
}
