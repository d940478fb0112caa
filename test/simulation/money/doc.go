// Package money judges an order of the checkout by its money: what the providers hold must be what the shop meant.
//
// It has both sides of that comparison. An [Order] is the shop's view, which follows examples/checkout and its
// variants. Its [Account] is what the stock, payment and shipping providers hold for it. The providers share their state
// among all calls, so a void ends the authorization that a capture needs.
//
// Package oracle asks whether each call kept its promise, and so it must know the promises' exceptions. This package
// asks only about the sum. It imports no package of the product, and knows nothing of steps, pivots or lifecycles. From
// Ebb, it takes only the order's status and the outcomes that any service can read. [Order.Check] accepts an order if
//
//   - its money, label and stock are right,
//   - it needs action, or
//   - its status says that something is missing, and its outcomes say what.
//
// The operator never lies. Only two decisions change what the shop means: undoing the whole order,
// and declaring a call as no longer needed. Undoing one event does not, because the goods stay
// shipped. See variants.go for the shops that are no examples.
//
// The providers are not those of the example, which are in another module and cannot capture in
// parts.
//
// All amounts are in cents.
//
// This package is not a supported API, and can change in any release.
package money
