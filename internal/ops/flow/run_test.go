package flow_test

import (
	"context"
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/apply"
	"github.com/ebbline/ebb/internal/ops/flow"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/flowtest"
)

// check checks a project that consists of several sets of files.
func check(t *testing.T, sets ...flowtest.Files) (apply.Checked, error) {
	t.Helper()
	files := flowtest.Files{}
	for _, set := range sets {
		maps.Copy(files, set)
	}
	dir := t.TempDir()
	files.Write(t, dir)
	return apply.Check(apply.CheckConfig{Paths: []string{dir}})
}

func configFor(t *testing.T, dsn string, sets ...flowtest.Files) flow.Config {
	t.Helper()
	checked, err := check(t, sets...)
	require.NoError(t, err)
	return flow.Config{DSN: dsn, Project: checked.Project, Flows: checked.Flows}
}

// whatIf returns each variation of a project's only flow as its status followed by its calls, or as why it was not run.
func whatIf(t *testing.T, sets ...flowtest.Files) map[string]string {
	t.Helper()
	cfg := configFor(t, testkit.DB(t), sets...)
	cfg.WhatIf = true
	results, err := flow.Run(t.Context(), cfg)
	require.NoError(t, err)
	require.Nil(t, results[0].Failure)
	endings := map[string]string{}
	for _, v := range results[0].Variations {
		if v.NotRun != "" {
			endings[v.If] = v.NotRun
			continue
		}
		words := []string{v.Ending.Title()}
		for _, c := range v.Calls {
			words = append(words, strings.TrimSpace(c.Kind+" "+c.Destination+" "+c.Result))
		}
		endings[v.If] = strings.Join(words, ", ")
	}
	return endings
}

func TestRun_ReportsTheFirstDifference(t *testing.T) {
	t.Parallel()
	const placed = "event: placed, payload: { total: 5 }"
	tests := []struct{ name, step, status, want string }{
		{"a passing flow", placed + ", calls: [pay]", "Completed", ""},
		{"a wrong status", placed + ", calls: [pay]", "Undone", "3 status: - status: Undone; + status: Completed"},
		{"an unlisted call", placed, "Completed", "2 request of pay: the step does not list this call"},
		{"a missing call", placed + ", calls: [pay, pay]", "Completed", "2 request of pay: the call was not made"},
		{"another kind", placed + ", calls: [{ destination: pay, call: undo }]", "Completed", "2 undo of pay: - call: undo; + call: request"},
		{
			"a wrong request", placed + ", calls: [{ destination: pay, request: { body: { amount: 5.0, reference: test-key } } }]", "Completed",
			"2 request of pay: - body.amount: 5.0; + body.amount: 5",
		},
		{
			"a wrong result", placed + ", calls: [{ destination: pay, response: { status: 402 } }]", "Completed",
			"2 request of pay: - result: succeeded; + result: rejected; ",
		},
		{
			"a timeout without a wait", placed + ", calls: [{ destination: pay, result: pending }, { destination: pay, call: abort }]", "Undone",
			"2 abort of pay: the call was not made",
		},
		{
			"an undo that cannot be rendered", placed + ", calls: [{ destination: pay, response: { status: 200, body: { state: paid } } }]",
			"Completed", "2 request of pay: the call succeeds, but Ebb failed to render undo",
		},
		{"a request that cannot be rendered", "event: placed, calls: [pay]", "Completed", "2 request of pay: the call was not made"},
		{"one that is expected not to be", "event: placed, calls: [{ destination: pay, result: parked, reason: total }]", "Needs action", ""},
	}
	flows := flowtest.Files{}
	for i, tt := range tests {
		flows[fmt.Sprintf("flows/%02d.yaml", i)] = "steps:\n- { " + tt.step + " }\nstatus: " + tt.status
	}

	results, err := flow.Run(t.Context(), configFor(t, testkit.DB(t), payment, flows))
	require.NoError(t, err)
	for i, tt := range tests {
		failure := results[i].Failure
		if tt.want == "" {
			require.Nil(t, failure, tt.name)
			continue
		}
		require.NotNil(t, failure, tt.name)
		require.Contains(t, fmt.Sprint(failure.Line, " ", failure), tt.want, tt.name)
	}
}

