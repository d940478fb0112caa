package main

import (
	"errors"
	"fmt"
	"io"

	"github.com/ebbline/ebb/internal/suggest"
	"github.com/ebbline/ebb/recovery"
	"github.com/ebbline/ebb/store/dbidentity"
)

func (c *recoverCmd) validateForeign() error {
	choice := recovery.ForeignChoice(c.Foreign)
	switch {
	case choice == "":
		return nil
	case choice != recovery.ImportForeign && choice != recovery.DoubtForeign:
		return fmt.Errorf("--foreign-results must be import or doubt, got %q", c.Foreign)
	case c.Source != "":
		return errors.New("--foreign-results applies to Ebb's database and cannot be combined with --source")
	}
	return nil
}

// withTakeoverHint explains when a takeover is right, if err says that the database does not own Kafka.
func withTakeoverHint(err error) error {
	rejected, ok := errors.AsType[*dbidentity.RejectedError](err)
	if !ok {
		return err
	}
	return &explainedError{err, rejected.What + ". Nothing was changed. " + takeoverChoice(rejected).String()}
}

func takeoverChoice(rejected *dbidentity.RejectedError) suggest.Choice {
	const question = "Is this the database that production must use?"
	takeover := suggest.Recover("").WithTakeover().DryRun()
	const effect = "that previews the takeover, which permanently fences off any other database"
	if rejected.Code != dbidentity.OtherAddress {
		return suggest.Ask(question, suggest.Answer{If: "you are unsure", Note: rejected.Fix()},
			takeover.If("it must replace the other one").WithNote(effect))
	}
	return suggest.Ask(question,
		suggest.Answer{If: "it is a copy", Note: "stop its services, and give it its own Kafka cluster and no access to your destinations"},
		suggest.Answer{If: "it is, and any service keeps its address", Note: "run this command with that service's EBB_DSN and EBB_DEPLOYMENT"},
		takeover.If("it has moved for good").WithNote(effect),
		suggest.RecoverNothingLost().WithTakeover().DryRun().If("it has moved, and you are certain that it has every commit").
			WithNote("that takeover puts no step in doubt"))
}

// explainedError replaces the message of an error, and keeps its exit code.
type explainedError struct {
	cause   error
	message string
}

func (e *explainedError) Error() string { return e.message }

func (e *explainedError) Unwrap() error { return e.cause }

// printForeign prints what the operator needs to choose a value for --foreign-results. f may be nil.
func printForeign(w io.Writer, f *recovery.Foreign) {
	if f == nil {
		return
	}
	for _, id := range f.Identities {
		printForeignIdentity(w, id)
	}
	if len(f.Identities) == 0 {
		fmt.Fprintln(w, "foreign     this database lacks results although its server has kept running: "+
			"a disk snapshot has run at its address, or its rows were deleted or reloaded")
	}
	if !f.From.IsZero() {
		fmt.Fprintf(w, "foreign     %d calls and %d journal entries from %s to %s\n",
			len(f.Calls), f.JournalEntries, formatTime(f.From), formatTime(f.To))
	}
	for _, call := range f.Calls[:min(maxPrintedRows, len(f.Calls))] {
		fmt.Fprintf(w, "CALL        %s  %s  %s  %s\n", formatTime(call.Time), escape(call.Source+"/"+call.AggregateID),
			escape(call.Destination), call.Result)
	}
	printUnlisted(w, "calls; use --json to list all", len(f.Calls)-maxPrintedRows)
	if f.Choice == recovery.DoubtForeign {
		fmt.Fprintln(w, "foreign     these are not imported, and no webhook sends their outcomes from now on; "+
			"check the orders if your service has seen them already")
	}
}

func printForeignIdentity(w io.Writer, id dbidentity.ForeignIdentity) {
	creator := "an operator's recovery"
	if id.Automatic {
		creator = "the monitor after a failover"
	}
	relation := "which this database's services have never used"
	if id.KnownAddress {
		relation = "which is your services' own address"
	}
	fmt.Fprintf(w, "foreign     identity %d, created by %s at %s\n", id.Number, creator, formatTime(id.Since))
	fmt.Fprintf(w, "            it was at %s, %s\n", escape(id.Address), relation)
	if !id.Doubted.IsZero() {
		fmt.Fprintf(w, "            it doubted the results from %s to %s, which are not imported in any case\n",
			formatTime(id.Doubted.From), formatTime(id.Doubted.To))
	}
}
