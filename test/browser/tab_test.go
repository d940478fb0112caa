//go:build browser

package browser

import (
	"context"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/cdproto/page"
	cdpruntime "github.com/chromedp/cdproto/runtime"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// waitTimeout is the timeout for each wait.
const waitTimeout = 90 * time.Second

// tab is a tab in a dedicated Chromium instance.
type tab struct {
	t    *testing.T
	ctx  context.Context
	base string

	clicks int

	mu       sync.Mutex
	errs     []string
	expected map[int64]bool // expected HTTP statuses, which Chromium logs as errors
}

func openTab(t *testing.T, base string) *tab {
	t.Helper()
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.NoSandbox)
	ctx, cancel := chromedp.NewExecAllocator(context.Background(), options...)
	t.Cleanup(cancel)
	ctx, cancel = chromedp.NewContext(ctx)
	t.Cleanup(cancel)
	b := &tab{t: t, ctx: ctx, base: base, expected: map[int64]bool{}}
	require.NoError(t, chromedp.Listen(ctx, b.watch), "start Chromium")
	command(b, log.Enable, cdp.Empty{})
	command(b, network.Enable, network.EnableParams{})
	command(b, cdpruntime.Enable, cdp.Empty{})
	b.resize(desktopWidth, desktopHeight)
	b.setColorScheme("light")
	t.Cleanup(func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		require.Empty(t, b.errs, "browser errors")
	})
	return b
}

// command sends a DevTools protocol command.
func command[P, R any](b *tab, cmd cdp.Command[P, R], params P) {
	b.t.Helper()
	_, err := chromedp.Call(b.timeoutContext(), cmd, params)
	require.NoError(b.t, err)
}

// run performs an action and fails the test on error or timeout.
func run[T any](b *tab, action chromedp.Action[T]) T {
	b.t.Helper()
	v, err := chromedp.Run(b.timeoutContext(), action)
	require.NoError(b.t, err)
	return v
}

// watch records browser events that should fail the test.
func (b *tab) watch(event any) {
	switch e := event.(type) {
	case *log.EventEntryAdded:
		if e.Entry.Level == log.EntryLevelError || e.Entry.Level == log.EntryLevelWarning {
			b.recordError("log: %s %s", e.Entry.Text, e.Entry.URL)
		}
	case *cdpruntime.EventConsoleAPICalled:
		b.recordError("console.%s", e.Type)
	case *cdpruntime.EventExceptionThrown:
		b.recordError("exception: %s", e.ExceptionDetails.Text)
	case *page.EventJavascriptDialogOpening:
		b.recordError("dialog: %s", e.Message)
	case *network.EventRequestWillBeSent:
		if u, err := url.Parse(e.Request.URL); err != nil {
			b.recordError("request with a malformed URL: %v", err)
		} else if u.Scheme+"://"+u.Host != b.base {
			b.recordError("request to an external host: %s", e.Request.URL)
		}
	}
}

func (b *tab) recordError(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	b.mu.Lock()
	defer b.mu.Unlock()
	for status := range b.expected {
		if strings.Contains(text, fmt.Sprintf("status of %d", status)) {
			return
		}
	}
	b.errs = append(b.errs, text)
}

// expect allows responses with the given error status, which Chromium logs.
func (b *tab) expect(status int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.expected[status] = true
}

func (b *tab) open(path string) { b.t.Helper(); run(b, chromedp.Navigate(b.base+path)) }

func (b *tab) url() string { b.t.Helper(); return run(b, chromedp.Location()) }

// click follows a link or submits a form and waits for the next page. It finds and clicks the
// element in one step because a live update may replace the element at any time.
func (b *tab) click(selector string) {
	b.t.Helper()
	b.clicks++
	b.until(fmt.Sprintf("document.querySelector(%q) !== null", selector), selector+" exists")
	_, err := chromedp.RunResponse(b.timeoutContext(),
		chromedp.Evaluate[chromedp.Void](fmt.Sprintf("document.querySelector(%q).click()", selector)))
	require.NoError(b.t, err, selector)
}

// expand expands the details element with the given title.
func (b *tab) expand(title string) {
	b.t.Helper()
	b.clicks++
	b.until(fmt.Sprintf("[...document.querySelectorAll('summary')].some(e => e.innerText.trim() === %q "+
		"&& (e.parentElement.open || !e.click()))", title), title+" is open")
}

func (b *tab) timeoutContext() context.Context {
	ctx, cancel := context.WithTimeout(b.ctx, waitTimeout)
	b.t.Cleanup(cancel)
	return ctx
}

func (b *tab) fill(selector, text string) {
	b.t.Helper()
	b.waitText(selector, "") // the page may still be loading
	run(b, chromedp.Evaluate[string](fmt.Sprintf("document.querySelector(%q).value = \"\"", selector)))
	run(b, chromedp.SendKeys(chromedp.CSS(selector), text))
}

func (b *tab) value(selector string) string {
	b.t.Helper()
	return run(b, chromedp.Value(chromedp.CSS(selector)))
}

// waitText waits until an element matching selector contains text.
func (b *tab) waitText(selector, text string) {
	b.t.Helper()
	b.until(fmt.Sprintf("[...document.querySelectorAll(%q)].some(e => e.innerText.includes(%q))", selector, text), selector+" shows "+text)
}

// waitGone waits until no element matches selector.
func (b *tab) waitGone(selector string) {
	b.t.Helper()
	b.until(fmt.Sprintf("document.querySelector(%q) === null", selector), selector+" is gone")
}

