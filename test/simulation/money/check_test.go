package money

import (
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/test/simulation/story"
)

// The requests of order 1, as "PATH BODY".
const (
	reserve      = `/reservations`
	authorize    = `/payments {"amount":5450}`
	buyLabel     = `/labels {"country":"DE"}`
	releaseStock = `/reservations/res_1_1/release`
	void         = `/payments/pay_1_1/cancel`
	voidLabel    = `/labels/label_1_1/void`
	capture      = `/payments/pay_1_1/capture`
	refundItem   = `/payments/pay_1_1/refunds {"amount":1250}`
)

// confirmedOrder returns an order whose placement has completed, after further moves and requests.
func confirmedOrder(t *testing.T, moves []story.Kind, requests []string) *Order {
	o := NewOrder(1)
	for _, kind := range append([]story.Kind{story.Place}, moves...) {
		events := o.EventsFor(story.Move{Kind: kind}, story.Checkout)
		require.NotEmpty(t, events, kind)
		o.Events = append(o.Events, events...)
		o.ApplyOutcomes(map[int]Outcome{1: {State: "COMPLETED"}})
	}
	for _, request := range append([]string{reserve, authorize, buyLabel}, requests...) {
		path, body, _ := strings.Cut(request, " ")
		o.Account.Process(Request{Method: http.MethodPost, Path: path, Body: []byte(body)})
	}
	return o
}

func TestCheck_FindsEachFault(t *testing.T) {
	ship := []story.Kind{story.Ship}
	shipAndReturn := []story.Kind{story.Ship, story.Return}
	cancel := []story.Kind{story.Cancel}
	tests := []struct {
		name     string
		moves    []story.Kind
		requests []string
		want     Fault
	}{
		{"ready", nil, nil, ""},
		{"paid early", nil, []string{capture}, ""},
		{"paid", ship, []string{capture}, ""},
		{"refunded", shipAndReturn, []string{capture, refundItem}, ""},
		{"canceled", cancel, []string{voidLabel, void, releaseStock}, ""},
		{"charged twice", ship, []string{capture, authorize, "/payments/pay_1_2/capture"}, Overcharged},
		{"charged for a parcel that has not left", nil, []string{capture + ` {"amount":1250,"final":false}`}, Overcharged},
		{"captured after a void", ship, []string{void, capture}, Uncharged},
		{"refunded twice", shipAndReturn, []string{capture, refundItem, refundItem}, OverRefunded},
		{"not refunded", shipAndReturn, []string{capture}, Unrefunded},
		{"authorized twice", nil, []string{authorize}, HoldLeft},
		{"voided", nil, []string{void}, NotAuthorized},
		{"label for another address", nil, []string{voidLabel, `/labels {"country":"CH"}`}, LabelMissing},
		{"canceled with its label", cancel, []string{void, releaseStock}, LabelLeft},
		{"released", nil, []string{releaseStock}, StockMissing},
		{"reserved twice", nil, []string{reserve}, StockLeft},
	}
	for _, tt := range tests {
		got, _ := confirmedOrder(t, tt.moves, tt.requests).Check("completed")
		assert.Equal(t, tt.want, got, tt.name)
	}
}

func TestCheck_StatusMustSayWhatIsMissing(t *testing.T) {
	tests := []struct {
		status, givenUp string
		want            Fault
	}{
		{"needs-action", "", ""},
		{"partly-completed", "capture", ""},
		{"partly-completed", "label", Uncharged},
		{"completed", "capture", Uncharged},
		{"undone", "", Uncharged},
	}
	for _, tt := range tests {
		o := confirmedOrder(t, []story.Kind{story.Ship}, nil)
		o.ApplyOutcomes(map[int]Outcome{1: {State: "COMPLETED"}, 2: {GivenUp: []string{tt.givenUp}}})
		got, _ := o.Check(tt.status)
		assert.Equal(t, tt.want, got, "%s without %s", tt.status, tt.givenUp)
	}
}
