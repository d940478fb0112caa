package main

import (
	"errors"
	"fmt"
	"io"

	"github.com/ebbline/ebb/internal/recovery"
	"github.com/ebbline/ebb/internal/store/dbidentity"
)

func (c *recoverCmd) validateForeign() error {
	switch {
	case c.Foreign == "":
		return nil
	case c.Foreign != "import":
		return fmt.Errorf("--foreign-results must be import, got %q", c.Foreign)
	case c.Source != "":
		return errors.New("--foreign-results applies to Ebb's database and cannot be combined with --source")
	}
	return nil
}

// printForeign prints what the operator needs to decide on --foreign-results. f may be nil.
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
}
