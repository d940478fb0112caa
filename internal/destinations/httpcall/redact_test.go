package httpcall_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/httpcall"
	"github.com/ebbline/ebb/internal/destinations/render"
)

func redact(t *testing.T, text string) config.Redact {
	t.Helper()
	s, err := config.Parse("t.yaml",
		[]byte("destination: x\non: E\nbase_url: http://h\nidempotent: true\nredact: "+text+anyCall))
	require.NoError(t, err)
	return s.Redact
}

func TestRedactor(t *testing.T) {
	t.Parallel()
	r := httpcall.NewRedactor(redact(t, "{ headers: [X-Card], body: [ $.card, $.token ] }"), config.Redact{})
	do := render.Request{
		Method: "POST", URL: "/cards/4111%201111%201111?x=1", Body: []byte(`{"card":"4111 1111 1111","note":"of 4111 1111 1111","n":1}`),
		Header: []render.Header{
			{Name: "x-card", Value: "canary-header"}, {Name: "X-Copy", Value: "is canary-header"}, {Name: "X-Event-Id", Value: "e1"},
		},
	}
	view, hidden := r.Request(do)
	require.True(t, hidden)
	require.Equal(t, render.Request{
		Method: "POST", URL: "/cards/***?x=1", Body: []byte(`{"card":"***","note":"***","n":1}`),
		Header: []render.Header{{Name: "x-card", Value: "***"}, {Name: "X-Copy", Value: "is ***"}, {Name: "X-Event-Id", Value: "e1"}},
	}, view)
	require.Contains(t, string(do.Body), "4111", "the original request must not change")

	header, body := r.Response(http.Header{"X-Card": {"canary-response"}, "Echo": {"canary-header"}, "Etag": {"v"}},
		[]byte(`{"id":7,"token":"tok-12345","echo":"4111 1111 1111"}`))
	require.Equal(t, http.Header{"X-Card": {"***"}, "Echo": {"***"}, "Etag": {"v"}}, header)
	require.Equal(t, `{"id":7,"token":"***","echo":"***"}`, string(body))

	undo, hidden := r.Request(render.Request{Method: "POST", URL: "/refund/tok-12345", Body: []byte(`{"pan":"4111 1111 1111","id":7}`)})
	require.True(t, hidden, "values are masked under other names in the undo")
	require.Equal(t, `{"pan":"***","id":7}`, string(undo.Body))
	require.Equal(t, "/refund/***", undo.URL)

	_, body = r.Response(nil, []byte("card=4111"))
	require.Equal(t, `"***"`, string(body), "an unparsable body is masked entirely")
	_, hidden = r.Request(render.Request{Method: "POST", URL: "/a", Body: []byte(`{"n":1}`)})
	require.False(t, hidden)

	none := httpcall.NewRedactor(config.Redact{})
	_, hidden = none.Request(do)
	require.False(t, hidden)
	headers := httpcall.NewRedactor(redact(t, "{ headers: [X-Card] }"))
	_, _ = headers.Request(do)
	_, body = headers.Response(nil, []byte("got canary-header here"))
	require.Equal(t, "got *** here", string(body))
}
