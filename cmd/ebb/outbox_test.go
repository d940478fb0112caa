package main

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/fakeapi"
	"github.com/ebbline/ebb/test/testkit"
)

// Publishes the outbox of a service that was not built for Ebb while `ebb up` is running. The
// outbox has numeric IDs, dotted event types and JSON payloads.
func TestUp_DeliversExternalOutbox(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	calls := make(chan string, 10)
	crm := &fakeapi.API{Handler: func(r fakeapi.Request) fakeapi.Response {
		calls <- r.Body
		return fakeapi.JSON(http.StatusOK, `{"id":"d-1"}`)
	}}
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, os.DirFS("testdata/destinations")))
	file := fmt.Sprintf("destination: crm\naggregate: shop\non: order.created\nbase_url: %s\nidempotent: true\nundo: none\n"+
		"result: [{ succeeded: status == 200 }]\n"+
		"request: { url: /deals, body: { order: \"{{ event.orderId }}\", total: \"{{ event.total }}\" } }\n", crm.Start(t))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "crm.yaml"), []byte(file), 0o600))
	p := startPipeline(t, dir)

	db := testkit.Pool(t, p.run.DSN)
	exec := func(sql string) {
		t.Helper()
		_, err := db.Exec(t.Context(), sql)
		require.NoError(t, err)
	}
	const insert = "INSERT INTO shop.outbox (aggregatetype, aggregateid, type, payload) VALUES ('shop', 'o-1', 'order.created', "
	exec(`CREATE SCHEMA shop; CREATE TABLE shop.outbox (id bigserial PRIMARY KEY,
		aggregatetype varchar(255) NOT NULL, aggregateid varchar(255) NOT NULL,
		type varchar(255) NOT NULL, payload jsonb)`)
	// The watcher would register the destination too, but possibly after the first event.
	const source = "aggregate: shop\noutbox: {table: shop.outbox}\nunique_by: {order.created: id}"
	p.mustRun("apply", "--sources", dirWith(t, source), "--destinations", dirWith(t, file))
	exec(insert + `'{"orderId": 9007199254740993, "total": 12.30}')`)
	require.JSONEq(t, `{"order":9007199254740993,"total":12.30}`, testkit.Receive(t, calls, "the call for the first event"))

	exec("CREATE TABLE shop.prices (id int PRIMARY KEY); ALTER PUBLICATION ebb_outbox_pub ADD TABLE shop.prices")
	exec("INSERT INTO shop.prices VALUES (1)")
	exec(insert + `'{"orderId": 2, "total": 1}')`)
	const fix = "ALTER PUBLICATION ebb_outbox_pub DROP TABLE shop.prices"
	testkit.Eventually(t, func() (bool, string) {
		resp, err := http.Get(p.run.Ops + "/readyz")
		require.NoError(t, err)
		defer resp.Body.Close()
		body, err := io.ReadAll(resp.Body)
		require.NoError(t, err)
		return resp.StatusCode == http.StatusServiceUnavailable && bytes.Contains(body, []byte(fix)), string(body)
	})
	require.JSONEq(t, `{"order":2,"total":1}`, testkit.Receive(t, calls, "a call while Ebb's own stream is blocked"))
	exec(fix)
}
