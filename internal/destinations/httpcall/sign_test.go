package httpcall_test

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/awsauth"
	"github.com/ebbline/ebb/internal/destinations/httpcall"
	"github.com/ebbline/ebb/internal/saga"
)

// senderWith returns a Sender for the settings, and its environment, given as names and values.
func senderWith(t *testing.T, settings string, variables ...string) (*httpcall.Sender, *sync.Map) {
	t.Helper()
	env := &sync.Map{}
	for i := 0; i < len(variables); i += 2 {
		env.Store(variables[i], variables[i+1])
	}
	return newSender(t, httpcall.Config{Resolve: resolver(t, settings, env), AWS: awsauth.NewSigner()}), env
}

func requireNotSent(t *testing.T, x httpcall.Exchange, outcome saga.Outcome, message string) {
	t.Helper()
	require.Equal(t, outcome, x.Outcome, x.Err)
	require.False(t, x.Sent)
	require.False(t, x.InDoubt)
	require.ErrorContains(t, x.Err, message)
	require.NotContains(t, x.Err.Error(), "canary")
}

func TestBasicAuth_WithoutPassword(t *testing.T) {
	t.Parallel()
	api := serve(t, func(w http.ResponseWriter, r *http.Request) {
		user, password, _ := r.BasicAuth()
		_, _ = fmt.Fprintf(w, "%t %s %s", user == "canary-key" && password == "", user, r.Header.Get("Authorization"))
	})
	for _, password := range []string{"", `, password: ""`} {
		s, _ := senderWith(t, `auth: { basic: { user: "${env:KEY}"`+password+` } }`, "URL", api.URL, "KEY", "canary-key")
		require.Equal(t, "true *** Basic ***", string(s.Send(t.Context(), attempt("POST", "/a", `{}`)).Body))
	}
}

func TestStandardWebhooks(t *testing.T) {
	t.Parallel()
	secret := func(key string) string { return "whsec_" + base64.StdEncoding.EncodeToString([]byte(key)) }
	old := secret("the old signing key, 32 bytes...")
	next := secret("the new signing key")
	api := serve(t, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		for _, secret := range []string{old, next} {
			verifier, err := standardwebhooks.NewWebhook(secret)
			_, _ = fmt.Fprint(w, err == nil && verifier.Verify(body, r.Header) == nil, " ")
		}
		_, _ = fmt.Fprint(w, r.Header.Get("Webhook-Id"), " ", r.Header.Get("Webhook-Signature"))
	})
	s, env := senderWith(t, `auth: { standard_webhooks: "${env:SECRETS}" }`, "URL", api.URL)
	send := func(secrets, body string) httpcall.Exchange {
		env.Store("SECRETS", secrets)
		return s.Send(t.Context(), attempt("POST", "/a", body))
	}
	require.Equal(t, "true false e1:billing:do v1,***", string(send(old, `{"name": "Zoë <a&b>", "total": 1.50}`).Body))
	require.Equal(t, "true true e1:billing:do v1,*** v1,***", string(send(next+" "+old, `{}`).Body))
	require.Equal(t, "false true e1:billing:do v1,***", string(send(next, "").Body))
	for _, invalid := range []string{"whsec_canary!", "whsec_", "whsk_canary", old + "," + next} {
		requireNotSent(t, send(invalid, `{}`), saga.OutcomeMisconfigured, "auth.standard_webhooks ${env:SECRETS} must be whsec_")
	}
}

var signedHeaders = regexp.MustCompile(`SignedHeaders=([^,]+)`)

