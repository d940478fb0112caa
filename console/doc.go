// Package console serves the pages and the API for people on call.
//
//	GET /                  what is wrong now, and what helps
//	GET /orders/{id}       one order: steps, calls, waits, undo, and the moves that are allowed
//	GET /operations/new    what a retry, replay or cancel of many orders would do; then its progress
//	GET /destinations      what waits for each, its file, and what another file would have done
//	GET /deadletters       records that could not be read
//	GET /simulator         the simulated destinations and their ledger, where they run
//	POST /api/…            every move: the buttons of the pages send their forms there
//
// The table in routes.go has all of them, each with the least role that may use it, and openapi.yaml describes the API.
//
// # Model
//
// Pages are rendered on the server and work without a script. A button is a form that is sent to the API. The API answers a
// form with a redirect to the page that shows the result, and JSON with JSON.
//
// A live page polls its own URL with the header Ebb-Poll, so every update is authenticated and no tab
// holds a connection. If an update fails, the page shows the failure and the age of its data.
//
// # Invariants
//
//   - Every value is escaped for its context (html/template). No page loads anything from another host; the content security policy forbids
//     that, inline scripts and inline styles.
//   - Only a POST changes anything, except that the plan of a replay stores the events that it reads from Kafka. A POST is refused if it comes from
//     another origin (http.CrossOriginProtection).
//   - Every move carries the name of the user and a reason.
//   - Requests and replies of destinations are masked as their files say.
//
// # Failure behaviour
//
// An unavailable database is a 503, a move that the order's state forbids a 409. Everything unexpected is a 500 whose reason is only in the log.
package console
