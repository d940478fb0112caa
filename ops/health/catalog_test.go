package health

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRootCauses(t *testing.T) {
	t.Parallel()
	failure := func(code Code, subject string) Finding {
		return Finding{Code: code, Subject: subject, Severity: Error, Message: subject}
	}
	inactive := failure(SlotInactive, "source a")
	behind := Finding{Code: SlotBehind, Subject: "source a", Severity: Warning}
	for name, test := range map[string]struct {
		cause, other Finding
		hidden       bool
	}{
		"a gap that stops its stream":     {failure("gap.slot-lost", "source a"), inactive, true},
		"a gap that does not":             {failure("gap.rows-missing", "source a"), inactive, false},
		"a gap of another stream":         {failure("gap.slot-lost", "source b"), inactive, false},
		"a repeated finding":              {inactive, inactive, true},
		"a warning never hides an error":  {behind, failure(AuditStalled, "source a"), false},
		"Kafka affects every stream":      {failure(KafkaUnreachable, subjectKafka), inactive, true},
		"a rejection never hides a gap":   {failure(DatabaseRejected, subjectDatabase), failure("gap.moved", subjectOutbox), false},
		"a rejection hides dead services": {failure(DatabaseRejected, subjectDatabase), failure(ServiceDead, "service relay"), true},
	} {
		want := []Finding{test.cause, test.other}
		if test.hidden {
			want = want[:1]
		}
		require.Equal(t, want, rootCauses([]Finding{test.cause, test.other}), name)
	}
}
