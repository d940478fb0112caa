//go:build browser

package browser

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/harness"
)

func TestLive_ShowsFailureAndAge(t *testing.T) {
	t.Parallel()
	s := start(t)
	b := openTab(t, s.API())
	b.expect(http.StatusServiceUnavailable)
	b.open("/")
	b.waitText(".summary", "No problems found")

	tx, err := s.DB().Begin(t.Context())
	require.NoError(t, err)
	defer func() { _ = tx.Rollback(t.Context()) }()
	_, err = tx.Exec(t.Context(), "LOCK ebb.sagas")
	require.NoError(t, err)
	b.waitText("#stale", "The database is unreachable or not responding. Last updated")
	b.waitText("h1", "Status unknown")
	require.NotContains(t, b.texts(".summary")[0], "No problems found")
	require.Len(t, b.texts("#live.outdated"), 1, "nothing is green")
	b.checkPage("database-hangs")
	require.NoError(t, tx.Rollback(t.Context()))
	b.waitText(".summary", "No problems found")

	s.Pause()
	defer s.Resume()
	b.waitText("#stale", "The console is unreachable or not responding. Last updated")
	b.until(`document.title.startsWith("Status unknown")`, "the title shows an unknown status")
}

// Browsers open at most six HTTP/1.1 connections to a host.
func TestLive_UpdatesMoreThanSixTabs(t *testing.T) {
	t.Parallel()
	s := start(t)
	first := openTab(t, s.API())
	first.open("/aggregates")
	tabs := []*tab{first}
	for range 7 {
		ctx, cancel := chromedp.NewContext(first.ctx)
		t.Cleanup(cancel)
		require.NoError(t, chromedp.Listen(ctx, first.watch))
		b := &tab{t: t, ctx: ctx, base: first.base}
		b.open("/aggregates")
		tabs = append(tabs, b)
	}
	s.Orders().Create("one", harness.Order{Customer: "customer-1"})
	for _, b := range tabs {
		b.waitText("#live tbody tr", "customer-1")
	}
}

func TestLive_StopsForRemovedUser(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "users.yaml")
	const token = "0f6c1d7be2a94c58b3d1e07a6f4c9b25"
	allow := func(name string) {
		users := fmt.Appendf(nil, "users:\n- { name: %s, role: viewer, token_sha256: %x }\n", name, sha256.Sum256([]byte(name+token)))
		require.NoError(t, os.WriteFile(file, users, 0o600))
	}
	allow("first")
	ebb := harness.Start(t, harness.Options{Sim: harness.StartSim(t), Args: []string{"--users", file}})
	b := openTab(t, ebb.API())
	b.expect(http.StatusUnauthorized)
	command(b, network.SetExtraHTTPHeaders,
		network.SetExtraHTTPHeadersParams{Headers: network.Headers{"Authorization": "Bearer first" + token}})
	b.open("/aggregates")
	b.waitText("#live h1", "Orders")
	allow("second")
	b.waitText("#stale", "You are signed out")
	b.waitGone("#live *")

	// Behind a proxy, the sign-in page does not ask for a token.
	users := "users: [{ name: second, role: viewer }]\nproxy: { header: X-User, from: [192.0.2.1/32] }\n"
	require.NoError(t, os.WriteFile(file, []byte(users), 0o600))
	b.open("/")
	b.waitText("h1", "Sign in to continue")
	b.checkPage("sign-in")
}

// An untouched checkbox is not user input, although its value differs from its default value.
func TestLive_UpdatesPageWithUntouchedCheckbox(t *testing.T) {
	t.Parallel()
	s := start(t)
	b := openTab(t, s.API())
	out, code := s.CLI("destination", "pause", "shipping", "--reason", "maintenance")
	require.Zero(t, code, out)
	s.followToConsole(b, b.create("customer-1", "10"))
	b.waitText(`#live input[type="checkbox"]`, "")
	out, code = s.CLI("destination", "resume", "shipping", "--reason", "maintenance is over")
	require.Zero(t, code, out)
	b.waitText("h1 .pill", "Completed")
}
