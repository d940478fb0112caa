package schemas_test

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/sr"
	"github.com/twmb/franz-go/pkg/sr/srfake"

	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/test/testkit"
)

func TestMain(m *testing.M) { testkit.Main(m) }

// testRegistry serves a fake or external registry over HTTP, with failure injection.
type testRegistry struct {
	own      *srfake.Registry
	external http.Handler // proxy to the external registry, or nil
	url      string
	requests atomic.Int64                     // requests so far
	fail     atomic.Pointer[http.HandlerFunc] // overrides all responses if set
}

func newRegistry(t *testing.T) *testRegistry {
	t.Helper()
	r := &testRegistry{own: srfake.NewRegistry()}
	if address, given := testkit.Registry(t); given {
		r.forward(t, address)
	}
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		r.requests.Add(1)
		if fail := r.fail.Load(); fail != nil {
			(*fail)(w, req)
			return
		}
		if r.external != nil {
			r.external.ServeHTTP(w, req)
			return
		}
		r.own.Handler().ServeHTTP(w, req)
	}))
	t.Cleanup(srv.Close)
	r.url = srv.URL
	return r
}

// forward proxies requests to the external registry at address.
func (r *testRegistry) forward(t *testing.T, address string) {
	t.Helper()
	target, err := url.Parse(address)
	require.NoError(t, err)
	transport := &http.Transport{}
	t.Cleanup(transport.CloseIdleConnections)
	r.external = testkit.ReverseProxy(target, transport)
}

// fake returns the fake registry. It skips the test if the registry is external, because IDs cannot
// be chosen there.
func (r *testRegistry) fake(t *testing.T) *srfake.Registry {
	t.Helper()
	if r.external != nil {
		t.Skip("an external registry assigns its own IDs")
	}
	return r.own
}

// api returns a raw registry client that bypasses Ebb's checks.
func (r *testRegistry) api(t *testing.T) *sr.Client {
	t.Helper()
	transport := &http.Transport{}
	t.Cleanup(transport.CloseIdleConnections)
	c, err := sr.NewClient(sr.URLs(r.url), sr.HTTPClient(&http.Client{Transport: transport}))
	require.NoError(t, err)
	return c
}

// register registers an arbitrary schema and returns its ID.
func (r *testRegistry) register(t *testing.T, subject string, schema sr.Schema) int {
	t.Helper()
	registered, err := r.api(t).CreateSchema(t.Context(), subject, schema)
	require.NoError(t, err)
	return registered.ID
}

func (r *testRegistry) failWith(h http.HandlerFunc) { r.fail.Store(&h) }
func (r *testRegistry) restore()                    { r.fail.Store(nil) }

func (r *testRegistry) seed(t *testing.T, id int, schema string) {
	t.Helper()
	r.fake(t).SeedSchema("test-"+t.Name()+string(rune('a'+id%26)), id, id, sr.Schema{Schema: schema})
}

func newClient(t *testing.T, url string) *schemas.Client {
	t.Helper()
	c, err := schemas.NewClient(schemas.ClientConfig{Events: schemas.AllEvents(), URLs: []string{url}, NegativeCacheTTL: -1})
	require.NoError(t, err)
	t.Cleanup(c.Close)
	return c
}

// newCodec returns a codec with all Ebb event types registered.
func newCodec(t *testing.T) (*schemas.Codec, *testRegistry) {
	t.Helper()
	r := newRegistry(t)
	c := newClient(t, r.url)
	_, err := c.Register(t.Context())
	require.NoError(t, err)
	return schemas.NewCodec(c), r
}
