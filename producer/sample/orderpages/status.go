package orderpages

import "github.com/ebbline/ebb/producer/sample/order"

// look is how the pages show a status. Tone and Icon name a class and a symbol of the theme.
type look struct{ Title, Tone, Icon, Meaning string }

var looks = map[order.Status]look{
	order.StatusPending:   {"Pending", "busy", "progress", "Ebb has not yet delivered the order to all of its destinations."},
	order.StatusConfirmed: {"Confirmed", "good", "done", "Every required destination has accepted the order. It is ready to ship."},
	order.StatusShipped:   {"Shipped", "good", "send", "The goods are on their way."},
	order.StatusDelivered: {"Delivered", "good", "done", "The customer has received the goods."},
	order.StatusCanceling: {"Canceling", "busy", "undo", "Ebb is undoing the order's completed steps."},
	order.StatusCanceled:  {"Canceled", "idle", "undo", "The order was canceled, and Ebb has finished undoing it."},
	order.StatusRejected:  {"Rejected", "idle", "cross", "A destination rejected the order, and Ebb has finished undoing it."},
}
