package suggest

import (
	"strconv"
	"strings"
	"time"
)

// StatusAll shows the status, and also lists the checks that pass.
func StatusAll() Command { return command("status").with("--all") }

// ForgetStoppedProcesses clears the problems about processes that were removed intentionally.
func ForgetStoppedProcesses() Command { return command("status").with("--prune") }

// Why explains the state of a saga, or of an aggregate given as SOURCE/ID.
func Why(id string) Command { return command("why", id) }

// ShowSaga shows a saga, or the sagas of an aggregate given as SOURCE/ID.
func ShowSaga(id string) Command { return command("saga show", id) }

// ListSagas lists the sagas in a state.
func ListSagas(state string) Command { return command("saga list").withValue("--state", state) }

// ListSagasNeedingAttention lists the sagas of the aggregates that require operator action.
func ListSagasNeedingAttention() Command {
	return command("saga list").withValue("--status", "needs-action")
}

// ListSkipped lists the sagas in which a false condition has skipped a destination's call.
func ListSkipped(destination string) Command {
	return command("saga list").withValue("--destination", destination).withValue("--step", "SKIPPED")
}

// ListRejected lists the sagas that a destination's rejections failed in a period, which excludes its end.
func ListRejected(destination string, since, until time.Time) Command {
	c := command("saga list").withValue("--destination", destination).withValue("--step", "REJECTED")
	c = c.withValue("--rejected-since", since.UTC().Format(time.RFC3339Nano))
	return c.withValue("--rejected-until", until.UTC().Format(time.RFC3339Nano))
}

// Cancel cancels an aggregate given as SOURCE/ID.
func Cancel(aggregate string) Command {
	return command("saga cancel", aggregate).withReason().withStake(final)
}

// Keep dismisses the cancellation or rejection of a saga that is past its pivot.
func Keep(sagaID string) Command {
	return command("saga keep", sagaID).withReason().withStake(final)
}

// Compensate undoes a saga's completed steps.
func Compensate(sagaID string) Command {
	return command("saga undo", sagaID).withReason().withStake(final)
}

// Retry retries the parked step of a saga or an aggregate at a destination. If code is not empty, the step must have it.
func Retry(ref, destination, code string) Command {
	return command("saga retry", ref).withValue("--destination", destination).withValue("--code", code).withReason().withStake(continuing)
}

// RetrySaga retries all parked steps of a saga.
func RetrySaga(sagaID string) Command {
	return command("saga retry", sagaID).withReason().withStake(final)
}

// SkipSaga skips all parked steps of a saga.
func SkipSaga(sagaID string) Command {
	return verdictCommand(Skip, sagaID).withReason().withStake(final)
}

// Steps selects the parked steps that have the same problem.
type Steps struct{ Destination, Direction, Code, Error string }

func (c Command) withSteps(s Steps) Command {
	c = c.withValue("--destination", s.Destination).withValue("--direction", s.Direction)
	c = c.withValue("--step", "PARKED") // a retry would also select the steps that are being looked up
	return c.withValue("--code", s.Code).withValue("--error", s.Error)
}

// RetryAll retries parked steps.
func RetryAll(s Steps) Command {
	return command("saga retry").withSteps(s).withReason().withStake(continuing)
}

// Verdict is an operator's finding about a step. Its value is the subcommand of `ebb saga` that records it.
type Verdict string

// Verdicts.
const (
	Happened        Verdict = "record happened"
	NotHappened     Verdict = "record not-happened"
	Rejected        Verdict = "record rejected"
	Manual          Verdict = "record manual"
	NotNeeded       Verdict = "record not-needed"
	Skip            Verdict = "skip"
	SendNow         Verdict = "send-now"
	AcceptConflict  Verdict = "accept-conflict"
	DismissConflict Verdict = "dismiss-conflict"
)

// Resolve records a verdict on one step. The direction is do or undo.
func Resolve(sagaID, destination, direction string, v Verdict) Command {
	c := verdictCommand(v, sagaID, destination)
	if direction == "undo" {
		c.operands = append(c.operands, direction)
	}
	if v == Happened && direction == "do" { // the undo request is built from the response
		c = c.withValue("--response", filePlaceholder)
	}
	return c.withReason().withStake(final)
}

// StopUndo gives up a rejected undo, and the undos that wait for it.
func StopUndo(sagaID, destination string) Command {
	return command("saga stop-undo", sagaID, destination).withReason().withStake(final)
}

// ResolveAll records a verdict on parked steps.
func ResolveAll(s Steps, v Verdict) Command {
	return verdictCommand(v).withSteps(s).withReason().withStake(final)
}

// ResolveCallsTo records a verdict on all calls to a destination that allow it, but not on their undos.
func ResolveCallsTo(destination string, v Verdict) Command {
	return verdictCommand(v).withValue("--destination", destination).withValue("--direction", "do").withReason().withStake(final)
}

