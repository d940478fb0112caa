package story

// Checkout is the value of Story.Example for the files of examples/checkout as they are.
const Checkout = "checkout"

// The examples that a story can play besides Checkout. Each is a directory in examples.
const (
	AnotherCard      = "another-card"
	ChangeOrder      = "change-order"
	CorrectAddress   = "correct-address"
	GracePeriod      = "grace-period"
	PartialShipments = "partial-shipments"
	RefundRemainder  = "refund-remainder"
	TryConfirmCancel = "try-confirm-cancel"
)

// Examples lists the values of Story.Example.
var Examples = []string{
	Checkout, AnotherCard, ChangeOrder, CorrectAddress, GracePeriod, PartialShipments, RefundRemainder, TryConfirmCancel,
}

// The variants of the checkout that only the simulation has.
const (
	Prepaid       = "prepaid"        // the shop's own page takes the payment
	StoreCredit   = "store-credit"   // a return is paid as store credit
	Fees          = "fees"           // a later event charges a fee to the order's card
	PolledRefunds = "polled-refunds" // refunds have a poll and webhooks
)

// Variants lists the further values of Story.Example.
var Variants = []string{Prepaid, StoreCredit, Fees, PolledRefunds}

// The moves for which the shop of an example writes events. It numbers them from Move.Event, if that number is free.
const (
	Place   Kind = "place"   // the customer orders, or tries another card; What is a card or Unserved
	Cancel  Kind = "cancel"  // the customer cancels the order, or what is left of it
	Change  Kind = "change"  // the customer changes the total and the address; What is a card, Unserved, OnlyTotal or OnlyAddress
	Correct Kind = "correct" // the customer corrects an address that the carrier has refused
	Ship    Kind = "ship"    // the rest of the order leaves the warehouse; What may be Parcel or Late
	Return  Kind = "return"  // the customer returns an item
	Fee     Kind = "fee"     // the customer incurs a fee
	Repeat  Kind = "repeat"  // the shop writes the event with the number Ref again
)

// The moves that happen at an example's providers. Callback and Reverse do too, for a call whose file has a callback.
const (
	Authenticate Kind = "authenticate" // the customer finishes 3-D Secure; What may be Reject or Unreported
	Renew        Kind = "renew"        // the provider's support makes an expiring or closing card work
	Scan         Kind = "scan"         // the carrier scans the label of a shipped order, which can then not be voided
	LoseData     Kind = "lose-data"    // the provider behind At forgets an order, after an edit has voided one of its calls
)

// The operator's moves that only a story with an example has. In such a story, Act takes any action that Ebb accepts, and
// Edit adds a comment to a file.
const (
	Deploy Kind = "deploy" // applies the files of the example What without --prune; one of them may have a Flaw
	Replay Kind = "replay" // replays an order to a destination in the mode What: "missed", "resend" or "redo"
)

// The moves that change conditions. Choose is also possible without an example, and then applies to the destination At.
const (
	Providers Kind = "providers" // applies the files for What: ByCurrency, SecondOff or SecondPruned
	Choose    Kind = "choose"    // chooses the conditions What for version Ref of FirstProvider, or else for its latest change
)

// The values of Move.What for Providers.
const (
	ByCurrency   = "by-currency"   // SecondProvider authorizes Dollars, and FirstProvider the rest
	SecondOff    = "second-off"    // FirstProvider authorizes everything, and the condition of SecondProvider is false
	SecondPruned = "second-pruned" // the checkout's own files are applied with --prune
)

// The destinations that authorize payments, and the currency that divides them.
const (
	FirstProvider  = "authorize"
	SecondProvider = "dollars"
	Dollars        = "USD"
)

// The connections of a Connect move.
const (
	NewCredential   = "new-credential"
	NewAddress      = "new-address" // another region, which has the same records but keys of its own
	FirstConnection = "first-connection"
)

// The values of Move.Flaw.
const (
	Typo      = "typo"      // the file has an unknown key
	Conflict  = "conflict"  // the destination's file is valid on its own, but claims the name of another file
	Forgotten = "forgotten" // the file of an active destination is missing
	Unruled   = "unruled"   // the source file has no rule for repeats, except that of the create
)

// Cards. The provider accepts any other value at once.
const (
	DeclinedCard = "declined"
	SecureCard   = "3ds"      // needs 3-D Secure
	ExpiringCard = "expiring" // its authorization expires before the capture
	ClosingCard  = "closing"  // is closed after the capture, so that refunds are refused
)

// Other values of Move.What in a story with an example.
const (
	Unserved    = "unserved"     // the carrier does not serve the address
	OnlyTotal   = "only-total"   // the address stays the same
	OnlyAddress = "only-address" // the total stays the same
	Parcel      = "parcel"       // only one item leaves
	Late        = "late"         // the parcel leaves although the attempt that was confirmed has been canceled since
	Unreported  = "unreported"   // the payment succeeds, and its webhook is lost
)
