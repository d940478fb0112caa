package httpapi

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/ebbline/ebb/internal/parse/jsondoc"
	"github.com/ebbline/ebb/producer/sample/order"
)

// lines parses the optional line items. Prices have the given scale.
func (b *body) lines(scale int) (lines []order.Line) {
	raw, ok := b.fields["lines"]
	if !ok {
		return nil
	}
	var items []json.RawMessage
	if kindOf(raw) != jsondoc.Array || json.Unmarshal(raw, &items) != nil {
		b.report("lines", "must be an array, not %s", kindOf(raw))
		return nil
	}
	if len(items) > order.MaxLines {
		b.report("lines", "has %d items, the limit is %d", len(items), order.MaxLines)
		return nil
	}
	for i, item := range items {
		read := func(o *body) {
			line := order.Line{SKU: o.text("sku"), Name: o.text("name"), Price: o.amount("price", scale)}
			line.Quantity, _ = strconv.Atoi(string(o.fields["quantity"])) // Validate rejects the result of an error
			o.rejectUnknown("sku", "name", "quantity", "price")
			lines = append(lines, line)
		}
		if !b.object(fmt.Sprintf("lines[%d]", i), item, read) {
			break // later items would be reported under the wrong index
		}
	}
	return lines
}

// metadata parses the optional metadata.
func (b *body) metadata() (metadata map[string]string) {
	if raw, ok := b.fields["metadata"]; ok {
		b.object("metadata", raw, func(o *body) {
			metadata = map[string]string{}
			for _, key := range slices.Sorted(maps.Keys(o.fields)) {
				metadata[key] = o.text(key)
			}
		})
	}
	return metadata
}

// object passes a nested object to read, and reports its problems under path. It returns false if
// raw is not an acceptable object.
func (b *body) object(path string, raw json.RawMessage, read func(*body)) bool {
	o := &body{raw: raw, fields: map[string]json.RawMessage{}}
	if o.parse() != nil {
		b.report(path, "must be an object with at most %d fields", maxFields)
		return false
	}
	read(o)
	for _, p := range o.list {
		b.report(path+"."+p.Field, "%s", p.Detail)
	}
	return true
}
