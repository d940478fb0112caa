package mapping_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/ebbline/ebb/internal/ops/mapping"
)

func TestPreview_WarnsOfMissedRepeats(t *testing.T) {
	t.Parallel()
	cfg := newDatabase(t)
	exec(t, cfg, "CREATE TABLE outbox (id int, aggregateid text, type text, payload text)")
	// Each case has two rows. In their member, # stands for the event ID, which is 1 or 2.
	for name, c := range map[string]struct {
		member, rule string
		missed       bool
	}{
		"RFC 3339":               {`"sent": "2026-01-01T10:00:0#Z"`, "$", true},
		"RFC 1123":               {`"date": "Thu, 01 Jan 2026 10:00:0# GMT"`, "$", true},
		"Unix time":              {`"created": 176722560#.25`, "$", true},
		"nested milliseconds":    {`"lines": [{"meta": {"t": 176722560000#}}]`, "$", true},
		"a time as an object":    {`"occurred_at": {"seconds": #}`, "$", true},
		"a message ID":           {`"message_id": "m#"`, "$", true},
		"a copy of the event ID": {`"id": #`, "$", true},
		"the path of the time":   {`"ts": #`, "$.ts", true},
		"equal payloads":         {`"amount": 5`, "id", true},
		"no rule":                {`"ts": #`, "", true},
		"a rule that fits":       {`"ts": #`, "$.attemptId", false},
		"another amount":         {`"ts": #, "amount": 176722560#`, "$", false},
		"an ID like a time":      {`"parcelId": 176722560#`, "$", false},
		"another month":          {`"period": "2026-0#-01"`, "$", false},
	} {
		for _, eventType := range []string{"placed", "returned", "canceled"} {
			exec(t, cfg, "DELETE FROM outbox")
			exec(t, cfg, fmt.Sprintf(`INSERT INTO outbox SELECT n, 'a', '%s', replace('{"attemptId": 7, %s}', '#', n::text)
				FROM generate_series(1, 2) n`, eventType, c.member))
			file := "aggregate: purchase\noutbox: {table: public.outbox}\ncreated_by: placed\ncanceled_by: canceled\n"
			if c.rule != "" {
				file += fmt.Sprintf("unique_by: {%s: %s}", eventType, c.rule)
			}
			warnings := strings.Join(mapping.Preview(t.Context(), cfg, parse(t, file)).Warnings, "\n")
			if c.missed {
				assert.Regexp(t, "rows of "+eventType+`.*\(key a\).*made twice, so use .*\$\.attemptId`, warnings, name)
			} else {
				assert.NotRegexp(t, "made twice|payloads differ", warnings, name)
			}
		}
	}
}
