// Package httpcall performs one attempt of a step. It sends at most one HTTP request and reports
// exactly what happened.
//
// Numbers such as G4 refer to the guarantees in docs/guarantees.md.
//
// # Model
//
//	Attempt ──▶ Sender.Send ──▶ Exchange{Sent, Status, Header, Body, Outcome, ...}
//	                │
//	                ├─ resolve the base URL, credentials and certificate (on every attempt)
//	                ├─ fetch an OAuth2 access token, if configured and not cached
//	                ├─ sign the request, if configured
//	                ├─ connect, or reuse an idle connection
//	                ├─ check the deadline immediately before the first byte
//	                ├─ write the request and read the entire response
//	                └─ classify the response; see Attempt.Classify
//
// # Invariants
//
//   - An attempt sends at most one request (G4). net/http normally retries when a reused connection
//     fails. To prevent that, requests have no GetBody, a bodiless GET or HEAD gets an opaque empty
//     body, and Idempotency-Key is set as "idempotency-key", which the transport does not recognize
//     (header names are case-insensitive on the wire). Send itself retries on another connection
//     only if no byte was written.
//   - NOT_SENT means that no byte of the request reached the socket. This is determined by counting
//     bytes, never from error messages. Two cases are MISCONFIGURED and not in doubt although
//     bytes were written: a proxy responds with 407, or the server rejects the client certificate.
//     With TLS 1.3 the request may precede the rejection, but the server does not read it.
//   - With OAuth2, nothing is sent without an access token. The outcome is NOT_SENT if the token
//     endpoint is unavailable, and MISCONFIGURED if it rejects the client.
//   - A Redactor masks redacted values wherever they appear in stored or displayed data. It never
//     alters what is sent.
//   - No request starts at or after Attempt.Deadline (G3). Both the monotonic and the wall clock
//     are checked, because the monotonic clock stops while a machine is suspended.
//   - Connections go only to the host and port of base_url, and never to a link-local, multicast,
//     unspecified or metadata address. Loopback and private addresses are allowed only if base_url
//     contains the literal address or EBB_ALLOW_PRIVATE permits it. The check runs after name
//     resolution, on every connection.
//   - With a proxy, connections go only to the proxy, which may have a private address. It resolves
//     hostnames, so only a literal address in base_url can be checked.
//   - Redirects are not followed, and proxy environment variables are ignored.
//   - Credentials are added at send time and never appear in an Exchange. Sensitive response
//     headers are masked, and echoed credentials are scrubbed (G13).
//
// A proxy is set for each file, and not through HTTPS_PROXY, because it bypasses the checks of
// addresses. A request through a proxy counts as sent only once the tunnel and the TLS session are
// established.
//
// # Errors
//
// Send always returns an Exchange. Exchange.Err, if set, is an *Error with the host and a fixed
// message for its kind. It never includes a URL, header, body or any text from the server. A limit
// of Ebb and a failure of the proxy have kinds of their own, so that neither is blamed on the
// destination.
package httpcall
