package console_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/keyring"
)

// withEmployees returns a console whose only source has neither an amount nor a customer. Employee 2 needs action.
func withEmployees(t *testing.T) fixture {
	t.Helper()
	b := withoutSources(t, keyring.Keyring{})
	b.addSource("employee", "created_by: placed\nsearch: $.team\n")
	b.consume("employee/1", 1, `{"team":"sales"}`, saga.OutcomeSucceeded)
	b.consume("employee/2", 1, `{"team":"sales"}`, saga.OutcomeParked)
	return b
}

func TestPages_FitASourceThatIsNotAShop(t *testing.T) {
	t.Parallel()
	b := withEmployees(t)
	idioms := strings.NewReplacer("reverse order", "", "in total", "")
	for path, want := range map[string]string{
		"/":                             "No employees undone",
		"/aggregates":                   "Employee Status Steps What happened Updated",
		"/aggregates?status=undone":     "No employees have been undone",
		"/aggregates/employee/2":        "Employee 2 Needs action Created",
		"/aggregates/employee/1/cancel": "Back Cancel employee",
		"/find?id=sales":                "2 employees match",
		"/find?id=nobody":               "any employee",
		"/destinations/to-employee":     "Problem Affected Duration",
		"/operations":                   "many employees",
		"/operations/new":               "Employee ID",
		"/operations/new?action=retry&step=PARKED": "Back Retry 1 employee",
	} {
		text := textOf(b.get(path).text)
		assert.Contains(t, text, want, path)
		assert.NotRegexp(t, `(?i)\borders?\b|total|customer|unknown value`, idioms.Replace(text), path)
	}
}

func TestTotals_CoverOnlyTheSourcesWithAnAmount(t *testing.T) {
	t.Parallel()
	b := withEmployees(t)
	b.addSource("booking", guestFacts)
	b.consume("booking/1", 1, `{"price":12.5,"guest":"ann"}`, saga.OutcomeParked)
	const retry = "/operations/new?action=retry&step=PARKED"
	status := textOf(b.get("/").text)
	require.Contains(t, status, "2 bookings and employees need action, with a booking total of 12.50 CHF")
	require.NotContains(t, status, "Total unknown")
	require.Contains(t, textOf(b.get(retry).text), "Retry 2 bookings and employees worth 12.50 CHF")
	require.NotContains(t, textOf(b.get("/aggregates?source=employee").text), "total")

	b.consume("booking/2", 1, `{}`, saga.OutcomeParked)
	require.Contains(t, textOf(b.get(retry).text), "worth at least 12.50 CHF", "an amount that is declared but missing is unknown")
}
