package tracecontext_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/parse/tracecontext"
)

const good = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"

func TestParse(t *testing.T) {
	t.Parallel()
	c, ok := tracecontext.Parse(good)
	require.True(t, ok)
	require.Equal(t, good, c.String())
	require.True(t, c.Sampled())
	for _, bad := range []string{
		"", good[1:], good + "0", good + "\n", strings.ToUpper(good), strings.Replace(good, "-", "0", 1),
		"ff" + good[2:], strings.Replace(good, "a", "g", 1),
		strings.Replace(good, "b7ad6b7169203331", "0000000000000000", 1),
		strings.Replace(good, "0af7651916cd43dd8448eb211c80319c", strings.Repeat("0", 32), 1),
	} {
		_, ok := tracecontext.Parse(bad)
		require.False(t, ok, bad)
	}
}

func TestOf_StartsTraceWithoutParent(t *testing.T) {
	t.Parallel()
	event := [16]byte{15: 7}
	c := tracecontext.Of("garbage", event)
	require.Equal(t, tracecontext.Context{Trace: event, Flags: 1}, c)
	require.Equal(t, "00-00000000000000000000000000000007-af63dc4c8601ec8c-01", c.With(tracecontext.SpanID("a")).String(),
		"ids must never change")
	c = tracecontext.Of(strings.TrimSuffix(good, "1")+"0", event)
	require.False(t, c.Sampled())
	require.NotEqual(t, event, c.Trace)
}

func TestCollector(t *testing.T) {
	t.Parallel()
	env := map[string]string{}
	get := func(name string) string { return env[name] }
	require.Empty(t, tracecontext.Collector(get))
	env["OTEL_EXPORTER_OTLP_ENDPOINT"] = "http://tempo:4318/"
	require.Equal(t, "http://tempo:4318/v1/traces", tracecontext.Collector(get))
	env["OTEL_EXPORTER_OTLP_TRACES_ENDPOINT"] = "http://jaeger:4318/own"
	require.Equal(t, "http://jaeger:4318/own", tracecontext.Collector(get))
}
