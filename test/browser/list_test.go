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
	s := startHotel(t)
	b := openTab(t, s.API())
	ids := s.refundsRejected("ann", "bob")
	out, code := s.CLI("destination", "pause", "room", "--reason", "maintenance")
	require.Zero(t, code, out)
	b.open("/")
	b.waitText(".problem", "422 the account is closed")

	b.click(".affected a")
	b.waitText("tbody tr", "requires operator action")
	require.Equal(t, []string{"booking/" + ids[1], "booking/" + ids[0]}, b.texts("tbody th"))
	b.checkPage("filtered")
	b.click("tbody th a")
	b.expand("Event data")
	b.waitText(".event pre", "guest")
	b.checkPage("event")
	b.open("/aggregates")
	b.fill("#filters [name=cause]", "no such cause")
	b.click("#filters button")
	b.waitText(".empty", "No aggregates match")

	b.click(`nav a[href="/sources"]`)
	b.waitText("#source-booking", "Ebb's relay")
	b.checkPage("sources")

	b.click(`nav a[href="/audit"]`)
	b.waitText("tbody tr", "maintenance")
	b.checkPage("audit")
}

func TestLive_KeepsSelectionAndFocusWithoutID(t *testing.T) {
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
