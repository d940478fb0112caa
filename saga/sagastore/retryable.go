package sagastore

import (
	"context"
	"errors"
	"io"
	"net"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/ebbline/ebb/producer/outbox"
)

// Unstorable reports whether the error is the fault of the data to be stored: it would be refused again and again.
func Unstorable(err error) bool {
	if _, invalid := errors.AsType[*outbox.InvalidError](err); invalid {
		return true
	}
	pg, ok := errors.AsType[*pgconn.PgError](err)
	if !ok {
		return false
	}
	switch pg.Code[:min(2, len(pg.Code))] {
	case "22", "23", "54": // data, a constraint, a limit of the server
		return true
	}
	return false
}

// Retryable reports whether the error is not the fault of the data to be stored: the connection was lost, the server is starting, stopping
// or out of resources, or two transactions conflicted. The same call may succeed later.
func Retryable(err error) bool {
	if err == nil || errors.Is(err, context.Canceled) {
		return false
	}
	var pg *pgconn.PgError
	if errors.As(err, &pg) {
		switch class := pg.Code[:min(2, len(pg.Code))]; class {
		case "08", "53", "57", "58": // connection, resources, operator intervention, system error
			return true
		case "40", "55": // serialization failure, deadlock; lock not available
			return true
		case "25": // idle_in_transaction timeout and read-only after a failover
			return pg.Code == "25006" || pg.Code == "25P03"
		}
		return false
	}
	var netErr net.Error
	var connect *pgconn.ConnectError
	return errors.As(err, &netErr) || errors.As(err, &connect) || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) ||
		errors.Is(err, net.ErrClosed) || errors.Is(err, errTypesChanged) || strings.Contains(err.Error(), "conn closed")
}

// IsTransient reports whether an error is not the fault of the data to be stored, even if an operator has to repair its cause: a role that
// may not log in, or that lacks a privilege since an upgrade. A result must not be stored in part for that.
func IsTransient(err error) bool {
	var pg *pgconn.PgError
	return Retryable(err) || errors.As(err, &pg) && !Unstorable(err)
}
