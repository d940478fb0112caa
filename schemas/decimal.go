package schemas

import (
	"fmt"
	"math/big"
	"strings"
	"sync"

	"golang.org/x/text/currency"
)

// maxDecimalText limits the size of a variable-scale decimal.
const maxDecimalText = 256

// minorUnits lists the ISO 4217 currencies that do not have two fraction digits. golang.org/x/text
// is used only to validate codes, because it follows CLDR, which omits digits that are not in
// everyday use (RSD, IQD and others) and would cause exact amounts to be rejected.
var minorUnits = map[string]int{
	"BIF": 0, "CLP": 0, "DJF": 0, "GNF": 0, "ISK": 0, "JPY": 0, "KMF": 0, "KRW": 0, "PYG": 0,
	"RWF": 0, "UGX": 0, "UYI": 0, "VND": 0, "VUV": 0, "XAF": 0, "XOF": 0, "XPF": 0,
	"BHD": 3, "IQD": 3, "JOD": 3, "KWD": 3, "LYD": 3, "OMR": 3, "TND": 3,
	"CLF": 4, "UYW": 4,
	// These have two, but are newer than the tables in golang.org/x/text.
	"MRU": 2, "SLE": 2, "VED": 2, "VES": 2, "XAD": 2, "XCG": 2, "ZWG": 2,
}

// noMinorUnit lists the ISO 4217 codes that have no minor unit.
var noMinorUnit = map[string]bool{
	"XAG": true, "XAU": true, "XBA": true, "XBB": true, "XBC": true, "XBD": true, "XDR": true,
	"XPD": true, "XPT": true, "XSU": true, "XTS": true, "XUA": true, "XXX": true,
}

// CurrencyScale returns the number of fraction digits of an ISO 4217 currency
// (upper-case code): 2 for USD, 0 for JPY, 3 for KWD. It reports false for
// codes that do not exist or have no minor unit.
func CurrencyScale(code string) (int, bool) {
	if len(code) != 3 || strings.ToUpper(code) != code || noMinorUnit[code] {
		return 0, false
	}
	if scale, ok := minorUnits[code]; ok {
		return scale, true
	}
	if _, err := currency.ParseISO(code); err != nil {
		return 0, false
	}
	return 2, true
}

// FormatDecimal formats r with exactly scale fraction digits. It returns an
// error if that would lose digits.
func FormatDecimal(r *big.Rat, scale int) (string, error) {
	if err := checkScale(r, scale); err != nil {
		return "", err
	}
	return r.FloatString(scale), nil
}

func checkDecimal(r *big.Rat, precision, scale int) error {
	if err := checkScale(r, scale); err != nil {
		return err
	}
	unscaled := new(big.Int).Mul(r.Num(), pow10(scale))
	unscaled.Quo(unscaled, r.Denom())
	if unscaled.CmpAbs(pow10(precision)) >= 0 {
		return fmt.Errorf("decimal has more than %d digits", precision)
	}
	return nil
}

// checkScale returns an error unless r has at most scale fraction digits.
func checkScale(r *big.Rat, scale int) error {
	if r == nil {
		return fmt.Errorf("decimal is nil")
	}
	if !r.IsInt() && new(big.Int).Rem(pow10(scale), r.Denom()).Sign() != 0 {
		return fmt.Errorf("decimal has more than %d fraction digits", scale)
	}
	return nil
}

// powers returns precomputed powers of ten, which must not be modified.
var powers = sync.OnceValue(func() []*big.Int {
	p := make([]*big.Int, 64)
	for i := range p {
		p[i] = new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(i)), nil)
	}
	return p
})

func pow10(n int) *big.Int {
	if n >= 0 && n < len(powers()) {
		return powers()[n]
	}
	return new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(n)), nil)
}
