//go:build containers

package contract

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"os"
	"os/signal"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/cdc/relay"
	"github.com/ebbline/ebb/internal/process/failpoint"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/test/harness"
	"github.com/ebbline/ebb/test/testkit"
)

// relayVariable makes the test binary a relay process. It holds a relaySpec.
const relayVariable = "EBB_CONTRACT_RELAY"

type relaySpec struct {
	DSN, Slot, Publication, StateTopic string
	Brokers                            []string
	File                               string // source file
}

// runRelay runs a relay until SIGTERM if relayVariable is set, and does nothing otherwise.
func runRelay() {
	text := os.Getenv(relayVariable)
	if text == "" {
		return
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	var spec relaySpec
	err := json.Unmarshal([]byte(text), &spec)
	var source *sources.Spec
	if err == nil {
		source, err = sources.Parse("source.yaml", []byte(spec.File))
	}
	var r *relay.Relay
	if err == nil {
		env := testkit.Env(nil, spec.Brokers...)
		env.DSN = spec.DSN
		env.Slot = spec.Slot
		env.Logger = slog.New(slog.NewTextHandler(os.Stderr, nil))
		r, err = relay.New(relay.Config{
			Env: env, Source: source, Publication: spec.Publication, StateTopic: spec.StateTopic, StatusInterval: 100 * time.Millisecond,
		})
	}
	if err == nil {
		err = r.Run(ctx)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "relay:", err)
		os.Exit(1)
	}
	os.Exit(0)
}

// startRelay runs a relay in a separate process.
func startRelay(t *testing.T, spec relaySpec, failpoints string) *harness.Process {
	t.Helper()
	text, err := json.Marshal(spec)
	require.NoError(t, err)
	return harness.StartProgram(t, os.Args[0], nil, relayVariable+"="+string(text), failpoint.EnvVar+"="+failpoints)
}

// stopRelay stops a relay and requires a clean exit.
func stopRelay(t *testing.T, p *harness.Process) {
	t.Helper()
	// Its predecessor may have produced every record, so it may not handle signals yet.
	testkit.Eventually(t, func() (bool, string) { return p.Output() != "", "the relay has logged nothing" })
	require.Zero(t, p.Stop())
}
