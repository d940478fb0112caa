package httpcall_test

import (
	"io"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/httpcall"
)

func TestSend_EncodesFormAndCallsBaseURL(t *testing.T) {
	t.Parallel()
	server := serve(t, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		_, _ = io.WriteString(w, r.RequestURI+" "+string(body))
	})
	for _, c := range []struct{ base, url, want string }{
		{"/hook", "", "/hook"}, {"/hook/", "", "/hook/"}, {"/hook", "?a=1", "/hook?a=1"}, {"/hook", "/", "/hook/"}, {"", "", "/"},
	} {
		a := attempt("POST", c.url, `{"a":{"b":1}}`)
		a.Request.Encoding = config.EncodingForm
		x := newSender(t, httpcall.Config{Resolve: connectionResolver(t, server.URL+c.base, "")}).Send(t.Context(), a)
		require.Equal(t, c.want+" a%5Bb%5D=1", string(x.Body), x.Err)
	}
}
