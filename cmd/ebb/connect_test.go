package main

import (
	"bytes"
	"context"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/testkit"
)

// unreachableAddr is an address that nothing listens on. It is fixed because another test could
// take a recently freed port.
const unreachableAddr = "127.0.0.1:1"

// One-shot commands must not wait for an unreachable server.
func TestCLI_FailsFastOnUnreachableServer(t *testing.T) {
	testkit.Slow(t)
	data := t.TempDir()
	dsn := testkit.DB(t, sagastore.Migrate)
	for name, c := range map[string]struct {
		set      map[string]string
		commands []string
	}{
		"PostgreSQL": {map[string]string{"EBB_DSN": "postgres://ebb:secret@" + unreachableAddr + "/ebb"}, []string{
			"saga list", "admin migrate", "recover --dry-run", "admin retention", "saga retry 21 --reason x", "status", "why 21",
			"destination pause billing --reason x",
		}},
		"the schema registry": {map[string]string{"EBB_REGISTRY_URL": "http://" + unreachableAddr}, []string{"admin migrate --dsn= --brokers="}},
		"Kafka":               {map[string]string{"EBB_BROKERS": unreachableAddr}, []string{"admin migrate --dsn=", "apply"}},
		"the simulator": {map[string]string{"EBB_SIMULATOR_URL": "http://" + unreachableAddr}, []string{
			"run simulator rates", "run simulator ledger",
		}},
	} {
		t.Run(name, func(t *testing.T) {
			for variable, value := range map[string]string{
				"EBB_DSN": dsn, "EBB_REGISTRY_URL": "http://" + unreachableAddr, "EBB_BROKERS": unreachableAddr, "EBB_DATA": data,
			} {
				t.Setenv(variable, value)
			}
			for variable, value := range c.set {
				t.Setenv(variable, value)
			}
			for _, command := range c.commands {
				args := strings.Fields(command)
				status, _, stderr := ebb(t, args...)
				require.Equal(t, exitUnreachable, status, "%s: %s", command, stderr)
				for variable := range c.set {
					require.Regexp(t, `is unreachable.*; check the address from `+variable+` and that the server is running`, stderr, command)
				}
				require.Equal(t, 1, strings.Count(stderr, "\n"), stderr)
				require.Equal(t, 1, strings.Count(stderr, "connection refused"), stderr)
				require.NotContains(t, stderr, "secret")
			}
		})
	}
}

func TestCLI_ReportsInterrupt(t *testing.T) {
	t.Parallel()
	ctx, interrupt := context.WithCancel(t.Context())
	interrupt()
	var out, errs bytes.Buffer
	require.Equal(t, exitFailed, run(ctx, []string{"saga", "list", "--dsn", "postgres://ebb@" + unreachableAddr + "/ebb"}, &out, &errs))
	require.Equal(t, "ebb: interrupted\n", errs.String())
}
