package cdc

import (
	"context"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/internal/wording"
)

// Routing names the objects that decide where the inserts into an outbox table end up.
type Routing struct {
	// Children holds the tables that inherit from it. Unlike those of a partition, their rows are not published as its own.
	Children []string
	// Triggers and Rules hold those that are enabled and apply to inserts.
	Triggers, Rules []string
	// DivertingTriggers and DivertingRules hold those of them that write a row to a child table instead.
	DivertingTriggers, DivertingRules []string
	// ParentChecks holds its NO INHERIT check constraints. One such as CHECK (false) rejects every row that is not diverted.
	ParentChecks []string
}

// routingSQL returns one Routing.
//
// In pg_trigger.tgtype, 1 stands for FOR EACH ROW, 2 for BEFORE and 4 for INSERT. In pg_rewrite.ev_type, 3 is INSERT.
//
// The catalog records the tables that a rule writes to, but not those of a function. A trigger counts as diverting if it
// can discard the row, and either inserts into a child table by name or executes an INSERT that it builds from a string.
// The fix disables such a trigger, so it is better to miss one than to name one that only discards duplicates.
var routingSQL = `WITH outbox AS (SELECT ` + pgsession.TableOID("$1::text") + ` AS id),
children AS (
	SELECT c.oid AS id, relnamespace, relname FROM outbox JOIN pg_inherits ON inhparent = outbox.id JOIN pg_class c ON c.oid = inhrelid
	WHERE NOT relispartition
), triggers AS (
	SELECT tgname::text AS name, tgtype & 3 = 3 AND tgenabled <> 'R' AND prosrc ~* '\mreturn\s+null\M'
		AND EXISTS (SELECT FROM children WHERE prosrc ~* '\mexecute\M' AND prosrc ~* '[''$]\s*insert\s+into\M' OR EXISTS (
			SELECT FROM regexp_matches(prosrc, '\minsert\s+into\s+([^\s(]+)', 'gi') AS inserted (target)
			WHERE strpos(lower(target[1]), lower(relname)) > 0)) AS diverts
	FROM outbox JOIN pg_trigger ON tgrelid = outbox.id JOIN pg_proc p ON p.oid = tgfoid
	WHERE NOT tgisinternal AND tgenabled <> 'D' AND tgtype & 4 <> 0
), rules AS (
	SELECT rulename::text AS name, is_instead AND ev_enabled <> 'R' AND EXISTS (
		SELECT FROM pg_depend JOIN children ON refobjid = children.id
		WHERE classid = 'pg_rewrite'::regclass AND objid = r.oid AND refclassid = 'pg_class'::regclass) AS diverts
	FROM outbox JOIN pg_rewrite r ON ev_class = outbox.id WHERE ev_enabled <> 'D' AND ev_type = '3'
)
SELECT ARRAY(SELECT format('%s.%I', relnamespace::regnamespace, relname) FROM children ORDER BY 1),
	ARRAY(SELECT name FROM triggers ORDER BY 1), ARRAY(SELECT name FROM rules ORDER BY 1),
	ARRAY(SELECT name FROM triggers WHERE diverts ORDER BY 1), ARRAY(SELECT name FROM rules WHERE diverts ORDER BY 1),
	ARRAY(SELECT conname::text FROM outbox JOIN pg_constraint ON conrelid = outbox.id WHERE contype = 'c' AND connoinherit ORDER BY 1)`

// ReadRouting reads the routing of a table, whose name is in schema.table form. It requires no privileges, and finds
// nothing if the table does not exist.
//
// Ebb does not stream the child tables instead, because triggers often create them on demand, and
// no publication would include those. Nor does it disable a trigger, which is the service's code.
func ReadRouting(ctx context.Context, db pgsession.Database, table string) (Routing, error) {
	rows, _ := db.Query(ctx, routingSQL, table) // CollectExactlyOneRow returns the error
	routing, err := pgx.CollectExactlyOneRow(rows, pgx.RowToStructByPos[Routing])
	if err != nil {
		return Routing{}, fmt.Errorf("read the child tables, triggers and rules of %s: %w", table, err)
	}
	return routing, nil
}

// Diversion describes how new rows of a table bypass its stream. The zero value means that they are not known to.
type Diversion struct {
	Reason string
	// SQL keeps new rows in the table. It is empty if that could make the service's inserts fail, and ManualStep then
	// says what to do.
	SQL, ManualStep string
}

// Diversion returns the diversion by the table's triggers and rules.
func (r Routing) Diversion(table string) Diversion {
	var objects, sql []string
	disable := func(kind string, names []string) {
		for _, name := range names {
			objects = append(objects, kind+" "+name)
			sql = append(sql, fmt.Sprintf("ALTER TABLE %s DISABLE %s %s;",
				pgsession.QuoteTable(table), strings.ToUpper(kind), pgx.Identifier{name}.Sanitize()))
		}
	}
	disable("trigger", r.DivertingTriggers)
	disable("rule", r.DivertingRules)
	if len(objects) == 0 {
		return Diversion{}
	}
	reason := fmt.Sprintf("%s %s new rows of %s to a child table, whose rows are never streamed",
		wording.List(objects), wording.Agree(len(objects), "moves", "move"), table)
	if len(r.ParentChecks) > 0 {
		step := fmt.Sprintf("have the table's owner drop any NO INHERIT constraint that rejects new rows in %s (it has %s), and then disable %s",
			table, wording.List(r.ParentChecks), wording.List(objects))
		return Diversion{Reason: reason, ManualStep: step}
	}
	return Diversion{Reason: reason, SQL: strings.Join(sql, "\n")}
}

// findDiversion adds a gap if the rows of a table that keeps none are diverted. The audit finds the diverted rows of any
// other table, but this one has no evidence left once the diversion has ended.
func (a *Assessment) findDiversion(ctx context.Context, db pgsession.Database) error {
	s := a.Stream
	if s.Spec == nil || !s.Spec.Outbox.RowsDeleted() {
		return nil
	}
	routing, err := ReadRouting(ctx, db, s.Table)
	if err != nil {
		return err
	}
	if routing.Diversion(s.Table).Reason == "" {
		return nil
	}
	// The record advances only in a check that finds nothing, so StreamedUntil precedes the diversion.
	reason := "new rows of " + s.Table + " were moved to a child table"
	a.Add(Gap{Source: s.Source(), Cause: RowsMissing, Reason: reason, From: a.Record.StreamedUntil})
	return nil
}
