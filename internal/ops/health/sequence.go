package health

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// SourceSequence is the code of an outbox whose sequence issues IDs that earlier events have had.
const SourceSequence inspect.Code = "source.sequence"

// highestIDSQL selects the highest integer ID among the latest events of source $1. It selects 0, and reads no event,
// unless topic $2 has an open dead letter with the code $3.
const highestIDSQL = `SELECT coalesce(max(published_id::bigint), 0) FROM (
	SELECT published_id FROM ebb.events WHERE aggregate_type = $1 AND reused_id IS NULL ORDER BY created_at DESC LIMIT 10000
) latest
WHERE published_id ~ '^[0-9]{1,18}$' AND EXISTS (SELECT FROM ebb.dead_letters WHERE topic = $2 AND code = $3 AND resolution = '')`

// sequenceSQL selects the sequence of column $2 in table $1, as a literal, and the last ID that it has issued. If the
// role cannot read the sequence, the highest ID in the table stands in. The verbs take the column and the table.
const sequenceSQL = `SELECT quote_literal(name),
	coalesce(CASE WHEN has_sequence_privilege(name, 'SELECT, USAGE') THEN pg_sequence_last_value(name::regclass) END,
		(SELECT max(%s) FROM %s))
FROM pg_get_serial_sequence($1, $2) name WHERE name IS NOT NULL`

// checkSequence reports a restarted sequence as the reason why events reuse IDs. Until it is advanced, every new event
// becomes a dead letter.
func checkSequence(ctx context.Context, p *probe) error {
	if !p.source.HasStream() {
		return errNoTable
	}
	var highest int64
	err := p.Pool.QueryRow(ctx, highestIDSQL, p.source.Aggregate, p.source.Topic(p.Namespace), sagastore.DeadLetterReusedID).Scan(&highest)
	if err != nil {
		return err
	}
	if highest == 0 {
		return nil
	}
	return p.reportSequenceBelow(ctx, highest)
}

func (p *probe) reportSequenceBelow(ctx context.Context, highest int64) error {
	db, err := p.database(ctx)
	if err != nil {
		return err
	}
	layout, err := cdc.ReadLayout(ctx, db, p.source.Spec)
	if err != nil {
		return err
	}
	if !layout.Serial() {
		return nil
	}
	table := p.source.Outbox.Identifier()
	column := p.source.Fields.ID.Name
	var sequence string
	var last *int64
	err = db.QueryRow(ctx, fmt.Sprintf(sequenceSQL, pgx.Identifier{column}.Sanitize(), table), table, column).Scan(&sequence, &last)
	if errors.Is(err, pgx.ErrNoRows) { // the service assigns its IDs itself
		return nil
	}
	if err != nil {
		return err
	}
	if last == nil || *last >= highest {
		return nil
	}
	fix := suggest.Fix{
		SQL:  fmt.Sprintf("SELECT setval(%s, greatest(nextval(%[1]s), %d));", sequence, highest),
		Note: "in the service's database, as the table's owner; then retry the dead letters of the new events",
	}
	p.fail(SourceSequence, fix, "the IDs of %s are back at %d, but Ebb has seen IDs up to %d", p.source.Outbox.Table, *last, highest)
	return nil
}
