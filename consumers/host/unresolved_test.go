package host

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/test/testkit"
)

// After a restart, a missing variable is reported immediately, before it blocks any orders.
func TestWarnUnresolved_WarnsOnMissingVariable(t *testing.T) {
	t.Parallel()
	file, err := config.Parse("files/loyalty.yaml",
		[]byte("destination: loyalty\non: OrderCreated\nbase_url: ${env:LOYALTY_URL}\nidempotent: true\nrequest: { url: /a }\nundo: none\n"+
			"result: [ { succeeded: status == 200 } ]\n"))
	require.NoError(t, err)
	logs := &testkit.Log{}
	set := map[string]string{}
	start := func() {
		lookup := config.Lookup{Env: func(name string) (string, bool) { v, ok := set[name]; return v, ok }}
		warnUnresolved(slog.New(slog.NewTextHandler(logs, nil)), file, lookup)
	}
	start()
	require.Equal(t, 1, strings.Count(logs.String(), "\n"))
	for _, want := range []string{
		"calls to destination loyalty are blocked", "set the environment variable LOYALTY_URL", "files/loyalty.yaml", "restart this process",
	} {
		require.Contains(t, logs.String(), want)
	}

	set["LOYALTY_URL"] = "http://127.0.0.1:9000"
	start()
	require.Equal(t, 1, strings.Count(logs.String(), "\n"))
}
