package main

import (
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"github.com/ebbline/ebb/internal/suggest"
	"github.com/ebbline/ebb/ops/bulk"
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

// followOperation shows a progress bar until the operation stops running, and then prints its
// result. It returns an error unless the operation finishes without failed or changed items. An
// interrupt leaves the operation running.
func followOperation(e *env, interval time.Duration, id int64, read func() (bulk.Progress, error)) error {
	fmt.Fprintln(e.stderr, "Press Ctrl-C to stop watching. The operation continues in the background.")
	bar := &progressBar{terminal: e.stderr}
	defer bar.clear()
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	interrupted := fmt.Errorf("operation %d is still running; see %s", id, suggest.ShowOperation(id).Code())
	for {
		p, err := read()
		switch {
		case e.ctx.Err() != nil:
			return interrupted
		case err != nil:
			return fmt.Errorf("operation %d has started, but its progress is unavailable: %w; see %s",
				id, err, suggest.ShowOperation(id).Code())
		case p.State != bulk.Running:
			bar.clear()
			printOperation(e.stdout, p)
			if p.State != bulk.Finished || p.Failed > 0 {
				return fmt.Errorf("operation %d is %s with %d failed", id, p.State, p.Failed)
			}
			if p.Changed > 0 {
				return fmt.Errorf("operation %d skipped %d that changed after the preview; run the command again to include them", id, p.Changed)
			}
			return nil
		}
		label := fmt.Sprintf("%d failed, %d skipped", p.Failed, p.Skipped)
		if p.WaitingFor != "" {
			label += "; waiting " + p.WaitingFor
		}
		bar.update(p.Succeeded+p.Failed+p.Skipped, p.Items, label)
		select {
		case <-ticker.C:
		case <-e.ctx.Done():
			return interrupted
		}
	}
}
