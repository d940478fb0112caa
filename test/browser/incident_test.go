//go:build browser

package browser

import (
	"fmt"
	"regexp"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// jargon matches rule text, a UUID, the name of an internal state and a chain of colons.
var jargon = regexp.MustCompile(`==|result\[|[0-9a-f]{8}-[0-9a-f]{4}-|[A-Z]{5,}|(?i:parked|saga|aggregate|compensat)|: .*: `)

// checkHeadlines checks that the elements that match selector exist and are in plain words.
func (b *tab) checkHeadlines(selector string) {
	b.t.Helper()
	headlines := b.texts(selector)
	require.NotEmpty(b.t, headlines, selector)
	for _, text := range headlines {
		assert.NotRegexp(b.t, jargon, text)
	}
}

// inView counts the elements that match selector and are entirely visible without scrolling.
func (b *tab) inView(selector string) int {
	b.t.Helper()
	return run(b, chromedp.Evaluate[int](fmt.Sprintf(`[...document.querySelectorAll(%q)].map(e => e.getBoundingClientRect())
		.filter(r => r.height > 0 && r.bottom + scrollY <= innerHeight && r.right <= innerWidth).length`, selector)))
}

// problemRow returns the selector of the row whose headline contains text.
func problemRow(text string) string { return fmt.Sprintf(`.problem:has(th[title*=%q])`, text) }

func TestIncident_IsUnderstoodAtAGlance(t *testing.T) {
	t.Parallel()
	s := startIncident(t)
	b := openTab(t, s.API())
	b.open("/")
	checkIncidentStatus(b)
	checkProblemMenu(b, s)

	b.click(problemRow("balance_insufficient") + " .affected a")
	require.Len(t, b.texts("#live tbody tr"), 5, "the list has the orders that the problem counts")
	b.open("/aggregates?source=booking&status=needs-action")
	assert.GreaterOrEqual(t, b.inView("#live tbody tr"), 14)
	b.checkHeadlines("#live tbody .grow")
	b.checkPage("incident-list")

	for _, order := range []struct{ name, id, headline string }{
		{"refund-blocked", s.refundBlocked, "Refund blocked"},
		{"in-doubt", s.inDoubt, "Outcome unknown"},
		{"awaiting-callback", s.awaitingCallback, "Waiting for a callback"},
	} {
		b.open("/aggregates/booking/" + order.id)
		b.waitText("#why", order.headline)
		b.checkHeadlines("h1, #why h2")
		b.checkPage("incident-" + order.name)
	}

	b.open("/")
	b.click(problemRow("currency_not_enabled") + " a.button")
	b.waitText("h1", "8 bookings")
	b.checkHeadlines("h1")
	b.checkPage("incident-plan")

	b.open("/")
	hold := problemRow("plan_retired")
	assert.Equal(t, []string{"Retry 10…", "Undo 10…"}, b.texts(hold+" a.button"))
	b.click(hold + " .origin a")
	require.Len(t, b.texts("#live tbody tr"), 2, "the list has the orders that were undone before the hold")
	b.checkPage("incident-undone")

	b.open("/")
	b.click(hold + " a.button + a.button")
	b.waitText("h1", "Release the hold")
	b.checkPage("incident-hold")
}

func checkIncidentStatus(b *tab) {
	b.t.Helper()
	b.waitText("#needs-action", "Dead letters")
	b.waitText("#retrying", "503 upstream_unavailable")
	b.waitText("#retrying", "429 rate_limited")
	b.waitText("#node-rooms", "16 waiting")
	b.waitText("#paused", "4 vouchers")
	b.waitText(".source", "All events accounted for")

	t := b.t
	assert.Len(t, b.texts(".problem"), 9)
	assert.Equal(t, 1, b.inView(".summary"))
	assert.Equal(t, 1, b.inView("#sources"))
	assert.Equal(t, 7, b.inView(".node"))
	assert.Equal(t, 6, b.inView("#needs-action .problem"))
	assert.Regexp(t, `^\d+ bookings need action, with a booking total of .*EUR and .*GBP$`, b.texts("h1")[0])
	b.checkHeadlines(".summary, .problem th, .source, .node, #pipeline, #newest-undone .grow")

	// An API that answers is up, however many orders are blocked there.
	assert.Equal(t, []string{"fraud", "payments", "insurance", "loyalty"}, b.texts(".node.good strong"))
	assert.Equal(t, []string{"rooms"}, b.texts(".node.bad strong"))
	assert.Equal(t, []string{"email"}, b.texts(".node.warn strong"))
	assert.Equal(t, []string{"giftpay"}, b.texts(".node.idle strong"))
	b.waitText("#node-payments", "13 need action")
	b.checkPage("incident-status")
}

func checkProblemMenu(b *tab, s *incident) {
	b.t.Helper()
	row := problemRow("balance_insufficient")
	click := func(selector string) { b.script(fmt.Sprintf("document.querySelector(%q).click()", selector)) }
	click(row + " summary")
	s.place("voucher", 1, "EUR", reply{})
	b.waitText("#paused", "5 vouchers")
	b.waitText(row+" details[open]", "Open the oldest")
	b.script(`Object.defineProperty(navigator, "clipboard", {value: {writeText: async text => { window.copied = text }}})`)
	click(row + " .copy")
	b.until(`window.copied?.startsWith("ebb saga retry")`, "the command is copied")
	b.press("Escape")
	b.waitGone(".menu[open]")

	click(row + " summary")
	b.waitText(row+" details[open]", "Open the oldest")
	click("h1")
	b.waitGone(".menu[open]")
}
