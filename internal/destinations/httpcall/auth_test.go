package httpcall_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"math/big"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/httpcall"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/test/testkit"
)

// resolver returns a function that resolves a spec with the given settings against a mutable
// environment.
func resolver(t *testing.T, settings string, env *sync.Map) func() (*config.Connection, error) {
	t.Helper()
	s, err := config.Parse("t.yaml",
		[]byte("destination: billing\non: E\nbase_url: \"${env:URL}\"\nidempotent: true\n"+settings+anyCall))
	require.NoError(t, err)
	return func() (*config.Connection, error) {
		return s.Resolve(config.Lookup{File: os.ReadFile, Env: func(name string) (string, bool) {
			v, ok := env.Load(name)
			text, _ := v.(string)
			return text, ok
		}})
	}
}

const oauth2 = `auth: { oauth2: { token_url: "${env:TOKEN_URL}", client_id: "ebb:1", client_secret: "${env:SECRET}", scope: [ orders, refunds ], audience: billing%s } }`

// tokenServer is a token endpoint and a destination that accepts only its latest token.
type tokenServer struct {
	env      sync.Map
	asked    atomic.Int32
	called   atomic.Int32
	form     atomic.Value // last token request
	response atomic.Value // func(w) that overrides the token response
	latest   atomic.Value
}

func startTokenServer(t *testing.T) *tokenServer {
	t.Helper()
	w := &tokenServer{}
	endpoint := serve(t, func(rw http.ResponseWriter, r *http.Request) {
		n := w.asked.Add(1)
		_ = r.ParseForm()
		user, password, _ := r.BasicAuth()
		w.form.Store(fmt.Sprintf("%s|%s|%s|%s", user, password, r.PostForm.Encode(), r.Header.Get("Content-Type")))
		if f, ok := w.response.Load().(func(http.ResponseWriter)); ok && f != nil {
			f(rw)
			return
		}
		token := fmt.Sprintf("canary-token-%d", n)
		w.latest.Store(token)
		rw.Header().Set("Content-Type", "application/json")
		_, _ = fmt.Fprintf(rw, `{"access_token":%q,"token_type":"Bearer","expires_in":3600}`, token)
	})
	api := serve(t, func(rw http.ResponseWriter, r *http.Request) {
		w.called.Add(1)
		latest, _ := w.latest.Load().(string)
		if r.Header.Get("Authorization") != "Bearer "+latest {
			rw.WriteHeader(http.StatusUnauthorized)
		}
		_, _ = fmt.Fprintf(rw, `{"echo":%q}`, r.Header.Get("Authorization"))
	})
	w.env.Store("URL", api.URL)
	w.env.Store("TOKEN_URL", endpoint.URL+"/oauth2/token")
	w.env.Store("SECRET", "canary-secret&1")
	return w
}

func (w *tokenServer) sender(t *testing.T, more string) *httpcall.Sender {
	t.Helper()
	return newSender(t, httpcall.Config{Resolve: resolver(t, fmt.Sprintf(oauth2, more), &w.env)})
}

func TestOAuth2(t *testing.T) {
	t.Parallel()
	w := startTokenServer(t)
	s := w.sender(t, "")
	ended := make([]httpcall.Exchange, 8)
	testkit.Concurrently(t, len(ended), func(i int) { ended[i] = s.Send(t.Context(), attempt("POST", "/a", `{}`)) })
	for _, x := range ended {
		require.Equal(t, saga.OutcomeSucceeded, x.Outcome, x.Err)
		require.NotContains(t, string(x.Body), "canary", "the token must be scrubbed")
	}
	require.EqualValues(t, 1, w.asked.Load(), "concurrent calls share one token")
	require.Equal(t,
		"ebb%3A1|canary-secret%261|audience=billing&grant_type=client_credentials&scope=orders+refunds|application/x-www-form-urlencoded",
		w.form.Load())

	w.latest.Store("revoked")
	require.Equal(t, saga.OutcomeMisconfigured, s.Send(t.Context(), attempt("POST", "/a", `{}`)).Outcome)
	require.Equal(t, saga.OutcomeSucceeded, s.Send(t.Context(), attempt("POST", "/a", `{}`)).Outcome, "a rejected token is evicted")
	require.EqualValues(t, 2, w.asked.Load())

	w.env.Store("SECRET", "rotated")
	require.Equal(t, saga.OutcomeSucceeded, s.Send(t.Context(), attempt("POST", "/a", `{}`)).Outcome)
	require.EqualValues(t, 3, w.asked.Load(), "tokens are cached per credential")

	body := w.sender(t, ", send: body")
	require.Equal(t, saga.OutcomeSucceeded, body.Send(t.Context(), attempt("POST", "/a", `{}`)).Outcome)
	require.Equal(t,
		"||audience=billing&client_id=ebb%3A1&client_secret=rotated&grant_type=client_credentials&scope=orders+refunds|"+
			"application/x-www-form-urlencoded", w.form.Load())
}

