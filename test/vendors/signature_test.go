package vendors

import (
	"encoding/base64"
	"encoding/json"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/test/testkit"
)

func TestMoto(t *testing.T) {
	// The shipped file uses the default credential chain, which reads the process's environment.
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "AWS_") {
			t.Setenv(name, "")
			require.NoError(t, os.Unsetenv(name))
		}
	}
	t.Setenv("no_proxy", "*") // for boto3
	t.Setenv("AWS_CONFIG_FILE", filepath.Join(t.TempDir(), "none"))
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", filepath.Join(t.TempDir(), "none"))
	address := serve(t, "moto_server", func(port string) []string { return []string{"-H", "127.0.0.1", "-p", port} },
		"INITIAL_NO_AUTH_ACTION_COUNT=4")
	client := func(args ...string) (out []string) {
		command := exec.CommandContext(testkit.Context(t), "python3", append([]string{"testdata/sqs_client.py", address}, args...)...)
		command.Stderr = t.Output()
		text, err := command.Output()
		require.NoError(t, err)
		require.NoError(t, json.Unmarshal(text, &out))
		return out
	}
	key := client("setup")
	t.Setenv("AWS_ACCESS_KEY_ID", key[0])
	t.Setenv("AWS_SECRET_ACCESS_KEY", key[1])
	env := map[string]string{"SQS_URL": address, "AWS_REGION": "us-east-1"}

	var sent []sample
	eachSample(t, []price{usd, jpy, kwd}, func(t *testing.T, event sample) {
		s := newStep(t, shipped(t, "sqs"), env, event)
		for range 2 { // the queue must drop the repeat
			x := s.request()
			require.Equal(t, saga.OutcomeSucceeded, x.Outcome, "%s: %s", x.Reason, x.Body)
		}
		sent = append(sent, event)
	})
	t.Run("rejects a wrong secret", func(t *testing.T) {
		t.Setenv("AWS_SECRET_ACCESS_KEY", "wrong")
		x := newStep(t, shipped(t, "sqs"), env, sample{price: usd}).request()
		require.Equal(t, http.StatusForbidden, x.Status, "%s", x.Body)
		require.Contains(t, string(x.Body), "SignatureDoesNotMatch")
		require.Equal(t, saga.OutcomeMisconfigured, x.Outcome)
	})

	messages := client("receive", key[0], key[1])
	require.Len(t, messages, len(sent))
	for i, event := range sent {
		require.Equal(t, event.total, field(t, []byte(messages[i]), "totalAmount"))
		require.Equal(t, event.ifLines(event.unit), field(t, []byte(messages[i]), "lines", 0, "price"))
	}
}

func TestStandardWebhooks(t *testing.T) {
	t.Parallel()
	secret := func(text string) string {
		return "whsec_" + base64.StdEncoding.EncodeToString([]byte(strings.Repeat(text, 32)))
	}
	address := serve(t, "python3", func(port string) []string { return []string{"testdata/receive_webhooks.py", port, secret("a")} })

	eachSample(t, []price{usd, jpy, kwd}, func(t *testing.T, event sample) {
		env := map[string]string{"WEBHOOK_URL": address + "/hooks", "WEBHOOK_SECRET": secret("a")}
		all := newStep(t, shipped(t, "standard-webhooks"), env, event).requireValid("", "")
		require.Equal(t, saga.OutcomeSucceeded, all["request"].Outcome)
		require.Equal(t, saga.OutcomeSucceeded, all["undo"].Outcome)
		body := all["request"].request.Payload()
		require.Equal(t, strconv.Quote(event.total), field(t, body, "data", "totalAmount"))
		require.Equal(t, event.ifLines(strconv.Quote(event.unit)), field(t, body, "data", "lines", 0, "price"))
	})
	t.Run("rejects a wrong secret", func(t *testing.T) {
		env := map[string]string{"WEBHOOK_URL": address + "/hooks", "WEBHOOK_SECRET": secret("b")}
		x := newStep(t, shipped(t, "standard-webhooks"), env, sample{price: usd}).request()
		require.Equal(t, http.StatusUnauthorized, x.Status)
		require.Equal(t, saga.OutcomeMisconfigured, x.Outcome)
	})
}
