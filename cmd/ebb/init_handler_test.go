package main

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/testkit"
	"github.com/ebbline/ebb/test/testkit/flowtest"
)

// enterWorkspace changes to an empty directory that has a stand-in for a clone of Ebb in "my ebb". The
// binary does not know its own clone.
func enterWorkspace(t *testing.T) {
	t.Helper()
	previous := ownClone
	ownClone = func() string { return "" }
	t.Cleanup(func() { ownClone = previous })
	t.Chdir(t.TempDir())
	require.NoError(t, os.Mkdir("my ebb", 0o755))
	require.NoError(t, os.WriteFile("my ebb/go.mod", []byte("module github.com/ebbline/ebb\n"), 0o600))
}

func requireFileContains(t *testing.T, path, part string) {
	t.Helper()
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	require.Contains(t, string(text), part)
}

func TestInitHandler_JoinsTheOneProgram(t *testing.T) {
	enterWorkspace(t)
	stdout, _ := requireExit(t, exitOK, "init", "shop", "--example", "--clone", "my ebb")
	require.Contains(t, stdout, "with the token in shop/secrets/admin-token")
	t.Chdir("shop")
	stdout, _ = requireExit(t, exitOK, "init", ".", "--handler", "payments")
	require.NotRegexp(t, "kept|import the package", stdout)
	require.Contains(t, stdout, "implement the interface API of handlers/payments/handler.go, and set Handler.API in handlers/main.go")
	requireFileContains(t, "handlers/go.mod", `replace github.com/ebbline/ebb => "../../my ebb"`)
	requireFileContains(t, "handlers/main.go", `consumers.Add(client, "payments", payments.Handler{})`)
	requireFileContains(t, "handlers/payments/handler.go", "package payments\n")

	for name, pkg := range map[string]string{"fraud-Check": "fraudcheck", "vendor": "handlervendor", "select": "handlerselect"} {
		stdout, _ = requireExit(t, exitOK, "init", ".", "--handler", name)
		require.Contains(t, stdout, "`consumers.Add(client, \""+name+"\", "+pkg+".Handler{})`")
		requireFileContains(t, "handlers/"+pkg+"/handler.go", "package "+pkg+"\n")
	}
	requireExit(t, exitOK, "check")
}

func TestInitHandler_BesideSeparateServices(t *testing.T) {
	enterWorkspace(t)
	requireExit(t, exitOK, "init", "shop", "--example", "--separate")
	t.Chdir("shop")
	requireExit(t, exitOK, "init", ".", "--handler", "payments", "--clone", "../my ebb")
	requireExit(t, exitOK, "check")
	requireFileContains(t, "consumers/payments.yaml", `on: ["example.created"]`)
	requireFileContains(t, "handlers/payments/go.mod", `replace github.com/ebbline/ebb => "../../../my ebb"`)
	requireFileContains(t, "handlers/payments/Dockerfile", "ARG EBB_IMAGE=ebb:local\n")
	requireFileContains(t, "handlers/payments/compose.yml", "file: ../../deploy/compose/handler.yml")
	requireFileContains(t, "handlers/payments/compose.yml", "../../secrets/handlers/payments:")
	require.FileExists(t, "deploy/compose/handler.yml")
	require.DirExists(t, "secrets/handlers/payments")

	require.NoError(t, os.WriteFile("handlers/payments/handler.go", []byte("edited"), 0o600))
	requireExit(t, exitUsage, "init", ".", "--handler", "payments", "--clone", "../my ebb")
	requireFileContains(t, "handlers/payments/handler.go", "edited")
}

func TestInitHandler_FlowPassesBesideOtherDestinations(t *testing.T) {
	enterWorkspace(t)
	requireExit(t, exitOK, "init", "shop")
	t.Chdir("shop")
	flowtest.Files{
		"sources/order.yaml": `{ aggregate: order, topic: orders, created_by: placed, canceled_by: canceled,
  unique_by: { placed: $.attempt.id, shipped: "$.parcels[0].id", canceled: id } }`,
		"consumers/pay.yaml": `{ destination: pay, on: placed, base_url: "https://pay.example", undo: none,
  result: [succeeded: status == 200], request: { url: "/{{ event.card }}" } }`,
	}.Write(t, ".")
	_, _, refusal := ebb(t, "init", ".", "--handler", "payout", "--on", "shippd", "--clone", "../my ebb")
	require.Contains(t, refusal, `did you mean "shipped"?`)
	require.NoFileExists(t, "consumers/payout.yaml")

	for _, event := range []string{"placed", "shipped", "canceled"} {
		requireExit(t, exitOK, "init", ".", "--handler", event, "--on", event, "--clone", "../my ebb")
	}
	_, stdout, stderr := ebb(t, "test", "--scratch-postgres", testkit.DB(t))
	require.Contains(t, stdout, "3 flows passed, 0 failed", stderr)
	requireFileContains(t, "consumers/shipped.yaml", "on_rejected: park")
	requireFileContains(t, "handlers/canceled/handler_test.go", `Stubbed: []string{"placed", "shipped"},`)
}

func TestInitHandler_ReleaseNeedsNoClone(t *testing.T) {
	enterWorkspace(t)
	release = "v0.3.0"
	releaseImage = "registry.example/ebb:v0.3.0"
	t.Cleanup(func() {
		release = ""
		releaseImage = ""
	})
	requireExit(t, exitOK, "init", "program")
	requireFileContains(t, "program/handlers/go.mod", "require github.com/ebbline/ebb v0.3.0\n")

	requireExit(t, exitOK, "init", "shop", "--separate", "--handler", "payments", "--aggregate", "order", "--on", "OrderCreated")
	requireFileContains(t, "shop/handlers/payments/go.mod", "require github.com/ebbline/ebb v0.3.0\n")
	requireFileContains(t, "shop/handlers/payments/Dockerfile", "ARG EBB_IMAGE=registry.example/ebb:v0.3.0\n")
	requireFileContains(t, "shop/deploy/compose/ebb.yml", "${EBB_IMAGE:-registry.example/ebb:v0.3.0}")
	for _, name := range []string{"go.mod", "Dockerfile", "compose.yml"} {
		text, err := os.ReadFile(filepath.Join("shop/handlers/payments", name))
		require.NoError(t, err)
		require.NotRegexp(t, "replace|clone", string(text))
	}
}

func TestInitHandler_BadInputWritesNothing(t *testing.T) {
	enterWorkspace(t)
	for want, args := range map[string][]string{
		"require --handler":     {"--on", "OrderCreated"},
		"pass --clone DIR":      {"--handler", "payments", "--aggregate", "order", "--on", "OrderCreated"},
		"is not a clone of Ebb": {"--handler", "payments", "--aggregate", "order", "--on", "OrderCreated", "--clone", "."},
		"would be invalid":      {"--handler", "../payments", "--aggregate", "order", "--on", "OrderCreated", "--clone", "my ebb"},
		"--on is required":      {"--handler", "payments", "--aggregate", "order", "--clone", "my ebb"},
	} {
		status, _, stderr := ebb(t, append([]string{"init", "shop"}, args...)...)
		require.Equal(t, exitUsage, status, stderr)
		require.Contains(t, stderr, want)
		require.NoDirExists(t, "shop")
	}
}
