//go:build browser

package browser

import (
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/harness"
)

func (b *tab) script(text string) { b.t.Helper(); run(b, chromedp.Evaluate[chromedp.Void](text)) }

func TestConsole_FollowsCountToListAndAudit(t *testing.T) {
	t.Parallel()
	s := startHotel(t)
	b := openTab(t, s.API())
	ids := s.refundsRejected("ann", "bob")
	b.open("/")
	b.waitText(".problem", "422 the account is closed")

	b.click(".affected a")
	b.waitText("#queue tbody tr", "Undo blocked")
	require.ElementsMatch(t, ids, b.texts("tbody th"))
	checkSelection(b, s)
	b.click("tbody th a")
	b.expand("Event data")
	b.waitText(".event pre", "guest")
	b.checkPage("event")
	b.open("/aggregates")
	b.expand("Filter")
	b.fill("#filters [name=error]", "no_such_error")
	b.click("#filters button")
	b.waitText(".empty", " match")
	b.checkPage("list-empty")

	b.click(`nav a[href="/sources"]`)
	b.waitText("#source-booking", "Ebb's relay")
	b.checkPage("sources")

	out, code := s.CLI("destination", "pause", "room", "--reason", "maintenance")
	require.Zero(t, code, out)
	b.click(`nav a[href="/audit"]`)
	b.waitText("tbody tr", "maintenance")
	b.checkPage("audit")
}

// checkSelection selects the two blocked bookings of the list and retries them while a third arrives. It
// returns to the list.
func checkSelection(b *tab, s hotel) {
	list := b.url()
	b.script(`document.getElementById("pick-all").click()`)
	b.waitText(".selection", "481.00 CHF")
	_, err := s.DB().Exec(b.t.Context(), "UPDATE ebb.events SET amount = 9007199254740993.01 WHERE customer = 'ann'")
	require.NoError(b.t, err)
	s.refundsRejected("cy")
	b.waitText("#queue tbody", "BK-cy")
	b.waitText("#navigation .tally:not(.unsure)", "3")
	b.waitText(".selection", "2 selected Booking total 9,007,199,254,741,233.51 CHF")
	b.checkPage("list-selection")

	b.click(".selection [value=retry]")
	b.waitText("#start", "Retry 2")
	run(b, chromedp.Navigate(list))
}

func TestLive_KeepsSelectionAndFocusWithoutID(t *testing.T) {
	t.Parallel()
	s := start(t)
	b := openTab(t, s.API())
	b.open("/")
	b.waitText(".summary", "No problems found")
	const open = `document.querySelector('.flow a[href="/destinations/billing"]')`
	b.script(open + `.focus(); getSelection().selectAllChildren(document.querySelector("h2"))`)
	out, code := s.CLI("destination", "pause", "shipping", "--reason", "maintenance")
	require.Zero(t, code, out)
	s.Orders().Create("one", harness.Order{})
	b.waitText("#stale", "Updates are paused while text is selected")
	b.until(`getSelection().toString() === "Activity"`, "the text is still selected")
	b.script("getSelection().removeAllRanges()")
	b.waitText("h1", "shipping is paused")
	b.until("document.activeElement === "+open, "the link still has the focus")
}
