package sagastore

import (
	"bytes"
	"encoding/json"
	"maps"
	"math/big"
	"slices"
)

// sameJSON reports whether two documents differ only in ways that converters introduce: white
// space, escapes, member order, number notation and omitted null members. It returns
// ErrNotComparable if either is missing or invalid.
func sameJSON(x, y []byte) (bool, error) {
	var values [2]any
	for i, text := range [][]byte{x, y} {
		d := json.NewDecoder(bytes.NewReader(text))
		d.UseNumber()
		if d.Decode(&values[i]) != nil {
			return false, ErrNotComparable
		}
	}
	return sameValue(values[0], values[1]), nil
}

func sameValue(x, y any) bool {
	switch x := x.(type) {
	case map[string]any:
		y, ok := y.(map[string]any)
		isNull := func(_ string, v any) bool { return v == nil }
		maps.DeleteFunc(x, isNull)
		maps.DeleteFunc(y, isNull)
		return ok && maps.EqualFunc(x, y, sameValue)
	case []any:
		y, ok := y.([]any)
		return ok && slices.EqualFunc(x, y, sameValue)
	case json.Number:
		y, _ := y.(json.Number)
		a, validA := new(big.Rat).SetString(string(x))
		b, validB := new(big.Rat).SetString(string(y))
		return validA && validB && a.Cmp(b) == 0
	}
	return x == y
}
