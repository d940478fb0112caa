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
	if rejected.Code != dbidentity.OtherAddress {
		return fmt.Errorf("%w. Nothing was changed. To permanently fence off the other database, pass --takeover", err)
	}
	return &explainedError{err, rejected.What + ". Nothing was changed. Is this the database that production must use?\n" +
		"  No, it is a copy: stop its services. A copy needs its own Kafka cluster, and no access to your destinations.\n" +
		"  Yes, and the services keep their address: start them, or run this command with their EBB_DSN and EBB_DEPLOYMENT.\n" +
		"  Yes, and it has moved for good: preview the takeover, which fences off any other database, with " +
		suggest.Recover("").WithTakeover().DryRun().Code()}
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
		fmt.Fprintf(w, "foreign     identity %d at %s, since %s\n", id.Number, escape(id.Address), formatTime(id.Since))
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
		fmt.Fprintln(w, "foreign     these are not imported; your services may have seen their outcomes, which later ones replace")
	}
}
