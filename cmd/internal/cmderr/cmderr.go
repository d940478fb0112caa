// Package cmderr classifies errors so that the ebb command can map them to exit codes.
package cmderr

import (
	"errors"
)

// UsageError indicates an invalid command line or file.
type UsageError struct{ error }

func (e *UsageError) Unwrap() error { return e.error }

// Usage wraps err in a [UsageError].
func Usage(err error) error { return &UsageError{err} }

// UnreachableError indicates that a server could not be reached.
type UnreachableError struct{ error }

func (e *UnreachableError) Unwrap() error { return e.error }

// Unreachable wraps err in an [UnreachableError].
func Unreachable(err error) error { return &UnreachableError{err} }

// RejectedError indicates an action that the current state does not allow.
type RejectedError struct{ error }

func (e *RejectedError) Unwrap() error { return e.error }

// Rejected wraps err in a [RejectedError].
func Rejected(err error) error { return &RejectedError{err} }

// Is reports whether any error in err's tree has type E.
func Is[E error](err error) bool {
	_, ok := errors.AsType[E](err)
	return ok
}
