// Package expr compiles and evaluates the CEL expressions of destination files.
//
// cel-go parses and type-checks an expression, and runs its macros, logical operators and most of
// its functions. This package replaces selection, comparison and arithmetic, so that:
//
//   - Numbers are exact. An integer that fits in 64 bits is a CEL int; any other number is a decimal
//     that keeps its digits and reports the type double. The two mix freely.
//   - An operation that would round, including integer division with a remainder, is an error.
//     Only round does so, in the mode that it is given.
//   - Comparing values of different types is an error, unless one is null.
//   - Strings that contain digits are ordered only if both are times.
//   - No result depends on the host's time zone.
//   - A null member is absent for has() and for optional selection.
//   - Maps keep their order, and copied JSON keeps its bytes.
//   - Anything that depends on a redacted or truncated part of a document is an error.
//   - Evaluation is deterministic, and bounded in time and memory.
//   - Evaluation errors name the expression and types, never values.
//
// The function round has no default mode, because the mode decides who gets the cent.
//
// docs/reference/destinations/expressions.md describes the language for users.
package expr
