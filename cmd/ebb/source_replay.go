package main

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/suggest"
	"github.com/ebbline/ebb/ops/bulk"
	"github.com/ebbline/ebb/ops/inspect"
	"github.com/ebbline/ebb/saga/inbox"
	"github.com/ebbline/ebb/saga/sagastore"
	"github.com/ebbline/ebb/saga/service"
)

type sourceReplayCmd struct {
	Name    string `arg:"" name:"source" help:"Source name."`
	Type    string `help:"Select only the events of this type." placeholder:"TYPE" nonempty:""`
	Dismiss bool   `help:"Give up on the events instead, including those that no file handles."`
	confirmFlags
	connFlags
}

func (sourceReplayCmd) Help() string {
	return `Ebb ignores an event whose type or aggregate value no file mentions, for example after a service has renamed it. Correct
and apply the files first. This command then reads the ignored events from the topic and treats them like new ones: each
starts a saga with all of its destinations, or cancels its aggregate. Rerunning the command does not send duplicates.

If Kafka no longer has some of the events, the command exits 1, and "ebb recover" sends them again from the table,
or holds them for your decision.

Examples:

  ebb source replay booking --dry-run
  ebb source replay booking --reason "booking.placed is now BookingPlaced"
  ebb source replay booking --type booking.viewed --dismiss --reason "crm needs no history"`
}

func (c *sourceReplayCmd) Run(e *env) error {
	if err := c.check(); err != nil {
		return err
	}
	s, err := e.openOperatorSession(c.connFlags)
	if err != nil {
		return err
	}
	defer s.Close()
	if err := inspect.CheckSource(e.ctx, s.Store, c.Name); err != nil {
		return err
	}
	counts, err := s.Store.IgnoredEvents(e.ctx)
	if err != nil {
		return err
	}
	counts = slices.DeleteFunc(counts, func(i sagastore.Ignored) bool { return i.Source != c.Name || c.Type != "" && i.Type != c.Type })
	selected := slices.DeleteFunc(slices.Clone(counts), func(i sagastore.Ignored) bool { return !c.selects(i) })
	versions, err := s.Store.Versions(e.ctx)
	if err != nil {
		return err
	}
	p := c.preview(counts, versions)
	if c.DryRun || len(counts) == 0 {
		return printOne(e, p.document, func(w io.Writer, _ any) { p.print(w) })
	}
	if len(selected) == 0 {
		return fmt.Errorf("no file handles the ignored events of source %s yet; correct the files and run %s", c.Name, suggest.Apply().Code())
	}
	if err := c.requireConfirmation(e, p); err != nil {
		return err
	}
	if c.Dismiss {
		return c.dismiss(e, s.Store, selected)
	}
	return c.replay(e, s, selected)
}

func (c *sourceReplayCmd) selects(i sagastore.Ignored) bool { return c.Dismiss || i.Replayable }

func (c *sourceReplayCmd) preview(counts []sagastore.Ignored, versions []*sagastore.Version) preview {
	verb := "Replay"
	if c.Dismiss {
		verb = "Dismiss"
	}
	var events int64
	var rows [][]string
	bypassed := map[string][]string{} // destinations by event type
	for _, i := range counts {
		action := "Skip: no file handles them"
		if c.selects(i) {
			action = verb
			events += i.Events
		}
		if others := bypassedDestinations(versions, i); len(others) > 0 && !c.Dismiss {
			bypassed[i.Type] = others
		}
		rows = append(rows, []string{strconv.FormatInt(i.Events, 10), i.Name(), formatTime(i.First), formatTime(i.Last), action})
	}
	return preview{
		Header:   bulk.Header{Summary: fmt.Sprintf("%s %d ignored events of source %s", verb, events, c.Name)},
		document: map[string]any{"ignored": append([]sagastore.Ignored{}, counts...), "bypassed": bypassed}, // never null in JSON
		print: func(w io.Writer) {
			printTable(w, "ignored events", []string{"COUNT", "NAME", "FIRST", "LAST", "ACTION"}, rows)
			for _, eventType := range slices.Sorted(maps.Keys(bypassed)) {
				fmt.Fprintf(w, "%s is not sent to %s; if it replaces a type that they receive, correct their files first\n",
					escape(eventType), strings.Join(bypassed[eventType], ", "))
			}
		},
	}
}

// bypassedDestinations returns the source's destinations that do not subscribe to the events, provided
// that another one does. A rename that is corrected in only some files would otherwise go unnoticed.
func bypassedDestinations(versions []*sagastore.Version, events sagastore.Ignored) (names []string) {
	delivered := false
	for name, v := range sagastore.Latest(versions) {
		switch {
		case v.Removed || v.Aggregate != events.Source:
		case slices.Contains(v.EventTypes, events.Type):
			delivered = true
		default:
			names = append(names, name)
		}
	}
	if !delivered {
		return nil
	}
	slices.Sort(names)
	return names
}

func (c *sourceReplayCmd) dismiss(e *env, store *sagastore.Store, selected []sagastore.Ignored) error {
	var events int64
	for _, i := range selected {
		if err := store.CloseIgnored(e.ctx, i, "dismissed", 0, e.auditInfo(c.Reason)); err != nil {
			return err
		}
		events += i.Events
	}
	return printOne(e, map[string]int64{"dismissed": events}, func(w io.Writer, _ map[string]int64) {
		fmt.Fprintf(w, "dismissed %d events\n", events)
	})
}

func (c *sourceReplayCmd) replay(e *env, s *service.Session, selected []sagastore.Ignored) error {
	client, err := s.Kafka.NewClient(kgo.ClientID("ebb-replay"), kgo.KeepControlRecords(), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	if err != nil {
		return err
	}
	defer client.Close()
	replayer := inbox.Replayer{Namespace: s.Namespace, Store: s.Store, Client: client, Decoder: s.Codec}
	result, err := replayer.Replay(e.ctx, selected, e.auditInfo(c.Reason))
	if err != nil {
		return err
	}
	err = printOne(e, result, func(w io.Writer, r inbox.ReplayResult) {
		fmt.Fprintf(w, "replayed %d events\n", r.Replayed)
		for _, name := range r.Unmentioned {
			fmt.Fprintf(w, "no file mentions type %q of aggregate value %q\n", name.Type, name.Aggregate)
		}
	})
	switch {
	case err != nil:
		return err
	case result.Expired > 0:
		return fmt.Errorf("%d events are no longer in Kafka; run %s", result.Expired, suggest.Recover(c.Name).Code())
	case result.DeadLetters > 0:
		return fmt.Errorf("%d events became dead letters; see `ebb dlq list`", result.DeadLetters)
	case len(result.Unmentioned) > 0:
		return fmt.Errorf("source %s has more ignored events; list their names under `ignore`, or correct the files", c.Name)
	}
	return nil
}
