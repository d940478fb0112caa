package main

import (
	"encoding/binary"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/cmd/internal/dial"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/storetest"
	"github.com/ebbline/ebb/test/testkit/stream"
)

// Commands accept an order ID only if the order has exactly one matching saga.
func TestSagaCommands_AcceptOrderID(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	dsn := testkit.DB(t, sagastore.Migrate, testkit.OrderSource)
	kafka := stream.New(t, 1)
	store, err := sagastore.Open(sagastore.Config{Env: testkit.Env(testkit.Pool(t, dsn)), Encoder: kafka.Codec})
	require.NoError(t, err)
	dest := func(name string, on ...string) sagastore.Destination {
		return sagastore.Destination{
			Name: name, Hash: name, Source: []byte(name), Aggregate: "order", EventTypes: on, Rules: saga.Rules{MaxAttempts: 1},
		}
	}
	_, err = storetest.Replace(t.Context(), store,
		[]sagastore.Destination{dest("billing", "OrderCreated"), dest("mail", "OrderCreated", "OrderStatusUpdated")},
	)
	require.NoError(t, err)
	const uuidOrder = "00000000-0000-7000-8000-0000000000aa"
	var offset int64
	ingest := func(n uint64, eventType, order string, version int64) string {
		id := saga.ID{6: 0x70, 8: 0x80}
		binary.BigEndian.PutUint32(id[12:], uint32(n))
		offset++
		for _, reader := range []string{"mail", "billing"}[:3-version] {
			_, err := store.Inbox.Ingest(t.Context(), sagastore.Poll{
				Reader: sagastore.Reader{Name: "ebb." + reader, Destination: reader},
				Records: []sagastore.Record{{Position: sagastore.Position{Topic: "orders", Offset: offset}, Event: &sagastore.Event{
					ID: id, Type: eventType, Aggregate: sagastore.Key{Type: "order", ID: order},
					Version: version, Payload: []byte("x"), Body: []byte("{}"),
				}}},
			})
			require.NoError(t, err)
		}
		return id.String()
	}
	created := ingest(1, "OrderCreated", "42", 1)
	updated := ingest(2, "OrderStatusUpdated", "42", 2)
	ingest(3, "OrderCreated", "43", 1)
	ingest(4, "OrderCreated", uuidOrder, 1)

	ledger := writeTemp(t, "43\n")
	for flag, sagas := range map[string]int{"--ids": 1, "--except-ids": 3} {
		listed, _ := requireExit(t, exitOK, "saga", "list", flag, ledger, "--json", "--dsn", dsn)
		require.Len(t, parseJSONLines(t, listed), sagas, flag)
	}

	skip := func(args ...string) (int, string) {
		status, stdout, stderr := ebb(t,
			append([]string{"saga", "skip", "-y", "--reason", "not needed", "--dsn", dsn, "--registry", kafka.Registry()}, args...)...)
		return status, stdout + stderr
	}
	status, out := skip("42", "mail")
	require.Equal(t, exitUsage, status, out)
	require.Contains(t, out, "order 42 has 2 sagas; nothing was changed: specify a saga ID")
	require.Contains(t, out, created+"  OrderCreated, version 1  In progress")
	require.Contains(t, out, updated+"  OrderStatusUpdated, version 2  In progress")
	status, out = skip("42", "billing")
	require.Equal(t, exitOK, status, "only one of them has this step: %s", out)
	require.Contains(t, out, "order 42: billing do is skipped")
	status, out = skip("42", "shipping")
	require.Equal(t, exitNotFound, status, out)
	require.Contains(t, out, "not found in any of the 2 sagas of order 42; see `ebb saga show order/42`")
	status, out = skip("44", "mail")
	require.Equal(t, exitNotFound, status, out)
	require.Contains(t, out, "for this saga or aggregate ID")

	connect := []string{"--dsn", dsn, "--registry", kafka.Registry()}
	for command, want := range map[string]string{
		"saga undo 43 --reason fraud":                                         "requires confirmation",
		"saga record manual 43 mail --reference WHERE --reason phoned --yes":  "--reference is still the placeholder WHERE",
		"saga record manual 43 mail --reference ticket-7 --reason TEXT --yes": "--reason is still the placeholder TEXT",
		"saga skip 43 mail --error timeout --reason obsolete":                 "filters and --rate cannot be combined",
		"saga skip --reason obsolete --yes":                                   "matches everything",
	} {
		status, _, stderr := ebb(t, append(strings.Fields(command), connect...)...)
		require.Equal(t, exitUsage, status, stderr)
		require.Contains(t, stderr, want)
	}
	status, stdout, stderr := ebb(t, append(strings.Fields("saga skip --destination mail --dry-run"), connect...)...)
	require.Equal(t, exitOK, status, stderr)
	require.Contains(t, stdout, "Nothing to do")
	status, stdout, stderr = ebb(t, append(strings.Fields("saga undo 43 --dry-run"), connect...)...)
	require.Equal(t, exitOK, status, stderr)
	plan := regexp.MustCompile(`Plan: Undo the OrderCreated saga of order 43\..* --plan (\S+)`).FindStringSubmatch(stdout)
	require.NotNil(t, plan, stdout)
	status, stdout, stderr = ebb(t, append(strings.Fields("saga undo 43 --yes --reason fraud --plan "+plan[1]), connect...)...)
	require.Equal(t, exitOK, status, stderr)
	require.Contains(t, stdout, "order 43: OrderCreated is being undone")
	status, _, stderr = ebb(t, "saga", "undo", "42", "--reason", "customer request",
		"--dsn", dsn, "--registry", kafka.Registry())
	require.Equal(t, exitUsage, status)
	require.Contains(t, stderr, "has 2 sagas")
	status, stdout, stderr = ebb(t, "saga", "undo", uuidOrder, "--yes", "--reason",
		"an order's id may be a UUID", "--dsn", dsn, "--registry", kafka.Registry())
	require.Equal(t, exitOK, status, stderr)
	require.Contains(t, stdout, "order "+uuidOrder+": OrderCreated is being undone")
	status, stdout, stderr = ebb(t, "saga", "show", uuidOrder, "--dsn", dsn)
	require.Equal(t, exitOK, status, stderr)
	require.Contains(t, stdout, "order "+uuidOrder+"  OrderCreated")
}

