package main

import (
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/internal/ops/bulk"
	"github.com/ebbline/ebb/internal/ops/sheet"
	"github.com/ebbline/ebb/internal/parse/spreadsheet"
	"github.com/ebbline/ebb/internal/wording"
)

type sagaSheetCmd struct {
	Format spreadsheet.Format `default:"csv" enum:"csv,xlsx" help:"File format: csv for programs, or xlsx for a spreadsheet."`

	sagaFilter
	dbFlags
}

func (sagaSheetCmd) Help() string {
	return `Requires --destination. For undos, add --direction undo. Take the destinations in the order in which "ebb status" lists them.

Look each call up at the destination, and fill in its answer: happened, not-happened or rejected. For a call that
happened, add the response as JSON, with the fields in the column "needs". If you do not know, leave the answer blank,
and the call stays in doubt. Then pass the sheet to "ebb saga answer".

For a spreadsheet, add --format xlsx. In a CSV file, it would turn an ID such as 007 into 7.

Example:

  ebb saga sheet --destination billing > sheet.csv`
}

func (c *sagaSheetCmd) Run(e *env) error {
	if c.Format == spreadsheet.XLSX && e.json {
		return cmderr.Usage(errors.New("choose either --format xlsx or --json"))
	}
	if c.Format == spreadsheet.XLSX && e.live {
		return cmderr.Usage(errors.New("a terminal cannot show a workbook; add > sheet.xlsx"))
	}
	r, err := e.openOrders(c.dbFlags)
	if err != nil {
		return err
	}
	defer r.Close()
	questions, err := bulk.Questions(e.ctx, inspectConfig(r.Env, r.Store), c.filter())
	if err != nil {
		return err
	}
	if e.json {
		return printList(e, questions, nil)
	}
	if len(questions) == 0 {
		fmt.Fprintln(e.stderr, "ebb: no matching call waits for an answer, so the sheet has no rows")
	}
	return sheet.Write(e.stdout, questions, c.Format)
}

type sagaAnswerCmd struct {
	File string `arg:"" optional:"" help:"The sheet as CSV or .xlsx, or - for standard input." nonempty:""`

	Status          int  `help:"HTTP status of the responses. Defaults to 200." name:"response-status" placeholder:"CODE"`
	WithoutResponse bool `help:"Accept responses that lack a needed field. The undo or later step must then be made manually."`
	bulkFlags
	dbFlags
}

func (sagaAnswerCmd) Help() string {
	return `Each answer has the effect of the "ebb saga record" command of that name. Ebb sends each call or undo whose answer is
not-happened, if its order still needs it. An answer of rejected normally undoes the order. The preview lists what Ebb would send.

A call stays in doubt if its row is blank, missing, repeated or out of date. The preview lists every row, with mistakes first.

Example:

  ebb saga answer sheet.csv --wait --reason "see the gateway's report"`
}

func (c *sagaAnswerCmd) Run(e *env) error {
	s := bulk.Selection{Action: bulk.Resolve}
	if c.Plan != "" {
		if c.File != "" || c.Status != 0 || c.WithoutResponse {
			return cmderr.Usage(errors.New("the plan already has the answers, so leave out the sheet and its options"))
		}
		return c.startOperation(e, c.dbFlags, s, nil)
	}
	if c.File == "" {
		return cmderr.Usage(errors.New("name the sheet that you have filled in, or - for standard input"))
	}

	in, err := openInput(c.File)
	if err != nil {
		return cmderr.Usage(err)
	}
	defer in.Close()
	s.Sheet, err = bulk.ReadSheet(in)
	if err != nil {
		return err
	}
	s.Sheet.Status = c.Status
	s.Sheet.WithoutResponse = c.WithoutResponse
	return c.startOperation(e, c.dbFlags, s, nil)
}

// printSheetRows prints what a plan does with each row of its sheet.
func printSheetRows(w io.Writer, rows []bulk.PlannedRow) {
	cells := make([][]string, len(rows))
	for i, row := range rows {
		line := "-"
		if row.Line > 0 {
			line = strconv.Itoa(row.Line)
		}
		aggregate := strings.TrimSpace(row.Aggregate + " " + wording.Shorten(row.AggregateID))
		cells[i] = []string{line, orDash(escape(aggregate)), orDash(string(row.Answer)), escape(describeRow(row))}
	}
	printTable(w, "rows", []string{"LINE", "AGGREGATE", "ANSWER", "EFFECT"}, cells)
}

func describeRow(row bulk.PlannedRow) string {
	if row.IsMistake {
		return "mistake: " + wording.Shorten(row.Unused)
	}
	if row.Unused != "" {
		return "none: " + row.Unused
	}
	var effects []string
	for _, step := range row.Steps {
		effect := strings.TrimSpace(string(step.Effect) + " " + step.Destination)
		switch {
		case step.Undo != "":
			effect += " (" + step.Undo + ")"
		case step.StoredUndo != "":
			effect += " (undo, sent only if needed later: " + wording.Shorten(step.StoredUndo) + ")"
		}
		effects = append(effects, effect)
	}
	return strings.Join(effects, ", ")
}
