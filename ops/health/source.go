package health

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/debezium/cdc"
	"github.com/ebbline/ebb/debezium/monitor"
	"github.com/ebbline/ebb/debezium/relay"
	"github.com/ebbline/ebb/internal/heartbeat"
	"github.com/ebbline/ebb/internal/pgsession"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/suggest"
	"github.com/ebbline/ebb/sources"
)

// IDs of a source's problems, in addition to those of package monitor.
const (
	SourceUnreachable = "source.unreachable"
	SourceUnchecked   = "source.unchecked"
	SourceMapping     = "source.mapping"
	SourceGap         = "source.gap"
	SourceStopped     = "source.stopped"
	SourceTopic       = "source.topic"
	SourceUnused      = "source.unused"
)

// probeTimeout limits the time spent on a source's database, and on its topic.
const probeTimeout = 5 * time.Second

// Probe checks sources. Status, the doctor, readiness checks and metrics share it.
type Probe struct {
	process.Env
	// DB is Ebb's database: the pool, or the connection of a caller that has none.
	DB pgsession.Database
	// KafkaClient is used to check topics. It may be nil.
	KafkaClient *kgo.Client
	// Services holds the heartbeats to consult. They tell why a stream has stopped, and stand in for
	// a database whose connection string this process cannot resolve.
	Services []heartbeat.Instance
}

// Source is the state of a source.
type Source struct {
	// Summary names the table or topic, and gives the state of the slot and the time of the last event.
	Summary string
	// Slot is nil if the source has none or it could not be read.
	Slot *monitor.Slot
	// Unchecked reports whether the source's database could not be resolved.
	Unchecked bool
	// Problems starts with the cause of the others. A problem is fatal if events do not flow.
	Problems []monitor.Problem
}

// Err returns the first fatal problem, or nil.
func (s Source) Err() error {
	for _, p := range s.Problems {
		if p.Fatal {
			return errors.New(p.What + "; " + p.Fix)
		}
	}
	return nil
}

func (s *Source) fail(id, what, fix string) {
	s.Problems = append(s.Problems, monitor.Problem{ID: id, Fatal: true, What: what, Fix: fix})
}

// Check returns the state of a source. It changes nothing, and takes at most about ten seconds.
func (p Probe) Check(ctx context.Context, spec *sources.Spec) Source {
	s := Source{Summary: "topic " + spec.Topic(p.Namespace)}
	if spec.Outbox != nil {
		s.Summary = "table " + spec.Outbox.Table
	}
	if spec.HasStream() {
		s.Summary += ", " + p.checkDatabase(ctx, spec, &s)
		p.addReports(spec, &s)
	}
	if p.KafkaClient != nil {
		s.Summary += ", " + p.checkTopic(ctx, spec, &s)
	}
	return s
}

// checkDatabase adds the problems of the source's table and slot to s, and returns a summary.
func (p Probe) checkDatabase(ctx context.Context, spec *sources.Spec, s *Source) string {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	dsn, err := spec.Outbox.DSN("")
	if err != nil {
		s.Unchecked = true
		return "not checked (" + err.Error() + ")"
	}
	db := p.DB
	if dsn != "" {
		conn, err := pgsession.Connect(ctx, dsn, "ebb-probe")
		if err != nil {
			s.fail(SourceUnreachable, "its database is unreachable: "+strings.Join(strings.Fields(err.Error()), " "),
				"start the server or correct "+spec.Outbox.Database+"; streaming resumes automatically")
			return "database unreachable"
		}
		defer func() { _ = conn.Close(context.WithoutCancel(ctx)) }()
		db = conn
	}
	slot, err := monitor.Read(ctx, db, spec.Stream(p.Slot).Slot)
	if err == nil {
		err = p.checkTable(ctx, db, spec, s)
	}
	if err != nil {
		s.fail(SourceUnchecked, "failed to check its database: "+err.Error(), "run "+suggest.StatusAll().Code())
		return "not checked"
	}
	s.Slot = &slot
	for _, problem := range monitor.FindProblems(slot, monitor.Progress{}) {
		switch problem.ID {
		case monitor.Missing, monitor.Lost:
			problem.Fix = "run " + suggest.Recover(spec.Aggregate).Code() + " to recreate the slot and publish the missed events"
			if problem.ID == monitor.Lost {
				problem.Fix += "; increase max_slot_wal_keep_size"
			}
		case monitor.Inactive:
			if s.Err() != nil {
				continue // starting a reader would not help
			}
			problem.Fatal = true
			problem.Fix = fmt.Sprintf("start %s, or with Debezium, run %s",
				suggest.RunRelay(spec.Aggregate).Code(), suggest.Apply().Code())
		}
		s.Problems = append(s.Problems, problem)
	}
	if slot.Lost() {
		return "slot " + slot.Name + " is lost"
	}
	return "slot " + slot.String()
}

