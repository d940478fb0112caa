package inspect

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/consumers/destinations"
	"github.com/ebbline/ebb/internal/heartbeat"
	"github.com/ebbline/ebb/internal/keyring"
	"github.com/ebbline/ebb/internal/suggest"
	"github.com/ebbline/ebb/saga"
	"github.com/ebbline/ebb/store/sagastore"
)

// isProblem reports whether the cause of a destination is more than a normal wait, which is brief or caused by load.
func (f Finding) isProblem() bool {
	return f.Impact.Late || f.Code != DestinationBehind && f.Code != SagaUnattended
}

// Database is a connection, a pool or a transaction.
type Database interface {
	Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error)
}

// hasFailed is the condition that the latest attempt of an unfinished step has failed.
const hasFailed = "(outage OR failure_code <> '' OR failure_status <> 0)"

// awaitsEbb excludes the steps that wait for the destination to finish a pending request, unless its poll fails.
const awaitsEbb = "(response_kind NOT IN ('polled', 'awaited') OR next_attempt_at <= statement_timestamp() OR " +
	"response_kind = 'polled' AND " + hasFailed + ")"

// callsOfStep is the table and the condition for the calls c of a step t.
const callsOfStep = "ebb.calls c WHERE c.saga_id = t.saga_id AND c.destination = t.destination AND c.direction = t.direction"

const (
	// systemicThreshold is the number of consecutive sagas that must be rate limited
	// before the destination is a more likely cause than the individual aggregates.
	systemicThreshold = 5
	// maxMeasured is the number of steps that may wait for a destination before their aggregates are no longer
	// counted and totaled. That takes three lookups each, on every refresh of the Status page.
	maxMeasured = 2000
	// lateThreshold is how long a step may stay due. A process with spare capacity claims it
	// immediately.
	lateThreshold = 5 * time.Minute
	// heartbeatTimeout is how long after its last heartbeat a process counts as running.
	heartbeatTimeout = 15 * time.Second
)

const startHandler = "start the program that registers the handler with `consumers.Add`"

// startHint returns the suggestion to start a service.
func startHint(service string) suggest.Fix {
	return suggest.Start(service).WithNote("or run " + suggest.Start(heartbeat.AllInOne).Code()).AddNote(suggest.WithCompose())
}

// Causes reports why aggregates are waiting for each destination. It omits steps that wait for other steps
// of the same aggregate, and those that wait for an operator unless a compensation hold has parked them.
func Causes(ctx context.Context, db Database, versions Versions) ([]Finding, error) {
	words, err := loadVocabulary(ctx, versions)
	if err != nil {
		return nil, err
	}
	queues, err := readQueues(ctx, db, words)
	if err != nil {
		return nil, err
	}
	var causes []Finding
	for _, q := range queues {
		if q.Pause != nil || q.Steps > 0 {
			causes = append(causes, q.cause())
		}
		if q.Hold != nil {
			causes = append(causes, q.hold())
		}
	}
	return causes, nil
}

// cause returns the primary reason why the destination's steps are waiting. It counts all of them, whatever their
// errors, because they have one remedy and most have not been tried. It omits only a direction that is known to work.
func (q *queue) cause() Finding {
	code, since, fix := q.classify()
	c := Finding{Code: code, Headline: q.headline(code), Fix: fix, Since: since.UTC()}
	c.Impact = &Impact{
		Source: q.Source, Destination: q.Name, Aggregates: q.Steps, waiting: q.Steps, Late: q.Late,
		Filter: Filter{Source: q.Source, Destination: q.Name, Step: StepActive},
	}
	switch {
	case code == SagaUnattended:
		c.Impact.direction = q.Unattended
	case code != DestinationPaused && q.Outage != nil:
		c.Impact.Late = c.Impact.Late || code == DestinationBehind && q.FailingLong
		c.Impact.failure = q.Outage.Failure
		c.Impact.Reason = q.Outage.Reason
		c.Impact.Diagnosis = diagnosis(q.Outage.Failure, q.Outage.Reason)
		c.Impact.NextTry = q.Due.UTC()
		if q.Outage.OtherDirectionWorks {
			c.Impact.direction = q.Outage.Direction
			c.Impact.Filter.Direction = q.Outage.Direction
			c.Impact.Aggregates = q.Outage.Steps
		}
	case code == DestinationBehind:
		c.Impact.Late = q.Backlogged // stepGroups reports the steps that have failed
	}
	c.Impact.Approximate = c.Impact.Aggregates > maxMeasured
	c.describe()
	return c
}

