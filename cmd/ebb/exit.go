package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/ebbline/ebb/cmd/internal/demo"
	"github.com/ebbline/ebb/consumers/destinations"
	"github.com/ebbline/ebb/debezium/connector"
	"github.com/ebbline/ebb/internal/lifecycle"
	"github.com/ebbline/ebb/kafka/auth"
	"github.com/ebbline/ebb/ops/bulk"
	"github.com/ebbline/ebb/ops/reconcile"
	"github.com/ebbline/ebb/ops/recovery"
	"github.com/ebbline/ebb/ops/resolve"
	"github.com/ebbline/ebb/saga/dbidentity"
	"github.com/ebbline/ebb/saga/service"
	"github.com/ebbline/ebb/schemas"
)

// Exit codes, documented in docs/reference/cli.md.
const (
	exitOK          = 0
	exitFailed      = 1 // the command failed
	exitUsage       = 2 // the command line or a file is invalid; nothing was changed
	exitUnreachable = 3 // a server is unreachable or rejects the connection
	exitNotFound    = 4 // the named object does not exist
	exitRejected    = 5 // not allowed in the object's current state
)

// usageError indicates an invalid command line or file.
type usageError struct{ error }

func (e *usageError) Unwrap() error { return e.error }

// unreachableError indicates that a server could not be reached.
type unreachableError struct{ error }

func (e *unreachableError) Unwrap() error { return e.error }

// unknownError indicates that the named object does not exist.
type unknownError struct{ error }

func (e *unknownError) Unwrap() error { return e.error }

// exitOf returns the exit code for an error.
func exitOf(err error) int {
	switch {
	case isAny[*usageError](err), isAny[*lifecycle.TakenError](err), isAny[*connector.InvalidError](err), isAny[*reconcile.TooManyError](err),
		isAny[*auth.SettingError](err), isAny[*service.ConfigError](err), isAny[*destinations.UnknownError](err),
		errors.Is(err, bulk.ErrInvalid), errors.Is(err, resolve.ErrInvalid), errors.Is(err, demo.ErrInvalidURL):
		return exitUsage
	case isAny[*unreachableError](err), isAny[*pgconn.ConnectError](err), isAny[*schemas.UnavailableError](err),
		isAny[*connector.UnreachableError](err), isAny[*auth.RejectedError](err), isAny[*auth.UnreachableError](err),
		errors.Is(err, dbidentity.ErrNotVerified), isAny[*demo.UnreachableError](err):
		return exitUnreachable
	case isAny[*unknownError](err), isAny[*connector.UnknownError](err), isAny[*reconcile.NoSlotError](err), bulk.IsMissing(err),
		isAny[*recovery.NoConnectorError](err):
		return exitNotFound
	case bulk.IsRejected(err), isAny[*dbidentity.RejectedError](err), isAny[*dbidentity.BusyError](err), isAny[*streamingError](err),
		errors.Is(err, recovery.ErrContradicted), errors.Is(err, errOldData), errors.Is(err, errKept):
		return exitRejected
	}
	return exitFailed
}

func isAny[E error](err error) bool {
	var e E
	return errors.As(err, &e)
}

// explained adds a suggested fix to a PostgreSQL or Kafka rejection, unless err already has one.
func explained(err error) error {
	switch {
	case isAny[*auth.RejectedError](err), isAny[*auth.UnreachableError](err):
	case isAny[*pgconn.ConnectError](err):
		return auth.ExplainPostgres(err)
	case isAny[*kerr.Error](err):
		return auth.ExplainKafka(err)
	}
	return err
}

// fail prints the error and returns the exit code.
func (e *env) fail(err error) int {
	err = explained(err)
	if errors.Is(err, context.Canceled) && err.Error() == context.Canceled.Error() { // no other detail to preserve
		err = errors.New("interrupted")
	}
	status := exitOf(err)
	if !e.json {
		fmt.Fprintln(e.stderr, "ebb:", err)
		return status
	}
	text, encodeErr := json.Marshal(struct {
		Error string `json:"error"`
		Exit  int    `json:"exit"`
	}{err.Error(), status})
	if encodeErr != nil { // a string and an int always encode
		panic("ebb: " + encodeErr.Error())
	}
	fmt.Fprintln(e.stderr, string(text))
	return status
}
