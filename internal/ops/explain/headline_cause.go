package explain

import (
	"cmp"
	"fmt"
	"net/http"
	"time"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
)

const titleRetryRequested = "Retry requested"

// retryGrace is how long a handler may only ask for retries before its destination is down. consumers.RetryAfter may
// stand for a rate limit or for an outage, but a rate limit usually lets some call through within a minute.
const retryGrace = time.Minute

// describe returns the health of a destination and the reason why its steps are waiting. It decides both, so that
// they agree: a destination is not down if the headline blames Ebb, a proxy or a handler's code.
func (q *Queue) describe(kind StallKind) (wording.Health, wording.Headline) {
	failure := func(title string) wording.Headline {
		h := describeFailure(title, q.Name, q.Outage.Failure)
		h.Detail = cmp.Or(h.Detail, "Calls to "+q.Name+" are failing")
		return ForGroup(h, q.Steps)
	}
	if kind == Misconfigured || kind == Failing {
		if i, impeded := impedimentOf(q.Name, q.Outage.Failure); impeded {
			return wording.Up, i.headline
		}
	}
	switch {
	case kind == Paused:
		return wording.Paused, q.pauseHeadline()
	case kind == Misconfigured && q.Outage.Code == saga.ReasonUnauthorized:
		return wording.Down, failure("Credentials rejected")
	case kind == Misconfigured && q.Outage.Failure.Code == saga.ReasonNoEncryptionKey:
		return wording.Up, failure("Encryption key missing")
	case kind == Misconfigured && q.Outage.Failure.Code == saga.ReasonHandlerPanicked:
		return wording.Up, failure(titlePanicked)
	case kind == Misconfigured && IsInternal(q.Outage.Failure):
		return wording.Up, failure("Misconfigured")
	case kind == Misconfigured:
		return wording.Down, failure("Misconfigured")
	case kind == Blocked:
		return wording.Up, failure("Schema unavailable")
	case kind == Unattended:
		return wording.Up, q.unattendedHeadline()
	case q.Outage != nil && q.Outage.Failure.Status == http.StatusTooManyRequests:
		return wording.Slow, failure("Rate limited")
	case q.Outage != nil && q.Outage.IsHandlerRetry() && q.Now.Sub(q.Outage.Since) < retryGrace:
		return wording.Slow, failure(titleRetryRequested)
	case q.Outage != nil && q.Outage.IsHandlerRetry():
		return wording.Down, failure(titleRetryRequested)
	case q.Outage != nil && q.Outage.Failure.Code == saga.ReasonHandlerTimeout:
		return wording.Down, failure(titleTimedOut)
	case q.Outage != nil:
		return wording.Down, failure("API down")
	case q.Backlogged:
		return wording.Slow, q.queuedHeadline()
	}
	return wording.Up, q.queuedHeadline()
}

func (q *Queue) unattendedHeadline() wording.Headline {
	switch {
	case q.IsRemovedWithoutHandler():
		return wording.Headline{Title: "Handler unavailable", Detail: "The Go handler " + q.Name + " was removed, but still has calls to make"}
	case q.isHandler():
		return wording.Headline{Title: "Handler unavailable", Detail: "The Go handler " + q.Name + " is not running, or does not match its file"}
	case q.Unattended == saga.Undo.String():
		return wording.Headline{Title: NoCompensatorHeadline.Title, Detail: "No compensator is running for " + q.Name}
	}
	return wording.Headline{Title: "Calls not started", Detail: "No consumer is running for " + q.Name}
}

func (q *Queue) queuedHeadline() wording.Headline {
	h := wording.Headline{Title: "Queued", Detail: q.Name + " is busy"}
	switch key, limits := q.limit(); key {
	case limitConcurrency:
		h.Detail = fmt.Sprintf("%s is at its concurrency limit (%d in flight)", q.Name, q.Calling)
	case limitRate:
		h.Detail = fmt.Sprintf("%s is limited to %.3g calls per second", q.Name, 1/limits.RateInterval.Seconds())
	}
	return h
}

