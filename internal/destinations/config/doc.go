// Package config parses destination files. A destination file is strict YAML that defines which
// events a destination receives, how its request is built, how a call is undone and how failures
// are handled.
//
// # Model
//
//	Spec
//	├── On, After            event types and upstream destinations
//	├── BaseURL, Auth        references (${env:NAME}, ${file:PATH}); see Resolve
//	├── Redact               fields that are encrypted at rest and masked for display
//	├── Routes[]             first match wins; a file without routes has one implicit route
//	│   ├── When             condition on the event or an earlier response
//	│   ├── Call             method, URL, header and body templates
//	│   │   ├── Result       ordered rules that classify responses
//	│   │   └── Poll, ...    poll, callback and lookup, for pending and lost results
//	│   └── Undo             the call that undoes this route, or none
//	└── Timeout, Retry, ...  limits, all with documented defaults
//
// Conditions, and {{ }} placeholders in templates, are CEL expressions; see package expr. Each part
// of a file has its own set of variables. Reading from.NAME implies "after: NAME".
//
// The paths under redact and retry_after are RFC 9535 JSONPath. Filters may compare with a string,
// true, false or null, but not with a number, because the JSONPath library compares numbers as
// binary floating point.
//
// # Invariants
//
//   - A Spec returned by Parse is complete: every expression is compiled, every path is
//     valid, and every route declares an undo or "undo: none".
//   - Unknown and duplicate keys are errors.
//   - A Spec holds references to credentials, never their values. Resolve reads them on each use,
//     and its result prints as "[redacted]".
//   - docs/reference/destination-files.md lists every key with its type, default and range. A test
//     checks it against the parser.
//   - Numbers keep every digit and never pass through a float.
//   - A Spec is immutable and safe for concurrent use.
//
// # Errors
//
// All problems in a file are returned in a single *Problems. Each has a file, line, column, message
// and, if available, a suggestion. CheckSet reports problems that span files, such as unknown names
// and cycles. An unresolvable reference yields a *ResolveError, which names the reference and the
// field but never the value.
package config
