package cdc

import (
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pglogrepl"
)

// Position is how far a stream's reader has published. It is kept in Kafka, so that a restore cannot
// rewind it. The zero value means that it is unknown.
type Position struct {
	// Server is the server from which the reader streamed. It is zero for Debezium, which does not
	// record it.
	Server Server
	// LSN is the WAL position up to which Kafka has the stream's events. A reader stores it before it
	// confirms the slot.
	LSN uint64
}

// MovedReason describes a table whose server has changed or lost commits.
const MovedReason = "its database was restored, failed over or replaced"

// Assess returns the evidence that a stream may have lost events, with at most one gap per cause. It
// performs no I/O.
//
// was and reader must be read before now is observed, and the reader must not have moved since.
// [Check] takes care of that. Either may be zero, which only leaves less to compare.
func Assess(was Record, now Observation, reader Position) Gaps {
	var gaps Gaps
	add := func(cause Cause, reason string, from time.Time) {
		if reason != "" {
			gaps = append(gaps, Gap{Source: now.Stream.Source(), Cause: cause, Reason: reason, From: from})
		}
	}
	moved := serverProblem(was, now, reader)
	if now.Stream.Spec == nil {
		add(Moved, moved, was.StreamedUntil) // the record was restored along with the table
	} else {
		add(Moved, moved, time.Time{}) // the restore point is unknown
	}
	if moved != "" {
		reader = Position{} // it refers to another history
	}
	add(SlotLost, slotProblem(was, now, reader), was.StreamedUntil)
	add(Unpublished, publicationProblem(was, now), was.StreamedUntil)
	return gaps
}

func serverProblem(was Record, now Observation, reader Position) string {
	if mayBeCopy(was, now) {
		return copyReason(was, now)
	}
	for _, earlier := range []Server{was.Server, reader.Server} {
		if earlier != (Server{}) && earlier != now.Server {
			return fmt.Sprintf("%s (it was %s, and is now %s)", MovedReason, earlier, now.Server)
		}
	}
	// The slot's own position may go back in a crash, but the WAL that it had confirmed may not.
	if streamed := max(was.Confirmed, reader.LSN); now.Slot.Current < streamed {
		return fmt.Sprintf("%s (its WAL went back to %s, but Kafka has events up to %s)",
			MovedReason, pglogrepl.LSN(now.Slot.Current), pglogrepl.LSN(streamed))
	}
	return ""
}

func slotProblem(was Record, now Observation, reader Position) string {
	slot := now.Slot
	name := "replication slot " + now.Stream.Slot
	switch {
	case was.Exists() && was.Slot != now.Stream.Slot:
		return fmt.Sprintf("%s is configured, but the outbox was streamed through slot %s (check the slot name)", name, was.Slot)
	case !slot.Exists:
		return name + " does not exist"
	case slot.Foreign():
		return fmt.Sprintf("%s belongs to plugin %q and database %q", name, slot.Plugin, slot.Database)
	case slot.Lost():
		return fmt.Sprintf("%s is lost (%s; see max_slot_wal_keep_size)", name, slot.invalidation())
	case was.Exists() && !was.Server.SharesCatalog(now.Server):
		return name + " was not created with the database that Ebb knows"
	// Debezium silently creates a missing slot, which then lacks the rows from before it.
	case now.Server.Succeeds(was.Server) && !slot.Synced:
		return name + " was not synchronized from the previous primary"
	// A slot that is in use may have a reader other than the one whose position is known.
	case reader.LSN != 0 && !slot.Active() && slot.Confirmed > reader.LSN:
		return fmt.Sprintf("%s has skipped rows (it is at %s, but Kafka has events only up to %s)",
			name, pglogrepl.LSN(slot.Confirmed), pglogrepl.LSN(reader.LSN))
	}
	return ""
}

func publicationProblem(was Record, now Observation) string {
	p := now.Publication
	old := was.Publication
	name := "publication " + now.Stream.Publication
	table := "table " + now.Stream.Table
	switch {
	case p.Defect.Reason != "":
		return p.Defect.Reason
	case was.Exists() && !was.Server.SharesCatalog(now.Server):
		return "" // OIDs are not comparable, and the lost slot covers whatever was not published here
	case !p.Exists():
		return name + " does not exist"
	case p.TableExists && !p.Includes():
		return table + " left its publication"
	case !was.Exists():
		return ""
	case p.OID != old.OID:
		return name + " was dropped and created again"
	case !p.TableExists && !slices.Contains(p.Members, old.Membership): // a renamed table stays a member
		return table + " was dropped"
	case p.TableExists && p.Membership != old.Membership:
		return table + " left its publication, or was filtered, for a time"
	case p.Xmin != old.Xmin && p.Owner == old.Owner: // a new owner explains the change
		return name + " was altered, and may have withheld inserts for a time"
	}
	return ""
}
