package project_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/dryrun"
	"github.com/ebbline/ebb/internal/destinations/render"
	"github.com/ebbline/ebb/internal/parse/yamlfile"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/producer/sample/project"
)

const repository = "../../.."

func TestFiles_MatchProject(t *testing.T) {
	t.Parallel()
	paths, err := fs.Glob(project.Files, "*/*")
	require.NoError(t, err)
	require.NotEmpty(t, paths)
	for _, path := range paths {
		want, err := os.ReadFile(filepath.Join(repository, path))
		require.NoError(t, err)
		embedded, err := fs.ReadFile(project.Files, path)
		require.NoError(t, err)
		require.Equal(t, string(want), string(embedded), "copy %s to producer/sample/project/%[1]s", path)
	}
}

func TestFiles_AreValid(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, project.Files))
	files, err := yamlfile.ReadDir(filepath.Join(dir, "consumers"))
	require.NoError(t, err)
	specs, err := config.ParseSet(files)
	require.NoError(t, err)
	shipped := map[string][]string{
		"inventory": nil, "fraudCheck": nil, "shipping": {"inventory"},
		"billing": {"fraudCheck", "shipping"}, "notifications": nil,
	}
	after := map[string][]string{}
	for _, s := range specs {
		rules := s.Rules
		after[s.Name] = rules.After
		require.Equal(t, s.Name+".yaml", filepath.Base(s.File))
		require.Equal(t, "order", s.Aggregate, "a second source must not invalidate %s", s.Name)
		require.Empty(t, s.Warnings, s.Name)
		require.NotEqual(t, saga.NotIdempotent, rules.Idempotency)
		require.Equal(t, s.Name == "inventory", s.Handler, s.Name)
		if !s.Handler {
			require.Equal(t, "${env:"+strings.ToUpper(s.Name)+"_URL}", s.BaseURL.String())
		}
	}
	require.Equal(t, shipped, after)
}

func TestFiles_PassTheirTests(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"billing", "fraudCheck", "notifications", "shipping"} {
		spec, err := dryrun.ReadSpec(repository + "/consumers/" + name + ".yaml")
		require.NoError(t, err)
		cases, err := dryrun.Run(spec, yamlfile.Read(repository+"/consumers/"+name+".test.yaml"))
		require.NoError(t, err)
		for _, c := range cases {
			require.Empty(t, c.Failures, "run `ebb check %s`", c.File)
		}
	}
}

func TestFiles_RenderCallsAndUndos(t *testing.T) {
	t.Parallel()
	load := func(name string) *config.Spec {
		data, err := fs.ReadFile(project.Files, "consumers/"+name+".yaml")
		require.NoError(t, err)
		s, err := config.Parse(name+".yaml", data)
		require.NoError(t, err)
		return s
	}
	order := `{"orderId":9007199254740993,"customerId":"c-1","totalAmount":99.90,"currency":"EUR","shippingType":"domestic",` +
		`"createdAt":"2026-05-01T08:00:00Z"}`
	abroad := strings.Replace(order, "domestic", "international", 1)
	cases := []struct{ name, event, risk, response, url, body, undoURL, undoBody string }{
		{
			"fraudCheck", order, "", `{}`, "/api/fraud/check",
			`{"orderId":9007199254740993,"customerId":"c-1","totalAmount":99.90,"currency":"EUR"}`, "", "",
		},
		{"shipping", order, "", `{"shipmentId":"SHIP-1"}`, "/api/domestic-shipping",
			`{"orderId":9007199254740993,"customerId":"c-1","totalAmount":99.90,"currency":"EUR","shippingType":"domestic"}`,
			"/api/domestic-shipping/SHIP-1/cancel",
			`{"shipmentId":"SHIP-1","orderId":9007199254740993,"customerId":"c-1","reason":"payment_failed"}`},
		{"shipping", abroad, "", `{"shipmentId":"SHIP-2"}`, "/api/international-shipping",
			`{"orderId":9007199254740993,"customerId":"c-1","totalAmount":99.90,"currency":"EUR","shippingType":"international"}`,
			"/api/international-shipping/SHIP-2/cancel",
			`{"shipmentId":"SHIP-2","orderId":9007199254740993,"customerId":"c-1","reason":"payment_failed"}`},
		{"billing", order, `{"riskScore":25}`, `{"transaction":{"id":"TXN-1"}}`, "/api/billing",
			`{"orderId":9007199254740993,"customerId":"c-1","amount":99.90,"currency":"EUR"}`,
			"/api/billing/TXN-1/refund", `{"transactionId":"TXN-1","amount":99.90,"currency":"EUR","reason":"order_failed"}`},
		{"billing", order, `{"riskScore":75}`, `{"processingId":"HV-1"}`, "/api/high-value-processing",
			`{"orderId":9007199254740993,"customerId":"c-1","amount":99.90,"currency":"EUR"}`,
			"/api/high-value-processing/HV-1/cancel", `{"processingId":"HV-1","amount":99.90,"currency":"EUR","reason":"order_failed"}`},
		{
			"notifications", `{"orderId":1,"oldStatus":"PENDING","newStatus":"SHIPPED","at":"T"}`, "", `{}`,
			"/api/notifications/shipping-confirmation", `{"orderId":1,"oldStatus":"PENDING","newStatus":"SHIPPED","timestamp":"T"}`, "", "",
		},
		{
			"notifications", `{"orderId":1,"oldStatus":"SHIPPED","newStatus":"DELIVERED","at":"T"}`, "", `{}`, "/api/notifications/review-request",
			`{"orderId":1,"oldStatus":"SHIPPED","newStatus":"DELIVERED","timestamp":"T"}`, "", "",
		},
		{
			"notifications", `{"orderId":1,"oldStatus":"PENDING","newStatus":"CONFIRMED","at":"T"}`, "", `{}`, "/api/notifications/status-update",
			`{"orderId":1,"oldStatus":"PENDING","newStatus":"CONFIRMED","timestamp":"T"}`, "", "",
		},
	}
	for _, c := range cases {
		s := load(c.name)
		in := render.Input{Event: []byte(c.event)}
		in.Responses = map[string]render.Response{"fraudCheck": render.NewResponse(200, nil, []byte(c.risk))}
		r := render.Do(s, in)
		require.Zero(t, r.Outcome, r.Reason)
		require.Equal(t, "POST", r.Request.Method)
		require.Equal(t, c.url, r.Request.URL)
		require.Equal(t, c.body, string(r.Request.Body))
		undo := render.Undo(s, in, r.Request, render.NewResponse(200, nil, []byte(c.response)))
		if c.undoURL == "" {
			require.Equal(t, saga.OutcomeSkipped, undo.Outcome)
			continue
		}
		require.Zero(t, undo.Outcome, undo.Reason)
		require.Equal(t, c.undoURL, undo.Request.URL)
		require.Equal(t, c.undoBody, string(undo.Request.Body))
	}
	lost := render.Do(load("shipping"), render.Input{Event: []byte(strings.Replace(order, "domestic", "pigeon", 1))})
	require.Equal(t, saga.OutcomeParked, lost.Outcome, "an unshipped order must not be billed")
	empty := render.Do(load("notifications"), render.Input{Event: []byte(`{"newStatus":""}`)})
	require.Equal(t, saga.OutcomeParked, empty.Outcome)
}
