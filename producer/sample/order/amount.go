package order

import (
	"fmt"
	"math/big"
	"strconv"
	"strings"
)

// Amount limits, matching numeric(19,4).
const (
	MaxIntegerDigits = 15
	MaxScale         = 4
)

// Amount is an exact, non-negative decimal with a fixed number of decimal places. The zero value is
// 0 with scale 0. Amounts with the same value and scale are equal under ==.
type Amount struct {
	text  string // canonical form; "" for zero with scale 0
	scale int
}

// AmountError explains why a string is not a valid amount. It describes only the format, so it is
// safe to show to clients.
type AmountError struct{ Detail string }

func (e *AmountError) Error() string { return "amount " + e.Detail }

// ParseAmount parses a decimal in JSON number syntax, with an optional exponent, and returns it at
// the given scale (0 to MaxScale). It never rounds; it returns an *AmountError if the number has
// more significant decimal places than scale. Trailing zeros are not significant.
func ParseAmount(text string, scale int) (Amount, error) {
	if scale < 0 || scale > MaxScale {
		return Amount{}, fmt.Errorf("order: scale %d is not between 0 and %d", scale, MaxScale)
	}
	whole, fraction, err := decimalDigits(text)
	if err != nil {
		return Amount{}, err
	}
	fraction = strings.TrimRight(fraction, "0")
	if len(fraction) > scale {
		return Amount{}, &AmountError{Detail: fmt.Sprintf("has %d decimal places, the limit is %d", len(fraction), scale)}
	}
	whole = strings.TrimLeft(whole, "0")
	if len(whole) > MaxIntegerDigits {
		return Amount{}, &AmountError{Detail: fmt.Sprintf("has %d integer digits, the limit is %d", len(whole), MaxIntegerDigits)}
	}
	if whole == "" {
		whole = "0"
	}
	if scale == 0 {
		if whole == "0" {
			whole = ""
		}
		return Amount{text: whole}, nil
	}
	return Amount{text: whole + "." + fraction + strings.Repeat("0", scale-len(fraction)), scale: scale}, nil
}

// decimalDigits returns the digits before and after the decimal point once the
// exponent is applied.
func decimalDigits(text string) (whole, fraction string, err error) {
	mantissa, exponentText, hasExponent := strings.Cut(strings.ToLower(text), "e")
	whole, fraction, hasPoint := strings.Cut(mantissa, ".")
	if strings.HasPrefix(whole, "-") {
		return "", "", &AmountError{Detail: "must not be negative"}
	}
	if !allDigits(whole) || hasPoint && !allDigits(fraction) {
		return "", "", &AmountError{Detail: "is not a decimal number"}
	}
	if !hasExponent {
		return whole, fraction, nil
	}
	exponent, ok := parseExponent(exponentText)
	if !ok {
		return "", "", &AmountError{Detail: "must have an exponent between -99 and 99"}
	}
	return shift(whole, fraction, exponent)
}

// parseExponent rejects malformed exponents such as "+-1", and those beyond ±99, with which no
// input of reasonable length is a valid amount.
func parseExponent(text string) (exponent int, ok bool) {
	exponent, err := strconv.Atoi(text)
	return exponent, err == nil && exponent >= -99 && exponent <= 99
}

func shift(whole, fraction string, by int) (string, string, error) {
	if by >= 0 {
		fraction += strings.Repeat("0", max(0, by-len(fraction)))
		return whole + fraction[:by], fraction[by:], nil
	}
	whole = strings.Repeat("0", max(0, -by-len(whole)+1)) + whole
	cut := len(whole) + by
	return whole[:cut], whole[cut:] + fraction, nil
}

func allDigits(s string) bool {
	return s != "" && !strings.ContainsFunc(s, func(r rune) bool { return r < '0' || r > '9' })
}

// String returns the amount with exactly Scale decimal places.
func (a Amount) String() string {
	if a.text == "" {
		return "0"
	}
	return a.text
}

// Scale returns the number of decimal places.
func (a Amount) Scale() int { return a.scale }

// Rat returns the amount as an exact fraction.
func (a Amount) Rat() *big.Rat {
	r, _ := new(big.Rat).SetString(a.String()) // always a valid decimal
	return r
}

// Positive reports whether the amount is greater than zero.
func (a Amount) Positive() bool { return strings.Trim(a.text, "0.") != "" }

// MarshalJSON encodes the amount as a JSON number with full precision.
func (a Amount) MarshalJSON() ([]byte, error) { return []byte(a.String()), nil }