func TestOAuth2Failures(t *testing.T) {
	t.Parallel()
	respond := func(status int, body string) func(http.ResponseWriter) {
		return func(rw http.ResponseWriter) {
			rw.Header().Set("Content-Type", "application/json")
			rw.WriteHeader(status)
			_, _ = io.WriteString(rw, body)
		}
	}
	for name, c := range map[string]struct {
		response func(http.ResponseWriter)
		outcome  saga.Outcome
		kind     httpcall.Kind
		want     string
	}{
		"wrong secret": {
			respond(401, `{"error":"invalid_client","error_description":"canary-secret"}`),
			saga.OutcomeMisconfigured, httpcall.KindSetup, "status 401 invalid_client",
		},
		"unknown error": {respond(400, `{"error":"canary-secret"}`), saga.OutcomeMisconfigured, httpcall.KindSetup, "status 400"},
		"redirect":      {respond(302, ""), saga.OutcomeMisconfigured, httpcall.KindSetup, "status 302"},
		"down":          {respond(503, "canary-secret"), saga.OutcomeNotSent, httpcall.KindToken, "status 503"},
		"rate limited":  {respond(429, ""), saga.OutcomeNotSent, httpcall.KindToken, "status 429"},
		"not JSON":      {respond(200, "canary-secret"), saga.OutcomeMisconfigured, httpcall.KindSetup, "no usable access_token"},
		"no token":      {respond(200, "{}"), saga.OutcomeMisconfigured, httpcall.KindSetup, "no usable access_token"},
		"token with a newline": {
			respond(200, `{"access_token":"a\r\nX: y"}`), saga.OutcomeMisconfigured, httpcall.KindSetup, "no usable access_token",
		},
		"not a bearer": {
			respond(200, `{"access_token":"x","token_type":"mac"}`), saga.OutcomeMisconfigured, httpcall.KindSetup, "not a bearer",
		},
		"cut": {func(http.ResponseWriter) {
			panic(http.ErrAbortHandler)
		}, saga.OutcomeNotSent, httpcall.KindConnClosed, "failed to get an access token"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := startTokenServer(t)
			w.response.Store(c.response)
			x := w.sender(t, "").Send(t.Context(), attempt("POST", "/a", `{}`))
			require.Equal(t, c.outcome, x.Outcome, x.Err)
			require.Equal(t, c.kind, kindOf(t, x.Err))
			require.ErrorContains(t, x.Err, c.want)
			require.NotContains(t, x.Err.Error(), "canary")
			require.False(t, x.Sent)
			require.Zero(t, w.called.Load(), "the destination must not be called")
		})
	}
	w := startTokenServer(t)
	w.env.Store("TOKEN_URL", "https://169.254.169.254/token")
	x := w.sender(t, "").Send(t.Context(), attempt("POST", "/a", `{}`))
	require.Equal(t, saga.OutcomeMisconfigured, x.Outcome)
	require.Equal(t, httpcall.KindAddress, kindOf(t, x.Err), "the egress policy applies to the token endpoint")
	w.env.Delete("SECRET")
	x = w.sender(t, "").Send(t.Context(), attempt("POST", "/a", `{}`))
	require.Equal(t, saga.OutcomeMisconfigured, x.Outcome)
	require.ErrorContains(t, x.Err, "auth.oauth2.client_secret ${env:SECRET} is not set")
}

// authority is a test certificate authority.
type authority struct {
	key  *ecdsa.PrivateKey
	cert *x509.Certificate
	pem  []byte
}

