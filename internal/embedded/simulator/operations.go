package simulator

import (
	"encoding/json"
	"fmt"
	"math/big"
	"net/http"
	"regexp"
	"slices"
	"strings"
)

// operation is an endpoint of a simulated destination.
type operation struct {
	name         string // key of [Settings.Rates]
	rate         Rate   // default failure rate
	retryAfter   int    // Retry-After for random failures, in seconds
	method, path string // {id} is the resource to undo
	destination  string
	kind         Kind // effect produced, if any
	undoes       Kind // effect undone; empty for a forward call
	required     []string
	response     func(r *request, id string) any
}

type object = map[string]any

var operations = []operation{
	{
		name: "inventory.reserve", rate: 500, retryAfter: 4, method: "POST", path: "/api/inventory/reserve",
		destination: Inventory, kind: StockHold,
		response: func(_ *request, id string) any { return object{"status": "reserved", "reservationId": id} },
	},
	{
		name: "inventory.release", rate: 1000, retryAfter: 4, method: "DELETE", path: "/api/inventory/{id}/release",
		destination: Inventory, kind: StockRelease, undoes: StockHold,
	},
	{name: "fraudCheck.check", rate: 500, retryAfter: 10, method: "POST", path: "/api/fraud/check", destination: FraudCheck, response: riskOf},
	{
		name: "shipping.domestic.create", rate: 500, retryAfter: 3, method: "POST", path: "/api/domestic-shipping",
		destination: Shipping, kind: Shipment, response: shipped,
	},
	{
		name: "shipping.domestic.cancel", rate: 1000, retryAfter: 2, method: "POST", path: "/api/domestic-shipping/{id}/cancel",
		destination: Shipping, kind: ShipmentCancel, undoes: Shipment,
	},
	{
		name: "shipping.international.create", rate: 1000, retryAfter: 3, method: "POST", path: "/api/international-shipping",
		destination: Shipping, kind: Shipment, response: shipped,
	},
	{
		name: "shipping.international.cancel", rate: 1000, retryAfter: 3, method: "POST", path: "/api/international-shipping/{id}/cancel",
		destination: Shipping, kind: ShipmentCancel, undoes: Shipment,
	},
	{
		name: "billing.charge", rate: 3000, retryAfter: 5, method: "POST", path: "/api/billing",
		destination: Billing, kind: Charge, required: []string{"amount"},
		response: func(r *request, id string) any {
			return object{"status": "success", "transaction": object{"id": id, "amount": r.fields["amount"]}}
		},
	},
	{
		name: "billing.refund", rate: 1000, retryAfter: 5, method: "POST", path: "/api/billing/{id}/refund",
		destination: Billing, kind: Refund, undoes: Charge,
	},
	{
		name: "highValue.process", rate: 2000, retryAfter: 5, method: "POST", path: "/api/high-value-processing",
		destination: Billing, kind: HighValue, required: []string{"amount"},
		response: func(r *request, id string) any {
			return object{"status": "success", "processingId": id, "amount": r.fields["amount"]}
		},
	},
	{
		name: "highValue.cancel", rate: 1000, retryAfter: 5, method: "POST", path: "/api/high-value-processing/{id}/cancel",
		destination: Billing, kind: HighValueCancel, undoes: HighValue,
	},
	notification("shipping-confirmation"), notification("review-request"), notification("status-update"),
	{
		name: "crm.create", retryAfter: 2, method: "POST", path: "/deals", destination: CRM, kind: Deal, required: []string{"order", "value"},
		response: func(r *request, id string) any {
			return object{"id": id, "order": r.fields["order"], "value": r.fields["value"]}
		},
	},
	{name: "crm.delete", retryAfter: 2, method: "DELETE", path: "/deals/{id}", destination: CRM, kind: DealDelete, undoes: Deal},
}

func notification(topic string) operation {
	return operation{
		name: "notifications.send", retryAfter: 5, method: "POST", path: "/api/notifications/" + topic,
		destination: Notifications, kind: Notification,
		required: []string{"orderId", "oldStatus", "newStatus"},
		response: func(_ *request, id string) any { return object{"status": "sent", "notificationId": id} },
	}
}

func shipped(_ *request, id string) any { return object{"status": "confirmed", "shipmentId": id} }

