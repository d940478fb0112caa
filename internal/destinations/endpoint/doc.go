// Package endpoint implements worker.Endpoint for a destination file. It renders a request from the
// version that the step is pinned to, and sends it with the address, credentials and limits of the
// latest version.
//
// Numbers such as G4 refer to the guarantees in docs/guarantees.md.
//
// # Pinned and live settings
//
//	pinned to the step   request, routes and conditions
//	pinned, then live    undo: the latest applies if the pinned one cannot read the response or
//	                     fails to render
//	live, or both        result rules: the latest if the request template is unchanged, and
//	                     otherwise both, which must agree
//	live on each attempt base URL, credentials, timeout, Retry-After limits, allowed networks,
//	                     poll, lookup, callback
//	both                 redaction, so that newly redacted fields also cover older steps
//
// An unchanged template shows that new result rules are a correction. Otherwise they may describe
// another endpoint. Polls are live so that a wrong one can be corrected while steps wait.
//
// The pinned version is loaded before the call, because it is needed to classify the response and
// render the undo.
//
// A rendered request is stored as JSON, and the same body bytes are read back for every attempt
// (G4) and for the undo (G6). Only the attempt that immediately follows rendering uses the
// in-memory request, and only if it is identical to the stored one. If the request has redacted
// fields, a masked view is stored along with an encrypted copy that is bound to its step (G13).
// Responses are masked after the undo is rendered and before they are stored or displayed.
//
// # Errors
//
// If the version cannot be loaded from the saga store, the claim is released. If this release
// cannot parse it, the step is parked. An encrypted request whose key is missing is MISCONFIGURED,
// so nothing is sent and no attempt is counted until the key is available. An undo that cannot be
// rendered is pinned as broken, and the reason is recorded in the exchange.
package endpoint
