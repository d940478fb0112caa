package main

import (
	"encoding/base64"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"time"
	"unicode/utf8"

	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

type dlqCmd struct {
	List    dlqListCmd    `cmd:"" help:"List dead letters, most recent first."`
	Show    dlqShowCmd    `cmd:"" help:"Show a dead letter with its original bytes and headers."`
	Retry   dlqRetryCmd   `cmd:"" help:"Reprocess dead letters after fixing the cause."`
	Dismiss dlqDismissCmd `cmd:"" help:"Dismiss dead letters that were resolved elsewhere or need no action."`
}

type dlqListCmd struct {
	Filter inspect.DeadLetterFilter `embed:"" group:"Filters"`
	Groups bool                     `help:"Show counts by topic and reason instead of individual dead letters." xor:"page"`
	After  int64                    `help:"ID of the last dead letter on the previous page." placeholder:"ID" xor:"page"`
	limitFlag
	dbFlags
}

func (dlqListCmd) Help() string {
	return `A dead letter is an event or outcome that Ebb has not delivered. For example, its ID, type or key cannot be read, or no
file mentions its type. It is stored once for all consumers. Use "ebb dlq retry" to reprocess dead letters, or
"ebb dlq dismiss" to discard them.

A cancel whose create event Ebb does not have is a dead letter too, with the aggregate's ID as its key. A retry does not
help. Undo the aggregate at its destinations yourself, and then dismiss the dead letter.

So is an event that "ebb recover" has held. Its aggregate waits until you retry or dismiss it. The order of this list is
not the order of the commits. "ebb dlq show" lists the held events of one aggregate, and says how to release them.

Each dead letter has a code, which --cause selects: unprocessable, unmentioned, held, reused_id, doubtful_event,
doubtful_cancel, unmatched_cancel, delayed_outcome or expired_outcome. Any other value of --cause is searched for in
the reasons.

Examples:

  ebb dlq list --groups
  ebb dlq list --topic outbox.event.booking --json | jq -r .reason`
}

func (c *dlqListCmd) Run(e *env) error {
	r, err := e.openOrders(c.dbFlags)
	if err != nil {
		return err
	}
	defer r.Close()
	if c.Groups {
		groups, err := inspect.DeadLetterGroups(e.ctx, r.Pool, c.Filter)
		if err != nil {
			return err
		}
		return printList(e, groups[:min(len(groups), int(c.Limit))], c.printGroups)
	}
	letters, err := inspect.DeadLetters(e.ctx, r.Pool, c.Filter, c.After, int(c.Limit))
	if err != nil {
		return err
	}
	return printList(e, letters, func(w io.Writer, letters []inspect.DeadLetter) {
		rows := make([][]string, len(letters))
		codes := map[sagastore.DeadLetterCode]int64{}
		for i, l := range letters {
			codes[l.Code] = l.ID
			rows[i] = []string{strconv.FormatInt(l.ID, 10), formatBytes(l.Key), l.Topic, formatTime(l.At), string(l.Code), l.Reason}
		}
		printTable(w, "dead letters", []string{"ID", "KEY", "TOPIC", "STORED", "CODE", "REASON"}, rows)
		if len(letters) == int(c.Limit) {
			fmt.Fprintf(w, "more: --after %d\n", letters[len(letters)-1].ID)
		}
		c.printAdvice(w, codes)
	})
}

func (c *dlqListCmd) printGroups(w io.Writer, groups []inspect.DeadLetterGroup) {
	rows := make([][]string, len(groups))
	codes := map[sagastore.DeadLetterCode]int64{}
	for i, g := range groups {
		codes[g.Code] = 0
		rows[i] = []string{strconv.FormatInt(g.Count, 10), g.Topic, formatTime(g.First), formatTime(g.Last), g.Reason}
	}
	printTable(w, "dead letters", []string{"COUNT", "TOPIC", "FIRST", "LAST", "REASON"}, rows)
	c.printAdvice(w, codes)
}

// printAdvice says what to do about the dead letters with each of the listed codes. listed has the ID of an
// example of each, or zero.
func (c *dlqListCmd) printAdvice(w io.Writer, listed map[sagastore.DeadLetterCode]int64) {
	f := c.Filter
	for _, code := range slices.Sorted(maps.Keys(listed)) {
		advice := explain.DeadLettersAdvice(code, f.Topic)
		listsAll := f.Since.IsZero() && f.Until.IsZero() && (f.Cause == "" || f.Cause == string(code))
		list := suggest.ListDeadLetters().WithCause(string(code))
		switch {
		case !listsAll: // the advice would also act on dead letters that the operator has not seen
			advice = list.WithNote("lists all with this code, and says what to do")
		case listed[code] != 0 && slices.Equal(advice.Args, list.Args()):
			advice = suggest.ShowDeadLetter(listed[code]).WithChoice(advice.Choice)
		}
		printFix(w, "", advice)
	}
}

type dlqShowCmd struct {
	dbFlags
	ID  int64 `arg:"" help:"Dead letter ID."`
	Raw bool  `help:"Write only the raw record value to standard output."`
}

func (dlqShowCmd) Help() string {
	return `Examples:

  ebb dlq show 7
  ebb dlq show 7 --raw > value.bin`
}

func (c *dlqShowCmd) Run(e *env) error {
	r, err := e.openOrders(c.dbFlags)
	if err != nil {
		return err
	}
	defer r.Close()
	l, err := inspect.DeadLetterByID(e.ctx, r.Pool, r.Store, c.ID)
	if err != nil {
		return err
	}
	if c.Raw {
		_, err := e.stdout.Write(l.Value)
		return err
	}
	return printOne(e, l, func(w io.Writer, l inspect.FullDeadLetter) {
		fmt.Fprintf(w, "dead letter %d, stored %s\n", l.ID, formatTime(l.At))
		if l.Resolution != "" {
			fmt.Fprintf(w, "resolved: %s\n", escape(l.Resolution))
		}
		fmt.Fprintf(w, "position: %s\n", formatPosition(l.DeadLetter))
		fmt.Fprintf(w, "reason:   %s\n", escape(l.Reason))
		printDeadLetterContent(w, l)
		if l.Held != nil {
			printHeldAggregate(w, l.DeadLetter, *l.Held)
		} else if l.Resolution == "" {
			printFix(w, "", l.Advice().After(suggest.ShowDeadLetter(l.ID)))
		}
	})
}

func printDeadLetterContent(w io.Writer, l inspect.FullDeadLetter) {
	if l.CancelSource != "" {
		fmt.Fprintf(w, "canceled: %s\n", escape(l.Canceled()))
		return
	}
	fmt.Fprintf(w, "key:      %s\n", formatBytes(l.Key))
	for _, h := range l.Headers {
		fmt.Fprintf(w, "header:   %s = %s\n", formatBytes(h.Name), formatBytes(h.Value))
	}
	fmt.Fprintf(w, "value:    %s bytes\n%s\n", formatSize(l.Size), formatBytes(l.Value))
}

func printHeldAggregate(w io.Writer, l inspect.DeadLetter, a inspect.HeldAggregate) {
	order := "in order"
	if !a.OrderKnown {
		order = "in an unknown order: each time may be when the transaction began, and not when it committed"
	}
	fmt.Fprintf(w, "\nheld events of this aggregate, %s\n", order)
	rows := make([][]string, len(a.Events))
	for i, e := range a.Events {
		written := "-"
		if !e.Time.IsZero() {
			written = e.Time.Format(time.RFC3339Nano)
		}
		rows[i] = []string{strconv.FormatInt(e.DeadLetter, 10), e.EventID, e.Type, written, e.Excerpt}
	}
	printTable(w, "held events", []string{"ID", "EVENT ID", "EVENT", "TIME", "PAYLOAD"}, rows)
	if i := slices.IndexFunc(a.Events, func(e inspect.HeldEvent) bool { return e.Cancels }); i >= 0 {
		fmt.Fprintf(w, "%s is a cancel: an event that is sent after it is not undone\n", escape(a.Events[i].Type))
	}
	if a.Waiting > 0 {
		fmt.Fprintf(w, "later events that follow by themselves: %d\n", a.Waiting)
	}
	if a.MayBeOvertaken {
		fmt.Fprintf(w, "warning:  %s\n", escape(l.OvertakenWarning()))
	}
	printFix(w, "", a.Advice())
}

func formatPosition(l inspect.DeadLetter) string {
	return fmt.Sprintf("%s partition %d offset %d", escape(l.Topic), l.Partition, l.Offset)
}

func formatSize(n int) string {
	if n < 0 {
		return "null"
	}
	return strconv.Itoa(n)
}

// formatBytes formats b for display, using base64 unless it is printable text.
func formatBytes(b []byte) string {
	switch {
	case b == nil:
		return "null"
	case len(b) == 0:
		return `""`
	case utf8.Valid(b) && escape(string(b)) == string(b):
		return string(b)
	}
	return "base64:" + base64.StdEncoding.EncodeToString(b)
}