func (q *Queue) pauseHeadline() wording.Headline {
	h := wording.Headline{Title: "Paused", Detail: q.Pause.Who + " paused " + q.Name + ": “" + q.Pause.Reason + "”"}
	if q.Pause.Until != nil {
		h.Title = "Paused for " + timeLeft(q.Pause.Until.Sub(q.Now))
	}
	return h
}

// The keys of a destination file that can make calls queue.
const (
	limitConcurrency = "`concurrency`"
	limitRate        = "`rate_limit`"
)

// limit returns the key that is probably making calls queue, and the destination's limits.
func (q *Queue) limit() (string, config.Limits) {
	file, err := config.ParseStored(q.Name, q.File)
	switch {
	case err != nil: // the file is from a different release
	case q.Calling >= int64(file.Limits.Concurrency):
		return limitConcurrency, file.Limits
	case file.Limits.RateInterval > 0:
		return limitRate, file.Limits
	}
	return limitConcurrency + " or " + limitRate, config.Limits{}
}

// HoldHeadline describes the queue's hold, which must not be nil.
func (q *Queue) HoldHeadline() wording.Headline {
	if q.Hold.Failure == (saga.Failure{}) {
		return wording.Headline{Title: titleHeld, Detail: q.Name + " has failed too many requests"}
	}
	return ForGroup(rejectionHeadline(titleHeld, q.Name, q.Hold.Failure), q.Hold.Steps)
}

// DeadLettersHeadline describes a number of dead letters that have the same code.
func DeadLettersHeadline(code sagastore.DeadLetterCode, records int64) wording.Headline {
	h := wording.Headline{Title: "Dead letters"}
	switch code {
	case sagastore.DeadLetterDoubtfulEvent:
		h.Detail = wording.Quantity(records, "event") + " may be old or out of order"
	case sagastore.DeadLetterDoubtfulCancel:
		h.Detail = wording.Quantity(records, "cancel") + " may not be meant for what is now in effect"
	case sagastore.DeadLetterReusedID:
		h.Detail = wording.Quantity(records, "event") + " reused the ID of another"
	case sagastore.DeadLetterExpiredOutcome:
		h.Detail = wording.Quantity(records, "outcome") + " expired before the webhook got " + wording.Agree(records, "it", "them")
	default:
		h.Detail = wording.Quantity(records, "record") + " could not be processed"
	}
	return h
}

// UnmentionedHeadline describes the events of a source whose type no file mentions.
func UnmentionedHeadline(source string, events int64) wording.Headline {
	detail := wording.Quantity(events, "event") + " of " + source + wording.Agree(events, " was", " were") + " not delivered"
	return wording.Headline{Title: "Unknown events", Detail: detail}
}

// UnmatchedCancelsHeadline describes the canceled aggregates whose create event is unknown.
func UnmatchedCancelsHeadline(source string, aggregates int) wording.Headline {
	return wording.Headline{Title: "Canceled, but not undone", Detail: "Ebb has no create event for " + Count(aggregates, []string{source})}
}

// DelayedOutcomesHeadline describes the outcomes that wait for a retry of their source's webhook.
func DelayedOutcomesHeadline(source string) wording.Headline {
	return wording.Headline{Title: "Outcomes delayed", Detail: "Ebb has not been able to deliver them to the webhook of " + source}
}

// SkippedCancelsHeadline describes a bulk cancel that has left out the aggregates which had changed.
func SkippedCancelsHeadline(operation int64) wording.Headline {
	detail := fmt.Sprintf("Operation %d left out what had changed after its preview", operation)
	return wording.Headline{Title: "Cancel skipped", Detail: detail}
}

// StoppedCancelHeadline describes a bulk cancel that has stopped early.
func StoppedCancelHeadline(operation int64) wording.Headline {
	detail := fmt.Sprintf("Operation %d stopped before it reached the rest", operation)
	return wording.Headline{Title: "Cancel stopped", Detail: detail}
}
