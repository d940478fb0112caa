package bulk

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestReportRecord_FollowsThePresentState(t *testing.T) {
	t.Parallel()
	retried := savedRecord{Action: "retry", Result: "billing"}
	overlapped := savedRecord{Action: "retry", Result: "billing", Refusal: "already retried or dismissed"}
	refused := savedRecord{Action: "retry", Result: "billing", Refusal: "too old"}
	skipped := savedRecord{Action: string(Skip), Result: "still unreadable"}
	for _, c := range []struct {
		name   string
		record savedRecord
		state  deadLetterState
		fate   Fate
		detail string
	}{
		{"retried", retried, deadLetterState{resolution: "retried"}, FateDelivered, "recipients: billing"},
		{"skipped", skipped, deadLetterState{reason: "no key"}, FateSkipped, "still unreadable"},
		{"retried by a colleague", skipped, deadLetterState{resolution: "retried"}, FateDelivered, ""},
		{"dismissed by a colleague", skipped, deadLetterState{resolution: "dismissed"}, FateDismissed, ""},
		{"retried by the other half of a double click", overlapped, deadLetterState{resolution: "retried"}, FateDelivered, "recipients: billing"},
		{"refused since the preview", refused, deadLetterState{reason: "no key"}, FateFailed, "too old"},
		{"erased", retried, deadLetterState{resolution: "erased"}, FateClosed, "erased"},
		{"the webhook is down", retried, deadLetterState{reason: "status 503", delayed: true}, FateDelayed, "status 503"},
		{"the webhook has refused", retried, deadLetterState{reason: "status 400"}, FateFailed, "status 400"},
		{"the webhook has accepted", retried, deadLetterState{}, FateDelivered, "recipients: billing"},
		{"dismissed and deleted", savedRecord{Action: string(Dismiss)}, deadLetterState{}, FateDismissed, ""},
	} {
		exists := c.state != deadLetterState{}
		assert.Equal(t, ReportedRecord{Fate: c.fate, Detail: c.detail, Deleted: !exists}, reportRecord(c.record, c.state, exists), c.name)
	}
}
