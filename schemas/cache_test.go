package schemas_test

import (
	"net/http"
	"net/http/httputil"
	"net/url"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/test/testkit"
)

func newCache(t *testing.T) schemas.Cache {
	t.Helper()
	return sagastore.SchemaCache(testkit.Pool(t, testkit.DB(t, sagastore.Migrate)))
}

// newCachingClient returns the client of a process that has just started.
func newCachingClient(t *testing.T, registry *testRegistry, cache schemas.Cache) *schemas.Client {
	t.Helper()
	c, err := schemas.NewClient(schemas.ClientConfig{Events: schemas.AllEvents(), URLs: []string{registry.url}, Cache: cache})
	require.NoError(t, err)
	t.Cleanup(c.Close)
	return c
}

func respond(status int) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) }
}

// listEvent has the ID that [fillCache] gives to listSchema.
var listEvent = wire(700, []byte{0, 0})

// fillCache registers the event types and reads listEvent. It returns an encoded order.
func fillCache(t *testing.T, registry *testRegistry, cache schemas.Cache) []byte {
	t.Helper()
	client := newCachingClient(t, registry, cache)
	_, err := client.Register(t.Context())
	require.NoError(t, err)
	registry.seed(t, 700, listSchema)
	codec := schemas.NewCodec(client)
	_, err = codec.Decode(t.Context(), listEvent)
	require.NoError(t, err)
	order, err := codec.Encode(t.Context(), orderCreated(t))
	require.NoError(t, err)
	return order
}

func TestCache_StartsWithoutRegistry(t *testing.T) {
	t.Parallel()
	for name, outage := range map[string]http.HandlerFunc{
		"fails":               respond(http.StatusServiceUnavailable),
		"rejects credentials": respond(http.StatusUnauthorized),
		"hangs":               nil,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			registry := newRegistry(t)
			cache := newCache(t)
			order := fillCache(t, registry, cache)

			if outage == nil {
				outage = func(http.ResponseWriter, *http.Request) { <-t.Context().Done() }
			}
			registry.failWith(outage)
			client := newCachingClient(t, registry, cache)
			require.NoError(t, client.Warm(t.Context()))
			codec := schemas.NewCodec(client)
			again, err := codec.Encode(t.Context(), orderCreated(t))
			require.NoError(t, err)
			require.Equal(t, order, again, "with the same ID")
			got, err := codec.Decode(t.Context(), listEvent)
			require.NoError(t, err)
			require.JSONEq(t, `{"xs":[],"m":{}}`, string(got.JSON))
		})
	}
}

func TestCache_LacksOtherSchemas(t *testing.T) {
	t.Parallel()
	registry := newRegistry(t)
	cache := newCache(t)
	fillCache(t, registry, cache)
	registry.failWith(respond(http.StatusServiceUnavailable))

	_, err := schemas.NewCodec(newCachingClient(t, registry, cache)).Decode(t.Context(), wire(699, []byte{0}))
	require.ErrorAs(t, err, new(*schemas.UnavailableError), "no process has read that schema")

	_, err = cache.Pool.Exec(t.Context(), "UPDATE ebb.schemas SET definition = definition || ' ' WHERE id = 1")
	require.NoError(t, err)
	err = newCachingClient(t, registry, cache).Warm(t.Context())
	require.ErrorAs(t, err, new(*schemas.UnavailableError), "the ID is that of another release's schema")
}

// replaceRegistry puts an empty registry behind the URL of old.
func replaceRegistry(t *testing.T, old *testRegistry) *testRegistry {
	rebuilt := newRegistry(t)
	target, err := url.Parse(rebuilt.url)
	require.NoError(t, err)
	old.failWith(httputil.NewSingleHostReverseProxy(target).ServeHTTP)
	rebuilt.url = old.url
	return rebuilt
}

