package main

import (
	"encoding/base64"
	"fmt"
	"io"
	"strconv"
	"unicode/utf8"

	"github.com/ebbline/ebb/internal/suggest"
	"github.com/ebbline/ebb/ops/inspect"
)

type dlqCmd struct {
	List    dlqListCmd    `cmd:"" help:"List dead letters, most recent first."`
	Show    dlqShowCmd    `cmd:"" help:"Show a dead letter with its original bytes and headers."`
	Retry   dlqRetryCmd   `cmd:"" help:"Reprocess dead letters after fixing the cause."`
	Dismiss dlqDismissCmd `cmd:"" help:"Dismiss dead letters that were resolved elsewhere or need no action."`
}

type dlqListCmd struct {
	connFlags
	Groups bool   `help:"Show counts by topic and reason instead of individual dead letters."`
	Topic  string `help:"Filter by topic." placeholder:"TOPIC"`
	Before int64  `help:"List dead letters with a lower ID. Pass the last ID of the previous page." placeholder:"ID"`
	Limit  int    `help:"Page size, 1 to 1000." default:"50"`
}

func (dlqListCmd) Help() string {
	return `A dead letter is a record whose ID, type or key cannot be read. It is stored once for all consumers. Use "ebb dlq retry"
to reprocess or dismiss dead letters.

Examples:

  ebb dlq list --groups
  ebb dlq list --topic outbox.event.order --json | jq -r .reason`
}

func (c *dlqListCmd) Run(e *env) error {
	r, err := e.openReader(c.connFlags)
	if err != nil {
		return err
	}
	defer r.Close()
	if c.Groups {
		groups, err := inspect.DeadLetterGroups(e.ctx, r.Pool, c.Topic)
		if err != nil {
			return err
		}
		return printList(e, groups, printDeadLetterGroups)
	}
	letters, err := inspect.DeadLetters(e.ctx, r.Pool, c.Topic, "", c.Before, c.Limit)
	if err != nil {
		return err
	}
	return printList(e, letters, func(w io.Writer, letters []inspect.DeadLetter) {
		rows := make([][]string, len(letters))
		for i, l := range letters {
			rows[i] = []string{strconv.FormatInt(l.ID, 10), formatPosition(l), formatBytes(l.Key), formatSize(l.Size), formatTime(l.At), l.Reason}
		}
		printTable(w, "dead letters", []string{"ID", "POSITION", "KEY", "BYTES", "AT", "REASON"}, rows)
		if len(letters) == c.Limit {
			fmt.Fprintf(w, "more: --before %d\n", letters[len(letters)-1].ID)
		}
		printRedriveHint(w, len(letters))
	})
}

func printDeadLetterGroups(w io.Writer, groups []inspect.DeadLetterGroup) {
	rows := make([][]string, len(groups))
	for i, g := range groups {
		rows[i] = []string{g.Topic, g.Reason, strconv.FormatInt(g.Count, 10), formatTime(g.First), formatTime(g.Last)}
	}
	printTable(w, "dead letters", []string{"TOPIC", "REASON", "COUNT", "FIRST", "LAST"}, rows)
	printRedriveHint(w, len(groups))
}

// printRedriveHint suggests the commands to redrive or dismiss dead letters if n is positive.
func printRedriveHint(w io.Writer, n int) {
	if n > 0 {
		fmt.Fprintf(w, "to reprocess after fixing the cause: %s; to dismiss: %s\n",
			suggest.RetryDeadLetters("").DryRun(), suggest.DismissDeadLetters().DryRun())
	}
}

type dlqShowCmd struct {
	connFlags
	ID  int64 `arg:"" help:"Dead letter ID."`
	Raw bool  `help:"Write only the raw record value to standard output."`
}

func (dlqShowCmd) Help() string {
	return `Examples:

  ebb dlq show 7
  ebb dlq show 7 --raw > value.bin`
}

func (c *dlqShowCmd) Run(e *env) error {
	r, err := e.openReader(c.connFlags)
	if err != nil {
		return err
	}
	defer r.Close()
	l, err := inspect.DeadLetterByID(e.ctx, r.Pool, c.ID)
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
		fmt.Fprintf(w, "key:      %s\n", formatBytes(l.Key))
		for _, h := range l.Headers {
			fmt.Fprintf(w, "header:   %s = %s\n", formatBytes(h.Name), formatBytes(h.Value))
		}
		fmt.Fprintf(w, "value:    %s bytes\n%s\n", formatSize(l.Size), formatBytes(l.Value))
	})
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
