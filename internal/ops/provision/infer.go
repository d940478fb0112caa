package provision

import (
	"cmp"
	"context"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/internal/sources"
)

// MappingError indicates that a table's mapping cannot be inferred. Each problem names a flag of
// `ebb source add` that resolves it.
type MappingError struct {
	Table    string
	Problems []string
}

func (e *MappingError) Error() string {
	return "cannot map table " + e.Table + ":\n  " + strings.Join(e.Problems, "\n  ")
}

// commonNames lists each field's usual names, normalized, in tiers of decreasing confidence. A plain
// "version" is absent because it is as often a schema version, which would misorder events.
var commonNames = map[string][]string{
	"id":          {"id", "eventid messageid outboxid uuid"},
	"key":         {"aggregateid", "aggregatekey eventaggregateid entityid streamid", "partitionkey messagekey key"},
	"type":        {"eventtype", "type", "eventname messagetype name"},
	"payload":     {"payload", "eventdata eventpayload eventbody serializedevent data body content message"},
	"aggregate":   {"aggregatetype", "aggregatename eventaggregatetype entitytype aggregate"},
	"version":     {"aggregateversion"},
	"time":        {"createdat", "occurredat occurredon occurredonutc", "createdon creationtime timestamp publicationdate senttime added"},
	"traceparent": {"traceparent"},
}

var separators = strings.NewReplacer("_", "", "-", "")

func normalize(name string) string { return separators.Replace(strings.ToLower(name)) }

// table holds the columns of an outbox and a sample of its rows, as text without NULLs.
type table struct {
	columns map[string]string
	rows    []map[string]string
}

// Infer completes the draft from its table's columns and a sample of its rows. It keeps what is
// already set, and never decides which events create or cancel. It changes nothing in the database.
func (d *Draft) Infer(ctx context.Context, conn *pgx.Conn) (err error) {
	d.Outbox.Table, err = findTable(ctx, conn, d.Outbox.Table)
	if err != nil {
		return err
	}
	t, err := readTable(ctx, conn, &d.Outbox)
	if err != nil {
		return err
	}
	if d.Fields == nil {
		d.Fields = map[string]string{}
	}
	var problems []string
	for _, name := range FieldNames {
		if _, given := d.Fields[name]; given {
			continue
		}
		switch found := t.candidates(name); {
		case len(found) == 1:
			d.Fields[name] = found[0]
		case len(found) > 1:
			problems = append(problems, fmt.Sprintf("%s could be %s: pass --field %[1]s=COLUMN", name, strings.Join(found, " or ")))
		case slices.Contains(FieldNames[:4], name):
			problems = append(problems, fmt.Sprintf("found no column for %s: pass --field %[1]s=COLUMN or --field '%[1]s=COLUMN:$.path'", name))
		}
	}
	maps.DeleteFunc(d.Fields, func(_, value string) bool { return value == "" })
	if problem := d.inferAggregate(t); problem != "" {
		problems = append(problems, problem)
	}
	if len(problems) > 0 {
		return &MappingError{d.Outbox.Table, append(problems, "columns: "+strings.Join(slices.Sorted(maps.Keys(t.columns)), ", "))}
	}
	const maxTypes = 20
	d.seenTypes = d.values(t, "type")
	d.seenTypes = d.seenTypes[:min(len(d.seenTypes), maxTypes)]
	return nil
}

// inferAggregate sets the aggregate, and drops the sampled rows of other aggregates.
func (d *Draft) inferAggregate(t *table) (problem string) {
	seen := d.values(t, "aggregate")
	if d.Aggregate == "" && len(seen) != 1 {
		return strings.TrimSuffix("pass --aggregate NAME to name the source; the table has rows for: "+strings.Join(seen, ", "),
			"; the table has rows for: ")
	}
	if d.Aggregate == "" { // the last part of a class name, such as com.example.Booking
		d.Aggregate = strings.ToLower(seen[0][strings.LastIndexAny(seen[0], `.\:/`)+1:])
	}
	owned := func(value string) bool { return strings.EqualFold(value, cmp.Or(d.AggregateValue, d.Aggregate)) }
	if d.AggregateValue == "" && len(seen) > 0 && !slices.ContainsFunc(seen, owned) {
		classes := slices.DeleteFunc(slices.Clone(seen), func(s string) bool { return !owned(s[strings.LastIndexAny(s, `.\:/`)+1:]) })
		if len(classes) != 1 {
			return fmt.Sprintf("no sampled row has the aggregate type %s (found %s): pass --aggregate-value VALUE, "+
				"which may be a type that has no rows yet", d.Aggregate, strings.Join(seen, ", "))
		}
		d.AggregateValue = classes[0]
	}
	if len(seen) > 0 {
		t.rows = slices.DeleteFunc(t.rows, func(row map[string]string) bool { return !owned(d.value(row, "aggregate")) })
	}
	return ""
}