// classify returns the code of the primary reason, when it began and what to do about it.
func (q *queue) classify() (code Code, since time.Time, fix suggest.Fix) {
	switch {
	case q.Pause != nil:
		resume := suggest.ResumeDestination(q.Name)
		return DestinationPaused, q.Pause.Since, resume.WithChoice(resumeChoice(resume))
	case q.Outage != nil && q.Outage.Failure.Code == saga.ReasonUnreadableEvent:
		const note = "start the schema registry, or register the schema; calls resume automatically"
		return DestinationBlocked, q.Outage.Since, suggest.Fix{Note: note}
	case q.Outage != nil && q.Outage.needsOperator():
		return DestinationMisconfigured, q.Outage.Since, suggest.Fix{Note: q.suggestedFix()}
	case q.Outage != nil && !q.Outage.Throttled:
		pause := suggest.PauseDestination(q.Name).Code()
		note := "wait for the destination to recover, or run " + pause + " to stop retrying"
		return DestinationFailing, q.Outage.Since, suggest.Fix{Note: note}
	case q.Unattended != "" && q.isHandler():
		return SagaUnattended, q.Since, suggest.Fix{Note: startHandler}
	case q.Unattended == saga.Undo.String():
		return SagaUnattended, q.Since, startHint(heartbeat.Compensator)
	case q.Unattended != "":
		return SagaUnattended, q.Since, startHint(heartbeat.Consumer(""))
	case q.Outage != nil:
		note := "wait for the calls to be retried, or check the limits of the destination's API"
		return DestinationBehind, q.Outage.Since, suggest.Fix{Note: note}
	case q.FailingLong: // failures hold slots and open the circuit breaker, so a higher limit may not help
		return DestinationBehind, q.Since, suggest.Fix{Note: "wait for the backlog to drain, and first fix the calls that keep failing"}
	}
	key, _ := q.limit()
	return DestinationBehind, q.Since, suggest.Fix{Note: "wait for the backlog to drain, or raise " + key + " in the destination file"}
}

func (q *queue) isHandler() bool {
	return destinations.IsHandler(&sagastore.Version{Destination: sagastore.Destination{Source: q.File}})
}

// suggestedFix returns the suggested fix for a misconfigured destination.
func (q *queue) suggestedFix() string {
	switch q.Outage.Code {
	case saga.ReasonUnauthorized:
		return "update the credential that `auth` references in the destination file; calls resume automatically"
	case saga.ReasonNoEncryptionKey:
		return "add that key to `" + keyring.Env + "`, after the current one and a comma, and restart the services; calls resume automatically"
	case saga.ReasonInvalidEnv:
		return suggest.SetVariable(q.Outage.Failure.Name, "destinations.env")
	}
	return "fix the destination file or the value it references; calls resume automatically, but a changed undo waits for `ebb saga retry`"
}

func formatTime(t *time.Time) string { return t.UTC().Format("2006-01-02 15:04:05Z") }

// resumeChoice returns the choice whether to resume something that an operator has paused.
func resumeChoice(resume suggest.Command) suggest.Choice {
	return suggest.Ask("Is the reason for the pause gone?", resume.If("it is"), suggest.Answer{If: "it is not", Note: "leave it paused"})
}
