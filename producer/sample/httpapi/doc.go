// Package httpapi implements the order service's JSON API over HTTP.
//
//	POST   /api/orders               create an order                201, Location
//	GET    /api/orders               list orders, latest first      200
//	GET    /api/orders/{id}          get an order                   200
//	DELETE /api/orders/{id}          soft-delete a finished order   204
//	PUT    /api/orders/{id}/status   ship or deliver                200
//	POST   /api/orders/{id}/cancel   cancel (also accepts DELETE)   200
//
// The file openapi.yaml describes each request and response.
//
// This package is not a supported API, and can change in any release.
//
// # Requests
//
// A request body is a single UTF-8 JSON object of at most 64 KiB and 20 fields, with content type
// application/json. Field names are case-sensitive, and unknown or duplicate fields are rejected.
// totalAmount is a JSON number or a string containing one. It is never rounded or converted to
// floating point.
//
// Lists use keyset pagination, so new orders do not shift the pages. The "next" field and the Link
// header point to the next page of older orders.
//
// An Idempotency-Key header (1 to 255 visible ASCII characters) makes a request safe to retry. A
// request with the same key, method, path and body receives the original response byte for byte,
// with the header Idempotency-Replayed: true. A rejected request does not consume its key. A valid
// traceparent header is copied to the event; an invalid one is ignored, as W3C Trace Context
// requires.
//
// # Errors
//
// Errors are returned as application/problem+json (RFC 9457), with all invalid fields listed in
// "errors". The "instance" field identifies the occurrence and is also logged for server errors.
//
//	400  malformed or invalid request
//	403  insufficient role or cross-origin request
//	404  order not found
//	405  method not allowed
//	409  not allowed in the order's current status
//	413  body too large
//	415  unsupported content type
//	422  idempotency key reused for a different request
//	500  internal error; see the log
//	503  database unavailable; includes Retry-After
//
// If the detail of a 503 indicates that the change may have been stored, retry with the same
// Idempotency-Key to determine the result.
package httpapi
