package service

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRespondUnavailable_AnswersBrowsersInWords(t *testing.T) {
	t.Parallel()
	for accept, want := range map[string]string{"text/html,*/*": "text/plain", "*/*": "application/problem+json"} {
		r := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/", nil)
		r.Header.Set("Accept", accept)
		w := httptest.NewRecorder()
		respondUnavailable(w, r)
		require.Equal(t, http.StatusServiceUnavailable, w.Code)
		require.Contains(t, w.Header().Get("Content-Type"), want)
	}
}
