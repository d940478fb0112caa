package kafkaserver_test

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/ebbline/ebb/internal/embedded/kafkaserver"
	"github.com/ebbline/ebb/schemas"
	"github.com/ebbline/ebb/test/testkit"
)

func startRegistry(t *testing.T, path string) *kafkaserver.SchemaRegistry {
	t.Helper()
	r, err := kafkaserver.StartSchemaRegistry(kafkaserver.SchemaRegistryConfig{Path: path, Logger: testLog(t)})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, r.Close()) })
	return r
}

func newSR(t *testing.T, url string) *sr.Client {
	t.Helper()
	hc := &http.Client{Transport: &http.Transport{}}
	t.Cleanup(hc.CloseIdleConnections)
	c, err := sr.NewClient(sr.URLs(url), sr.HTTPClient(hc))
	require.NoError(t, err)
	return c
}

func newClient(t *testing.T, url string) *schemas.Client {
	t.Helper()
	c, err := schemas.NewClient(schemas.ClientConfig{URLs: []string{url}})
	require.NoError(t, err)
	t.Cleanup(c.Close)
	return c
}

func record(fields ...string) sr.Schema {
	return sr.Schema{Schema: `{"type":"record","name":"R","fields":[` + strings.Join(fields, ",") + `]}`}
}

const (
	fieldA        = `{"name":"a","type":"string"}`
	fieldB        = `{"name":"b","type":"string"}`
	fieldBDefault = `{"name":"b","type":"string","default":""}`
	fieldCDefault = `{"name":"c","type":"string","default":""}`
)

func status(t *testing.T, err error) int {
	t.Helper()
	var response *sr.ResponseError
	require.ErrorAs(t, err, &response)
	return response.StatusCode
}

func TestRegistry_PersistsIDs(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "new", "registry.jsonl")
	first, err := kafkaserver.StartSchemaRegistry(kafkaserver.SchemaRegistryConfig{Path: path})
	require.NoError(t, err)
	c := newClient(t, first.URL())
	registered, err := c.Register(t.Context())
	require.NoError(t, err)
	raw := newSR(t, first.URL())
	shared, err := raw.CreateSchema(t.Context(), "one", record(fieldA))
	require.NoError(t, err)
	twin, err := raw.CreateSchema(t.Context(), "two", record(fieldA))
	require.NoError(t, err)
	require.Equal(t, shared.ID, twin.ID, "identical schemas share an ID")
	_, err = raw.CreateSchema(t.Context(), "one", record(fieldA, fieldBDefault))
	require.NoError(t, err)
	_, err = raw.DeleteSubject(t.Context(), "two", sr.SoftDelete)
	require.Equal(t, 405, status(t, err), "records may refer to it")
	for _, r := range raw.SetCompatibility(t.Context(), sr.SetCompatibility{Level: sr.CompatNone}, "two") {
		require.Equal(t, 422, status(t, r.Err), "the compatibility level is fixed")
	}
	require.NoError(t, first.Close())
	require.NoError(t, first.Close(), "Close is idempotent")

	second := startRegistry(t, path)
	require.Equal(t, first.URL(), second.URL(), "the port is kept")
	size := fileSize(t, path)
	again, err := newClient(t, second.URL()).Register(t.Context())
	require.NoError(t, err)
	for i := range registered {
		require.Equal(t, registered[i].ID, again[i].ID)
		require.False(t, again[i].New)
	}
	require.Equal(t, size, fileSize(t, path), "re-registering writes nothing")

	raw = newSR(t, second.URL())
	two, err := raw.SchemaByVersion(t.Context(), "one", 2)
	require.NoError(t, err)
	require.Equal(t, record(fieldA, fieldBDefault).Schema, two.Schema.Schema)
	fresh, err := raw.CreateSchema(t.Context(), "three", record(fieldA, fieldCDefault))
	require.NoError(t, err)
	require.Greater(t, fresh.ID, two.ID)
}

func fileSize(t *testing.T, path string) int64 {
	t.Helper()
	info, err := os.Stat(path)
	require.NoError(t, err)
	return info.Size()
}