func (p Probe) checkTable(ctx context.Context, db pgsession.Database, spec *sources.Spec, s *Source) error {
	err := relay.CheckTable(ctx, db, spec)
	if mismatch, ok := errors.AsType[*relay.TableError](err); ok {
		s.fail(SourceMapping, err.Error(), relay.MappingFix(spec, mismatch))
		return nil
	}
	if err != nil {
		return err
	}
	err = cdc.CheckSource(ctx, p.DB, db, spec, p.Slot)
	if gap, ok := errors.AsType[*cdc.GapError](err); ok {
		s.fail(SourceGap, gap.Reason, gap.Fix())
		return nil
	}
	return err
}

// addReports adds what the running services know and the database does not show.
func (p Probe) addReports(spec *sources.Spec, s *Source) {
	reader, monitored, covered := p.reports(spec.Aggregate)
	failure := cmp.Or(reader, monitored)
	if reader != "" {
		// The failure explains a slot without a reader, and starting another would not help.
		s.Problems = slices.DeleteFunc(s.Problems, func(p monitor.Problem) bool { return p.ID == monitor.Inactive })
	}
	switch {
	case s.Err() != nil:
	case failure != "":
		s.fail(SourceStopped, failure, "if the error persists, fix its cause; streaming resumes automatically")
	case s.Unchecked && !covered:
		s.fail(SourceUnchecked, "its database was not checked, and no running relay or monitor reports on it",
			"set "+spec.Outbox.Database+" for this process, or start "+suggest.RunRelay(spec.Aggregate).Code())
	}
}

// reports returns the failures that live services report for a source's reader and from the
// monitor's probe, and whether any service checks the source.
func (p Probe) reports(aggregate string) (reader, monitored string, covered bool) {
	for _, in := range p.Services {
		failure := func(check string) string {
			if text, ok := strings.CutPrefix(in.Failure(check), check+": "); ok {
				return heartbeat.Program(in.Service) + " reports: " + text
			}
			return ""
		}
		switch {
		case in.Silent || in.ExitError != "":
		case heartbeat.Streams(in.Service, aggregate):
			reader = cmp.Or(failure(heartbeat.CheckSource(aggregate)), reader)
			covered = true
		case in.Service == heartbeat.Monitor:
			reader = cmp.Or(reader, failure(heartbeat.CheckConnector+" "+aggregate))
			covered = true
			monitored = failure(heartbeat.CheckSource(aggregate))
		}
	}
	return reader, monitored, covered
}

// checkTopic adds the problems of an external topic to s, and returns a summary of the last event.
func (p Probe) checkTopic(ctx context.Context, spec *sources.Spec, s *Source) string {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	topic := spec.Topic(p.Namespace)
	admin := kadm.NewClient(p.KafkaClient)
	details, err := admin.ListTopics(ctx, topic)
	if err == nil {
		err = details[topic].Err
	}
	switch {
	case err != nil && spec.Outbox != nil: // ReadLag covers the topics that Ebb creates
		return "last event unknown"
	case errors.Is(err, kerr.UnknownTopicOrPartition):
		s.fail(SourceTopic, "topic "+topic+" does not exist, and Ebb does not create it",
			"create it or start its producer; if the name is wrong, correct "+spec.File+" and run `ebb apply`")
		return "missing"
	case err != nil:
		s.fail(SourceUnchecked, "failed to check topic "+topic+": "+err.Error(), "run "+suggest.StatusAll().Code())
		return "not checked"
	}
	latest, err := admin.ListMaxTimestampOffsets(ctx, topic) // needs Kafka 3.0 (KIP-734)
	if errors.Join(err, latest.Error()) != nil {
		return "last event unknown"
	}
	var last int64
	latest.Each(func(o kadm.ListedOffset) { last = max(last, o.Timestamp) })
	if last <= 0 {
		return "no events in Kafka"
	}
	return "last event " + time.UnixMilli(last).UTC().Format(time.DateTime) + "Z"
}

// Unsubscribed returns a problem for each create event of a source that no destination subscribes
// to. Such an event starts no saga.
func Unsubscribed(ctx context.Context, db pgsession.Database, spec *sources.Spec) (problems []monitor.Problem, err error) {
	var subscribed []string
	if err := db.QueryRow(ctx, `SELECT ARRAY(SELECT unnest(event_types) FROM (
		SELECT DISTINCT ON (name) aggregate, event_types, removed FROM ebb.destinations ORDER BY name, version DESC
	) latest WHERE NOT removed AND aggregate = $1)`, spec.Aggregate).Scan(&subscribed); err != nil {
		return nil, fmt.Errorf("read subscriptions: %w", err)
	}
	for _, event := range spec.CreatedBy {
		if !slices.Contains(subscribed, event) {
			problems = append(problems, monitor.Problem{
				ID: SourceUnused, What: "no destination subscribes to " + event + ", so these events are not delivered",
				Fix: fmt.Sprintf("add a destination file with `aggregate: %s` and `on: %s`, then run `ebb apply`", spec.Aggregate, event),
			})
		}
	}
	return problems, nil
}
