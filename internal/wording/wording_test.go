package wording_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/wording"
)

func TestHeadline_String(t *testing.T) {
	t.Parallel()
	h := wording.Headline{Title: "Refund blocked", Detail: "payments returned", Error: "409 low", Effect: "5.00 EUR is still charged"}
	require.Equal(t, "Refund blocked. payments returned 409 low. 5.00 EUR is still charged.", h.String())
	require.Equal(t, "Completed.", wording.Headline{Title: "Completed"}.String())
	require.Empty(t, wording.Headline{}.String())
}

func TestDecimal_KeepsEveryDigit(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"": "", "0": "0", "999.1234": "999.1234", "1000": "1,000", "-123456.50": "-123,456.50",
		"12345678901234567890.01": "12,345,678,901,234,567,890.01",
	} {
		require.Equal(t, want, wording.Decimal(text))
	}
}

func TestRelative(t *testing.T) {
	t.Parallel()
	now := time.Unix(1e9, 0)
	for offset, want := range map[time.Duration]string{
		-59 * time.Second: "just now", -119 * time.Minute: "119 min ago", -47 * time.Hour: "47 h ago", -72 * time.Hour: "3 days ago",
		3 * time.Hour: "in 3 h",
	} {
		require.Equal(t, want, wording.Relative(now, now.Add(offset)))
	}
}

func TestPlural_OfSourceNames(t *testing.T) {
	t.Parallel()
	for source, want := range map[string]string{
		"booking": "bookings", "gift_card": "gift cards", "GiftCard": "gift cards", "delivery": "deliveries", "journey": "journeys",
		"address": "addresses", "batch": "batches", "bonus": "bonuses", "orders": "orders", "sales-tax": "sales taxes",
	} {
		require.Equal(t, want, wording.Plural(wording.Noun(source)))
	}
}

func TestQuantity(t *testing.T) {
	t.Parallel()
	for n, want := range map[int]string{0: "0 deliveries", 1: "1 delivery", 1200: "1,200 deliveries"} {
		require.Equal(t, want, wording.Quantity(n, "delivery"))
	}
}
