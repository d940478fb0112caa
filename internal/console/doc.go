// Package console serves the web UI and API for on-call operators.
//
//	GET /                  a summary, the graph of destinations and each problem
//	GET /aggregates        a work queue of aggregates, by status
//	GET /aggregates/T/ID   what is still in effect, the next action and the timeline
//	GET /operations/new    preview of a bulk retry, replay or cancel
//	GET /destinations      each destination's health, calls and file
//	GET /sources           each source's capture, audit and file
//	GET /deadletters       records that wait for an operator to retry or dismiss them
//	GET /audit             the audit log
//	POST /api/…            all actions, including form submissions from the pages
//
// The table in routes.go lists every route with its minimum role, and openapi.yaml describes the
// API.
//
// # Model
//
// Pages are rendered on the server from the components of package theme, and work without
// JavaScript. Each button submits a form to the API, which redirects to the result page. A JSON
// request gets JSON.
//
// A live page polls its own URL with the Ebb-Poll header, so every update is authenticated and no
// tab holds a connection open. If an update fails, the page shows the failure and the age of its
// data.
//
// # Refused forms
//
// No form handles its own errors. After a refusal, the console renders the page that the form is
// from, takes the form out of it, fills in what was submitted and marks the field. An error names
// its field, and its words for a page, with [wording.FieldError]. A confirmation comes back with
// only its reason, because a second preview could contain more than the user has reviewed.
//
// # Repeats and Back
//
// A confirmation names a plan, which takes effect once, so a double click succeeds twice. A stale
// form is refused if its plan, its attempt or its pause is no longer the current one.
//
// Pages are not cached, so Back loads them again. A page that answers a POST request cannot be
// loaded, so the script puts the form's own page in its place in the history. A page that the
// browser restores from memory stays hidden until the session proves to be valid.
//
// # Invariants
//
//   - Every value is escaped for its context (html/template). The content security policy blocks
//     inline scripts, inline styles and resources from other hosts.
//   - Only POST requests change state, except that previewing a replay stores the events it reads
//     from Kafka. Cross-origin POST requests are rejected (http.CrossOriginProtection).
//   - Every action carries the user's name and a reason.
//   - Destination requests and responses are masked as configured in the destination file.
//
// # Failure behavior
//
// The console responds with 503 if the database is unavailable, and with 409 if the aggregate's
// state does not allow an action. Unexpected errors produce a 500, with details only in the log.
package console
