package gocall

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestReduceURLs(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ message, want string }{
		{`Post "https://api.example.com/v1?api_key=SECRET": EOF`, `Post "https://api.example.com": EOF`},
		{`Get "https://api.example.com?q=a \"b\" c&key=SECRET": EOF`, `Get "https://api.example.com": EOF`},
		{`call https://api.example.com/botSECRET/send: status 503`, `call https://api.example.com: status 503`},
		{`call https://api.example.com: status 503`, `call https://api.example.com: status 503`},
		{`HTTPS://API.EXAMPLE.COM#SECRET`, `HTTPS://API.EXAMPLE.COM`},
		{`https://api.example.com/?q={"a":"b","c":1}&key=SECRET failed`, `https://api.example.com failed`},
		{`https://api.example.com/users/ada@example.com/SECRET`, `https://api.example.com`},
		{`https://münchen.example/SECRET`, `https://münchen.example`},

		{"cannot parse `postgres://ada:SECRET@db:5432/shop`: bad option", "cannot parse `postgres://db:5432`: bad option"},
		{`amqp://ada:SECRET@SECRET@broker is down`, `amqp://broker is down`},
		{`redis://:SECRET@cache:6379`, `redis://cache:6379`},
		{`mongodb+srv://ada:SECRET@a:1,b:2/shop`, `mongodb+srv://a:1`},
		{`jdbc:sqlserver://db;password=x@SECRET`, `jdbc:sqlserver://db`},
		{`postgres://ada:12/SECRET@db/shop`, `postgres://...`},
		{`postgres://ada:x@SECRET/x@db/shop`, `postgres://...`},
		{`file:///run/SECRET: denied`, `file://...: denied`},

		{`wss://[2001:db8::1]:8443/SECRET closed`, `wss://[2001:db8::1]:8443 closed`},
		{`[http://SECRET@[::1] http://[fe80::1%25eth0]/SECRET]`, `[http://[::1] http://[fe80::1%25eth0]]`},

		{`{"url":"https:\/\/a.example\/SECRET","code":"gone"}`, `{"url":"https:\/\/a.example","code":"gone"}`},
		{`{"error":"Get \"https://a.example/?q=\\\" &k=SECRET\": EOF"}`, `{"error":"Get \"https://a.example\": EOF"}`},
		{`cut short: "https://a.example/SECRET`, `cut short: "https://a.example`},
		{"(https://a.example/SECRET), <ftp://b/SECRET>.\nsee 'http://c/it's/SECRET'", "(https://a.example), <ftp://b>.\nsee 'http://c'"},

		{`Propfind "a.example/?key=SECRET": no scheme`, `Propfind "...": no scheme`},
		{`send: "Post \"a.example/?key=SECRET\": no scheme"`, `send: "Post \"...\": no scheme"`},
		{`failed to parse Location header "/%zz?t=SECRET": parse "/%zz?t=SECRET": bad`, `failed to parse Location header "...": parse "...": bad`},

		{`merchant balance too low: 3/4 of "a/b" // why?`, `merchant balance too low: 3/4 of "a/b" // why?`},
		{`parse "12,50": not a number`, `parse "12,50": not a number`},
	} {
		assert.Equal(t, c.want, reduceURLs(c.message))
	}
}

func TestReduceURLs_CoversTheErrorsOfMalformedURLs(t *testing.T) {
	t.Parallel()
	for url, want := range map[string]string{
		"/charges?key=SECRET":                 `Post "...": unsupported protocol scheme ""`,
		"api.example.com/SECRET":              `Post "...": unsupported protocol scheme ""`,
		"localhost:8080/SECRET":               `Post "...": unsupported protocol scheme "localhost"`,
		"https:/a.example/SECRET":             `Post "...": http: no Host in request URL`,
		"://a.example/SECRET":                 `parse "://a.example": missing protocol scheme`,
		" https://a.example/?q=a b&k=SECRET":  `parse "...": first path segment in URL cannot contain colon`,
		"https://a.example/?key=SECRET\n":     `parse "https://a.example": net/url: invalid control character in URL`,
		"https://ada:SECRET/SECRET@a.example": `parse "https://...": invalid port after host`,
		"https://ada:SECRET#SECRET@a.example": `parse "https://...": invalid port after host`,
		"https://ada:SECRET SECRET@a.example": `parse "https://a.example": net/url: invalid userinfo`,
	} {
		req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, url, nil)
		if err == nil {
			_, err = new(http.Client).Do(req) //nolint:bodyclose // the request is never sent
		}
		require.ErrorContains(t, err, "SECRET")
		assert.Equal(t, want, reduceURLs(err.Error()))
	}
}
