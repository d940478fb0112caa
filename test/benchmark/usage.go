package main

import (
	"bytes"
	"context"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// cpu holds user and system time in seconds. The values are NaN on systems without /proc.
type cpu struct {
	postgres float64
	ebb      float64 // includes the embedded broker
	rest     float64 // the API, the load generator and the plain pool
}

func (c cpu) total() float64 { return c.postgres + c.ebb + c.rest }

func (c cpu) since(earlier cpu) cpu {
	return cpu{c.postgres - earlier.postgres, c.ebb - earlier.ebb, c.rest - earlier.rest}
}

// cpu returns the CPU time that this process and its descendants have used.
func (h *host) cpu(ctx context.Context) (c cpu) {
	parents := map[int]int{}
	ticks := map[int]int{}
	paths, _ := filepath.Glob("/proc/[0-9]*/stat")
	if len(paths) == 0 {
		return cpu{math.NaN(), math.NaN(), math.NaN()}
	}
	for _, path := range paths {
		if text, err := os.ReadFile(path); err == nil { // otherwise the process has exited
			pid, _ := strconv.Atoi(filepath.Base(filepath.Dir(path)))
			parents[pid], ticks[pid] = parseStat(text)
		}
	}
	var tree func(root int) float64
	tree = func(root int) float64 {
		const ticksPerSecond = 100 // USER_HZ, the same on all Linux systems
		seconds := float64(ticks[root]) / ticksPerSecond
		for pid, parent := range parents {
			if parent == root {
				seconds += tree(pid)
			}
		}
		return seconds
	}
	checkpointer := int(h.number(ctx, "SELECT pid FROM pg_stat_activity WHERE backend_type = 'checkpointer'"))
	c.postgres = tree(parents[checkpointer])
	for _, pid := range h.pids {
		c.ebb += tree(pid)
	}
	c.rest = tree(os.Getpid()) - c.postgres - c.ebb
	return c
}

// parseStat returns a process's parent PID and its CPU time, including that of exited children.
func parseStat(text []byte) (parent, ticks int) {
	// The second field is the parenthesized command name, which may contain spaces and parentheses.
	f := strings.Fields(string(text[bytes.LastIndexByte(text, ')')+1:]))
	if len(f) < 15 {
		return 0, 0
	}
	for _, field := range f[11:15] { // utime, stime, cutime, cstime
		n, _ := strconv.Atoi(field)
		ticks += n
	}
	parent, _ = strconv.Atoi(f[1])
	return parent, ticks
}

// peakMemory returns a process's maximum resident set size in bytes, or NaN on systems without /proc.
func peakMemory(pid int) float64 {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	_, line, _ := strings.Cut(string(text), "VmHWM:")
	var kibibytes float64
	if _, err := fmt.Sscan(line, &kibibytes); err != nil {
		return math.NaN()
	}
	return kibibytes * 1024
}

// statements holds totals from pg_stat_statements.
type statements struct {
	calls    float64
	pages    float64 // read from shared buffers or disk
	stepRows float64 // returned or written by statements that use ebb.steps
}

func (s statements) since(earlier statements) statements {
	return statements{s.calls - earlier.calls, s.pages - earlier.pages, s.stepRows - earlier.stepRows}
}

// statements returns the totals of all statements so far. The host must have statistics. An error
// cancels the run.
func (h *host) statements(ctx context.Context) (s statements) {
	err := h.db.QueryRow(ctx, `SELECT sum(calls), sum(shared_blks_hit + shared_blks_read),
	coalesce(sum(rows) FILTER (WHERE query LIKE '%ebb.steps%'), 0) FROM pg_stat_statements`).Scan(&s.calls, &s.pages, &s.stepRows)
	if err != nil {
		h.fail(fmt.Errorf("read pg_stat_statements: %w", err))
	}
	return s
}
