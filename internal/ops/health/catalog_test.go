package health

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/ops/inspect"
)

func TestRootCauses(t *testing.T) {
	t.Parallel()
	failure := func(code inspect.Code, subject string) inspect.Finding {
		return inspect.Finding{Code: code, Subject: subject, Severity: inspect.Error, Message: subject}
	}
	inactive := failure(SlotInactive, "source a")
	behind := inspect.Finding{Code: SlotBehind, Subject: "source a", Severity: inspect.Warning}
	for name, test := range map[string]struct {
		cause, other inspect.Finding
		hidden       bool
	}{
		"a gap that stops its stream":     {failure("gap.slot-lost", "source a"), inactive, true},
		"a gap that does not":             {failure("gap.rows-missing", "source a"), inactive, false},
		"a gap of another stream":         {failure("gap.slot-lost", "source b"), inactive, false},
		"a repeated finding":              {inactive, inactive, true},
		"a warning never hides an error":  {behind, failure(AuditStalled, "source a"), false},
		"Kafka affects every stream":      {failure(KafkaUnreachable, subjectKafka), inactive, true},
		"a rejection never hides a gap":   {failure(DatabaseRejected, subjectDatabase), failure("gap.moved", subjectOutbox), false},
		"read-only hides dead services":   {failure(DatabaseUnwritable, subjectDatabase), failure(ServiceDead, "service relay"), true},
		"a failover hides its lost slot":  {failure("gap.moved", "source a"), failure("gap.slot-lost", "source a"), true},
		"a recovery of another stream":    {failure(RecoveryRunning, "source b"), failure("gap.moved", "source a"), false},
		"a rejection hides dead services": {failure(DatabaseRejected, subjectDatabase), failure(ServiceDead, "service relay"), true},
	} {
		want := []inspect.Finding{test.cause, test.other}
		if test.hidden {
			want = want[:1]
		}
		require.Equal(t, want, rootCauses([]inspect.Finding{test.cause, test.other}), name)
	}
}
