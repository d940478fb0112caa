package postgres

import (
	"encoding/json"
	"fmt"

	"github.com/ebbline/ebb/producer/sample/order"
	"github.com/ebbline/ebb/schemas"
)

// storedLine is an element of the lines column.
type storedLine struct {
	SKU      string      `json:"sku"`
	Name     string      `json:"name"`
	Quantity int         `json:"quantity"`
	Price    json.Number `json:"price"`
}

// jsonOrNull returns the argument for a jsonb column that is NULL if v has no elements.
func jsonOrNull(v any, elements int) any {
	if elements == 0 {
		return nil
	}
	return v
}

func parseLines(stored []storedLine, scale int) (lines []order.Line, err error) {
	for i, l := range stored {
		price, err := order.ParseAmount(l.Price.String(), scale)
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", i, err)
		}
		lines = append(lines, order.Line{SKU: l.SKU, Name: l.Name, Quantity: l.Quantity, Price: price})
	}
	return lines, nil
}

func eventLines(lines []order.Line) (out []schemas.OrderLine) {
	for _, l := range lines {
		out = append(out, schemas.OrderLine{SKU: l.SKU, Name: l.Name, Quantity: int64(l.Quantity), Price: l.Price.Rat()})
	}
	return out
}