func TestRegistry_SurvivesKill(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	path := filepath.Join(t.TempDir(), "registry.jsonl")
	running := startChild(t, "registry", path)
	registered, err := newClient(t, running.addr).Register(t.Context())
	require.NoError(t, err)
	running.kill()

	again, err := newClient(t, startRegistry(t, path).URL()).Register(t.Context())
	require.NoError(t, err)
	for i := range registered {
		require.Equal(t, registered[i].ID, again[i].ID)
		require.False(t, again[i].New)
	}
}

func TestRegistryCompatibility(t *testing.T) {
	t.Parallel()
	enum := func(symbols string) sr.Schema {
		return record(`{"name":"e","type":{"type":"enum","name":"E","symbols":[` + symbols + `]}}`)
	}
	money := func(scale string) sr.Schema {
		return record(`{"name":"a","type":{"type":"bytes","logicalType":"decimal","precision":9,"scale":` + scale + `}}`)
	}
	for name, c := range map[string]struct {
		versions []sr.Schema // all but the last are accepted
		status   int         // status for the last version, 200 if accepted
	}{
		"field without default":  {[]sr.Schema{record(fieldA), record(fieldA, fieldB)}, 409},
		"field with default":     {[]sr.Schema{record(fieldA), record(fieldA, fieldBDefault)}, 200},
		"enum symbol":            {[]sr.Schema{enum(`"NEW"`), enum(`"NEW","PAID"`)}, 409},
		"decimal scale":          {[]sr.Schema{money("2"), money("3")}, 409},
		"rename":                 {[]sr.Schema{record(fieldA), record(fieldB)}, 409},
		"string null as default": {[]sr.Schema{record(`{"name":"a","type":["string","null"],"default":"null"}`)}, 422},
		"not JSON":               {[]sr.Schema{{Schema: `{`}}, 422},
		"not Avro":               {[]sr.Schema{{Schema: `{}`, Type: sr.TypeJSON}}, 422},
		"missing reference": {
			[]sr.Schema{
				{Schema: record(`{"name":"a","type":"X"}`).Schema, References: []sr.SchemaReference{{Name: "X", Subject: "x", Version: 1}}},
			}, 422,
		},
		"identical schema": {[]sr.Schema{record(fieldA), record(fieldA, fieldBDefault), record(fieldA)}, 200},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			path := filepath.Join(t.TempDir(), "registry.jsonl")
			client := newSR(t, startRegistry(t, path).URL())
			last := len(c.versions) - 1
			for _, s := range c.versions[:last] {
				_, err := client.CreateSchema(t.Context(), "s", s)
				require.NoError(t, err)
			}
			size := fileSize(t, path)
			_, err := client.CreateSchema(t.Context(), "s", c.versions[last])
			if c.status == 200 {
				require.NoError(t, err)
				return
			}
			require.Equal(t, c.status, status(t, err), err)
			require.Equal(t, size, fileSize(t, path), "a rejected schema is not stored")
		})
	}
}

func TestRegistryReferences(t *testing.T) {
	t.Parallel()
	client := newSR(t, startRegistry(t, filepath.Join(t.TempDir(), "r")).URL())
	_, err := client.CreateSchema(t.Context(),
		"money", sr.Schema{Schema: `{"type":"record","name":"Money","fields":[{"name":"cents","type":"long"}]}`})
	require.NoError(t, err)
	refs := []sr.SchemaReference{{Name: "Money", Subject: "money", Version: 1}}
	cart := func(fields string) sr.Schema {
		return sr.Schema{Schema: `{"type":"record","name":"Cart","fields":[{"name":"total","type":"Money"}` + fields + `]}`, References: refs}
	}
	_, err = client.CreateSchema(t.Context(), "cart", cart(""))
	require.NoError(t, err)
	_, err = client.CreateSchema(t.Context(), "cart", cart(","+fieldB))
	require.Equal(t, 409, status(t, err))
	_, err = client.CreateSchema(t.Context(), "cart", cart(","+fieldBDefault))
	require.NoError(t, err)
}

func TestRegistry_ConcurrentRegistration(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "registry.jsonl")
	r, err := kafkaserver.StartSchemaRegistry(kafkaserver.SchemaRegistryConfig{Path: path})
	require.NoError(t, err)
	results := make([][]schemas.Registration, 8)
	errs := make([]error, 8)
	testkit.Concurrently(t, len(errs), func(i int) { results[i], errs[i] = newClient(t, r.URL()).Register(t.Context()) })
	require.NoError(t, errors.Join(errs...))
	want := results[0]
	for _, got := range results[1:] {
		for i := range want {
			require.Equal(t, want[i].ID, got[i].ID)
		}
	}
	require.NoError(t, r.Close())
	again, err := newClient(t, startRegistry(t, path).URL()).Register(t.Context())
	require.NoError(t, err)
	for i := range want {
		require.Equal(t, want[i].ID, again[i].ID)
	}
}

