package sources_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/parse/yamlfile"
	"github.com/ebbline/ebb/internal/sources"
)

func TestCheckUniqueBy_Cancels(t *testing.T) {
	t.Parallel()
	const ignored = "the cancel of a second attempt would be ignored"
	for name, c := range map[string]struct{ creates, rules, problem, warning string }{
		"one attempt":                    {"placed", "placed: once, canceled: once", "", ""},
		"one attempt, whole payloads":    {"placed", "placed: once, canceled: $", "", ""},
		"attempts that a cancel names":   {"placed", "placed: $.try, canceled: $.try", "", ""},
		"attempts, cancels by event ID":  {"placed", "placed: $, canceled: id", "", ""},
		"attempts, one cancel":           {"placed", "placed: $.try, canceled: once", ignored, ""},
		"attempts, whole payloads":       {"placed", "placed: $.try, canceled: $", ignored, ""},
		"attempts, another path":         {"placed", "placed: $.try, canceled: $.orderId", ignored, ""},
		"whole payloads for both":        {"placed", "placed: $, canceled: $", ignored, ""},
		"a path that no create has":      {"placed", "placed: id, canceled: $.try", ignored, ""},
		"one attempt, any path":          {"placed", "placed: once, canceled: $.reason", "", ""},
		"the path of one of two creates": {"[placed, retried]", "placed: $.order, retried: $.try, canceled: $.order", ignored, ""},
		"the path of the repeating one":  {"[placed, retried]", "placed: once, retried: $.try, canceled: $.try", "", ""},
		"creates by event ID":            {"placed", "placed: id, canceled: once", ignored, ""},
		"one of two creates can repeat":  {"[placed, created]", "placed: once, created: $, canceled: once", ignored, ""},
		"two names of one create":        {"[placed, created]", "placed: once, created: once, canceled: once", "", ignored},
		"no rule for one attempt":        {"placed", "placed: once", "where RULE is once", ""},
		"no rule for several attempts":   {"placed", "placed: $.try", "where RULE is the path of the attempt's ID", ""},
		"a rule with another spelling":   {"placed", "placed: once, canceld: once", `(did you mean "canceld"? If not, add`, ""},
		"no rule for the create, either": {"placed", "canceled: once", "required for the create event placed", ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			text := "{ aggregate: order, topic: orders, created_by: " + c.creates + ", canceled_by: canceled, unique_by: { " + c.rules + " } }"
			spec, err := sources.Parse("order.yaml", []byte(text))
			require.NoError(t, err, "a registered version must stay readable")
			requireOnly(t, c.problem, spec.CheckUniqueBy())
			requireOnly(t, c.warning, spec.Warnings())
		})
	}
}

// requireOnly requires one problem that contains want, or none if want is empty.
func requireOnly(t *testing.T, want string, problems []yamlfile.Problem) {
	t.Helper()
	if want == "" {
		require.Empty(t, problems)
		return
	}
	require.Len(t, problems, 1)
	require.Contains(t, problems[0].String(), want)
}

func TestParse_RefusesPlaceholder(t *testing.T) {
	t.Parallel()
	_, err := sources.Parse("order.yaml", []byte("{ aggregate: order, topic: orders, unique_by: { returned: "+sources.Placeholder+" } }"))
	require.ErrorContains(t, err, "unique_by.returned: replace the placeholder")
}
