package expr

import (
	"strings"
	"time"

	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
)

// ordering returns an operator that holds for the given results of a three-way comparison.
func ordering(holds func(order int) bool) builtin {
	return func(c *call, ev *Evaluator, args []ref.Val) ref.Val {
		var order int
		var bad ref.Val
		a := args[0]
		b := args[1]
		switch {
		case isNumber(a) || isNumber(b):
			order, bad = ev.compareNumbers(a, b)
		case a.Type() == types.StringType && b.Type() == types.StringType:
			order, bad = compareStrings(stringAt(args, 0), stringAt(args, 1))
		case isList(a) || isMap(a):
			return c.invalid(args)
		default:
			return callStandard(c, ev, args)
		}
		if bad != nil {
			return bad
		}
		return types.Bool(holds(order))
	}
}

// timeLayouts are the ISO 8601 formats in which strings are ordered as times.
var timeLayouts = []string{time.RFC3339, "2006-01-02T15:04:05", time.DateTime, time.DateOnly, time.TimeOnly}

// The error for strings that have no reliable order, and its remedy.
const (
	unorderedMessage    = "cannot order strings that contain digits, unless both are times in the same format"
	unorderedSuggestion = "convert both sides with number() or timestamp()"
)

// compareStrings orders two times chronologically, and other strings alphabetically. It fails if
// those contain digits, because "25.00" would sort after "100.00".
func compareStrings(a, b string) (order int, bad ref.Val) {
	for _, layout := range timeLayouts {
		x, errA := time.Parse(layout, a)
		y, errB := time.Parse(layout, b)
		if errA == nil && errB == nil {
			return x.Compare(y), nil
		}
	}
	if strings.ContainsAny(a+b, "0123456789") {
		return 0, fail("%s; %s", unorderedMessage, unorderedSuggestion)
	}
	return strings.Compare(a, b), nil
}