// serveAWS returns the URL of an API that recomputes the signature from the request as it arrived.
// It responds with the query, the signed headers and the credentials that it received.
func serveAWS(t *testing.T, c aws.Credentials) string {
	return serve(t, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		received := r.Header.Get("Authorization")
		names := signedHeaders.FindStringSubmatch(received)[1]
		expected, _ := http.NewRequest(r.Method, "http://"+r.Host+r.RequestURI, nil)
		for name := range strings.SplitSeq(names, ";") {
			if name != "host" {
				expected.Header[name] = r.Header.Values(name)
			}
		}
		delete(expected.Header, "x-amz-date") // the signer sets these
		delete(expected.Header, "x-amz-security-token")
		at, _ := time.Parse("20060102T150405Z", r.Header.Get("X-Amz-Date"))
		err := v4.NewSigner().SignHTTP(r.Context(), c, expected, fmt.Sprintf("%x", sha256.Sum256(body)), "sqs", "eu-west-1", at)
		if err != nil {
			t.Errorf("sign the expected request: %v", err)
		}
		if expected.Header.Get("Authorization") != received {
			w.WriteHeader(http.StatusForbidden)
		}
		_, _ = fmt.Fprintln(w, r.URL.Query(), r.Header.Get("Traceparent"), received, r.Header.Get("X-Amz-Security-Token"))
	}).URL
}

func TestAWS_SignsWhatIsSent(t *testing.T) {
	t.Parallel()
	url := serveAWS(t, aws.Credentials{AccessKeyID: "AKID", SecretAccessKey: "canary-secret", SessionToken: "canary-token"})
	s, env := senderWith(t, `auth: { aws: { region: "${env:REGION}", service: sqs, access_key_id: AKID,`+
		` secret_access_key: "${env:SECRET}", session_token: "${env:TOKEN}" } }`,
		"URL", url+"/v1", "REGION", "eu-west-1", "SECRET", "mistyped", "TOKEN", "canary-token")
	require.Equal(t, saga.OutcomeMisconfigured, s.Send(t.Context(), attempt("POST", "/a", `{}`)).Outcome)

	env.Store("SECRET", "canary-secret")
	for _, m := range []struct{ method, body string }{{"POST", `{"MessageBody": "Zoë"}`}, {"POST", ""}, {"GET", ""}} {
		a := attempt(m.method, "/a%20b?z=1;2&a=x%20y", m.body)
		a.Traceparent = "00-trace"
		x := s.Send(t.Context(), a)
		require.Equal(t, http.StatusOK, x.Status, "%s %s", m.method, x.Body)
		require.Regexp(t, `^map\[a:\[x y\] z:\[1;2\]\] 00-trace AWS4.*;idempotency-key;x-amz-content-sha256;.*Signature=\*\*\* \*\*\*\n$`,
			string(x.Body))
	}

	env.Store("REGION", "canary/1")
	requireNotSent(t, s.Send(t.Context(), attempt("POST", "/a", `{}`)), saga.OutcomeMisconfigured, "auth.aws.region")
}

func TestAWS_DefaultCredentialChain(t *testing.T) {
	for _, entry := range os.Environ() {
		if name, _, _ := strings.Cut(entry, "="); strings.HasPrefix(name, "AWS_") {
			t.Setenv(name, "")
		}
	}
	file := filepath.Join(t.TempDir(), "credentials")
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", file)
	t.Setenv("AWS_CONFIG_FILE", file+".absent")
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	url := serveAWS(t, aws.Credentials{AccessKeyID: "AKID", SecretAccessKey: "rotated"})
	s, _ := senderWith(t, `auth: { aws: { region: eu-west-1, service: sqs } }`, "URL", url)
	send := func() httpcall.Exchange { return s.Send(t.Context(), attempt("POST", "/a", `{}`)) }
	requireNotSent(t, send(), saga.OutcomeMisconfigured, "credential chain has no usable credentials")

	const profile = "[default]\naws_access_key_id = AKID\naws_secret_access_key = "
	require.NoError(t, os.WriteFile(file, []byte(profile+"revoked"), 0o600))
	require.Equal(t, http.StatusForbidden, send().Status)
	require.NoError(t, os.WriteFile(file, []byte(profile+"rotated"), 0o600))
	require.Equal(t, http.StatusOK, send().Status, "rejected credentials are reloaded")
}
