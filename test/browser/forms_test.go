//go:build browser

package browser

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/embedded/simulator"
)

// invalid selects the field that a refusal is about.
const invalid = "[aria-invalid=true][aria-describedby=problem]"

func (b *tab) choose(answer string) {
	b.t.Helper()
	b.until(fmt.Sprintf("[...document.querySelectorAll('[type=radio][value=%s]')].some(e => !e.click())", answer), answer+" is chosen")
}

// paste enters text that has no keys on a keyboard.
func (b *tab) paste(selector, text string) {
	b.t.Helper()
	b.until(fmt.Sprintf("[...document.querySelectorAll(%q)].some(e => e.value = %q)", selector, text), selector+" has the text")
}

func TestConsole_KeepsRefusedFilter(t *testing.T) {
	t.Parallel()
	s, _, lost := loseSecondResponse(t)
	b := openTab(t, s.API())
	b.expect(http.StatusBadRequest)
	b.open("/aggregates?status=needs-action")
	b.expand("Filter")
	b.fill("#filters [name=since]", "last week")
	b.fill("#filters [name=until]", "2099-01-01")
	b.click("#filters button")
	b.waitText("#problem", "must be a time")
	run(b, chromedp.Reload())
	require.Equal(t, "last week", b.value(invalid))
	require.Equal(t, "2099-01-01", b.value("#filters [name=until]"))
	b.checkPage("refused-filter")

	b.fill(invalid, "1w")
	b.click("#filters button")
	b.waitText(".chip", "1w ago")
	require.Equal(t, []string{lost}, b.texts("tbody th"))
}

func TestConsole_KeepsRefusedConfirmation(t *testing.T) {
	t.Parallel()
	s, paid, _ := loseSecondResponse(t)
	b := openTab(t, s.API())
	b.expect(http.StatusBadRequest)
	b.open("/aggregates/order/" + paid + "/cancel")
	b.paste("#confirm [name=reason]", "ticket\u200b42")
	b.click("#start")
	b.waitText("#problem", `invisible character after "ticket"`)
	require.Equal(t, "ticket\u200b42", b.value(invalid))
	b.checkPage("refused-confirmation")

	b.paste(invalid, "ticket\u00a042")
	b.click("#start")
	b.waitText("h1 .pill", "Undone")
	b.waitText("#activity", "ticket 42")
}

func TestConsole_ChangesYesToNo(t *testing.T) {
	t.Parallel()
	for name, hasScripts := range map[string]bool{"with JavaScript": true, "without JavaScript": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, _, lost := loseSecondResponse(t)
			b := openTab(t, s.API())
			b.expect(http.StatusBadRequest)
			if !hasScripts {
				b.disableScripts()
			}
			b.open("/aggregates/order/" + lost)
			b.choose("happened")
			b.fill("[name=response]", "{}")
			b.click("#primary")
			b.waitText("#problem", "Paste the whole response")
			require.Equal(t, "{}", b.value(invalid))
			if hasScripts {
				b.checkPage("refused-answer")
			}

			b.choose("not-happened")
			b.click("#primary")
			b.waitText("h1", "not processed")

			// The charge did happen, so the operator changes the answer back.
			b.open("/aggregates/order/" + lost)
			b.choose("not-happened")
			b.choose("happened")
			charge := s.sim.Effects(simulator.Filter{Aggregate: lost})[0].Resource
			b.fill("[name=response]", fmt.Sprintf(`{"transaction":{"id":%q}}`, charge))
			b.click("#primary")
			b.fill("#confirm [name=reason]", "found in the dashboard")
			b.click("#start")
			b.waitText("#activity", "found in the dashboard")
			require.Len(t, s.sim.Effects(simulator.Filter{Aggregate: lost}), 1)
		})
	}
}
