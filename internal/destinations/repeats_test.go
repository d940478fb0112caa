package destinations

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/sources"
)

func TestCheckRepeats_SuggestsOnlyCloseTypes(t *testing.T) {
	t.Parallel()
	source, err := sources.Parse("order.yaml", []byte(`aggregate: order
topic: orders
created_by: order.placed
canceled_by: order.canceled
unique_by:
  order.placed: once
  order.canceled: once
  # order.shipped: RULE # found no ID of the event in recent rows
  # order.skipped: RULE # found no ID of the event in recent rows
  # "item returned": RULE # found no ID of the event in recent rows
`))
	require.NoError(t, err)
	parse := func(name, keys string) *config.Spec {
		s, err := config.Parse(name+".yaml", []byte("destination: "+name+"\naggregate: order\nhandler: go\n"+keys))
		require.NoError(t, err)
		return s
	}
	refund := parse("refund", "on: order.refunded")
	for eventType, want := range map[string]string{
		"order.shiped":   `^did you mean "order.shipped"\?`,
		"item retruned":  `^did you mean "item returned"\?`,
		"order.refnded":  `^did you mean "order.refunded"\?`,
		"order.skipped":  "^add ",
		"order.captured": "^add ",
		"order.paid":     "^add ",
	} {
		problems := CheckRepeats(source, []*config.Spec{parse("payout", "on: "+eventType), refund})
		require.Len(t, problems, 2, eventType)
		require.Regexp(t, want, problems[0].Suggestion)
	}
}
