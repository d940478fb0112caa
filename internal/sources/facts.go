package sources

import (
	"math/big"
	"regexp"
	"slices"
	"strings"

	"github.com/ebbline/ebb/schemas"
)

// Facts are the values that a source file selects in a create event. A value that is missing or
// invalid is empty.
type Facts struct {
	// Amount is an exact decimal in major units, with at least the currency's number of fraction
	// digits. It is empty if Currency is.
	Amount string
	// Currency is an uppercase ISO 4217 code.
	Currency string
	Customer string
	Search   []string
}

// maxIDBytes keeps customer and search IDs below the size limit of a PostgreSQL index entry.
const maxIDBytes = 1024

// Facts returns the facts in the JSON body of a create event.
func (s *Spec) Facts(body []byte) (f Facts) {
	if s.Amount.IsZero() && s.Customer.IsZero() && len(s.Search) == 0 {
		return f
	}
	doc, err := ParseDocument(body)
	if err != nil {
		return f
	}
	code, _ := s.Currency.Text(doc)
	if scale, ok := schemas.CurrencyScale(strings.ToUpper(code)); ok {
		amount, _ := s.Amount.Text(doc)
		f.Amount = majorUnits(amount, s.AmountUnit, scale)
		f.Currency = strings.ToUpper(code)
	}
	f.Customer = idIn(doc, s.Customer)
	for _, field := range s.Search {
		if id := idIn(doc, field); id != "" && !slices.Contains(f.Search, id) {
			f.Search = append(f.Search, id)
		}
	}
	return f
}

func idIn(doc Document, f Field) string {
	if id, _ := f.Text(doc); len(id) <= maxIDBytes && !strings.ContainsRune(id, 0) {
		return id
	}
	return ""
}

// decimal is a JSON number of bounded size.
var decimal = regexp.MustCompile(`^-?[0-9]{1,40}(\.[0-9]{1,40})?([eE][+-]?[0-9]{1,2})?$`)

// majorUnits converts an amount without rounding. A fraction of a minor unit is invalid, because it
// suggests that the amount is in major units.
func majorUnits(text string, unit AmountUnit, scale int) string {
	if !decimal.MatchString(text) {
		return ""
	}
	amount, ok := new(big.Rat).SetString(text)
	if !ok || unit == Minor && !amount.IsInt() {
		return ""
	}
	if unit == Minor {
		amount.SetFrac(amount.Num(), new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(scale)), nil))
	}
	digits, _ := amount.FloatPrec()
	return amount.FloatString(max(digits, scale))
}