func TestRegistry_CorruptFile(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "registry.jsonl")
	r, err := kafkaserver.StartSchemaRegistry(kafkaserver.SchemaRegistryConfig{Path: path})
	require.NoError(t, err)
	client := newSR(t, r.URL())
	_, err = client.CreateSchema(t.Context(), "one", record(fieldA))
	require.NoError(t, err)
	two, err := client.CreateSchema(t.Context(), "two", record(fieldA, fieldBDefault))
	require.NoError(t, err)
	require.NoError(t, r.Close())
	whole, err := os.ReadFile(path)
	require.NoError(t, err)

	for name, c := range map[string]struct {
		data []byte
		line int // 0 if startup succeeds
	}{
		"truncated last line":    {whole[:len(whole)-5], 0},
		"truncated earlier line": {append([]byte("{\"subject\":\n"), whole...), 1},
		"not an object":          {append([]byte("nonsense\n"), whole...), 1},
		"missing line":           {whole[bytes.IndexByte(whole, '\n')+1:], 1},
		"invalid schema":         {append([]byte(`{"subject":"x","id":1,"schema":{"schema":""}}`+"\n"), whole...), 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			damaged := filepath.Join(t.TempDir(), "registry.jsonl")
			require.NoError(t, os.WriteFile(damaged, c.data, 0o600))
			r, err := kafkaserver.StartSchemaRegistry(kafkaserver.SchemaRegistryConfig{Path: damaged})
			if c.line > 0 {
				var corrupt *kafkaserver.CorruptError
				require.ErrorAs(t, err, &corrupt)
				require.Equal(t, c.line, corrupt.Line)
				return
			}
			require.NoError(t, err)
			defer func() { _ = r.Close() }()
			again, err := newSR(t, r.URL()).CreateSchema(t.Context(), "two", record(fieldA, fieldBDefault))
			require.NoError(t, err)
			require.Equal(t, two.ID, again.ID, "the ID was never returned, so it can be reused")
		})
	}
}

func TestRegistry_FileInUse(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "registry.jsonl")
	startRegistry(t, path)
	_, err := kafkaserver.StartSchemaRegistry(kafkaserver.SchemaRegistryConfig{Path: path})
	var inUse *kafkaserver.InUseError
	require.ErrorAs(t, err, &inUse)
}

func TestRegistryHTTP(t *testing.T) {
	t.Parallel()
	r := startRegistry(t, filepath.Join(t.TempDir(), "r"))
	hc := &http.Client{Transport: &http.Transport{}}
	t.Cleanup(hc.CloseIdleConnections)
	do := func(method, path, body string) (int, string) {
		req, err := http.NewRequestWithContext(t.Context(), method, r.URL()+path, strings.NewReader(body))
		require.NoError(t, err)
		resp, err := hc.Do(req)
		require.NoError(t, err)
		defer func() { _ = resp.Body.Close() }()
		text, err := io.ReadAll(resp.Body)
		require.NoError(t, err)
		return resp.StatusCode, string(text)
	}
	code, text := do("GET", "/config", "")
	require.Equal(t, 200, code)
	require.Contains(t, text, "FULL_TRANSITIVE")
	code, _ = do("POST", "/subjects/s/versions", strings.Repeat(" ", 2<<20))
	require.Equal(t, 422, code)
	code, _ = do("PUT", "/config", `{"compatibility":"NONE"}`)
	require.Equal(t, 405, code)
	code, _ = do("PUT", "/config/any", `{"compatibility":"FULL_TRANSITIVE"}`)
	require.Equal(t, 200, code)
	code, _ = do("POST", "/subjects/a%2Fb/versions", `{"schema":"\"string\""}`)
	require.Equal(t, 200, code)
	code, text = do("GET", "/subjects", "")
	require.Equal(t, 200, code)
	require.Contains(t, text, "a/b")
	code, _ = do("POST", "/subjects/s/versions", `{`)
	require.Equal(t, 422, code)
}