// riskOf returns a low score for even order IDs and a high score otherwise.
func riskOf(r *request, _ string) any {
	if n := len(r.call.Aggregate); n > 0 && (r.call.Aggregate[n-1]-'0')%2 == 0 {
		return object{"status": "approved", "riskScore": 25}
	}
	return object{"status": "review", "riskScore": 75}
}

// route returns a request's operation, destination and path ID. op is nil for an unknown path and
// for a lookup, which still has a destination.
func route(method, path string) (op *operation, destination, id string) {
	for i := range operations {
		op = &operations[i]
		before, after, _ := strings.Cut(op.path, "{id}")
		rest, ok := strings.CutPrefix(path, before)
		if !ok || method != op.method {
			continue
		}
		rest, ok = strings.CutSuffix(rest, after)
		if ok && (rest != "") == strings.Contains(op.path, "{id}") && !strings.Contains(rest, "/") {
			return op, op.destination, rest
		}
	}
	if name, key, ok := strings.Cut(strings.TrimPrefix(path, "/api/"),
		"/by-key/"); ok && method == http.MethodGet && slices.Contains(Destinations(), name) {
		return nil, name, key
	}
	return nil, "", ""
}

// request is a call parsed for its operation.
type request struct {
	op     *operation
	call   *Call
	id     string // resource ID from the path
	fields map[string]json.RawMessage
}

// text returns a field's raw JSON text without quotes.
func (r *request) text(field string) string { return strings.Trim(string(r.fields[field]), `"`) }

// problem is the body of an error response.
type problem struct {
	Code    string `json:"code"`
	Message string `json:"message"`
}

// process returns the request's response and its effect, if any.
func (s *state) process(r *request) (status int, body any, effect *Effect) {
	for _, field := range r.op.required {
		if len(r.fields[field]) == 0 {
			return http.StatusBadRequest, problem{"invalid_request", field + " is missing"}, nil
		}
	}
	if r.op.kind == "" {
		return http.StatusOK, r.op.response(r, ""), nil
	}
	c := r.call
	effect = &Effect{
		Seq: int64(len(s.effects)) + 1, Call: c.Seq, Destination: c.Destination, Direction: c.Direction, Kind: r.op.kind,
		Aggregate: c.Aggregate, Key: c.Key,
	}
	if families[r.op.kind] == money {
		effect.Amount = r.text("amount")
		effect.Currency = r.text("currency")
	}
	if r.op.undoes != "" {
		return s.undo(r, effect)
	}
	if effect.Amount != "" && !positive(effect.Amount) {
		return http.StatusUnprocessableEntity, problem{"invalid_amount", "amount must be a positive decimal"}, nil
	}
	effect.Resource = fmt.Sprintf("%s-%s-%d", strings.ToUpper(string(r.op.kind)), c.Aggregate, effect.Seq)
	return http.StatusOK, r.op.response(r, effect.Resource), effect
}

// undo undoes the resource in the path at most once. If the body has no amount, it refunds the full
// charge.
func (s *state) undo(r *request, effect *Effect) (int, any, *Effect) {
	made := s.resources[r.id]
	switch {
	case made == nil || made.Kind != r.op.undoes:
		return http.StatusNotFound, problem{"not_found", "not found: " + string(r.op.undoes) + " " + r.id}, nil
	case made.undone:
		return http.StatusConflict, problem{"already_undone", r.id + " was already undone with a different key"}, nil
	}
	effect.Resource = r.id
	if effect.Aggregate != made.Aggregate {
		effect.Caller = effect.Aggregate
		effect.Aggregate = made.Aggregate
	}
	if effect.Amount == "" {
		effect.Amount = made.Amount
		effect.Currency = made.Currency
	}
	return http.StatusOK, object{"status": "undone", "id": r.id}, effect
}

var decimal = regexp.MustCompile(`^(0|[1-9][0-9]{0,30})(\.[0-9]{1,30})?$`)

// parseDecimal parses an amount exactly.
func parseDecimal(text string) (*big.Rat, error) {
	if !decimal.MatchString(text) {
		return nil, fmt.Errorf("%q is not a decimal", text)
	}
	r, _ := new(big.Rat).SetString(text)
	return r, nil
}

func positive(amount string) bool {
	r, err := parseDecimal(amount)
	return err == nil && r.Sign() > 0
}
