package expr

import (
	"slices"

	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
	"github.com/cockroachdb/apd/v3"
)

// roundingModes are the modes of round, named as in the General Decimal Arithmetic specification.
// Each is also an apd.Rounder.
var roundingModes = []string{"half_up", "half_even", "half_down", "up", "down", "ceiling", "floor"}

// round implements round(amount, places, mode) and round(amount, currency, mode[, exceptions]). The
// compiler has checked the mode.
func round(_ *call, ev *Evaluator, args []ref.Val) ref.Val {
	ev.spend(decimalCost)
	d, bad := toDecimal(toNumber(args[0]))
	if bad != nil {
		return bad
	}
	places, bad := ev.decimalPlaces(slices.Concat(args[1:2], args[3:]), len(args) > 3)
	if bad != nil {
		return bad
	}
	// Quantize cannot do the rounding: it ignores the mode for an amount far below the last place.
	var whole, fraction apd.Decimal
	d.Exponent += places
	d.Modf(&whole, &fraction)
	half := fraction.Abs(&fraction).Cmp(apd.New(5, -1))
	if !fraction.IsZero() && apd.Rounder(stringAt(args, 2)).ShouldAddOne(&whole.Coeff, d.Negative, half) {
		whole.Coeff.Add(&whole.Coeff, apd.NewBigInt(1))
	}
	whole.Exponent -= places
	if _, err := exact.Quantize(&whole, &whole, -places); err != nil {
		return outOfRange()
	}
	return fromDigits(digits(&whole))
}

func isRoundingMode(v ref.Val) bool {
	mode, ok := v.(types.String)
	return ok && slices.Contains(roundingModes, string(mode))
}
