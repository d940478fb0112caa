package health

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/recovery/audit"
	"github.com/ebbline/ebb/internal/wording"
)

func TestSummary(t *testing.T) {
	t.Parallel()
	parked := blocked(inspect.SagaParked, "Refund blocked")
	parked.Impact.Aggregates = 30
	failing := blocked(inspect.DestinationFailing, "API down")
	gap := withHeadline(inspect.Finding{Code: gapCode(cdc.RowsMissing), Severity: inspect.Error})
	warning := withHeadline(inspect.Finding{Code: DatabaseVacuum, Severity: inspect.Warning})
	down := []inspect.DestinationState{{Name: "fraud", Health: wording.Up}, {Name: "rooms", Health: wording.Down}}
	incident := inspect.Backlog{
		TotalSources: []string{"booking"},
		NeedsAction:  inspect.Population{Tally: inspect.Tally{Number: 30}, Sources: []string{"booking"}},
		Retrying:     inspect.Population{Tally: inspect.Tally{Number: 1257}, Sources: []string{"booking", "voucher"}},
		Totals:       []inspect.Total{{Currency: "EUR", Amount: "11615.00"}, {Currency: "GBP", Amount: "3748.50"}},
	}
	one := inspect.Population{Tally: inspect.Tally{Number: 1}, Sources: []string{"booking"}}
	for name, test := range map[string]struct {
		status       Status
		tone         Tone
		line, detail string
	}{
		"healthy":   {Status{}, Good, "Nothing needs action", "No problems found."},
		"a warning": {Status{Findings: []inspect.Finding{warning}}, Warn, "Nothing needs action", "There is 1 warning."},
		"an incident": {
			Status{Findings: []inspect.Finding{parked, failing}, Destinations: down, Backlog: incident}, Bad,
			"30 bookings need action, with a booking total of 11,615.00 EUR and 3,748.50 GBP",
			"rooms is down. Another 1,257 bookings and vouchers are retrying automatically.",
		},
		"a gap during an incident": {
			Status{Findings: []inspect.Finding{gap, parked, failing}, Destinations: down, Backlog: incident}, Bad,
			"30 bookings need action, with a booking total of 11,615.00 EUR and 3,748.50 GBP",
			"Events missing. rooms is down. Another 1,257 bookings and vouchers are held up.",
		},
		"only a gap": {Status{Findings: []inspect.Finding{gap, gap}}, Bad, "Events missing", ""},
		"only an outage": {
			Status{Findings: []inspect.Finding{failing}, Destinations: down, Backlog: inspect.Backlog{Retrying: one}}, Warn,
			"rooms is down", "1 booking is retrying automatically.",
		},
		"a call in doubt": {Status{Findings: []inspect.Finding{blocked(inspect.SagaRetrying, "Outcome unknown")}}, Warn, "Outcome unknown", ""},
		"no known amount": {
			Status{Findings: []inspect.Finding{parked}, Backlog: inspect.Backlog{NeedsAction: one, Totals: []inspect.Total{{}}}}, Bad,
			"1 booking needs action", "",
		},
		"many currencies": {
			Status{Findings: []inspect.Finding{parked}, Backlog: inspect.Backlog{
				NeedsAction:  incident.NeedsAction,
				TotalSources: incident.TotalSources,
				Totals:       []inspect.Total{{Currency: "CHF"}, {Currency: "EUR"}, {Currency: "GBP"}, {Currency: "JPY"}, {}},
			}}, Bad, "30 bookings need action, with booking totals in 4 currencies", "",
		},
		"some unknown amounts": {
			Status{Findings: []inspect.Finding{parked}, Backlog: inspect.Backlog{
				NeedsAction:  incident.NeedsAction,
				TotalSources: incident.TotalSources, Totals: []inspect.Total{{Currency: "EUR", Amount: "5.00"}, {}},
			}}, Bad, "30 bookings need action, with a booking total of at least 5.00 EUR", "",
		},
	} {
		got := test.status.Summary()
		require.Equal(t, test.tone, got.Tone, name)
		require.Equal(t, test.line, got.Line(), name)
		require.Equal(t, test.detail, got.Detail, name)
	}
}

func TestAuditIndicator(t *testing.T) {
	t.Parallel()
	at := time.Date(2026, 3, 12, 14, 0, 0, 0, time.UTC)
	audited := audit.Coverage{State: audit.Auditing, Through: at}
	for _, test := range []struct {
		coverage audit.Coverage
		findings []inspect.Finding
		want     Indicator
	}{
		{audited, nil, Indicator{Text: "All events accounted for", Tone: Good, AsOf: at}},
		{audited, []inspect.Finding{{Code: gapCode(cdc.RowsMissing)}}, Indicator{Text: "Events may be missing", Tone: Bad}},
		{
			audited, []inspect.Finding{{Code: SlotInactive, Severity: inspect.Error}},
			Indicator{Text: "Earlier events accounted for", Tone: Warn, AsOf: at},
		},
		{audit.Coverage{Through: at, ExpiredBefore: at}, nil, Indicator{Text: "Recent events accounted for", Tone: Warn, AsOf: at}},
		{audit.Coverage{State: audit.Stalled, Through: at}, nil, Indicator{Text: "Audit stalled", Tone: Bad}},
		{audit.Coverage{State: audit.Unauditable, Through: at}, nil, Indicator{Text: "Not audited", Tone: Neutral}},
		{audit.Coverage{}, nil, Indicator{Text: "Not audited yet", Tone: Neutral}},
	} {
		require.Equal(t, test.want, auditIndicator(test.coverage, test.findings, 0))
	}
	require.Equal(t, Indicator{Text: "Events not delivered", Tone: Bad, Note: "2 dead letters"}, auditIndicator(audited, nil, 2))
}

func TestCaptureIndicator(t *testing.T) {
	t.Parallel()
	current := &Stream{Reader: "Debezium", LagBytes: new(uint64(4096))}
	for _, test := range []struct {
		stream   *Stream
		findings []inspect.Finding
		want     string
	}{
		{current, nil, "Change capture up to date"},
		{nil, nil, "Change capture not checked"},
		{&Stream{LagBytes: current.LagBytes}, nil, "Change capture stopped"}, // a dead relay is a finding about its service
		{&Stream{Reader: "Debezium", LagBytes: new(uint64(1 << 29))}, nil, "Change capture behind"},
		{current, []inspect.Finding{{Code: KafkaUnreachable}}, "Change capture stopped"},
		{current, []inspect.Finding{{Code: gapCode(cdc.RowsMissing)}}, "Change capture needs repair"},
		{current, []inspect.Finding{{Code: gapCode(cdc.RowsMissing)}, {Code: RecoveryRunning}}, "Change capture recovering"},
		{current, []inspect.Finding{{Code: gapCode(cdc.RowsMissing)}, {Code: RecoveryRunning, Subject: "other"}}, "Change capture needs repair"},
	} {
		r := &round{results: []result{{Check: slotCheck, Stream: current}, {Check: slotCheck, Stream: test.stream}}}
		require.Equal(t, test.want, r.captureIndicator(test.findings).Text)
	}
}
