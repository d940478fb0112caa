package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/cmd/internal/demo"
	"github.com/ebbline/ebb/debezium/connector"
	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/cdc/relay"
	"github.com/ebbline/ebb/internal/kafka/auth"
	"github.com/ebbline/ebb/internal/ops/apply"
	"github.com/ebbline/ebb/internal/ops/backfill"
	"github.com/ebbline/ebb/internal/ops/bulk"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/ops/mapping"
	"github.com/ebbline/ebb/internal/ops/provision"
	"github.com/ebbline/ebb/internal/ops/resolve"
	"github.com/ebbline/ebb/internal/ops/retention"
	"github.com/ebbline/ebb/internal/ops/setup"
	"github.com/ebbline/ebb/internal/ops/sheet"
	"github.com/ebbline/ebb/internal/parse/yamlfile"
	"github.com/ebbline/ebb/internal/process/lifecycle"
	"github.com/ebbline/ebb/internal/process/migrate"
	"github.com/ebbline/ebb/internal/recovery"
	"github.com/ebbline/ebb/internal/recovery/audit"
	"github.com/ebbline/ebb/internal/store/dbidentity"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/store/service"
	"github.com/ebbline/ebb/internal/wording/suggest"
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
	exitHeld        = 6 // a recovery has finished, but events wait for a decision
)

// heldError indicates that a recovery has finished, except that events are held.
type heldError struct{ error }

// notFoundError indicates that the named object does not exist.
type notFoundError struct{ error }

func (e *notFoundError) Unwrap() error { return e.error }

// exitCode returns the exit code for an error.
func exitCode(err error) int {
	switch {
	case cmderr.Is[*cmderr.UsageError](err), cmderr.Is[*lifecycle.AddrInUseError](err),
		cmderr.Is[*connector.ValidationError](err), cmderr.Is[*audit.TooManyRowsError](err), cmderr.Is[*relay.TableError](err),
		cmderr.Is[*auth.SettingError](err), cmderr.Is[*service.ConfigError](err), cmderr.Is[*yamlfile.Problems](err),
		errors.Is(err, sagastore.ErrEmptyPlan), errors.Is(err, apply.ErrFileMissing), errors.Is(err, sheet.ErrInvalid),
		cmderr.Is[*inspect.AmbiguousError](err), errors.Is(err, inspect.ErrInvalidFilter), errors.Is(err, recovery.ErrInvalid),
		errors.Is(err, bulk.ErrInvalid), errors.Is(err, resolve.ErrInvalid), errors.Is(err, demo.ErrInvalidURL),
		cmderr.Is[*provision.MappingError](err), cmderr.Is[*mapping.MismatchError](err), errors.Is(err, provision.ErrNoEbb),
		cmderr.Is[*setup.FormatError](err):
		return exitUsage
	case cmderr.Is[*cmderr.UnreachableError](err), cmderr.Is[*pgconn.ConnectError](err), cmderr.Is[*schemas.UnavailableError](err),
		cmderr.Is[*connector.UnreachableError](err), cmderr.Is[*auth.RejectedError](err), cmderr.Is[*auth.UnreachableError](err),
		errors.Is(err, dbidentity.ErrNotVerified):
		return exitUnreachable
	case cmderr.Is[*notFoundError](err), cmderr.Is[*connector.NotFoundError](err),
		cmderr.Is[*audit.NoSlotError](err), bulk.IsNotFound(err),
		cmderr.Is[*recovery.NoConnectorError](err):
		return exitNotFound
	case bulk.IsRejected(err), cmderr.Is[*dbidentity.RejectedError](err), cmderr.Is[*dbidentity.BusyError](err),
		errors.Is(err, dbidentity.ErrNotAdmitted),
		errors.Is(err, provision.ErrRejected), errors.Is(err, backfill.ErrUnfinished), cmderr.Is[*cdc.GapError](err),
		errors.Is(err, sagastore.ErrUnreleasedSchema), errors.Is(err, sagastore.ErrServicesRunning), cmderr.Is[*migrate.ChangedError](err),
		errors.Is(err, recovery.ErrContradicted), errors.Is(err, retention.ErrIncomplete), cmderr.Is[*cmderr.RejectedError](err):
		return exitRejected
	case cmderr.Is[*heldError](err):
		return exitHeld
	}
	return exitFailed
}

// withHint adds a suggested fix to a PostgreSQL or Kafka rejection, unless err already has one.
func withHint(err error) error {
	switch {
	case cmderr.Is[*auth.RejectedError](err), cmderr.Is[*auth.UnreachableError](err):
	case cmderr.Is[*pgconn.ConnectError](err):
		return auth.ExplainPostgres(err)
	case cmderr.Is[*kerr.Error](err):
		return auth.ExplainKafka(err)
	}
	return err
}

// fail prints the error and returns the exit code.
func (e *env) fail(err error) int {
	err = withHint(err)
	if errors.Is(err, context.Canceled) && err.Error() == context.Canceled.Error() { // no other detail to preserve
		err = errors.New("interrupted")
	}
	status := exitCode(err)
	if !e.json {
		fmt.Fprintln(e.stderr, "ebb:", suggest.BreakAnswers(err.Error()))
		return status
	}
	_ = json.NewEncoder(e.stderr).Encode(struct {
		Error string `json:"error"`
		Exit  int    `json:"exit"`
	}{err.Error(), status})
	return status
}
