package health

import (
	"encoding/json"
	"maps"
	"os"
	"regexp"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/wording"
)

// referenceRow matches a code. A test in test/docs checks that the reference lists every code.
var referenceRow = regexp.MustCompile("(?m)^\\| `([a-z]+\\.[a-z-]+)` \\|")

func TestHeadline_IsPlainForEveryCode(t *testing.T) {
	t.Parallel()
	reference, err := os.ReadFile("../../../docs/reference/monitoring.md")
	require.NoError(t, err)
	var codes []inspect.Code
	for _, row := range referenceRow.FindAllSubmatch(reference, -1) {
		codes = append(codes, inspect.Code(row[1]))
	}
	fromCauses := []inspect.Code{ // package inspect writes their headlines
		inspect.DestinationPaused, inspect.DestinationMisconfigured, inspect.DestinationFailing, inspect.DestinationBlocked,
		inspect.DestinationBehind, inspect.DestinationHeld, inspect.SagaUnattended, inspect.SagaRetrying, inspect.SagaParked,
		inspect.CancelSkipped, inspect.CancelUnmatched, inspect.DeadLettersOpen, inspect.DestinationUndoBroken,
	}
	require.ElementsMatch(t, codes, slices.AppendSeq(fromCauses, maps.Keys(headlines)))

	subjects := slices.AppendSeq([]string{
		"source booking", "source", "destination payments", "connector booking", "topic outbox.event.booking",
		"group ebb.payments", "service relay --connect URL", "service handler payments",
	}, maps.Keys(subjectNames))
	const raw = "read: 859e6c00-22c2-8999-a6d3-78be617ef04e is PARKED: status == 409"
	for code := range headlines {
		for _, subject := range subjects {
			headline := withHeadline(inspect.Finding{Code: code, Subject: subject, Message: raw}).Headline
			require.Regexp(t, `^[A-Z][A-Za-z ]{5,26}\. [A-Z].{15,90}[a-zA-Z]\.$`, headline.String(), code)
			require.NotRegexp(t, `[:={}]|[A-Z]{4}|\d{4}|saga|aggregate|parked`, headline.String(), code)
		}
	}
}

func TestHeadline_SurvivesTheMonitorsReport(t *testing.T) {
	t.Parallel()
	stopped := inspect.Finding{Code: RelayStopped, Subject: "source booking", Severity: inspect.Error}
	report, err := json.Marshal([]result{{Findings: []inspect.Finding{stopped}}})
	require.NoError(t, err)
	var published []result
	require.NoError(t, json.Unmarshal(report, &published))
	f := StatusOf(published[0].Findings[0]).Findings[0]
	require.Equal(t, "Change capture stopped. The relay cannot read source booking.", f.Headline.String())
	require.Equal(t, inspect.NeedsAction, f.Group)
}

// blocked returns the finding for a cause.
func blocked(code inspect.Code, title string) inspect.Finding {
	return withHeadline(inspect.Finding{
		Code: code, Severity: inspect.Error, Headline: wording.Headline{Title: title}, Impact: &inspect.Impact{},
	})
}

func TestDetail_AddsToTheHeadline(t *testing.T) {
	t.Parallel()
	require.Equal(t, "dial: refused", inspect.Finding{Code: KafkaUnreachable, Message: "dial: refused"}.Detail())
	f := blocked(inspect.SagaParked, "Request invalid")
	f.Message = "Request invalid. 2 bookings affected"
	f.Impact.Reason = "result[1] matched: response.declined"
	require.Empty(t, f.Detail())
	f.Impact.Diagnosis = "connection refused"
	require.Equal(t, "connection refused", f.Detail())
}

func TestSections(t *testing.T) {
	t.Parallel()
	warning := withHeadline(inspect.Finding{Code: DatabaseVacuum, Severity: inspect.Warning})
	paused := blocked(inspect.DestinationPaused, "Paused")
	failing := blocked(inspect.DestinationFailing, "API down")
	misconfigured := blocked(inspect.DestinationMisconfigured, "Credentials rejected")
	stopped := withHeadline(inspect.Finding{Code: SlotInactive, Severity: inspect.Error})
	require.Equal(t, []Section{
		{inspect.NeedsAction, []inspect.Finding{stopped, misconfigured}},
		{inspect.Retrying, []inspect.Finding{failing}},
		{inspect.Paused, []inspect.Finding{paused}},
		{inspect.Warnings, []inspect.Finding{warning}},
	}, Sections([]inspect.Finding{stopped, paused, failing, misconfigured, warning}))
}