func TestCache_IgnoresSchemasOfAnotherURL(t *testing.T) {
	t.Parallel()
	cache := newCache(t)
	fillCache(t, newRegistry(t), cache)
	other := newRegistry(t)
	other.failWith(respond(http.StatusServiceUnavailable))

	client := newCachingClient(t, other, cache)
	require.ErrorAs(t, client.Warm(t.Context()), new(*schemas.UnavailableError))
	_, err := client.Register(t.Context())
	require.ErrorAs(t, err, new(*schemas.UnavailableError))
	_, err = schemas.NewCodec(client).Decode(t.Context(), listEvent)
	require.ErrorAs(t, err, new(*schemas.UnavailableError))
}

func TestCache_FollowsRebuiltRegistry(t *testing.T) {
	t.Parallel()
	cache := newCache(t)
	lost := newRegistry(t)
	before := fillCache(t, lost, cache)

	rebuilt := replaceRegistry(t, lost)
	client := newCachingClient(t, rebuilt, cache)
	require.ErrorAs(t, client.Warm(t.Context()), new(*schemas.NotRegisteredError), "the registry takes precedence")
	rebuilt.seed(t, 900, listSchema) // later IDs are higher
	_, err := client.Register(t.Context())
	require.NoError(t, err)
	after, err := schemas.NewCodec(client).Encode(t.Context(), orderCreated(t))
	require.NoError(t, err)
	require.NotEqual(t, before, after)

	rebuilt.failWith(respond(http.StatusServiceUnavailable))
	restarted := newCachingClient(t, rebuilt, cache)
	require.NoError(t, restarted.Warm(t.Context()))
	codec := schemas.NewCodec(restarted)
	got, err := codec.Encode(t.Context(), orderCreated(t))
	require.NoError(t, err)
	require.Equal(t, after, got)
	_, err = codec.Decode(t.Context(), listEvent)
	require.ErrorAs(t, err, new(*schemas.UnavailableError), "the IDs of the lost registry are forgotten")
}

// The client of a JSON installation has no IDs of its own that could show the change.
func TestRefresh_ReplacesFetchedSchema(t *testing.T) {
	t.Parallel()
	cache := newCache(t)
	lost := newRegistry(t)
	lost.seed(t, 700, listSchema)
	client := newCachingClient(t, lost, cache)
	codec := schemas.NewCodec(client)
	refreshAndDecode := func() string {
		require.NoError(t, client.Refresh(t.Context()))
		got, err := codec.Decode(t.Context(), listEvent)
		require.NoError(t, err)
		return string(got.JSON)
	}
	require.JSONEq(t, `{"xs":[],"m":{}}`, refreshAndDecode())

	rebuilt := replaceRegistry(t, lost)
	require.JSONEq(t, `{"xs":[],"m":{}}`, refreshAndDecode(), "the records of a lost schema stay readable")
	rebuilt.seed(t, 700, `{"type":"record","name":"Pair","fields":[{"name":"a","type":"int"},{"name":"b","type":"int"}]}`)
	require.NoError(t, client.Refresh(t.Context()))
	var stored int
	require.NoError(t, cache.Pool.QueryRow(t.Context(), "SELECT count(*) FROM ebb.schemas").Scan(&stored))
	require.Zero(t, stored, "a process that starts during an outage would use the former schema")
	require.JSONEq(t, `{"a":0,"b":0}`, refreshAndDecode())
}

func TestRegister_PassesDuringOutageIfStored(t *testing.T) {
	t.Parallel()
	registry := newRegistry(t)
	cache := newCache(t)
	register := func(status int) error {
		registry.failWith(respond(status))
		defer registry.restore()
		_, err := newCachingClient(t, registry, cache).Register(t.Context())
		return err
	}
	require.ErrorAs(t, register(http.StatusServiceUnavailable), new(*schemas.UnavailableError))
	fillCache(t, registry, cache)
	require.NoError(t, register(http.StatusServiceUnavailable))
	require.ErrorContains(t, register(http.StatusUnauthorized), "check the registry credentials")
}

func TestCache_IsOptional(t *testing.T) {
	t.Parallel()
	cache := newCache(t)
	cache.Table = "ebb.missing"
	require.NotEmpty(t, fillCache(t, newRegistry(t), cache))
}
