package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// cpu holds user and system time in seconds. The values are NaN on systems without /proc.
type cpu struct {
	postgres   float64
	ebb        float64            // includes the embedded broker
	rest       float64            // the API, the load generator and the plain pool
	containers map[string]float64 // by Compose service; postgres and ebb are then zero
}

func (c cpu) total() float64 {
	total := c.postgres + c.ebb + c.rest
	for _, seconds := range c.containers {
		total += seconds
	}
	return total
}

func (c cpu) since(earlier cpu) cpu {
	used := cpu{c.postgres - earlier.postgres, c.ebb - earlier.ebb, c.rest - earlier.rest, map[string]float64{}}
	for service, seconds := range c.containers {
		used.containers[service] = seconds - earlier.containers[service]
	}
	return used
}

// cpu returns the CPU time that this process, its descendants and the host's containers have used.
func (h *host) cpu(ctx context.Context) (c cpu) {
	all := readProcesses()
	if len(all) == 0 {
		return cpu{postgres: math.NaN(), ebb: math.NaN(), rest: math.NaN()}
	}
	c.containers = map[string]float64{}
	for service, pid := range h.containers {
		c.containers[service] = all.treeSeconds(pid)
	}
	if h.containers == nil {
		checkpointer := int(h.number(ctx, "SELECT pid FROM pg_stat_activity WHERE backend_type = 'checkpointer'"))
		c.postgres = all.treeSeconds(all[checkpointer].parent)
	}
	for _, pid := range h.pids {
		c.ebb += all.treeSeconds(pid)
	}
	c.rest = all.treeSeconds(os.Getpid()) - c.postgres - c.ebb
	return c
}

// processes holds the machine's processes by ID.
type processes map[int]process

type process struct{ parent, ticks int }

// readProcesses returns no processes on systems without /proc.
func readProcesses() processes {
	all := processes{}
	paths, _ := filepath.Glob("/proc/[0-9]*/stat")
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			continue // the process has exited
		}
		pid, _ := strconv.Atoi(filepath.Base(filepath.Dir(path)))
		parent, ticks := parseStat(text)
		all[pid] = process{parent, ticks}
	}
	return all
}

// treeSeconds returns the CPU time of a process and its descendants.
func (all processes) treeSeconds(root int) float64 {
	const ticksPerSecond = 100 // USER_HZ, the same on all Linux systems
	seconds := float64(all[root].ticks) / ticksPerSecond
	for pid, p := range all {
		if p.parent == root {
			seconds += all.treeSeconds(pid)
		}
	}
	return seconds
}

// treeMebibytes returns the proportional set size of a process and its descendants, which counts shared memory once.
// It returns NaN for the process of another user, which only root may read.
func (all processes) treeMebibytes(root int) float64 {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/smaps_rollup", root))
	if errors.Is(err, fs.ErrPermission) {
		return math.NaN()
	}
	_, line, _ := strings.Cut(string(text), "Pss:")
	var kibibytes float64
	_, _ = fmt.Sscan(line, &kibibytes) // a process that has exited uses none
	mebibytes := kibibytes / 1024
	for pid, p := range all {
		if p.parent == root {
			mebibytes += all.treeMebibytes(pid)
		}
	}
	return mebibytes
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

// writes holds a server's write counters.
type writes struct {
	transactions float64 // that wrote, in any database
	offsetRows   float64 // written to ebb.offsets; sessions report these up to a second late
}

func (w writes) since(earlier writes) writes {
	return writes{w.transactions - earlier.transactions, w.offsetRows - earlier.offsetRows}
}

// writes returns the totals so far. An error cancels the run.
func (h *host) writes(ctx context.Context) writes {
	return writes{
		transactions: h.number(ctx, "SELECT pg_snapshot_xmax(pg_current_snapshot())::text::float8"),
		offsetRows: h.number(ctx,
			"SELECT coalesce(sum(n_tup_ins + n_tup_upd), 0) FROM pg_stat_user_tables WHERE (schemaname, relname) = ('ebb', 'offsets')"),
	}
}