func TestCommands_ListAmbiguousID(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	dsn := testkit.DB(t, sagastore.Migrate)
	store, err := sagastore.Open(sagastore.Config{Env: testkit.Env(testkit.Pool(t, dsn)), Encoder: dial.NoEncoder{}})
	require.NoError(t, err)
	for i, name := range []string{"booking", "invoice"} {
		spec, err := sources.Parse("source.yaml", []byte("{aggregate: "+name+", topic: "+name+", created_by: opened}"))
		require.NoError(t, err)
		_, err = store.Definitions.RegisterSource(t.Context(), spec)
		require.NoError(t, err)
		_, err = storetest.Add(t.Context(), store, []sagastore.Destination{{
			Name: name, Hash: name, Source: []byte(name), Aggregate: name, EventTypes: []string{"opened"}, Rules: saga.Rules{MaxAttempts: 1},
		}})
		require.NoError(t, err)
		event := &sagastore.Event{ID: saga.ID{byte(i + 1)}, Type: "opened", Aggregate: sagastore.Key{Type: name, ID: "7"}, Version: 1}
		_, err = store.Inbox.Ingest(t.Context(), sagastore.Poll{
			Reader:  sagastore.Reader{Name: "ebb." + name, Destination: name},
			Records: []sagastore.Record{{Position: sagastore.Position{Topic: name}, Event: event}},
		})
		require.NoError(t, err)
	}
	for _, command := range []string{"why 7", "saga show 7", "saga cancel 7 --yes --reason test"} {
		status, stdout, stderr := ebb(t, append(strings.Fields(command), "--dsn", dsn)...)
		require.Equal(t, exitUsage, status, stderr)
		require.Regexp(t, "(?s)booking/7.*invoice/7", stdout+stderr, command)
	}
	status, stdout, stderr := ebb(t, "saga", "cancel", "booking/7", "--yes", "--reason", "test", "--dsn", dsn)
	require.Equal(t, exitOK, status, stderr)
	require.Contains(t, stdout, "\nCancel 1 booking.\noperation 1: ")
	require.NotContains(t, stdout, "total unknown", "the source has no amount")
}

