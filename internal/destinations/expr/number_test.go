package expr_test

import (
	"errors"
	"fmt"
	"maps"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

func TestComparisons_AreExact(t *testing.T) {
	t.Parallel()
	want := map[string]string{}
	for _, source := range []string{
		"49 == event.score", "event.score == 49.0", "99.9 == event.total", "event.total != 99.90000000000000001", "event.total > 99",
		"100 > event.total", "size(event.lines) == 2.0", "size(event.lines) < 2.5", "event.id > 9007199254740992",
		"event.id != 9007199254740992.0", "event.big > 9223372036854775807", "0.1 + 0.2 == 0.3", "number(event.text) == 49",
		"event.total in [1, 99.9]", "event.score in [49.0]", "2 in [event.tags.a]", "49 in [event.text, 49]", "!(3 in event.empty)",
		"event.tags == {'a': 2, 'z': 1.0, 'm': null}", "event.tags != {'a': 2, 'z': 1.0, 'x': null}", "[[1.0]] == [[1]]", "[1] != [1, 2]",
		"{1: 'a'}[1.0] == 'a'", "{2.0: 'a'}[2] == 'a'", "event.tags.a in {2: 'a'}",
	} {
		want[source] = "true"
	}
	assertResults(t, order, want)
}

func TestComparisons_RejectOtherTypes(t *testing.T) {
	t.Parallel()
	const convert = "number()"
	assertErrors(t, order, map[string]string{
		"event.text == 49":               convert,
		"49.0 != event.text":             convert,
		"event.score == '49'":            convert,
		"event.text < 50":                convert,
		"event.text in [48, 49]":         convert,
		"event.score in ['49']":          convert,
		"[event.text] == [49]":           convert,
		"{'a': event.text} != {'a': 49}": convert,
		"{'49': 1}[?event.score]":        convert,
		"event.text * 2":                 convert,
		"event.score in event.tags":      "text()",
		"event.tags[?event.score]":       "text()",
		"event.tags != 0":                "got a map",
		"event.flag == 1":                "got a boolean",
		"event.note < 1":                 "got null",
		"event.?score == event.score":    "orValue",
		"event.huge > 1":                 "out of range",
		"event.huge == event.huge":       "out of range",
	})
}

func TestArithmetic(t *testing.T) {
	t.Parallel()
	assertResults(t, order, map[string]string{
		"19.99 * 100":               "1999.00",
		"-event.total":              "-99.90",
		"0.0 * -1":                  "0.0",
		"1999.0 / 100":              "19.99",
		"1999 / 100.0":              "19.99",
		"double(1999) / 100":        "19.99",
		"(1999 - 1999 % 100) / 100": "19",
		"'abc'.charAt(200 / 100)":   `"c"`,
		"9223372036854775807 + 1":   "9223372036854775808",
		"1e2 + 1":                   "101",
	})
	assertErrors(t, order, map[string]string{
		"1999 / 100":      "remainder",
		"event.pin / 100": "remainder",
		"1.0 / 3":         "not exact",
		"event.pin / 0":   "division by zero",
		"event.pin % 0.0": "division by zero",
		"1e300 * 1e300":   "out of range",
		"1e300 + 1":       "not exact",
		"int(event.big)":  "out of range",
	})
}

func TestMinorAndFixed(t *testing.T) {
	t.Parallel()
	assertResults(t, order, map[string]string{
		"[minor(event.total, 'USD'), minor('19.99', 'eur'), minor(5, 'USD'), minor(-0.5, 'USD'), minor(0.000, 'USD')]": "[9990,1999,500,-50,0]",
		"[minor(1000.00, 'JPY'), minor(1.23, 'KWD'), minor(1e2, 'CLF')]":                                               "[1000,1230,1000000]",
		// CLDR gives these currencies no decimal places.
		"['IQD', 'MGA', 'AFN', 'RSD', 'LAK', 'ALL'].map(c, minor(1, c))":                               "[1000,100,100,100,100,100]",
		"[minor(500, 'ISK'), minor(500, 'isk', {'ISK': 2}), minor(5, 'USD', {'ISK': 0})]":              "[500,50000,500]",
		"['VES', 'XCG', 'ZWG'].map(c, minor(1, c))":                                                    "[100,100,100]",
		"minor(0.5, 'BTC', {'btc': 8})":                                                                "50000000",
		"minor(event.big, 'USD')":                                                                      "12345678901234567890123456789000",
		"[fixed(event.total, 1), fixed(5, 2), fixed('1.5', 'KWD'), fixed(1000.0, 'jpy'), fixed(0, 2)]": `["99.9","5.00","1.500","1000","0.00"]`,
		"fixed(100.00, 'HUF', {'HUF': 0})":                                                             `"100"`,
	})
	assertErrors(t, order, map[string]string{
		"minor(19.999, 'USD')":          "rounded",
		"minor(event.total, 'JPY')":     "rounded",
		"minor(1e-300, 'USD')":          "rounded",
		"fixed(event.total, 0)":         "rounded",
		"minor(1, event.secret)":        "ISO 4217",
		"minor(1, 'XAU')":               "ISO 4217",
		"minor(1, '352', {'ISK': 2})":   "ISO 4217",
		"minor(1, ' ISK', {'ISK': 2})":  "ISO 4217",
		"minor(1, event.lines[0].n)":    "expected a currency code",
		"minor(1, 'ISK', {'ISK': 1.5})": "expected an integer",
		"minor(event.secret, 'USD')":    "not a number",
		"minor(event.note, 'USD')":      "got null",
		"minor(1e300, 'USD')":           "out of range",
		"fixed(1, -1)":                  "between 0 and 18",
	})
}

// numbers generates JSON numbers, favoring small ones and the limits of int64 and float64.
var numbers = rapid.OneOf(
	rapid.StringMatching(`-?[0-9](\.[05]0?)?`),
	rapid.StringMatching(`-?(900719925474099|922337203685477580)[0-9](\.0)?`),
	rapid.StringMatching(`-?(0|[1-9][0-9]{0,20})(\.[0-9]{1,10})?(e-?[0-9])?`),
)

func rat(t *rapid.T, text string) *big.Rat {
	r, ok := new(big.Rat).SetString(text)
	require.True(t, ok, text)
	return r
}

// operand writes a number as a field or as a literal.
func operand(t *rapid.T, field, value string) string {
	_, err := strconv.ParseInt(value, 10, 64)
	if rapid.Bool().Draw(t, "literal") && !errors.Is(err, strconv.ErrRange) {
		return "(" + value + ")"
	}
	return "event." + field
}

func TestNumbers_AgreeWithBigRat(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		a := numbers.Draw(t, "a")
		b := numbers.Draw(t, "b")
		x := rat(t, a)
		y := rat(t, b)
		event := fmt.Sprintf(`{"a":%s,"b":%s}`, a, b)
		run := func(template string) (string, error) {
			return evaluate(t, strings.NewReplacer("A", operand(t, "a", a), "B", operand(t, "b", b)).Replace(template), event)
		}
		got, err := run("[A < B, A <= B, A == B, A != B, A >= B, A > B, A in [B], {'k': [A]} == {'k': [B]}]")
		require.NoError(t, err)
		c := x.Cmp(y)
		require.Equal(t, fmt.Sprintf("[%t,%t,%t,%t,%t,%t,%t,%t]", c < 0, c <= 0, c == 0, c != 0, c >= 0, c > 0, c == 0, c == 0), got)

		want := map[string]*big.Rat{"A + B": new(big.Rat).Add(x, y), "A - B": new(big.Rat).Sub(x, y), "A * B": new(big.Rat).Mul(x, y)}
		mayFail := map[string]bool{}
		if y.Sign() != 0 {
			q := new(big.Rat).Quo(x, y)
			whole := new(big.Rat).SetInt(new(big.Int).Quo(q.Num(), q.Denom()))
			want["A / B"] = q
			want["A % B"] = new(big.Rat).Sub(x, whole.Mul(whole, y))
			want["A * B / B"] = x
			mayFail["A / B"] = !q.IsInt()
		}
		cents := new(big.Rat).Mul(x, big.NewRat(100, 1))
		_, err = run("minor(A, 'USD')")
		if cents.IsInt() {
			want["minor(A, 'USD')"] = cents
			want["number(fixed(A, 2))"] = x
		} else {
			require.ErrorContains(t, err, "rounded")
		}
		for _, template := range slices.Sorted(maps.Keys(want)) {
			if got, err := run(template); err == nil {
				require.Zero(t, want[template].Cmp(rat(t, got)), "%s gave %s", template, got)
			} else {
				require.True(t, mayFail[template], err)
			}
		}
	})
}
