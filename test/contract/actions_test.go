//go:build containers

package contract

import (
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"strings"
)

// action is a database scenario. In its SQL, {1}, {2} and so on are placeholders for event IDs.
type action struct {
	name string
	sql  []string // one round trip each; a "B: " prefix uses a second connection
	// events lists the numbers of the events that must be published, in commit order.
	events []int
}

// orderActions returns the actions for the table of orderSource, which is partitioned and insert-only.
func orderActions() []action {
	row := func(n int, rest string) string {
		return fmt.Sprintf("INSERT INTO shop.outbox (id, aggregatetype, aggregateid, type, payload, "+
			"version, schema_version, traceparent) VALUES ('{%d}', %s);", n, rest)
	}
	const plain = `'order', '42', 'OrderCreated', '\x000000000702ff', 1, 1, NULL`
	// The table rejects changes, but a superuser can bypass that, so the publication must filter
	// them out.
	const force = "SET LOCAL session_replication_role = replica;"
	return []action{
		{
			"an order", []string{
				row(1, `'order', '42', 'OrderCreated', '\x000000000702ff', 1, 1, '00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01'`),
			}, []int{1},
		},
		{"no trace", []string{row(1, plain)}, []int{1}},
		{"the largest numbers", []string{row(1, `'order', '42', 'OrderCreated', '\x01', 9223372036854775807, 2147483647, NULL`)}, []int{1}},
		{"an empty payload", []string{row(1, `'order', '42', 'OrderCreated', '\x', 1, 1, NULL`)}, []int{1}},
		{"the largest payload", []string{row(1, `'order', '42', 'OrderCreated', '\x`+noise(512<<10)+`', 1, 1, NULL`)}, []int{1}},
		{"non-ASCII key and type", []string{row(1, `'order', 'заказ-七-🚚', 'Größe', '\x01', 1, 1, NULL`)}, []int{1}},
		{"many keys", []string{`INSERT INTO shop.outbox (id, aggregatetype, aggregateid, type, payload, version, schema_version)
			SELECT i.id::uuid, 'order', 'key ' || i.n, 'OrderCreated', '\x01', i.n, 1
			FROM unnest('{` + list(1, 100) + `}'::text[]) WITH ORDINALITY i(id, n) ORDER BY n`}, numbers(1, 100)},
		{"another aggregate type", []string{row(1, `'saga', '42', 'SagaCompleted', '\x01', 1, 1, NULL`)}, []int{1}},
		{"a row in the default partition",
			[]string{`INSERT INTO shop.outbox (id, aggregatetype, aggregateid, type, payload, version, schema_version)
			VALUES ('00000000-0000-7000-8000-000000000001', 'order', '42', 'OrderCreated', '\x01', 1, 1)`}, []int{old}},
		{"two rows in one transaction", []string{"BEGIN;" + row(2, plain) + row(1, plain) + "COMMIT"}, []int{2, 1}},
		{"an update", []string{row(1, plain), "BEGIN;" + force + "UPDATE shop.outbox SET type = 'x' WHERE id = '{1}'; COMMIT"}, []int{1}},
		{
			"a changed primary key", []string{row(1, plain), "BEGIN;" + force + "UPDATE shop.outbox SET id = '{2}' WHERE id = '{1}'; COMMIT"},
			[]int{1},
		},
		// the server treats it as an insert
		{
			"a row that moves to another partition", []string{row(1, plain), "BEGIN;" + force + "UPDATE shop.outbox SET id = '" +
				fixedIDs[moved] + "' WHERE id = '{1}'; COMMIT"}, []int{1, moved},
		},
		{"a delete", []string{row(1, plain), "DELETE FROM shop.outbox WHERE id = '{1}'"}, []int{1}},
		{
			"insert and delete in one transaction",
			[]string{"BEGIN;" + row(1, plain) + "DELETE FROM shop.outbox WHERE id = '{1}'; COMMIT"}, []int{1},
		},
		{"a rollback", []string{"BEGIN;" + row(1, plain) + "ROLLBACK"}, nil},
		{
			"a savepoint rolled back",
			[]string{"BEGIN;" + row(1, plain) + "SAVEPOINT s;" + row(2, plain) + "ROLLBACK TO s;" + row(3, plain) + "COMMIT"}, []int{1, 3},
		},
		{
			"overlapping transactions", []string{"BEGIN;" + row(1, plain), "B: BEGIN;" + row(2, plain) + "COMMIT", row(3, plain) + "COMMIT"},
			[]int{2, 1, 3},
		},
		{"a truncate", []string{row(1, plain), "TRUNCATE shop.outbox"}, []int{1}},
		{"a partition dropped immediately", []string{`CREATE TABLE shop.outbox_past PARTITION OF shop.outbox FOR
			VALUES FROM ('01000000-0000-7000-8000-000000000000') TO ('01000000-ffff-7000-8000-000000000000');
			INSERT INTO shop.outbox (id, aggregatetype, aggregateid, type, payload, version, schema_version)
				VALUES ('01000000-0000-7000-8000-000000000001', 'order', '42', 'OrderCreated', '\x01', 1, 1);
			DROP TABLE shop.outbox_past`}, []int{past}},
	}
}

