package bulk

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRejections_AvoidInternalTerms(t *testing.T) {
	t.Parallel()
	for _, err := range rejections {
		text := strings.ReplaceAll(err.Error(), "`ebb saga ", "") // a command keeps its name
		require.NotRegexp(t, `(?i)saga|parked|aggregate`, text)
	}
}
