package order

import (
	"fmt"
	"maps"
	"slices"
)

// Limits of an order's line items and metadata. Lengths are in characters.
const (
	MaxLines         = 100
	MaxLineText      = 255
	MaxQuantity      = 1_000_000
	MaxMetadata      = 20
	MaxMetadataKey   = 40
	MaxMetadataValue = 500
)

// Line is a line item. Lines need not add up to the order's amount, which may include taxes,
// shipping and discounts.
type Line struct {
	SKU      string `json:"sku"`
	Name     string `json:"name"`
	Quantity int    `json:"quantity"`
	Price    Amount `json:"price"` // per unit, at the currency's scale; may be zero
}

func checkLines(lines []Line) (problems []Problem) {
	if len(lines) > MaxLines {
		return []Problem{{"lines", fmt.Sprintf("has %d items, the limit is %d", len(lines), MaxLines)}}
	}
	for i, line := range lines {
		prefix := fmt.Sprintf("lines[%d].", i)
		if detail := checkPrintable(line.SKU, MaxLineText); detail != "" {
			problems = append(problems, Problem{prefix + "sku", detail})
		}
		if detail := checkPrintable(line.Name, MaxLineText); detail != "" {
			problems = append(problems, Problem{prefix + "name", detail})
		}
		if line.Quantity < 1 || line.Quantity > MaxQuantity {
			problems = append(problems, Problem{prefix + "quantity", fmt.Sprintf("must be an integer between 1 and %d", MaxQuantity)})
		}
	}
	return problems
}

func checkMetadata(metadata map[string]string) (problems []Problem) {
	if len(metadata) > MaxMetadata {
		return []Problem{{"metadata", fmt.Sprintf("has %d keys, the limit is %d", len(metadata), MaxMetadata)}}
	}
	for _, key := range slices.Sorted(maps.Keys(metadata)) {
		if detail := checkPrintable(key, MaxMetadataKey); detail != "" {
			problems = append(problems, Problem{"metadata", "a key " + detail})
		} else if detail := checkPrintable(metadata[key], MaxMetadataValue); detail != "" {
			problems = append(problems, Problem{"metadata." + key, detail})
		}
	}
	return problems
}