// until waits until expression is true. It polls over the DevTools protocol, so it works with
// JavaScript disabled and across page loads.
func (b *tab) until(expression, what string) {
	b.t.Helper()
	ctx := b.timeoutContext()
	tick := time.NewTicker(100 * time.Millisecond)
	defer tick.Stop()
	for {
		// Ignore errors because a loading page has no execution context.
		if ok, err := chromedp.Run(ctx, chromedp.Evaluate[bool](expression)); err == nil && ok {
			return
		}
		select {
		case <-ctx.Done():
			text, _ := chromedp.Run(b.ctx, chromedp.Evaluate[string]("document.body.innerText"))
			b.t.Fatalf("timed out after %s waiting until %s; page text:\n%s", waitTimeout, what, text)
		case <-tick.C:
		}
	}
}

func (b *tab) texts(selector string) []string {
	b.t.Helper()
	return run(b, chromedp.Evaluate[[]string](fmt.Sprintf("[...document.querySelectorAll(%q)].map(e => e.innerText.trim())", selector)))
}

// mark sets a marker that is cleared by a page reload.
func (b *tab) mark() { b.t.Helper(); run(b, chromedp.Evaluate[bool]("window.ebbMark = true")) }

func (b *tab) marked() bool {
	b.t.Helper()
	return run(b, chromedp.Evaluate[bool]("window.ebbMark === true"))
}

func (b *tab) disableScripts() {
	b.t.Helper()
	command(b, emulation.SetScriptExecutionDisabled, emulation.SetScriptExecutionDisabledParams{Value: true})
}

func (b *tab) press(key string) {
	b.t.Helper()
	run(b, chromedp.KeyEvent(map[string]string{"Enter": kb.Enter, "Tab": kb.Tab, "Escape": kb.Escape}[key]))
}

func (b *tab) typeText(text string) { b.t.Helper(); run(b, chromedp.KeyEvent(text)) }

// tabTo presses Tab until the focused element has the given text or ID. It gives up after 40
// presses.
func (b *tab) tabTo(want string) {
	b.t.Helper()
	var seen []string
	for range 40 {
		b.press("Tab")
		got := run(b, chromedp.Evaluate[[]string]("[document.activeElement.innerText.trim(), document.activeElement.id]"))
		if got[0] == want || got[1] == want {
			return
		}
		seen = append(seen, got...)
	}
	b.t.Fatalf("Tab never focused %q; visited %q", want, seen)
}

// The sizes of a small laptop's window and of a phone, in CSS pixels.
const (
	desktopWidth, desktopHeight = 1360, 850
	phoneWidth, phoneHeight     = 360, 800
)

// resize sets the size of the viewport, which in a window would depend on the browser's own controls.
func (b *tab) resize(width, height int64) {
	b.t.Helper()
	command(b, emulation.SetDeviceMetricsOverride,
		emulation.SetDeviceMetricsOverrideParams{Width: width, Height: height, DeviceScaleFactor: 1})
}

func (b *tab) setColorScheme(scheme string) {
	b.t.Helper()
	command(b, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{
		{Name: "prefers-color-scheme", Value: scheme}, {Name: "prefers-reduced-motion", Value: "reduce"},
	}})
}

// checkPage checks that the page is accessible and does not scroll sideways in the light theme, in
// the dark theme and on a phone. It takes screenshots if enabled.
func (b *tab) checkPage(name string) {
	b.t.Helper()
	script, err := os.ReadFile(os.Getenv("EBB_TEST_AXE"))
	require.NoError(b.t, err, "use test/browser/run to install axe-core")
	run(b, chromedp.Evaluate[chromedp.Void](string(script)))

	b.checkView(name+"-light", allRules)
	b.setColorScheme("dark")
	b.checkView(name+"-dark", colorRules)
	b.setColorScheme("light")
	b.resize(phoneWidth, phoneHeight)
	b.checkView(name+"-narrow", allRules)
	b.resize(desktopWidth, desktopHeight)
}

// Options of axe.run. The themes differ only in color, so the other rules need to run in only one.
const (
	allRules   = `{ resultTypes: ["violations"] }`
	colorRules = `{ resultTypes: ["violations"], runOnly: ["color-contrast", "link-in-text-block"] }`
)

// violationsScript runs axe-core with the options %s. A live update would detach the elements under
// test, so responses are held back until the run ends.
const violationsScript = `(async () => {
  const fetch = window.fetch;
  const audit = axe.run({ preload: false, ...%s });
  window.fetch = (...request) => audit.then(() => fetch(...request));
  const { violations } = await audit;
  window.fetch = fetch;
  return violations.map(v => v.id + ": " + v.help + ": " + v.nodes.map(n => n.html + " " + n.failureSummary).join(" | "));
})()`

// checkView checks the page in its current size and theme.
func (b *tab) checkView(name, rules string) {
	b.t.Helper()
	b.screenshot(name)
	violations := run(b, chromedp.Evaluate[[]string](fmt.Sprintf(violationsScript, rules), chromedp.EvalAwaitPromise))
	assert.Empty(b.t, violations, "%s: axe-core violations", name)
	overflow := run(b, chromedp.Evaluate[int]("document.documentElement.scrollWidth - document.documentElement.clientWidth"))
	assert.Zero(b.t, overflow, "%s: the page scrolls sideways", name)
}

// screenshot saves the viewport and the whole page, if enabled.
func (b *tab) screenshot(name string) {
	b.t.Helper()
	dir := os.Getenv("EBB_TEST_SCREENSHOTS")
	if dir == "" {
		return
	}
	require.NoError(b.t, os.MkdirAll(dir, 0o755))
	require.NoError(b.t, os.WriteFile(filepath.Join(dir, name+".png"), run(b, chromedp.CaptureScreenshot()), 0o644))
	require.NoError(b.t, os.WriteFile(filepath.Join(dir, name+"-full.png"), run(b, chromedp.FullScreenshot(100)), 0o644))
}