func TestRun_VariesAPolledRequest(t *testing.T) {
	t.Parallel()
	endings := whatIf(t, payment,
		flowtest.Files{"flows/paid.yaml": "{ steps: [{ event: placed, payload: { total: 5 }, calls: [pay] }], status: Completed }"})
	require.Equal(t, map[string]string{
		"pay is rejected":                       "Undone",
		"pay is still pending after 2 days":     "Undone, poll pay pending, abort pay, poll pay rejected",
		"canceled arrives while pay is pending": "Undone, abort pay, poll pay rejected",
		"canceled follows placed":               "Undone, undo pay succeeded",
		"placed is written again":               "Completed",
		"canceled arrives for an unknown order": "Needs action",

		"canceled follows placed, and the undo of pay is rejected": "Needs action",
	}, endings)
}

// This API accepts every request and every undo, and reports each result by webhook. A Go handler follows it.
func TestRun_VariesWebhooksAndHandlers(t *testing.T) {
	t.Parallel()
	endings := whatIf(t, flowtest.Files{
		"sources/order.yaml": orderSource,
		"consumers/pay.yaml": `destination: pay
on: placed
base_url: https://pay.example
idempotent: true
redact: { body: $.reference }
pending_timeout: 1h
request: { url: /payments, body: { reference: "{{ key }}" } }
result: [pending: status == 202]
callback:
  id: response.id
  result: [succeeded: response.ok && response.reference == key, rejected: "!response.ok"]
undo:
  method: POST
  url: /payments/{{ response.id }}/refund
  result: [pending: status == 202]
  callback: { id: response.id, result: [succeeded: response.ok] }`,
		"consumers/pay.test.yaml": `event: {}
cases:
  - name: paid and refunded
    calls:
      - { response: { status: 202, body: { id: p1 } }, result: pending }
      - { call: callback, response: { body: { id: p1, ok: false } }, result: rejected }
      - { call: callback, response: { body: { id: p1, ok: true, reference: test-key } }, result: succeeded }
      - { call: undo, response: { status: 202, body: { id: r1 } }, result: pending }
      - { call: undo.callback, response: { body: { id: r1, ok: true } }, result: succeeded }`,
		"consumers/book.yaml": `{ destination: book, on: placed, handler: go, idempotent: true, input: { payment: "{{ from.pay.id }}" } }`,
		"flows/paid.yaml": `steps:
  - { event: placed, calls: [{ destination: pay, result: pending }] }
  - { callback: pay, calls: [{ destination: book, request: { body: { payment: p1 } } }] }
status: Completed`,
	})
	require.Equal(t, map[string]string{
		"pay is rejected":                       "Undone, callback pay rejected",
		"pay is still pending after 60 min":     "Needs action",
		"canceled arrives while pay is pending": "Waiting",
		"canceled follows placed":               "Waiting",
		"book is rejected":                      "Undone, undo pay pending, undo.callback pay succeeded",
		"placed is written again":               "Completed",
		"canceled arrives for an unknown order": "Needs action",

		"canceled follows the last step": "Undone, undo book succeeded, undo pay pending, undo.callback pay succeeded",

		"canceled follows the last step, and the undo of book is rejected": "Needs action",
		"canceled follows the last step, and the undo of pay is rejected":  "Needs action",
	}, endings)
}

func TestRun_VariesIndependentDestinationsAndRetries(t *testing.T) {
	t.Parallel()
	endings := whatIf(t, payment, flowtest.Files{
		"consumers/receipt.yaml": "{ destination: receipt, on: placed, handler: go, idempotent: true, undo: none }",
		"flows/a.yaml": `steps:
  - event: placed
    payload: { total: 5 }
    calls:
      - { destination: pay, response: { status: 429 }, result: retry }
      - { destination: pay, response: { status: 500 }, result: unknown }
      - receipt
status: Waiting`,
	})
	require.Equal(t, "Undone, request receipt succeeded", endings["pay is rejected"], "both were due together, and pay is one request")
	require.Equal(t, "Undone, request pay succeeded, undo pay succeeded", endings["canceled follows placed"], "the doubt is resolved first")
}

func TestRun_GivesSamplesTheIDOfTheFlow(t *testing.T) {
	t.Parallel()
	cfg := configFor(t, testkit.DB(t), payment, flowtest.Files{"flows/a.yaml": `steps:
  - event: placed
    payload: { total: 5 }
    calls: [{ destination: pay, response: { status: 200, body: { id: p2, state: paid } } }]
status: Completed`})
	cfg.WhatIf = true
	results, err := flow.Run(t.Context(), cfg)
	require.NoError(t, err)
	var urls []string
	for _, v := range results[0].Variations {
		for _, c := range v.Calls {
			urls = append(urls, c.Request.URL)
		}
	}
	require.Contains(t, urls, "/payments/p2/cancel")
	require.NotContains(t, strings.Join(urls, " "), "p1")
}