// Numbers of the events that have fixed IDs.
const (
	old = -1 - iota
	past
	moved
)

var fixedIDs = map[int]string{
	old: "00000000-0000-7000-8000-000000000001", past: "01000000-0000-7000-8000-000000000001", moved: "00000000-0000-7000-8000-000000000002",
}

// foreignTable is another service's outbox. It has no check constraints and none of the
// Ebb-specific columns.
const foreignTable = `CREATE TYPE public.kind AS ENUM ('order.created', 'order.paid');
	CREATE TABLE public.outbox (id text PRIMARY KEY, aggregatetype varchar(255) NOT NULL, aggregateid bigint, type public.kind, payload jsonb)`

func foreignActions() []action {
	row := func(n int, key, payload string) string {
		return fmt.Sprintf("INSERT INTO public.outbox (id, aggregatetype, aggregateid, type, "+
			"payload) VALUES ('{%d}', 'Order', %s, 'order.created', %s);", n, key, payload)
	}
	plain := func(n int) string { return row(n, "42", `'{"total": 12.30}'`) }
	return []action{
		{"a document", []string{row(1, "9007199254740993", `'{"b":1,  "a":[ ], "c": null, "d": 1.50}'`)}, []int{1}},
		{"a non-ASCII document", []string{row(1, "42", `'{"a": "Größe, заказ, 七, 🚚, \" \\ \n"}'`)}, []int{1}},
		{"a 1 MiB document", []string{row(1, "42", `to_jsonb('`+noise(1<<19)+"'::text)")}, []int{1}},
		{"a plain text payload", []string{row(1, "42", `'"text"'`)}, []int{1}},
		{"a null payload", []string{row(1, "42", "NULL")}, []int{1}},
		{"a null key", []string{row(1, "NULL", `'1'`), row(2, "NULL", `'2'`)}, []int{1, 2}},
		{"no type", []string{"INSERT INTO public.outbox (id, aggregatetype, aggregateid, payload) VALUES ('{1}', 'Order', 42, '{}')"}, []int{1}},
		{"two rows in one transaction", []string{"BEGIN;" + plain(2) + plain(1) + "COMMIT"}, []int{2, 1}},
		{"an update", []string{plain(1), "UPDATE public.outbox SET type = 'order.paid' WHERE id = '{1}'"}, []int{1}},
		{"a changed primary key", []string{plain(1), "UPDATE public.outbox SET id = '{2}' WHERE id = '{1}'"}, []int{1}},
		{"a delete", []string{plain(1), "DELETE FROM public.outbox WHERE id = '{1}'"}, []int{1}},
		{"insert and delete in one transaction", []string{"BEGIN;" + plain(1) + "DELETE FROM public.outbox WHERE id = '{1}'; COMMIT"}, []int{1}},
		{"a truncate", []string{plain(1), "TRUNCATE public.outbox"}, []int{1}},
		{"an added column", []string{plain(1), "ALTER TABLE public.outbox ADD COLUMN more int DEFAULT 7", plain(2)}, []int{1, 2}},
		{"another aggregate type", []string{strings.Replace(plain(1), "'Order'", "'Invoice.v2_x-y'", 1)}, []int{1}},
	}
}

// noise returns n incompressible bytes, hex encoded.
func noise(n int) string {
	r := rand.New(rand.NewPCG(1, 2))
	b := make([]byte, n)
	for i := range b {
		b[i] = byte(r.Uint32())
	}
	return hex.EncodeToString(b)
}

func numbers(from, to int) []int {
	var out []int
	for n := from; n <= to; n++ {
		out = append(out, n)
	}
	return out
}

// list returns a range of placeholders, such as "{1},{2},{3}".
func list(from, to int) string {
	var out []string
	for _, n := range numbers(from, to) {
		out = append(out, fmt.Sprintf("{%d}", n))
	}
	return strings.Join(out, ",")
}
