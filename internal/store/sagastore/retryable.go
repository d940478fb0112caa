package sagastore

import (
	"context"
	"errors"
	"io"
	"net"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/ebbline/ebb/internal/process/pgsession"
	"github.com/ebbline/ebb/producer/outbox"
)

// IsDataError reports whether err was caused by the data being stored, so that every retry would
// fail too.
func IsDataError(err error) bool {
	if _, invalid := errors.AsType[*outbox.InvalidError](err); invalid {
		return true
	}
	code := pgsession.ErrorCode(err)
	switch code[:min(2, len(code))] {
	case "22", "23", "54": // data exception, constraint violation, program limit
		return true
	}
	return false
}

// Retryable reports whether err is unrelated to the data being stored, so that the same call may
// succeed later. This covers lost connections, transaction conflicts, and a server that is
// starting, stopping or out of resources.
func Retryable(err error) bool {
	if err == nil || errors.Is(err, context.Canceled) {
		return false
	}
	if pg, ok := errors.AsType[*pgconn.PgError](err); ok {
		switch outcome := pg.Code[:min(2, len(pg.Code))]; outcome {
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

// IsTransient is like Retryable but includes errors that an operator must fix, such as a database
// role that cannot log in or lacks a privilege after an upgrade. Callers must not fall back to
// storing a partial result for these errors.
func IsTransient(err error) bool {
	return Retryable(err) || pgsession.ErrorCode(err) != "" && !IsDataError(err)
}
