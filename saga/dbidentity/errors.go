package dbidentity

import (
	"errors"
	"fmt"
)

// Code is the reason why a database is refused.
type Code string

// The reasons.
const (
	// ServerChanged: another system identifier or timeline, after a point-in-time restore or a failover.
	ServerChanged Code = "server changed"
	// SetBack: Kafka has a committed offset or a published event that is missing from this database.
	SetBack Code = "set back"
	// Superseded: Kafka has a later identity, or another one of the same number: this is an older state of the database, or a copy.
	Superseded Code = "superseded"
	// OtherKafka: the database belongs to another Kafka, or the topic was recreated.
	OtherKafka Code = "other kafka"
	// OtherDatabase: Kafka belongs to another installation.
	OtherDatabase Code = "other database"
	// InUse: services are running on another copy of the database. Only a recovery reports it.
	InUse Code = "in use"
	// Unverifiable: a topic was lost and the server restarted, so a restore would have left no evidence.
	Unverifiable Code = "unverifiable"
	// Unfinished: a recovery has begun and not finished.
	Unfinished Code = "unfinished recovery"
	// Recovered: the database was recovered while this process ran.
	Recovered Code = "recovered meanwhile"
)

// RefusedError says that continuing could repeat calls or lose events. It does not go away by itself.
type RefusedError struct {
	Code Code
	What string
}

func (e *RefusedError) Error() string {
	return e.What + "; " + e.Fix()
}

// Fix tells the operator how to proceed.
func (e *RefusedError) Fix() string {
	switch e.Code {
	case Recovered:
		return "start this process again"
	case OtherDatabase:
		return "check --dsn and --brokers, or restore a backup of that installation: each installation needs its own Kafka"
	case InUse:
		return "check --dsn, or stop those services if this database replaces theirs"
	}
	return "services cannot use this database until `ebb recover` has finished"
}

// Refused returns true: the error does not go away by itself.
func (e *RefusedError) Refused() bool { return true }

func refuse(code Code, format string, args ...any) error {
	return &RefusedError{code, fmt.Sprintf(format, args...)}
}

// ErrNotVerified is returned for connections to a server that is not admitted. It is a net.Error, so that callers treat the server as
// unavailable: they retry the call, and do not blame the data that was to be stored.
var ErrNotVerified error = notVerifiedError{}

type notVerifiedError struct{}

func (notVerifiedError) Error() string { return "the database has not been compared with Kafka yet" }

// Timeout returns true: waiting helps.
func (notVerifiedError) Timeout() bool { return true }

// Temporary is part of net.Error.
func (notVerifiedError) Temporary() bool { return true }

// errRecovering says that a recovery is in progress; roles wait for it.
var errRecovering = errors.New("ebb recover is at work on this database")
