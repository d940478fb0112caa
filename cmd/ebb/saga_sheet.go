package main

import (
	"errors"
	"fmt"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/internal/ops/bulk"
	"github.com/ebbline/ebb/internal/ops/sheet"
)

type sagaSheetCmd struct {
	sagaFilter
	dbFlags
}

func (sagaSheetCmd) Help() string {
	return `Requires --destination. For undos, add --direction undo. Take the destinations in the order in which "ebb status" lists them.

The sheet is CSV. Look each call up at the destination, and fill in its answer: happened, not-happened or rejected. For a
call that happened, add the response as JSON, with the fields in the column "needs". If you do not know, leave the answer
blank, and the call stays in doubt. Then pass the sheet to "ebb saga answer".

Example:

  ebb saga sheet --destination billing > sheet.csv`
}

func (c *sagaSheetCmd) Run(e *env) error {
	r, err := e.openReader(c.dbFlags)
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
	return sheet.Write(e.stdout, questions)
}

type sagaAnswerCmd struct {
	File string `arg:"" optional:"" help:"The sheet, or - for standard input." nonempty:""`

	Status          int  `help:"HTTP status of the responses. Defaults to 200." name:"response-status" placeholder:"CODE"`
	WithoutResponse bool `help:"Accept responses that lack a needed field. The undo or later step must then be made manually."`
	bulkFlags
	dbFlags
}

func (sagaAnswerCmd) Help() string {
	return `Each answer has the effect of the "ebb saga record" command of that name. Ebb sends each call or undo whose answer is
not-happened, if its order still needs it. An answer of rejected normally undoes the order. The preview lists what Ebb would send.

A call stays in doubt if its row is blank, missing, repeated or out of date. The preview gives the reason.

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
	answers, err := sheet.Read(in)
	if err != nil {
		return err
	}
	s.Sheet = &bulk.Sheet{Answers: answers, Status: c.Status, WithoutResponse: c.WithoutResponse}
	return c.startOperation(e, c.dbFlags, s, nil)
}