// values returns the distinct values of a field in the sample.
func (d *Draft) values(t *table, field string) []string {
	seen := map[string]bool{}
	for _, row := range t.rows {
		seen[d.value(row, field)] = true
	}
	delete(seen, "")
	return slices.Sorted(maps.Keys(seen))
}

func (d *Draft) value(row map[string]string, field string) string {
	f, err := sources.ParseField(d.Fields[field])
	if err != nil {
		return row[f.Name]
	}
	if f.Path == nil {
		return row[f.Name]
	}
	payload, _, _ := strings.Cut(d.Fields["payload"], ":$")
	doc, _ := sources.ParseDocument([]byte(row[cmp.Or(f.Name, payload)])) // null if invalid
	text, _ := f.Text(doc)
	return text
}

// candidates returns the best matches for a field among the columns or, failing that, among the keys
// that a JSON column has in every sampled row.
func (t *table) candidates(field string) (found []string) {
	columns := slices.Sorted(maps.Keys(t.columns))
	for _, tier := range commonNames[field] {
		for _, c := range columns {
			isTime := slices.Contains([]string{"timestamptz", "timestamp", "int8"}, t.columns[c])
			if slices.Contains(strings.Fields(tier), normalize(c)) && (field != "time" || isTime) {
				found = append(found, c)
			}
		}
		if len(found) > 0 {
			return found
		}
	}
	if field == "payload" || field == "time" {
		return nil
	}
	// In a payload, a short name such as "id" or "type" describes the business object.
	generic := strings.Fields("id uuid key type name aggregate entityid entitytype")
	for _, c := range columns {
		for _, key := range t.commonKeys(c) {
			if name := normalize(key); slices.Contains(strings.Fields(strings.Join(commonNames[field], " ")),
				name) && !slices.Contains(generic, name) {
				found = append(found, c+":$"+pathStep(key))
			}
		}
	}
	return found
}

func pathStep(key string) string {
	if strings.Contains(key, "-") {
		return "[" + strconv.Quote(key) + "]"
	}
	return "." + key
}

func (t *table) commonKeys(column string) (keys []string) {
	for i, row := range t.rows {
		var object map[string]json.RawMessage
		if json.Unmarshal([]byte(row[column]), &object) != nil {
			return nil
		}
		if i == 0 {
			keys = slices.Sorted(maps.Keys(object))
		}
		keys = slices.DeleteFunc(keys, func(key string) bool { return object[key] == nil })
	}
	return keys
}

// findTable returns the schema.table form of a name that may lack the schema.
func findTable(ctx context.Context, conn *pgx.Conn, name string) (string, error) {
	// CollectRows returns the error
	rows, _ := conn.Query(ctx, `SELECT nspname || '.' || relname FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
		WHERE $1 IN (relname::text, nspname || '.' || relname) AND relkind IN ('r', 'p') AND nspname <> 'ebb' ORDER BY 1`, name)
	found, err := pgx.CollectRows(rows, pgx.RowTo[string])
	switch {
	case err != nil:
		return "", fmt.Errorf("look up table %s: %w", name, err)
	case len(found) == 0:
		return "", &MappingError{name, []string{"it does not exist in database " + conn.Config().Database +
			" (names are case-sensitive); select another database with --database-env or --database-file"}}
	case len(found) > 1:
		return "", &MappingError{name, []string{"specify the schema: " + strings.Join(found, " or ")}}
	}
	return found[0], nil
}

func readTable(ctx context.Context, conn *pgx.Conn, o *sources.Outbox) (*table, error) {
	layout, err := cdc.ReadLayout(ctx, conn, &sources.Spec{Outbox: o})
	if err != nil {
		return nil, err
	}
	if _, err := conn.Exec(ctx, cdc.NoRowSecuritySQL); err != nil {
		return nil, err
	}
	const maxRows = 1000
	clauses, err := cdc.RecentRowClauses(ctx, conn, layout, maxRows)
	if err != nil {
		return nil, err
	}
	t := &table{columns: layout.Columns}
	for _, clause := range clauses { // all of them, because a shared table may have a type only in its older rows
		rows, _ := conn.Query(ctx,
			"SELECT (SELECT json_object_agg(key, value) FROM json_each_text(to_json(sampled.*)) WHERE value IS NOT NULL) FROM "+
				o.Identifier()+" sampled "+clause) // AppendRows returns the error
		t.rows, err = pgx.AppendRows(t.rows, rows, pgx.RowTo[map[string]string])
		if pgsession.ErrorCode(err) == "42501" { // Check reports missing privileges
			return t, nil
		}
		if err != nil {
			return nil, fmt.Errorf("sample rows of %s: %w", o.Table, err)
		}
	}
	for _, row := range t.rows {
		for name, value := range row {
			if t.columns[name] == "bytea" {
				data, _ := hex.DecodeString(strings.TrimPrefix(value, `\x`))
				row[name] = string(data)
			}
		}
	}
	return t, nil
}
