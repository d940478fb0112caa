// Package apifuzz runs Schemathesis against the console's API and the sample's order API in a
// running pipeline. A test fails on a 5xx response, on a response that violates the OpenAPI
// document, and if an operation never succeeds. The one 5xx that it allows is the documented 503 of
// POST /api/results.
//
// The tests require the schemathesis build tag. `make api-fuzz` installs Schemathesis and runs it
// with a fixed seed. For a longer search:
//
//	make api-fuzz FUZZ_FLAGS='-seed 7 -examples 200'
//
// This package is not a supported API, and can change in any release.
package apifuzz