func newAuthority(t *testing.T, name string) *authority {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	require.NoError(t, err)
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: name}, NotAfter: time.Now().Add(time.Hour),
		IsCA: true, BasicConstraintsValid: true,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	require.NoError(t, err)
	cert, err := x509.ParseCertificate(der)
	require.NoError(t, err)
	return &authority{key, cert, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})}
}

func (a *authority) issue(t *testing.T, name string, until time.Time) (cert, key []byte) {
	t.Helper()
	own, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	require.NoError(t, err)
	template := &x509.Certificate{
		SerialNumber: big.NewInt(2), Subject: pkix.Name{CommonName: name}, NotBefore: time.Now().Add(-time.Hour), NotAfter: until,
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth, x509.ExtKeyUsageServerAuth},
	}
	der, err := x509.CreateCertificate(rand.Reader, template, a.cert, &own.PublicKey, a.key)
	require.NoError(t, err)
	raw, err := x509.MarshalECPrivateKey(own)
	require.NoError(t, err)
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: raw})
}

func TestMutualTLS(t *testing.T) {
	t.Parallel()
	ours := newAuthority(t, "ours")
	theirs := newAuthority(t, "theirs")
	other := newAuthority(t, "other")
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = fmt.Fprintf(w, `{"cn":%q}`, r.TLS.PeerCertificates[0].Subject.CommonName)
	}))
	cert, key := theirs.issue(t, "billing", time.Now().Add(time.Hour))
	pair, err := tls.X509KeyPair(cert, key)
	require.NoError(t, err)
	clients := x509.NewCertPool()
	clients.AddCert(ours.cert)
	server.TLS = &tls.Config{Certificates: []tls.Certificate{pair}, ClientCAs: clients, ClientAuth: tls.RequireAndVerifyClientCert}
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	t.Cleanup(server.Close)

	dir := t.TempDir()
	write := func(name string, data []byte) {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), data, 0o600))
	}
	show := func(from *authority, name string, until time.Time) {
		cert, key := from.issue(t, name, until)
		write("tls.crt", cert)
		write("tls.key", key)
	}
	write("ca.crt", theirs.pem)
	var env sync.Map
	env.Store("URL", server.URL)
	settings := fmt.Sprintf(`tls: { cert: %[1]s/tls.crt, key: "${file:%[1]s/tls.key}", ca: %[1]s/ca.crt }`, dir)
	s := newSender(t, httpcall.Config{Resolve: resolver(t, settings, &env)})
	send := func() httpcall.Exchange { return s.Send(t.Context(), attempt("POST", "/a", `{}`)) }

	show(ours, "first", time.Now().Add(time.Hour))
	require.Equal(t, `{"cn":"first"}`, string(send().Body))
	show(ours, "second", time.Now().Add(time.Hour))
	require.Equal(t, `{"cn":"second"}`, string(send().Body), "a changed file is reloaded")

	show(other, "stranger", time.Now().Add(time.Hour))
	x := send()
	require.Equal(t, saga.OutcomeMisconfigured, x.Outcome, x.Err)
	require.Equal(t, httpcall.KindClientCert, kindOf(t, x.Err))
	require.False(t, x.InDoubt, "the handshake was rejected, so the request was not read")

	show(ours, "old", time.Now().Add(-time.Minute))
	x = send()
	require.Equal(t, saga.OutcomeMisconfigured, x.Outcome)
	require.ErrorContains(t, x.Err, "tls.cert expired on ")

	write("tls.key", []byte("canary"))
	x = send()
	require.Equal(t, saga.OutcomeMisconfigured, x.Outcome)
	require.ErrorContains(t, x.Err, "not a valid PEM key pair")
	require.NotContains(t, x.Err.Error(), "canary")
	require.NoError(t, os.Remove(filepath.Join(dir, "tls.key")))
	require.ErrorContains(t, send().Err, "tls.key ${file:"+dir+"/tls.key} cannot be read")

	show(ours, "third", time.Now().Add(time.Hour))
	write("ca.crt", other.pem)
	x = send()
	require.Equal(t, httpcall.KindUntrusted, kindOf(t, x.Err), "only the configured CAs are trusted")
	write("ca.crt", theirs.pem)
	require.Equal(t, saga.OutcomeSucceeded, send().Outcome)

	env.Store("URL", "http://127.0.0.1:1")
	require.ErrorContains(t, send().Err, "must start with https:// when tls is set")
}
