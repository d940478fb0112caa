//go:build browser

package browser

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/harness"
)

// back presses the browser's Back button, and does not wait for the page.
func (b *tab) back() {
	b.t.Helper()
	history, err := chromedp.Call(b.timeoutContext(), page.GetNavigationHistory, cdp.Empty{})
	require.NoError(b.t, err)
	command(b, page.NavigateToHistoryEntry, page.NavigateToHistoryEntryParams{EntryID: history.Entries[history.CurrentIndex-1].ID})
}

// backTo presses Back, and waits until the browser has loaded a page with the path.
func (b *tab) backTo(path string) {
	b.t.Helper()
	b.back()
	b.until(fmt.Sprintf(`location.pathname === %q && document.readyState === "complete"`, path), "Back leads to "+path)
}

// submitTwice sends a form twice with its button, as a double click does. The browser shows only the second response.
func (b *tab) submitTwice(button string) {
	b.t.Helper()
	b.script(fmt.Sprintf(`{
  const button = document.querySelector(%q);
  const action = button.getAttribute("formaction") ?? button.form.getAttribute("action");
  fetch(action, { method: "POST", body: new URLSearchParams(new FormData(button.form, button)), keepalive: true }).catch(() => {});
}`, button))
	b.click(button)
}

func TestSignOut_HidesThePagesOfATokenUser(t *testing.T) {
	t.Parallel()
	const token = "0f6c1d7be2a94c58b3d1e07a6f4c9b25"
	file := filepath.Join(t.TempDir(), "users.yaml")
	users := fmt.Appendf(nil, "users: [{ name: ada, role: viewer, token_sha256: %x }]", sha256.Sum256([]byte(token)))
	require.NoError(t, os.WriteFile(file, users, 0o600))
	ebb := harness.Start(t, harness.Options{Sim: harness.StartSim(t), Args: []string{"--users", file}})
	b := openTab(t, ebb.API())
	b.expect(http.StatusUnauthorized)
	b.open("/destinations")
	b.checkPage("sign-in-token")
	b.fill("#token", token+"0")
	b.click("form button")
	b.waitText("main", "No user has this token")

	for _, scripts := range []bool{true, false} {
		if !scripts {
			b.disableScripts()
		}
		b.fill("#token", token)
		b.click("form button")
		b.waitText("h1", "Destinations")
		b.click(`nav a[href="/audit"]`)
		b.click(".user button")
		b.waitText("h1", "You have signed out")
		for _, path := range []string{"/audit", "/destinations"} {
			b.backTo(path)
			b.waitText("h1", "Sign in to continue")
			require.Empty(t, b.value("#token"))
		}
		run(b, chromedp.Reload())
		b.waitText("h1", "Sign in to continue")
	}
}

func TestNavigation_OnAPhone(t *testing.T) {
	t.Parallel()
	s := startHotel(t)
	for n := range 51 {
		s.publish("placed", fmt.Sprint("guest-", n))
	}
	s.await("ebb.sagas WHERE state = 'COMPLETED' HAVING count(*) = 51")
	b := openTab(t, s.API())
	b.resize(390, phoneHeight)
	for _, status := range []string{"undone", "completed"} {
		b.open("/aggregates?since=1h&status=" + status)
		b.until(`{ const tab = document.querySelector(".tabs [aria-current]").getBoundingClientRect();
			tab.left >= 0 && tab.right <= innerWidth && tab.bottom <= innerHeight }`, "the selected tab is on the screen")
	}
	b.screenshot("tabs-narrow")

	var pages [][]string
	var urls []string
	for range 2 {
		pages = append(pages, b.texts("tbody th"))
		urls = append(urls, b.url())
		b.click("#next")
	}
	require.Len(t, b.texts("tbody th"), 1)
	b.checkPage("list-last-page")
	for _, n := range []int{1, 0} {
		b.click("#previous")
		require.Equal(t, urls[n], b.url())
		require.Equal(t, pages[n], b.texts("tbody th"))
	}
	b.waitGone("#previous")

	b.click(`nav a[href="/docs/"]`)
	b.click(`article a[href="reference/states.md"]`)
	b.waitText("article table", "Next state")
	b.screenshot("manual-states")
}
