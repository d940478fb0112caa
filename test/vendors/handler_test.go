package vendors

import (
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/harness"
)

// startShopWithHandler starts a shop that authorizes through the Go handler in examples/stripe. The caller must
// start that handler, with serve.
func startShopWithHandler(t *testing.T, pendingTimeout string) (s *shop, serve func(env ...string) *harness.Process) {
	const example = "../../examples/stripe"
	program := filepath.Join(t.TempDir(), "stripe")
	out, err := exec.CommandContext(t.Context(), "go", "build", "-C", example, "-o", program).CombinedOutput()
	require.NoError(t, err, "%s", out)
	file, err := os.ReadFile(example + "/consumers/authorize.yaml")
	require.NoError(t, err)

	s = startShop(t, map[string]string{
		"authorize": replace(t, string(file), "pending_timeout: 30m", "timeout: 10s\npending_timeout: "+pendingTimeout),
		"shipping":  gate("shipping", "authorize"),
	})
	return s, func(env ...string) *harness.Process {
		env = append(env, "EBB_DATA="+s.ebb.Data())
		return harness.StartProgram(t, program, nil, append(env, s.env...)...)
	}
}

func TestLocalstripe_GoHandler(t *testing.T) {
	s, serve := startShopWithHandler(t, "30m")
	serve()

	s.run(t, "declined", declinedCard, "", func(t *testing.T, o order) {
		require.Equal(t, "authorize", o.await("REJECTED", "COMPENSATED").Saga().Cause)
		o.requireRecords(t, "requires_payment_method", cents{})
	})
	s.run(t, "released after a later rejection", validCard, "shipping", func(t *testing.T, o order) {
		o.await("REJECTED", "COMPENSATED")
		o.requireRecords(t, "canceled", cents{})
	})
	s.run(t, "3-D Secure passed", secureCard, "", func(t *testing.T, o order) {
		o.awaitPolls(t)
		require.Equal(t, "RUNNING", o.orders.Get(o.id).Saga().State)
		o.authenticate(t, true)
		o.await("CONFIRMED", "COMPLETED")
		o.requireRecords(t, "requires_capture", cents{})
	})
	s.run(t, "authorized just before the abort", secureCard, "", func(t *testing.T, o order) {
		o.cancelWhilePaying(t)
		o.requireRecords(t, "canceled", cents{})
	})
	s.run(t, "captured elsewhere", validCard, held, func(t *testing.T, o order) {
		s.call(t, http.MethodPost, "/v1/payment_intents/"+o.intent(t).ID+"/capture", nil, nil)
		close(s.release)
		v := o.orders.AwaitOrder(o.id, harness.Attention)
		require.Equal(t, "PARKED", v.Step("authorize", "undo").State, "%s", v)
	})
}

func TestLocalstripe_GoHandlerIsKilledAfterAbort(t *testing.T) {
	s, serve := startShopWithHandler(t, "1s")
	first := serve("EBB_FAILPOINTS=endpoint.after-abort=kill")

	s.run(t, "timed out", secureCard, "", func(t *testing.T, o order) {
		first.AwaitKilled("endpoint.after-abort")
		serve()
		o.await("REJECTED", "COMPENSATED")
		o.requireRecords(t, "canceled", cents{})
	})
}
