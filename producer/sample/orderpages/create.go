package orderpages

import (
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"net/http"
	"strconv"
	"strings"

	"github.com/ebbline/ebb/producer/sample/order"
	"github.com/ebbline/ebb/schemas"
)

// orderFormView is the view model for the new order form.
type orderFormView struct {
	Key           string
	Customer      field
	Amount        field
	Currency      field
	Shipping      field
	ShippingTypes []order.ShippingType
	Problem       string
	Currencies    []string
}

// field holds a form input's value and validation error.
type field struct {
	Value   string
	Problem string
}

func (s *site) showOrderForm(w http.ResponseWriter, r *http.Request) error {
	return s.render(w, r, http.StatusOK, "new", formView(newKey()))
}

// newKey returns an Idempotency-Key for a form.
func newKey() string { return "page-" + rand.Text() }

func formView(key string) orderFormView {
	return orderFormView{
		Key: key, Currency: field{Value: "EUR"}, Shipping: field{Value: string(order.Domestic)},
		ShippingTypes: []order.ShippingType{order.Domestic, order.International}, Currencies: []string{"EUR", "USD", "GBP", "JPY", "KWD"},
	}
}

// createOrder creates an order from the form. Programmatic clients use the order API instead.
func (s *site) createOrder(w http.ResponseWriter, r *http.Request) error {
	form, err := readFields(r, "key", "customerId", "totalAmount", "currency", "shippingType")
	if err != nil {
		return err
	}
	key := form.Get("key")
	if !strings.HasPrefix(key, "page-") || len(key) > 60 || strings.ContainsFunc(key, func(c rune) bool { return c <= ' ' || c > '~' }) {
		key = newKey()
	}
	v := formView(key)
	for name, f := range v.fields() {
		f.Value = strings.TrimSpace(form.Get(name))
	}
	n, ok := v.validate()
	if !ok {
		return s.render(w, r, http.StatusBadRequest, "new", v)
	}
	result, err := s.Store.Create(r.Context(), n, order.Request{Key: key, Hash: hashOf(n)})
	switch {
	case errors.Is(err, order.ErrKeyReused):
		v.Key = newKey()
		v.Problem = "This form was already used to create an order. Submit it again to create another."
		return s.render(w, r, http.StatusConflict, "new", v)
	case errors.As(err, new(*order.UnavailableError)):
		// Keep the key so that resubmitting the form cannot create a duplicate order.
		s.logError(r, err)
		_, v.Problem = describe(err)
		return s.render(w, r, http.StatusServiceUnavailable, "new", v)
	case err != nil:
		return err
	}
	redirectToOrder(w, r, result.Order.ID)
	return nil
}

// fields returns the inputs keyed by form field name. The names match the API's.
func (v *orderFormView) fields() map[string]*field {
	return map[string]*field{"customerId": &v.Customer, "totalAmount": &v.Amount, "currency": &v.Currency, "shippingType": &v.Shipping}
}

// validate parses the form into an order and attaches each validation error to its field.
func (v *orderFormView) validate() (order.New, bool) {
	v.Currency.Value = strings.ToUpper(v.Currency.Value)
	n := order.New{CustomerID: v.Customer.Value, Currency: v.Currency.Value, ShippingType: order.ShippingType(v.Shipping.Value)}
	scale, known := schemas.CurrencyScale(n.Currency)
	if !known {
		v.Currency.Problem = "must be an ISO 4217 code of a currency with a minor unit, such as EUR"
		scale = order.MaxScale
	}
	amount, err := order.ParseAmount(v.Amount.Value, scale)
	if bad, ok := errors.AsType[*order.AmountError](err); ok {
		v.Amount.Problem = bad.Detail
	}
	n.Amount = amount
	if invalid, ok := errors.AsType[*order.InvalidError](n.Validate()); ok {
		for _, problem := range invalid.Problems {
			if f := v.fields()[problem.Field]; f != nil && f.Problem == "" {
				f.Problem = problem.Detail
			}
		}
	}
	for _, f := range v.fields() {
		if f.Problem != "" {
			return n, false
		}
	}
	return n, err == nil
}

// hashOf returns the request hash that distinguishes a resubmitted form from a different order with
// the same key.
func hashOf(n order.New) [32]byte {
	var text strings.Builder
	text.WriteString("order page\n")
	for _, value := range []string{n.CustomerID, n.Amount.String(), n.Currency, string(n.ShippingType)} {
		text.WriteString(strconv.Quote(value))
	}
	return sha256.Sum256([]byte(text.String()))
}