func TestSagaAnswer_RecordsReturnedSheet(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	c := newWhyFixture(t)
	for _, order := range []string{"1041", "1042", "1043", "1044"} {
		c.ingest("crm", schemas.EventOrderCreated, order, 1)
		c.call("crm", saga.Do, saga.Result{Outcome: saga.OutcomeUnknown})
	}
	c.exec("UPDATE ebb.steps SET sent_until = first_sent_at")
	c.runOperations()
	run := func(exit int, args ...string) string {
		stdout, stderr := requireExit(t, exit, append(args, "--dsn", c.dsn)...)
		return stdout + stderr
	}
	run(exitUsage, "saga", "sheet")
	run(exitNotFound, "saga", "sheet", "--destination", "cmr")
	require.Len(t, parseJSONLines(t, run(exitOK, "saga", "sheet", "--destination", "crm", "--json")), 4)
	lines := strings.Split(run(exitOK, "saga", "sheet", "--destination", "crm"), "\n")
	for i, answer := range []string{`happened,"{""id"":""ch_81""}"`, "rejected,", "not-happened,"} {
		lines[i+1] = strings.TrimSuffix(lines[i+1], ",") + answer
	}
	file := writeTemp(t, strings.Join(lines, "\n"))

	preview := run(exitOK, "saga", "answer", file, "--dry-run")
	require.Regexp(t, `EFFECT\n4 +order 1043 +not-happened +record crm, call crm\n2 +order 1041 +happened +record crm`, preview)
	require.Regexp(t, `\n5 +order 1044 +- +none: its answer is blank\n`, preview)
	workbook := writeTemp(t, run(exitOK, "saga", "sheet", "--destination", "crm", "--format", "xlsx"))
	require.Regexp(t, "order 1044 .* its answer is blank", run(exitOK, "saga", "answer", workbook, "--dry-run"))
	mistaken := strings.NewReplacer("rejected", "declined", "not-happened", "no", lines[4][:6], "typo").Replace(strings.Join(lines, "\n"))
	refusal := run(exitUsage, "saga", "answer", writeTemp(t, mistaken), "--dry-run")
	require.Regexp(t, `\n *line 3: .*declined.*\n *line 4: .*\n *line 5: .*is unknown`, refusal)
	require.NotRegexp(t, "(?i)skip|resolve", preview)
	fromQuery := "question,answer,why_blank\n" + strings.Split(lines[1], ",")[0] + ",,the amount or currency differs\n"
	require.Regexp(t, "order 1041 .* its answer is blank", run(exitOK, "saga", "answer", writeTemp(t, fromQuery), "--dry-run"))
	single := run(exitOK, "saga", "record", "rejected", "1044", "crm", "--dry-run", "--registry", stream.New(t, 1).Registry())
	require.Contains(t, single, "Plan: Record the crm call of order 1044 as rejected.")
	plan := regexp.MustCompile(`--plan (\S+)`).FindStringSubmatch(preview)[1]
	run(exitUsage, "saga", "answer", file, "--plan", plan, "--yes", "--reason", "see the report")
	run(exitUsage, "saga", "record", "not-happened", "--plan", plan, "--yes", "--reason", "see the report")
	started := run(exitOK, "saga", "answer", "--plan", plan, "--yes", "--reason", "see the report")
	require.NotRegexp(t, "(?i)resolve", started+run(exitOK, "operation", "list")+run(exitOK, "operation", "show", "1"))
	testkit.Eventually(t, func() (bool, string) {
		var steps string
		require.NoError(t, c.pool.QueryRow(t.Context(), `SELECT string_agg(s.aggregate_id || ' ' || t.state, ', ' ORDER BY s.aggregate_id)
			FROM ebb.steps t JOIN ebb.sagas s ON s.id = t.saga_id`).Scan(&steps))
		return steps == "1041 SUCCEEDED, 1042 REJECTED, 1043 READY, 1044 PARKED", steps
	})
}

func TestSagaCancel_AcceptsLossOfStoppedOperation(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	c := newWhyFixture(t)
	c.ingest("crm", schemas.EventOrderCreated, "1", 1)
	run := func(exit int, command string) string {
		stdout, _ := requireExit(t, exit, append(strings.Fields(command), "--reason", "test", "--dsn", c.dsn)...)
		return stdout
	}
	const accept = "saga cancel --accept-loss --operation 1 --yes"
	run(exitOK, "saga cancel 1 --yes")
	run(exitRejected, accept)
	run(exitOK, "operation stop 1")
	run(exitOK, "operation stop 1") // a repeat
	run(exitRejected, "operation pause 1")
	require.Contains(t, run(exitOK, accept), "order/1")
	require.Contains(t, run(exitOK, accept), "left nothing")
}
