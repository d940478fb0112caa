package explain_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/explain"
)

func TestNouns_ComeFromTheSources(t *testing.T) {
	t.Parallel()
	for list, want := range map[string][]string{
		"gift_card gift_card": {"1 gift card", "2 gift cards", "No gift cards", "Gift card", "gift card total"},
		"visit policy visit":  {"1 policy or visit", "2 policies and visits", "No policies or visits", "ID", "total value"},
		"a b c d":             {"1 aggregate", "2 aggregates", "No aggregates", "ID", "total value"},
	} {
		types := strings.Fields(list)
		got := []string{explain.Count(1, types), explain.Count(2, types), explain.None(types), explain.IDHeading(types), explain.TotalNoun(types)}
		require.Equal(t, want, got)
	}
}
