package main

import (
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/mattn/go-isatty"

	"github.com/ebbline/ebb/internal/ops/bulk"
)

const progressBarWidth = 20

// progressBar draws progress on the last line of a terminal.
type progressBar struct {
	terminal io.Writer

	mu   sync.Mutex
	line string // "" if no bar is shown
}

// newProgressBar returns a bar that draws nothing unless the output is a terminal. It redirects
// e.log so that log records appear above the bar.
func (e *env) newProgressBar() *progressBar {
	if !e.live {
		return &progressBar{terminal: io.Discard}
	}
	bar := &progressBar{terminal: e.stderr}
	e.log = e.logTo(bar)
	return bar
}

// update redraws the bar. If total is 0, it shows only the label.
func (b *progressBar) update(done, total int, label string) {
	line := escape(label)
	if total > 0 {
		n := progressBarWidth * done / total
		line = fmt.Sprintf("[%-*s] %d/%d %s", progressBarWidth, strings.Repeat("=", n), done, total, line)
	}
	b.draw(noWrap + line + wrap) // a wrapped line could not be erased
}

func (b *progressBar) clear() { b.draw("") }

func (b *progressBar) draw(line string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if line != b.line {
		b.line = line
		fmt.Fprint(b.terminal, clearLine, line)
	}
}

// Write prints complete lines, such as log records, above the bar.
func (b *progressBar) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if _, err := fmt.Fprint(b.terminal, clearLine, string(p), b.line); err != nil {
		return 0, err
	}
	return len(p), nil
}

// waitInterval is how often a waiting command reads the progress.
const waitInterval = 500 * time.Millisecond

// follow waits until the tracked work stops running. On a terminal, it shows a progress bar.
func (e *env) follow(track bulk.Tracker) (bulk.Progress, error) {
	bar := &progressBar{terminal: io.Discard}
	if e.live {
		fmt.Fprintln(e.stderr, "Press Ctrl-C to stop waiting. The work continues in the background.")
		bar.terminal = e.stderr
	}
	defer bar.clear()
	return track.Wait(e.ctx, waitInterval, func(p bulk.Progress) {
		label := fmt.Sprintf("%d failed, %d skipped", p.Failed, p.Skipped)
		if p.WaitingFor != "" {
			label += "; waiting " + p.WaitingFor
		}
		bar.update(p.Succeeded+p.Failed+p.Skipped, p.Items, label)
	})
}

// ANSI escape sequences.
const (
	clearScreen = "\x1b[H\x1b[2J"
	clearLine   = "\r\x1b[K"
	noWrap      = "\x1b[?7l"
	wrap        = "\x1b[?7h"
)

// canRedraw reports whether w is a terminal that interprets escape sequences.
func canRedraw(w io.Writer) bool {
	f, ok := w.(*os.File)
	return ok && isatty.IsTerminal(f.Fd()) && os.Getenv("TERM") != "dumb"
}
