package config_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/consumers/config"
)

// Unknown events are only warnings, because they may come from a user's own outbox.
func TestEventWarnings(t *testing.T) {
	t.Parallel()
	known := map[string][]string{"OrderCreated": {"orderId", "customerId"}, "OrderCanceled": {"orderId", "reason"}}
	for name, tc := range map[string]struct {
		on, body string
		want     []string
	}{
		"known type and field": {"OrderCreated", "{{ event.customerId }}", nil},
		"whole event":          {"OrderCreated", "{{ event }}", nil},
		"misspelled type": {
			"OrderCreate", "{{ event.customer }}", []string{`x.yaml:2:5: unknown event type "OrderCreate" (did you mean "OrderCreated"?)`},
		},
		"custom type": {
			"InvoiceIssued", "{{ event.due }}", []string{
				`x.yaml:2:5: unknown event type "InvoiceIssued" (ignore this warning if your own outbox publishes it)`,
			},
		},
		"misspelled field": {
			"OrderCreated", "{{ event.customer }}", []string{`x.yaml:6:36: unknown field event.customer in OrderCreated (did you mean "customerId"?)`},
		},
		"field in one event type": {"[OrderCreated, OrderCanceled]", "{{ event.reason }}", nil},
		"field in no event type": {
			"[OrderCreated, OrderCanceled]",
			"{{ event.x }}", []string{`x.yaml:6:36: unknown field event.x in OrderCreated, OrderCanceled (allowed: customerId, orderId, reason)`},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, err := config.Parse("x.yaml", []byte("destination: x\non: "+tc.on+"\nbase_url: http://h\nidempotent: true\nundo: none\n"+
				"request: { url: /a, body: { a: \""+tc.body+"\" } }\nresult: [ { succeeded: status == 200 } ]\n"))
			require.NoError(t, err)
			var got []string
			for _, w := range s.EventWarnings(known) {
				got = append(got, w.String())
			}
			require.Equal(t, tc.want, got)
		})
	}
}

func TestEventWarnings_SkipsOtherAggregates(t *testing.T) {
	t.Parallel()
	s, err := config.Parse("x.yaml", []byte(file("x", "OrderCreated", "aggregate: invoice\nwhen: event.sort == 'a'")))
	require.NoError(t, err)
	require.Equal(t, "invoice", s.Aggregate)
	require.Empty(t, s.EventWarnings(map[string][]string{"OrderCreated": {"orderId"}}))
}

func TestEventWarnings_ChecksConditions(t *testing.T) {
	t.Parallel()
	s, err := config.Parse("x.yaml",
		[]byte(file("x", "E", "when: event.sort == 'a'\nlookup: { url: /a, result: [ { succeeded: response.other } ] }")))
	require.NoError(t, err)
	found := s.EventWarnings(map[string][]string{"E": {"kind"}})
	require.Len(t, found, 1, "response conditions are not checked")
	require.Contains(t, found[0].Message, "event.sort")
}
