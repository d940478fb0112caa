// Package order is the order service's domain model. It defines the order state machine, order
// events and the effects of saga outcomes, independently of any database or wire format.
//
// This package is not a supported API, and can change in any release.
//
// # State machine
//
// Clients can ship, deliver and cancel an order, and the pipeline reports the outcomes of the saga
// started by the order's create event. In the table, "=" succeeds without changing the status, "!"
// keeps the status and flags the order for an operator, and "-" is rejected.
//
//	status     Ship     Deliver    Cancel     SagaCompleted  SagaPartiallyCompleted  SagaCompensated  SagaKept
//	PENDING    -        -          CANCELING  CONFIRMED      =                       REJECTED         =
//	CONFIRMED  SHIPPED  -          CANCELING  =              PENDING                 REJECTED         =
//	SHIPPED    =        DELIVERED  -          =              =                       !                =
//	DELIVERED  -        =          -          =              =                       !                =
//	CANCELING  -        -          =          =              =                       CANCELED         PENDING
//	CANCELED   -        -          =          !              !                       =                !
//	REJECTED   -        -          -          !              !                       =                !
//
// Some transitions need explanation:
//
//   - Commands are idempotent. A no-op (Ship in SHIPPED, Cancel in CANCELING or CANCELED)
//     succeeds without a new event, so that a client can retry after a lost response.
//   - A PENDING order cannot be shipped, because its saga may still be compensated.
//   - SagaCompleted in CANCELING: the saga finished before the cancellation reached it. It is now
//     being compensated, and the order waits for SagaCompensated.
//   - SagaPartiallyCompleted never confirms an order, because the call that an operator gave up on
//     may be the charge. The order's Attention field names that call. SagaCompleted follows if the
//     operator resolves it after all.
//   - SagaPartiallyCompleted in CONFIRMED: a call was undone to be made again, and then given up.
//   - SagaCompensated in PENDING or CONFIRMED leads to CANCELED instead if an operator canceled the
//     saga in Ebb. The outcome is how the service learns of that cancel.
//   - SagaCompensated in CONFIRMED: a completed saga was compensated later.
//   - SagaCompensated in SHIPPED or DELIVERED: as above, but the goods have already shipped. A
//     status change cannot reverse that, so an operator must decide.
//   - SagaCompensated in CANCELED or REJECTED: the saga was reopened because a step turned out to
//     have taken effect, and that step has now been undone too.
//   - SagaKept in CANCELING: the cancellation arrived after the saga's pivot, and an operator
//     rejected it. SagaCompleted follows if the saga is completed.
//   - SagaCompleted, SagaPartiallyCompleted and SagaKept in CANCELED or REJECTED contradict an
//     earlier outcome.
//
// SagaParked and SagaResumed never change the status. They only set and clear the order's Attention
// field.
//
// # Invariants
//
//   - Only the create event's saga affects the order. Outcomes of the sagas of later events are
//     reported as OtherSaga and ignored.
//   - An outcome whose revision is not greater than the last one applied is reported as Stale and
//     ignored, so outcomes may safely be duplicated or reordered.
//   - Version counts the order's events, starting at 1 for creation. Outcomes are not order events
//     and do not increment it.
//   - An Amount is an exact decimal string. Numbers are never converted to floating point.
package order