// SendScheduled ends the delay of a destination's calls, for the events before a time.
func SendScheduled(destination string, until time.Time) Command {
	c := verdictCommand(SendNow).withValue("--destination", destination)
	return c.withValue("--until", until.UTC().Format(time.RFC3339)).withReason().withStake(final)
}

func verdictCommand(v Verdict, operands ...string) Command {
	c := command("saga "+string(v), operands...)
	if v == Manual {
		return c.withValue("--reference", referencePlaceholder).with("--without-response")
	}
	return c
}

// WriteSheet prints the answer sheet for a destination's calls in doubt. The direction is do or undo.
func WriteSheet(destination, direction string) Command {
	return command("saga sheet").withValue("--destination", destination).withValue("--direction", direction)
}

// PauseDestination stops the calls to a destination.
func PauseDestination(name string) Command { return command("destination pause", name).withReason() }

// ResumeDestination resumes the calls to a destination.
func ResumeDestination(name string) Command {
	return command("destination resume", name).withReason().withEvidence(StatusAll()).withStake(continuing)
}

// DismissWebhook stops polling for a finished call that a webhook has named.
func DismissWebhook(destination, vendorID string) Command {
	return command("destination dismiss-webhook", destination, vendorID).withReason().withEvidence(StatusAll())
}

// CompensateHeld compensates the sagas that a destination's compensation hold has parked.
func CompensateHeld(destination string) Command {
	return command("saga undo-held").withValue("--destination", destination).withReason().withStake(final)
}

// RetryHeld retries the steps that a destination's compensation hold has parked.
func RetryHeld(destination string) Command {
	return command("saga retry").withValue("--destination", destination).withValue("--step", "HELD").withReason().withStake(continuing)
}

// ShowOperation shows the progress of a bulk operation.
func ShowOperation(id int64) Command { return command("operation show", number(id)) }

// ResumeOperation resumes a paused bulk operation.
func ResumeOperation(id int64) Command {
	return command("operation resume", number(id)).withReason().withEvidence(ShowOperation(id))
}

// AcceptSkippedCancels gives up on the cancels that an operation has skipped or never reached.
func AcceptSkippedCancels(operation int64) Command {
	return command("saga cancel").with("--accept-loss").withValue("--operation", number(operation)).withReason().withStake(final)
}

// ListDeadLetters lists the open dead letters.
func ListDeadLetters() Command { return command("dlq list") }

// ShowDeadLetter shows a dead letter with its record.
func ShowDeadLetter(id int64) Command { return command("dlq show", number(id)) }

// RetryDeadLetter processes dead letters again, in the given order.
func RetryDeadLetter(ids ...int64) Command {
	return command("dlq retry", numbers(ids)...).withReason().withStake(final)
}

// DismissDeadLetter gives up on dead letters.
func DismissDeadLetter(ids ...int64) Command {
	return command("dlq dismiss", numbers(ids)...).withReason().withStake(final)
}

// RetryDeadLetters processes the dead letters of a topic again, or all of them if topic is empty.
func RetryDeadLetters(topic string) Command {
	return command("dlq retry").withValue("--topic", topic).withReason().withStake(final)
}

// DismissDeadLetters gives up on the dead letters of a topic, or on all of them if topic is empty.
func DismissDeadLetters(topic string) Command {
	return command("dlq dismiss").withValue("--topic", topic).withReason().withStake(final)
}

// WithCause limits a command on dead letters to those with a code.
func (c Command) WithCause(code string) Command { return c.withValue("--cause", code) }

func number(id int64) string { return strconv.FormatInt(id, 10) }

func numbers(ids []int64) (operands []string) {
	for _, id := range ids {
		operands = append(operands, number(id))
	}
	return operands
}

// Recover repairs the stream of a source. With an empty source, it recovers Ebb's own database and
// stream, for which all services must be stopped.
func Recover(source string) Command { return command("recover").withValue("--source", source) }

// RecoverSince is like [Recover], and also republishes the missing rows written at or after a time.
// If since is zero, the operator must supply it.
func RecoverSince(source string, since time.Time) Command {
	if since.IsZero() {
		return Recover(source).withValue("--since", timePlaceholder)
	}
	return Recover(source).withValue("--since", since.UTC().Format(time.RFC3339))
}

// BackfillSince sends the rows that predate a source and were written at or after a time. If since is zero, the operator
// must supply it.
func BackfillSince(source string, since time.Time) Command {
	if since.IsZero() {
		return backfill(source).withValue("--since", timePlaceholder)
	}
	return backfill(source).withValue("--since", since.UTC().Format(time.RFC3339))
}

// BackfillAll sends all rows that predate a source.
func BackfillAll(source string) Command { return backfill(source).with("--all") }

