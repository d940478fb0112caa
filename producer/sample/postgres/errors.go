package postgres

import (
	"context"
	"errors"
	"io"
	"net"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/producer/sample/order"
	"github.com/ebbline/ebb/schemas"
)

// classify wraps transient database and schema registry errors in an *order.UnavailableError and
// returns other errors unchanged. It assumes that the transaction was not committed.
func classify(err error) error {
	if err == nil || !unavailable(err) {
		return err
	}
	return &order.UnavailableError{Err: err}
}

// classifyCommit is like classify but for commit errors. A server error means that the transaction
// was rolled back, unless the server was shutting down, in which case it may already have
// committed. If there was no response, the result is unknown.
func classifyCommit(err error) error {
	var pg *pgconn.PgError
	switch {
	case errors.Is(err, pgx.ErrTxCommitRollback), pgconn.SafeToRetry(err):
		return classify(err)
	case errors.As(err, &pg) && pg.SeverityUnlocalized == "ERROR":
		return classify(err)
	default:
		return &order.UnavailableError{InDoubt: true, Err: err}
	}
}

func unavailable(err error) bool {
	if pg, ok := errors.AsType[*pgconn.PgError](err); ok {
		return transient(pg.Code) || pgsession.Stale(pg.Code)
	}
	return errors.As(err, new(*schemas.UnavailableError)) || errors.As(err, new(*schemas.NotRegisteredError)) ||
		errors.As(err, new(*pgconn.ConnectError)) || errors.As(err, new(net.Error)) || pgconn.SafeToRetry(err) ||
		errors.Is(err, context.DeadlineExceeded) || errors.Is(err, net.ErrClosed) ||
		errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
}

// rejectedValue reports whether err is a data exception or constraint violation, which indicates
// invalid values rather than a database failure.
func rejectedValue(err error) bool {
	var pg *pgconn.PgError
	return errors.As(err, &pg) && (strings.HasPrefix(pg.Code, "22") || strings.HasPrefix(pg.Code, "23"))
}

// transient reports whether a SQLSTATE code indicates a transient error.
func transient(code string) bool {
	switch code {
	case "40001", "40P01", "55P03", "25006", "25P03", // serialization, deadlock, lock timeout, read-only after failover, idle timeout
		"57P01", "57P02", "57P03", "57014": // shutdown, crash, starting up, statement timeout
		return true
	}
	return strings.HasPrefix(code, "08") || strings.HasPrefix(code, "53") // connection, resources
}
