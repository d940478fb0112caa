package schemas_test

import (
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/schemas"
)

// newCachingCodec returns a client that caches schemas in the file at path.
func newCachingCodec(t *testing.T, url, path string) *schemas.Client {
	t.Helper()
	c, err := schemas.NewClient(schemas.ClientConfig{Events: schemas.AllEvents(), URLs: []string{url}, CacheFile: path, NegativeCacheTTL: -1})
	require.NoError(t, err)
	t.Cleanup(c.Close)
	return c
}

// A client that starts without the registry uses the responses cached by an earlier run.
func TestCacheFile_SurvivesRestart(t *testing.T) {
	t.Parallel()
	registry := newRegistry(t)
	registry.seed(t, 700, listSchema)
	path := filepath.Join(t.TempDir(), "new", "known.json")
	first := newCachingCodec(t, registry.url, path)
	_, err := first.Register(t.Context())
	require.NoError(t, err)
	codec := schemas.NewCodec(first)
	payload, err := codec.Encode(t.Context(), orderCreated(t))
	require.NoError(t, err)
	_, err = codec.Decode(t.Context(), wire(700, []byte{0, 0}))
	require.NoError(t, err)

	registry.failWith(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusUnauthorized) })
	second := newCachingCodec(t, registry.url, path)
	require.NoError(t, second.Warm(t.Context()))
	codec = schemas.NewCodec(second)
	again, err := codec.Encode(t.Context(), orderCreated(t))
	require.NoError(t, err)
	require.Equal(t, payload, again, "with the same ID")
	_, err = codec.DecodeMessage(t.Context(), payload)
	require.NoError(t, err)
	got, err := codec.Decode(t.Context(), wire(700, []byte{0, 0}))
	require.NoError(t, err)
	require.JSONEq(t, `{"xs":[],"m":{}}`, string(got.JSON))

	var unavailable *schemas.UnavailableError
	_, err = codec.Decode(t.Context(), wire(699, []byte{0}))
	require.ErrorAs(t, err, &unavailable, "an unrequested schema is not cached")

	t.Run("different registry", func(t *testing.T) {
		other := newRegistry(t)
		other.failWith(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) })
		require.ErrorAs(t, newCachingCodec(t, other.url, path).Warm(t.Context()), &unavailable)
	})
	t.Run("different schema", func(t *testing.T) {
		text, err := os.ReadFile(path)
		require.NoError(t, err)
		changed := filepath.Join(t.TempDir(), "known.json")
		require.NoError(t, os.WriteFile(changed, replaceHashes(text), 0o600))
		require.ErrorAs(t, newCachingCodec(t, registry.url, changed).Warm(t.Context()), &unavailable)
	})
	t.Run("broken", func(t *testing.T) {
		broken := filepath.Join(t.TempDir(), "known.json")
		require.NoError(t, os.WriteFile(broken, []byte(`{"registry":`), 0o600))
		require.ErrorAs(t, newCachingCodec(t, registry.url, broken).Warm(t.Context()), &unavailable)
		registry.restore()
		require.NoError(t, newCachingCodec(t, registry.url, broken).Warm(t.Context()))
		text, err := os.ReadFile(broken)
		require.NoError(t, err)
		require.Contains(t, string(text), "ebb.OrderCreated", "the file is replaced")
	})
	t.Run("the registry takes precedence over the file", func(t *testing.T) {
		require.NoError(t, os.WriteFile(path,
			[]byte(`{"registry":"`+registry.url+`","subjects":{},"schemas":{"999":{"schema":"\"int\""}}}`), 0o600))
		_, err := schemas.NewCodec(newCachingCodec(t, registry.url, path)).Decode(t.Context(), wire(999, []byte{0}))
		var unknown *schemas.UnknownSchemaError
		require.ErrorAs(t, err, &unknown)
	})
	t.Run("unwritable file", func(t *testing.T) {
		require.NoError(t, newCachingCodec(t, registry.url, filepath.Join(path, "parent is a file")).Warm(t.Context()))
	})
}

// replaceHashes alters the hashes to simulate a file from an older release with different schemas.
func replaceHashes(text []byte) []byte {
	out := append([]byte(nil), text...)
	for i := 0; i+10 < len(out); i++ {
		if string(out[i:i+10]) == `"sha256":"` {
			out[i+10] ^= 1
		}
	}
	return out
}