// BackfillNone says that the rows that predate a source need no delivery.
func BackfillNone(source string) Command { return backfill(source).with("--none") }

func backfill(source string) Command {
	return command("source backfill", source).withReason().withStake(final)
}

// AcceptLoss is like [Recover], and acknowledges a loss that the operator has reconciled.
func AcceptLoss(source string) Command {
	return Recover(source).with("--accept-loss").withEvidence(Recover(source).DryRun())
}

// RecoverNothingLost is like [Recover], and asserts that Ebb's database has every commit.
func RecoverNothingLost() Command { return Recover("").with("--nothing-lost").withStake(final) }

// ImportForeignResults is like [Recover] for Ebb's database, and restores the results that another database has published.
func ImportForeignResults() Command {
	return Recover("").withValue("--foreign-results", "import").withStake(final)
}

// Replay sends a destination the events that it has missed, from the time first up to and including the time last.
//
// The period is exact to the microsecond, as PostgreSQL stores times. A whole second could include an order that another
// provider charged just before the period began.
func Replay(destination string, first, last time.Time) Command {
	since := first.UTC().Truncate(time.Microsecond)
	until := last.UTC().Truncate(time.Microsecond).Add(time.Microsecond) // --until is exclusive
	c := command("replay", destination).withValue("--since", since.Format(time.RFC3339Nano))
	return c.withValue("--until", until.Format(time.RFC3339Nano)).withReason().withStake(final)
}

// ReplayAggregate sends a destination the events of one aggregate that it has missed.
func ReplayAggregate(destination, ref string) Command {
	return command("replay", destination, ref).withReason().withStake(final)
}

// AndWait makes a bulk command return only when its operation has finished.
func (c Command) AndWait() Command {
	c.wait = true
	return c
}

// AcceptMissedEvents gives up on the events that a destination missed while it was inactive or unsubscribed.
func AcceptMissedEvents(destination string) Command {
	return command("replay", destination).with("--accept-loss").withReason().withStake(final)
}

// RemoveSource unregisters a source whose rows have all been streamed.
func RemoveSource(source string) Command { return command("source remove", source) }

// ForceRemoveSource unregisters a source and discards the rows that have not been streamed.
func ForceRemoveSource(source string) Command {
	return RemoveSource(source).with("--force").withEvidence(Recover(source).DryRun())
}

// RestartConnector restarts or resumes the connector of a source.
func RestartConnector(source string) Command {
	return command("admin connector restart").withValue("--source", source)
}

// Apply applies the source and destination files, and the connectors.
func Apply() Command { return command("apply") }

// ApplyUnlessWatched returns the step that follows an edit, for a note that cannot know whether a watcher
// runs. One does under `ebb up` and in the sample's Compose stack.
func ApplyUnlessWatched() string { return "run " + Apply().Code() + " unless Ebb watches the files" }

// Check validates the source and destination files.
func Check() Command { return command("check") }

// Destinations returns c for the destination files in dir. It applies to [Apply] and [Check].
func (c Command) Destinations(dir string) Command { return c.withValue("--destinations", dir) }

// Prune is like [Apply], and also removes the sources and destinations that have no file.
func Prune() Command { return Apply().with("--prune").withStake(final) }

// Erase erases the data of an aggregate given as SOURCE/ID.
func Erase(aggregate string) Command { return command("admin erase", aggregate).withReason() }

// Migrate creates or upgrades Ebb's tables, topics and schemas.
func Migrate() Command { return command("admin migrate") }

// EventFormat sets the format of Ebb's events in a new database.
func (c Command) EventFormat(format string) Command { return c.withValue("--event-format", format) }

// Start runs a service, given by the name in its heartbeat, until it is interrupted.
func Start(service string) Command {
	if name, _, _ := strings.Cut(service, " "); name == "up" || name == "apply" {
		return command(service)
	}
	return command("run " + service)
}

// WithCompose returns the alternative to [Start], for a note, or "" if a project's Compose stack has no such service.
//
// Unlike `docker compose restart`, its command gives the container its changed variables. Without --no-deps and the
// service's name, it would also apply whichever files are on the disk.
func WithCompose(service string) string {
	name, _, _ := strings.Cut(service, " ")
	switch name {
	case "up", "apply":
		return ""
	case "consumer":
		name = "consumers"
	}
	return "with Docker Compose, run `docker compose up --detach --no-deps " + name + "`"
}

// SaveWithCompose returns how to give a variable to a Compose stack. file names an env file in the
// project's secrets directory.
func SaveWithCompose(file string) string {
	return "with Docker Compose, save it in secrets/" + file + " and run `deploy/compose/deploy`"
}

// SetVariable returns the advice for an environment variable that Ebb's services lack. file is as for
// [SaveWithCompose].
func SetVariable(name, file string) string {
	return "set " + name + " for Ebb's services and restart them; " + SaveWithCompose(file)
}
