package kafkaserver

import (
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// A change that cannot be written is neither acknowledged nor visible.
func TestRegistry_WriteFailure(t *testing.T) {
	t.Parallel()
	r, err := StartSchemaRegistry(SchemaRegistryConfig{Path: filepath.Join(t.TempDir(), "r")})
	require.NoError(t, err)
	t.Cleanup(func() { _ = r.Close() })
	do := func(method, path, body string) int {
		w := httptest.NewRecorder()
		r.handler().ServeHTTP(w, httptest.NewRequest(method, path, strings.NewReader(body)))
		return w.Code
	}
	const schema = `{"schema":"{\"type\":\"record\",\"name\":\"R\",\"fields\":[]}"}`
	require.Equal(t, http.StatusOK, do("POST", "/subjects/a/versions", schema))
	require.NoError(t, r.file.Close()) // fail the next write, as a full disk would
	require.Equal(t, http.StatusOK, do("GET", "/schemas/ids/1", ""))
	require.Equal(t, http.StatusServiceUnavailable, do("POST", "/subjects/b/versions", schema))
	require.Equal(t, http.StatusServiceUnavailable, do("GET", "/schemas/ids/1", ""))
}
