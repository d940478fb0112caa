package endpoint

import (
	"bytes"
	"encoding/json"
	"net/http"
	"strconv"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/httpcall"
	"github.com/ebbline/ebb/internal/destinations/render"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/keyring"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// FuzzStored checks that the in-memory and stored requests are identical (G4).
func FuzzStored(f *testing.F) {
	for _, seed := range []string{"", "/a?b=1&c=<2>", "é\u2028\\\"", "\xff", "\x00", "\ufffd"} {
		f.Add("POST", "${env:URL}", seed, "X-A", "value", []byte(`{"a":1}`), 1, true)
		f.Add("GET", "http://a", "/a", seed, seed, []byte(nil), 0, false)
		f.Add(seed, seed, "/a", "X-A", "1", []byte(seed), -1, true)
	}
	keyring, err := keyring.Parse("MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=")
	require.NoError(f, err)
	e := &Endpoint{keyring: keyring}
	f.Fuzz(func(t *testing.T, method, base, url, name, value string, body []byte, route int, fields bool) {
		if body != nil && !json.Valid(body) {
			return // the renderer only produces JSON
		}
		r := render.Request{Method: method, Base: base, URL: url, Body: bytes.TrimSpace(body), Route: route}
		if fields {
			r.Encoding = config.EncodingForm
			r.Header = []render.Header{{Name: name, Value: value}, {Name: "X-Secret", Value: "secret"}}
		}
		for _, redactor := range []*httpcall.Redactor{
			httpcall.NewRedactor(), httpcall.NewRedactor(config.Redact{Headers: []string{"X-Secret"}}),
		} {
			c := sagastore.Claimed{Dest: "a", Dir: saga.Do, Rendered: renderedRequest(r)}
			c.Content, err = e.encodeRequest(r, redactor, c, c.Dir)
			require.NoError(t, err)
			first, err := e.request(c)
			require.NoError(t, err)
			c.Rendered = nil
			later, err := e.request(c)
			require.NoError(t, err)
			require.Equal(t, later, first)
		}
	})
}

// FuzzJSON checks that the output of the handwritten encoders can be decoded, to catch
// request fields that they omit.
func FuzzJSON(f *testing.F) {
	for _, seed := range []string{"", "a b~", "\"", "\\", "\x7f", "\x1f", "<", ">", "&", "é", "\u2028"} {
		f.Add(seed, "b", []byte(strconv.Quote(seed)))
	}
	f.Fuzz(func(t *testing.T, a, b string, body []byte) {
		if !utf8.ValidString(a+b) || !json.Valid(body) {
			return
		}
		body = bytes.TrimSpace(body)
		for _, s := range []stored{
			{},
			{
				Encrypted: a, Request: render.Request{
					Method: a, Base: b, URL: a + b, Header: []render.Header{{Name: a, Value: b}, {Name: b}}, Body: body, Route: 7,
				},
			},
			{Request: render.Request{Body: []byte("null"), Route: -1}},
		} {
			got, err := unmarshalStored(marshalStored(s, Owner{}), Owner{})
			require.NoError(t, err)
			require.Equal(t, s, got)
		}
		header := http.Header{a: {b, a}, b: {}, "Z": {a}, "A": {b}}
		got := http.Header{}
		require.NoError(t, json.Unmarshal(appendHeader(nil, header), &got))
		require.Equal(t, header, got)
	})
}
