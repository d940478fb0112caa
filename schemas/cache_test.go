package schemas_test

import (
	"net/http"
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

func TestCache_FollowsRebuiltRegistry(t *testing.T) {
	t.Parallel()
	cache := newCache(t)
	before := fillCache(t, newRegistry(t), cache)

	rebuilt := newRegistry(t)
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

func TestConfirm_ReplacesStoredSchema(t *testing.T) {
	t.Parallel()
	cache := newCache(t)
	fillCache(t, newRegistry(t), cache)
	rebuilt := newRegistry(t)
	rebuilt.seed(t, 700, `{"type":"record","name":"Pair","fields":[{"name":"a","type":"int"},{"name":"b","type":"int"}]}`)
	client := newCachingClient(t, rebuilt, cache)
	codec := schemas.NewCodec(client)
	confirmAndDecode := func() string {
		client.Confirm(t.Context())
		got, err := codec.Decode(t.Context(), listEvent)
		require.NoError(t, err)
		return string(got.JSON)
	}

	rebuilt.failWith(respond(http.StatusServiceUnavailable))
	require.JSONEq(t, `{"xs":[],"m":{}}`, confirmAndDecode())
	require.JSONEq(t, `{"xs":[],"m":{}}`, confirmAndDecode(), "the outage continues")
	rebuilt.restore()
	require.JSONEq(t, `{"a":0,"b":0}`, confirmAndDecode())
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