// This API numbers its records, has no field named id, and cannot abort.
func TestRun_FollowsAnotherKindOfID(t *testing.T) {
	t.Parallel()
	cfg := configFor(t, testkit.DB(t), flowtest.Files{
		"sources/order.yaml": orderSource,
		"consumers/hold.yaml": `destination: hold
on: placed
base_url: https://pay.example
idempotent: true
request: { url: /holds }
result: [pending: status == 202]
poll: { url: "/holds/{{ response.number }}", result: [succeeded: response.done, pending: "!response.done"] }
pending_timeout: 1h
on_timeout: compensate
undo: { method: DELETE, url: "/holds/{{ response.number }}", result: [succeeded: status == 204] }`,
		"consumers/hold.test.yaml": `event: {}
cases:
  - name: held
    calls:
      - { response: { status: 202, body: { number: 101 } }, result: pending }
      - { call: poll, response: { status: 200, body: { number: 101, done: false } }, result: pending }
      - { call: poll, response: { status: 200, body: { done: true, number: 101 } }, result: succeeded }`,
		"flows/a.yaml": `steps:
  - event: placed
    calls:
      - { destination: hold, response: { status: 202, body: { number: 102 } }, result: pending }
      - { destination: hold, call: poll }
status: Completed`,
	})
	cfg.WhatIf = true
	results, err := flow.Run(t.Context(), cfg)
	require.NoError(t, err)
	require.EqualExportedValues(t, []flow.Effect{{Destination: "hold", Record: "102"}}, results[0].Ending.Effects)
	late := results[0].Variations[2]
	require.Equal(t, "hold is still pending after 60 min, and 24 h later", late.If)
	require.Equal(t, "Needs action", late.Ending.Title())
}

func TestRun_NamesTheSampleThatAVariationLacks(t *testing.T) {
	t.Parallel()
	endings := whatIf(t, flowtest.Files{
		"sources/order.yaml": orderSource, "consumers/pay.yaml": polledPayment,
		"flows/paid.yaml": `steps:
  - event: placed
    payload: { total: 5 }
    calls: [{ destination: pay, response: { status: 200, body: { id: p1, state: paid } } }]
status: Completed`,
	})
	require.Regexp(t, `pay\.test\.yaml needs a case with { call: request, .*, result: rejected }$`, endings["pay is rejected"])
	require.Regexp(t, `pay\.test\.yaml needs a case with { call: undo, .*, result: succeeded }$`, endings["canceled follows placed"])
	require.Equal(t, "Completed", endings["placed is written again"])
}

// The server is this test's own, because it counts databases and roles.
func TestRun_LeavesNothingOnTheServer(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	server, err := testkit.StartServer(t.Context())
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, server.Stop(context.Background())) })
	admin := testkit.Pool(t, server.DSN("postgres"))
	_, err = admin.Exec(t.Context(), "CREATE ROLE tester LOGIN CREATEDB PASSWORD 'secret'")
	require.NoError(t, err)
	objects := func() []string {
		rows, _ := admin.Query(t.Context(), "SELECT datname FROM pg_database UNION SELECT rolname FROM pg_roles ORDER BY 1")
		names, err := pgx.CollectRows(rows, pgx.RowTo[string])
		require.NoError(t, err)
		return names
	}
	before := objects()
	dsn := fmt.Sprintf("postgres://tester:secret@127.0.0.1:%d/postgres", server.Port())
	cfg := configFor(t, dsn, payment, flowtest.Files{"flows/a.yaml": "{ steps: [" + placedAndPending + "], status: Waiting }"})

	results, err := flow.Run(t.Context(), cfg)
	require.NoError(t, err)
	require.Nil(t, results[0].Failure)
	require.Equal(t, before, objects())

	ctx, interrupt := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		for ctx.Err() == nil {
			_, _ = flow.Run(ctx, cfg) // it fails once it is interrupted
		}
	}()
	testkit.Eventually(t, func() (bool, string) { return len(objects()) > len(before), "no database was created" })
	interrupt()
	<-done
	require.Equal(t, before, objects())
}

func TestRun_RefusesTheDatabaseOfAnInstallation(t *testing.T) {
	t.Parallel()
	_, err := flow.Run(t.Context(), flow.Config{DSN: testkit.DB(t, sagastore.Migrate)})
	require.ErrorIs(t, err, flow.ErrInstallation)
}
