package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/debezium/connector"
	"github.com/ebbline/ebb/internal/suggest"
	"github.com/ebbline/ebb/ops/recovery"
	"github.com/ebbline/ebb/saga/sagastore"
	"github.com/ebbline/ebb/sources"
)

// recoverSource runs `ebb recover --source`.
func (c *recoverCmd) recoverSource(e *env, cfg recovery.Config) error {
	v := cfg.Stream.Sources.Get(c.Source)
	switch {
	case !slices.Contains(cfg.Stream.Sources.Active(), v):
		return fmt.Errorf("%w: %s", sagastore.ErrNoSource, c.Source)
	case v.Sample:
		return cmderr.Usage(errors.New("the sample is part of Ebb's own stream: stop all services and run `ebb recover` without --source"))
	case c.Takeover, c.Name != "":
		return cmderr.Usage(errors.New("--takeover and --name apply to Ebb's database and cannot be combined with --source"))
	case !c.Since.IsZero() && (!v.HasStream() || v.Outbox.RowsDeleted()):
		return cmderr.Usage(fmt.Errorf("--since does not apply to source %s, because it has no rows to republish", c.Source))
	}
	if err := cfg.Stream.Validate([]*sources.Spec{v.Spec}); err != nil {
		return cmderr.Usage(err)
	}
	out, err := recovery.RunSource(e.ctx, cfg, v.Spec)
	c.bar.clear()
	if err != nil {
		return e.dialer(c.connFlags).KafkaError(err)
	}
	if !v.HasStream() {
		out.Notes = append(out.Notes, fmt.Sprintf("it is the external topic %s: Ebb has no slot to renew, no rows to republish and no table in "+
			"which to find lost events; recover the topic's own publisher instead", v.ExternalTopic))
	}
	return errors.Join(printOne(e, out, c.printSource), out.Err())
}

func (c *recoverCmd) printSource(w io.Writer, s *recovery.SourceResult) {
	if len(s.Reasons) > 0 {
		fmt.Fprintf(w, "source %s: %s\n", s.Source, strings.Join(s.Reasons, "; "))
	} else if s.Err() == nil {
		fmt.Fprintf(w, "source %s: nothing to recover\n", s.Source)
	}
	if s.Planned() {
		verb := "to republish"
		if s.Finished {
			verb = "republished"
		}
		fmt.Fprintf(w, "rows %s: %d, of which %d new events that can cause calls; not sent: %d from before the source, %d past retention, "+
			"%d skipped, %d held\n", verb, s.Events, s.New, s.Prior, s.Expired, s.Skipped, len(s.Held))
	}
	for _, row := range s.Held { // all of them, because --release and --skip-held apply to all
		fmt.Fprintf(w, "HELD        %s:%s  %s/%s  %s\n", s.Source, row.ID, row.Source, escape(row.AggregateID), row.Reason)
	}
	printSourceLosses(w, s)
	for _, note := range s.Notes {
		fmt.Fprintf(w, "note        %s\n", note)
	}
	if s.Outcomes > 0 {
		fmt.Fprintf(w, "outcomes resent: %d\n", s.Outcomes)
	}
	if con := s.Connector; con != nil && con.State == connector.Stopped && s.Err() == nil {
		fmt.Fprintf(w, "connector %s is stopped: run %s to resume it, unless you use the relay\n",
			con.Name, suggest.RestartConnector(s.Source).Code())
	}
}

func printSourceLosses(w io.Writer, s *recovery.SourceResult) {
	for _, lost := range s.Lost {
		fmt.Fprintf(w, "LOST        %s  event %s  %s/%s  %s  %s  %s\n", formatTime(lost.Time), lost.ID, lost.Source, escape(lost.AggregateID),
			lost.Type,
			cmp.Or(strings.TrimSpace(lost.Amount+" "+lost.Currency), "amount unknown"), cmp.Or(lost.State, "no saga"))
	}
	if s.HighestEventID > 0 {
		fmt.Fprintf(w, "highest event ID: %d\n", s.HighestEventID)
	}
	if s.HighestAggregateID > 0 {
		fmt.Fprintf(w, "highest %s ID: %d; the service must not issue it or a lower one again\n", s.Source, s.HighestAggregateID)
	}
	if s.SQL != "" {
		fmt.Fprintf(w, "run this in the service's database, so that new events do not reuse IDs:\n  %s\n", s.SQL)
	}
	for _, p := range s.Periods {
		from := "an unknown time"
		if !p.From.IsZero() {
			from = formatTime(p.From)
		}
		fmt.Fprintf(w, "LOSS        from %s to %s  %s\n", from, formatTime(p.To), p.Reason)
	}
}
