package order

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// Status is the status of an order.
type Status string

// Order statuses.
const (
	StatusPending   Status = "PENDING"   // created; saga in progress, or finished without a required call
	StatusConfirmed Status = "CONFIRMED" // saga completed
	StatusShipped   Status = "SHIPPED"   // goods dispatched
	StatusDelivered Status = "DELIVERED" // goods received; final
	StatusCanceling Status = "CANCELING" // canceled; compensation in progress
	StatusCanceled  Status = "CANCELED"  // canceled and compensated; final
	StatusRejected  Status = "REJECTED"  // rejected by a destination and compensated; final
)

var statuses = []Status{StatusPending, StatusConfirmed, StatusShipped, StatusDelivered, StatusCanceling, StatusCanceled, StatusRejected}

// Statuses returns all statuses in lifecycle order.
func Statuses() []Status { return slices.Clone(statuses) }

// ParseStatus parses a status. It is case-sensitive.
func ParseStatus(s string) (Status, error) {
	if slices.Contains(statuses, Status(s)) {
		return Status(s), nil
	}
	return "", fmt.Errorf("order: unknown status %q, must be one of %v", s, statuses)
}

// Final reports whether s is a terminal status.
func (s Status) Final() bool {
	return s == StatusDelivered || s == StatusCanceled || s == StatusRejected
}

// Trigger is a command or an outcome that may change an order's status.
type Trigger string

// Client commands, followed by the outcomes of the create event's saga.
const (
	Ship    Trigger = "Ship"
	Deliver Trigger = "Deliver"
	Cancel  Trigger = "Cancel"

	SagaCompleted          Trigger = "SagaCompleted"
	SagaPartiallyCompleted Trigger = "SagaPartiallyCompleted"
	SagaCompensated        Trigger = "SagaCompensated"
	SagaParked             Trigger = "SagaParked"
	SagaResumed            Trigger = "SagaResumed"
	SagaKept               Trigger = "SagaKept"
)

// IsOutcome reports whether t is a saga outcome that affects an order.
func (t Trigger) IsOutcome() bool {
	switch t {
	case SagaCompleted, SagaPartiallyCompleted, SagaCompensated, SagaParked, SagaResumed, SagaKept:
		return true
	}
	return false
}

type ruleKind uint8

const (
	reject     ruleKind = iota // not allowed in this status
	transition                 // transition to another status
	keep                       // no change
	attention                  // no change, but flag the order for an operator
)

type rule struct {
	ruleKind ruleKind
	to       Status
}

// transitions is the transition table. Missing entries default to reject. See the package
// documentation for the full table.
var transitions = map[Status]map[Trigger]rule{
	StatusPending: {
		Cancel:                 {transition, StatusCanceling},
		SagaCompleted:          {transition, StatusConfirmed},
		SagaPartiallyCompleted: {keep, StatusPending},
		SagaCompensated:        {transition, StatusRejected},
		SagaKept:               {keep, StatusPending},
	},
	StatusConfirmed: {
		Ship:                   {transition, StatusShipped},
		Cancel:                 {transition, StatusCanceling},
		SagaCompleted:          {keep, StatusConfirmed},
		SagaPartiallyCompleted: {transition, StatusPending},
		SagaCompensated:        {transition, StatusRejected},
		SagaKept:               {keep, StatusConfirmed},
	},
	StatusShipped: {
		Ship:                   {keep, StatusShipped},
		Deliver:                {transition, StatusDelivered},
		SagaCompleted:          {keep, StatusShipped},
		SagaPartiallyCompleted: {keep, StatusShipped},
		SagaCompensated:        {attention, StatusShipped},
		SagaKept:               {keep, StatusShipped},
	},
	StatusDelivered: {
		Deliver:                {keep, StatusDelivered},
		SagaCompleted:          {keep, StatusDelivered},
		SagaPartiallyCompleted: {keep, StatusDelivered},
		SagaCompensated:        {attention, StatusDelivered},
		SagaKept:               {keep, StatusDelivered},
	},
	StatusCanceling: {
		Cancel:                 {keep, StatusCanceling},
		SagaCompleted:          {keep, StatusCanceling},
		SagaPartiallyCompleted: {keep, StatusCanceling},
		SagaKept:               {transition, StatusPending},
		SagaCompensated:        {transition, StatusCanceled},
	},
	StatusCanceled: {
		Cancel:                 {keep, StatusCanceled},
		SagaCompleted:          {attention, StatusCanceled},
		SagaPartiallyCompleted: {attention, StatusCanceled},
		SagaCompensated:        {keep, StatusCanceled},
		SagaKept:               {attention, StatusCanceled},
	},
	StatusRejected: {
		SagaCompleted:          {attention, StatusRejected},
		SagaPartiallyCompleted: {attention, StatusRejected},
		SagaCompensated:        {keep, StatusRejected},
		SagaKept:               {attention, StatusRejected},
	},
}

// TransitionError indicates that a command is not allowed in the order's current status.
type TransitionError struct {
	OrderID int64
	Status  Status
	Trigger Trigger
	// TooOld is true if the status allows a cancel, but the order is older than CancelPeriod.
	TooOld bool
}

// CancelPeriod is how long after its creation an order can be canceled. It is Ebb's default
// retention period, after which Ebb no longer knows which steps to undo.
const CancelPeriod = 90 * 24 * time.Hour

func (e *TransitionError) Error() string {
	if e.TooOld {
		return fmt.Sprintf("order %d is too old for %s: its history is past the retention period; undo its steps manually at the destinations",
			e.OrderID, e.Trigger)
	}
	return fmt.Sprintf("order %d is %s: %s is not allowed%s", e.OrderID, e.Status, e.Trigger, e.hint())
}

func (e *TransitionError) hint() string {
	var from []string
	for _, s := range statuses {
		if c := transitions[s][e.Trigger]; c.ruleKind == transition {
			from = append(from, string(s))
		}
	}
	if e.Status == StatusPending && e.Trigger == Ship {
		return "; wait until it is CONFIRMED"
	}
	return "; the order must be " + strings.Join(from, " or ")
}
