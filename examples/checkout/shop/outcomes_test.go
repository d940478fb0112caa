package shop

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestApplyCapture_SecondShipmentLeavesOrderPaid(t *testing.T) {
	t.Parallel()
	captured := outcome{State: "COMPLETED"}
	rejected := outcome{State: "COMPENSATED", RejectedBy: "capture"}
	for _, outcomes := range [][]outcome{{captured, rejected}, {rejected, captured}} {
		order := Order{Status: Shipped}
		for _, o := range outcomes {
			order.applyCapture(o)
		}
		require.Equal(t, Paid, order.Status)
	}
}
