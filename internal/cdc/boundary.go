package cdc

import (
	"context"
	"fmt"
	"strconv"

	"github.com/ebbline/ebb/internal/process/pgsession"
)

// Boundary divides the rows of a table by the IDs of the transactions that wrote them. Unlike a time or a serial ID, a service
// cannot choose that value, so a backdated row or a long transaction is never on the wrong side.
type Boundary struct {
	// XID is the 64-bit ID of the first transaction after the boundary. Neither it nor any later one had ended when the
	// boundary was taken. Some earlier ones may still have been running.
	XID uint64 `json:"xid"`
	// Table is the table's OID. Another table that takes its name may have earlier rows that were never streamed.
	Table uint32 `json:"table"`
	// Server and LSN are a WAL position at which XID had been reached. A server whose history lacks it may issue lower IDs.
	Server Server `json:"server"`
	LSN    uint64 `json:"lsn"`
}

// TakeBoundary returns the present boundary of a table in db. table has the form schema.name. It requires no privileges and
// changes nothing.
func TakeBoundary(ctx context.Context, db pgsession.Database, table string) (b Boundary, err error) {
	b.Server, err = ReadServer(ctx, db)
	if err != nil {
		return Boundary{}, err
	}
	err = db.QueryRow(ctx, `SELECT pg_snapshot_xmax(pg_current_snapshot())::text::bigint, coalesce(`+pgsession.TableOID("$1")+`, 0),
		(pg_current_wal_insert_lsn() - '0/0')::bigint`, table).Scan(&b.XID, &b.Table, &b.LSN)
	if err != nil {
		return Boundary{}, fmt.Errorf("read the current transaction IDs: %w", err)
	}
	return b, nil
}

// ageSQL returns an expression for the number of transactions since the boundary.
func (b Boundary) ageSQL() string {
	return "(SELECT age('" + strconv.FormatUint(b.XID, 10) + "'::xid8::xid))"
}

// AfterSQL returns a condition that holds for every row that was inserted or updated after the boundary, or whose partition
// or child table was attached after it. It may also hold for a few rows that are billions of transactions older, because a
// row has only 32 bits of its transaction's ID.
//
// Use it only if the server's present boundary [Boundary.Continues] this one.
func (b Boundary) AfterSQL() string {
	return fmt.Sprintf(`(age(xmin) BETWEEN 0 AND %[1]s OR tableoid IN (WITH RECURSIVE attached (oid) AS (
		SELECT inhrelid FROM pg_inherits i WHERE age(i.xmin) BETWEEN 0 AND %[1]s
		UNION SELECT inhrelid FROM pg_inherits JOIN attached ON inhparent = attached.oid
	) TABLE attached))`, b.ageSQL())
}

// maxBoundaryAge is the number of transactions for which a boundary is used. PostgreSQL can compare the IDs of rows
// over twice that distance.
const maxBoundaryAge = 1 << 30

// Continues reports whether the transaction IDs at b can be compared with those at an earlier boundary. h is the history of
// b's server.
//
// It cannot recognize a disk snapshot that was restored in place, once that has caught up with the earlier ID. The
// caller must rule that out; see [Assessment.MayBeSnapshot].
func (b Boundary) Continues(earlier Boundary, h History) bool {
	if h.Lacks(Position{Server: earlier.Server, LSN: earlier.LSN}) {
		return false
	}
	return earlier.XID <= b.XID && b.XID-earlier.XID < maxBoundaryAge
}

// PassedBy reports whether all transactions before the boundary have ended, and a slot of db has confirmed them.
//
// PostgreSQL advances a slot's catalog_xmin past a transaction only then, because until then it may have to decode it again.
// That can take 15 seconds longer than the confirmation.
//
// It returns false while the slot has no reader, because only a reader can tell that a slot was recreated or advanced.
func (b Boundary) PassedBy(ctx context.Context, db pgsession.Database, slot string) (passed bool, err error) {
	query := "SELECT EXISTS (SELECT FROM pg_replication_slots WHERE slot_name = $1 AND active AND age(catalog_xmin) <= " + b.ageSQL() + ")"
	err = db.QueryRow(ctx, query, slot).Scan(&passed)
	if err != nil {
		return false, fmt.Errorf("read replication slot %s: %w", slot, err)
	}
	return passed, nil
}

// MayBeSnapshot reports whether a source's server may be a disk snapshot that was restored in place, and so issues transaction
// IDs again. That is so if it has restarted on the same timeline since its stream was last seen healthy.
//
// It is false for a table in Ebb's database, where a restore also rewinds the stored boundaries.
func (a Assessment) MayBeSnapshot() bool {
	return a.Server == a.Record.Server && !a.Location.Started.Equal(a.Record.Location.Started)
}
