package inspect

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/store/sagastore"
)

func TestSummarizeRequest_ShowsWhatIsUndone(t *testing.T) {
	t.Parallel()
	const body = `{"payment":"pi_7","amount":990}`
	for url, want := range map[string]string{
		"/v1/charges/ch_1/refund":        "refund 990 (ch_1)",
		"/v1/refunds":                    "POST /v1/refunds " + body,
		"/api/v2/refunds":                "POST /api/v2/refunds " + body,
		"/admin/2024-01/refunds":         "POST /admin/2024-01/refunds " + body,
		"/charges/ch_1/refund?partial=1": "POST /charges/ch_1/refund?partial=1 " + body,
	} {
		require.Equal(t, want, summarizeRequest(&sagastore.RequestView{Method: "POST", URL: url, Body: body}))
	}
}
