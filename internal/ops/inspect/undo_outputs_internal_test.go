package inspect

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOneLine(t *testing.T) {
	t.Parallel()
	for output, want := range map[string]string{
		"{\"cents\":8000}\n": `{"cents":8000}`,
		"{\r\n  \"id\": \"re  1\",\r\n  \"n\": 12345678901234567890\r\n}\r\n": `{"id":"re  1","n":12345678901234567890}`,
		"refunded\nin cash\n": "refunded in cash",
	} {
		require.Equal(t, want, oneLine([]byte(output)))
	}
}
