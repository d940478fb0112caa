package monitor

import (
	"fmt"
	"time"

	"github.com/ebbline/ebb/internal/suggest"
)

// Thresholds for reporting a problem.
const (
	maxLag         = 1 << 30          // unconfirmed WAL bytes
	maxStalled     = 5 * time.Minute  // time without progress while WAL is pending
	minTimeToLoss  = time.Hour        // at the current rate of lag growth
	maxTransaction = 30 * time.Minute // an open write transaction holds back the slot
)

// Problem describes a slot problem and how to fix it.
type Problem struct {
	ID string
	// Fatal means that events are lost or cannot be streamed. Other problems may become fatal.
	Fatal bool
	What  string
	Fix   string
}

// Problem IDs.
const (
	Missing     = "slot.missing"
	Foreign     = "slot.foreign"
	Lost        = "slot.lost"
	Inactive    = "slot.inactive"
	Lagging     = "slot.behind"
	Stalled     = "slot.stalled"
	AtRisk      = "slot.unsafe"
	Transaction = "slot.transaction"
)

// FindProblems returns the slot's problems, or nil if it is healthy.
func FindProblems(s Slot, m Progress) []Problem {
	switch {
	case !s.Exists:
		return []Problem{{Missing, true, fmt.Sprintf("replication slot %s does not exist: events are not being captured", s.Name),
			"run `ebb recover` to create the slot and publish the missed events"}}
	case s.Plugin != "pgoutput" || !s.SameDatabase:
		return []Problem{{Foreign, true, fmt.Sprintf("replication slot %s has plugin %q and database %q", s.Name, s.Plugin, s.Database),
			"use --slot to select this database's slot"}}
	case s.Lost():
		return []Problem{{Lost, true,
			fmt.Sprintf("replication slot %s is lost (%s): events in the removed WAL were not streamed", s.Name, reason(s)),
			"run `ebb recover` to recreate the slot and publish the missed events; increase max_slot_wal_keep_size"}}
	}
	var out []Problem
	add := func(bad bool, p Problem) {
		if bad {
			out = append(out, p)
		}
	}
	add(s.ActivePID == 0, Problem{Inactive, false,
		fmt.Sprintf("replication slot %s has no reader and is retaining %s of WAL", s.Name, formatBytes(s.Retained)),
		"start `ebb run relay`, or check the connector with " + suggest.StatusAll().Code()})
	add(s.LagBytes() > maxLag, Problem{Lagging, false, fmt.Sprintf("replication slot %s is %s behind", s.Name, formatBytes(s.LagBytes())),
		"run " + suggest.StatusAll().Code() + " to check that the slot's reader is running and Kafka accepts writes"})
	add(m.Stalled > maxStalled, Problem{Stalled, false, fmt.Sprintf("replication slot %s has not advanced for %s and is %s behind",
		s.Name, m.Stalled.Round(time.Second), formatBytes(s.LagBytes())),
		"run `ebb admin connector restart` or restart the relay; a stalled connector can still report RUNNING"})
	add(atRisk(s, m), Problem{AtRisk, false, fmt.Sprintf("replication slot %s will be lost%s", s.Name, lossETA(s, m)),
		"let its reader catch up, or raise max_slot_wal_keep_size: ALTER SYSTEM SET max_slot_wal_keep_size = '…'; SELECT pg_reload_conf()"})
	add(s.OldestTransaction > maxTransaction, Problem{Transaction, false,
		fmt.Sprintf("a write transaction has been open for %s, which holds back the slot", s.OldestTransaction.Round(time.Second)),
		"SELECT pid, usename, xact_start, query FROM pg_stat_activity WHERE backend_xid IS NOT NULL ORDER BY xact_start"})
	return out
}

// atRisk reports whether the slot is at risk of being lost, because its lag is growing too fast or
// exceeds half of max_slot_wal_keep_size.
func atRisk(s Slot, m Progress) bool {
	return s.Status == "unreserved" || m.TimeToLoss > 0 && m.TimeToLoss < minTimeToLoss ||
		s.SafeBytes != nil && int64(s.LagBytes()) > *s.SafeBytes
}

func lossETA(s Slot, m Progress) string {
	switch {
	case s.SafeBytes == nil || *s.SafeBytes <= 0 || s.Status == "unreserved":
		return " at the next checkpoint"
	case m.TimeToLoss > 0:
		return fmt.Sprintf(" in %s (%s of WAL remaining)", m.TimeToLoss.Round(time.Second), formatBytes(uint64(*s.SafeBytes)))
	}
	return fmt.Sprintf(" after another %s of WAL", formatBytes(uint64(*s.SafeBytes)))
}

func reason(s Slot) string {
	if s.Reason != "" {
		return s.Reason
	}
	return "wal_status " + s.Status
}

// formatBytes formats a byte count in human-readable units.
func formatBytes(n uint64) string {
	units := []string{"bytes", "KiB", "MiB", "GiB", "TiB"}
	v := float64(n)
	i := 0
	for v >= 1024 && i < len(units)-1 {
		v /= 1024
		i++
	}
	if i == 0 {
		return fmt.Sprintf("%d %s", n, units[0])
	}
	return fmt.Sprintf("%.1f %s", v, units[i])
}
