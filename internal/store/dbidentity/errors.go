package dbidentity

import (
	"fmt"

	"github.com/ebbline/ebb/internal/wording/suggest"
)

// Code identifies why a database was rejected.
type Code string

// Rejection codes.
const (
	// ServerChanged means that the system identifier or timeline differs, as after a point-in-time
	// restore or a failover.
	ServerChanged Code = "server changed"
	// RolledBack means that Kafka has a committed offset or a published event that is missing from
	// this database.
	RolledBack Code = "rolled back"
	// Superseded means that Kafka has a later identity, or a different one with the same number, so
	// this database is outdated or a copy.
	Superseded Code = "superseded"
	// OtherKafka means that the database belongs to another Kafka cluster or the identity topic was
	// recreated.
	OtherKafka Code = "other kafka"
	// OtherDatabase means that Kafka belongs to another installation.
	OtherDatabase Code = "other database"
	// OtherNamespace means that the database was migrated in another namespace. No recovery changes it.
	OtherNamespace Code = "other namespace"
	// OtherAddress means that no service has admitted this server instance, and that this process reaches it at an
	// address that no service has used. The database may be a copy.
	OtherAddress Code = "other address"
	// InUse means that services are running on another copy of the database. Only a recovery
	// reports it.
	InUse Code = "in use"
	// OtherOwner means that a takeover does not name the address of Kafka's [Owner]. Only a recovery reports it.
	OtherOwner Code = "other owner"
	// Unverifiable means that a topic was lost and the server restarted, so a restore would have
	// left no evidence.
	Unverifiable Code = "unverifiable"
	// Unfinished means that a recovery has started but not finished.
	Unfinished Code = "unfinished recovery"
	// Recovered means that the database was recovered while this process was running.
	Recovered Code = "recovered"
)

// RejectedError reports that using the database could duplicate calls or lose events. The condition
// lasts until a recovery has finished.
type RejectedError struct {
	Code Code
	What string
}

func (e *RejectedError) Error() string {
	return e.What + "; " + e.Fix()
}

// Fix tells the operator how to proceed.
func (e *RejectedError) Fix() string {
	switch e.Code {
	case Recovered:
		return "it restarts with the new state"
	case OtherDatabase:
		return "check EBB_DSN and EBB_BROKERS: another environment, such as staging, needs its own Kafka cluster or its own EBB_NAMESPACE; " +
			"if that installation's database is lost, restore its backup"
	case OtherOwner:
		return "check EBB_BROKERS and EBB_NAMESPACE, and run " + suggest.Recover("").DryRun().Code() + " to see whether you need a takeover"
	case OtherNamespace:
		return "check EBB_DSN and EBB_NAMESPACE; a database and its copies cannot move to another namespace"
	case OtherAddress:
		return "if it is a copy, stop its services; otherwise they resume once a consumer, the compensator, the console or " +
			"`ebb recover` has checked it from a known address, and " + suggest.Recover("").DryRun().Code() + " explains how to move to a new one"
	case InUse:
		return "check EBB_DSN, or stop those services if this database replaces theirs"
	}
	return "services cannot use this database until `ebb recover` has finished"
}

// AwaitsRecovery reports whether a service should wait for a recovery. Otherwise it was given the
// wrong database, and exits.
func (e *RejectedError) AwaitsRecovery() bool {
	return e.Code != OtherDatabase && e.Code != OtherNamespace
}

// IsRejected marks the error as permanent, which stops the relay.
func (e *RejectedError) IsRejected() bool { return true }

func reject(code Code, format string, args ...any) error {
	return &RejectedError{code, fmt.Sprintf(format, args...)}
}

// ErrNotVerified is returned for connections to a server that has not been admitted. It implements
// net.Error so that callers treat the server as unavailable and retry, rather than treat their data
// as invalid.
var ErrNotVerified error = notVerifiedError{}

type notVerifiedError struct{}

func (notVerifiedError) Error() string { return "database identity has not been verified yet" }

// Timeout returns true because the error is transient.
func (notVerifiedError) Timeout() bool { return true }

// Temporary implements net.Error.
func (notVerifiedError) Temporary() bool { return true }

// errRecovering makes services give way to a recovery that holds the lock or waits for it.
var errRecovering = reject(Unfinished, "a recovery is running")
