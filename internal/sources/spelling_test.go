package sources_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/ebbline/ebb/internal/sources"
)

func TestSimilarType(t *testing.T) {
	t.Parallel()
	known := []string{"order.placed", "order.canceled", "order.shipped"}
	for eventType, want := range map[string]string{
		"order.shiped":    "order.shipped",
		"order.shippde":   "order.shipped",
		"order_shipped":   "order.shipped",
		"Order.Shipped":   "order.shipped",
		"OrderShiped":     "order.shipped",
		"order.cancelled": "order.canceled",
		"order.shipped":   "",
		"order.captured":  "",
		"order.paid":      "",
		"order.packed":    "",
		"":                "",
	} {
		assert.Equal(t, want, sources.SimilarType(eventType, known), eventType)
	}
}
