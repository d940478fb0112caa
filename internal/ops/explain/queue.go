package explain

import (
	"time"

	"github.com/ebbline/ebb/internal/saga"
)

// Queue describes the steps that wait for one destination.
type Queue struct {
	Name    string    // of the destination
	Source  string    // the aggregate type that it subscribes to
	File    []byte    // its latest file
	Removed bool      // it gets no new events
	Now     time.Time // by the database's clock

	Steps       int64
	Calling     int64     // the steps that are in flight
	Since       time.Time // when the oldest step was created, or fell due after a delay
	Due         time.Time // of the next attempt, or zero
	Late        bool      // a step has been due for longer than a running process takes to claim it
	Backlogged  bool      // a step that has not failed is late
	FailingLong bool      // a step has been failing for that long
	Unattended  string    // a direction that no process serves, or ""

	// Each of these is nil if the destination has none.
	Pause  *Pause
	Hold   *ActiveHold
	Outage *Outage
}

// Pause is an operator's pause of a destination.
type Pause struct {
	Since       time.Time
	Until       *time.Time // nil if it has no end
	Who, Reason string
}

// ActiveHold is a compensation hold, with the steps that it has parked.
type ActiveHold struct {
	Since        time.Time
	Reason       string
	Version      int        // of the file whose rejections started the hold
	FailingSince *time.Time // when those began, or nil

	Steps         int64
	Failure       saga.Failure // the most common one, masked
	LatestVersion int          // among the steps
}

// Outage describes the failing calls of one direction.
type Outage struct {
	Direction string
	Since     time.Time
	Steps     int64 // all that wait in the direction
	// OtherDirectionWorks is set if, for example, charges succeed while refunds fail.
	OtherDirectionWorks bool
	// Throttled is set if all failures have status 429, and there are too few to blame the destination.
	Throttled bool

	// These describe the step whose failure names the outage. Failure is masked.
	Code           saga.ReasonCode
	Reason         string
	Failure        saga.Failure
	Misconfigured  bool
	RetryRequested bool // its latest call had the outcome RETRY
}

// IsHandlerRetry reports whether the failure is a Go handler's request for a retry.
func (o *Outage) IsHandlerRetry() bool {
	return o.RetryRequested && o.Failure.Code == saga.ReasonHandlerError
}

// NeedsOperator reports whether waiting for the API cannot end the outage.
func (o *Outage) NeedsOperator() bool {
	return o.Misconfigured || IsInternal(o.Failure) || o.Failure.Code == saga.ReasonHandlerPanicked
}

// IsInternal reports whether Ebb could not even make the attempt. Such a failure says nothing about the API.
func IsInternal(f saga.Failure) bool {
	switch f.Code {
	case saga.ReasonNoEncryptionKey, saga.ReasonUnreadableEvent, saga.ReasonInvalidEnv, saga.ReasonMisconfigured:
		return f.Status == 0
	}
	return false
}
