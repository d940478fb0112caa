package console_test

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestProblem_LinksToItsTroubleshootingEntry(t *testing.T) {
	t.Parallel()
	b := setup(t)
	order := b.parked("Gateway timeout")
	for _, page := range []string{"/", order} {
		require.Contains(t, b.get(page).text, `href="/docs/guides/troubleshoot.md#call-blocked"`, page)
	}
}
