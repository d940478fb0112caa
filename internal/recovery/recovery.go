package recovery

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/debezium/connector"
	"github.com/ebbline/ebb/internal/kafka/groupconsumer"
	"github.com/ebbline/ebb/internal/process"
	"github.com/ebbline/ebb/internal/process/failpoint"
	"github.com/ebbline/ebb/internal/recovery/republish"
	"github.com/ebbline/ebb/internal/store/dbidentity"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/schemas"
)

// DefaultInFlight is the value of Config.InFlight unless an operator gives another.
const DefaultInFlight = 2 * time.Minute

// Config configures a Recovery. Its dependencies are required unless noted otherwise.
type Config struct {
	process.Env
	Store *sagastore.Store
	Codec *schemas.Codec
	// Stream describes the change streams from the outboxes to Kafka. For Plan, Stream.NothingLost asserts that
	// Ebb's database has kept every commit. For PlanSource, it asserts that of the source's database.
	Stream republish.Config
	// Connect is the client for the connectors of sources. It is nil if only the relay streams.
	Connect *connector.Client
	// NewConnectors, if set, is used to create the connectors that Kafka Connect has lost. It requires Connect.
	NewConnectors *connector.Settings
	// InFlight is how long a request that was sent may still take effect.
	InFlight time.Duration
	// Takeover makes this database the owner of Kafka even if it belongs to another installation,
	// services are running on another copy, or no service has used this address. Those services stop.
	// It is the address of the database that it displaces (see [dbidentity.Owner]), or empty for no takeover.
	//
	// It names an address because a new staging database with production's brokers looks like
	// production without a backup. A flag without a value would stop production without ever naming
	// it.
	Takeover string
	// ImportForeign is required if another database has used Kafka, and invalid otherwise. An unfinished
	// recovery remembers it.
	ImportForeign bool
	// Progress, if set, is called at the start of each phase with the number of finished phases.
	// The count restarts for each source, and total is 0 until it is known that recovery is required.
	Progress func(done, total int, phase string)
}

// Decisions are what an operator adds to a plan in order to apply it.
type Decisions struct {
	// AcceptLoss finishes the recovery even if the report lists losses. Only [SourcePlan.Apply] accepts
	// those of a source.
	AcceptLoss bool
	// Automatic means that no operator sees the report; see [dbidentity.UnreviewedFailovers]. [Plan.Apply]
	// then recovers only the sources whose table is in Ebb's database.
	Automatic bool
	// Who and Reason are recorded with the recovery.
	Who, Reason string
}

func (c Config) progress(done, total int, phase string) {
	if c.Progress != nil {
		c.Progress(done, total, phase)
	}
}

// ErrContradicted means that Config.Stream.NothingLost is set but the database has lost commits.
var ErrContradicted = errors.New("the database has lost commits; run `ebb recover` without --nothing-lost")

// Report is the result of a comparison or a recovery.
type Report struct {
	// Reason explains why services cannot start. It is empty if there is nothing to recover.
	Reason string `json:"reason"`
	Server string `json:"server"`
	// Events counts the lost events by topic.
	Events map[string]int `json:"events"`
	// From and To bound the period whose commits the database may have lost. Both are zero if none
	// were lost.
	From time.Time `json:"since,omitzero"`
	To   time.Time `json:"until,omitzero"`
	// SourcesInDoubt lists the sources whose topic has lost records too. Their events start in doubt if
	// they are unknown and were written before To.
	SourcesInDoubt []string `json:"sourcesInDoubt,omitempty"`
	// Foreign is nil unless another database has used Kafka since this one did.
	Foreign *Foreign `json:"foreign,omitempty"`
	// Losses lists what cannot be restored.
	Losses []Loss `json:"losses"`
	// Accepted reports whether the recovery finished despite the losses.
	Accepted bool     `json:"accepted"`
	Changes  *Changes `json:"done,omitempty"`

	// takeover is Config.Takeover, which the next command must repeat.
	takeover string

	state dbidentity.State
	lost  *history
	gaps  []string
	// announcedUndos holds the undos that processes have announced. The phase "sagas" reads them.
	announcedUndos dbidentity.AnnouncedUndos
	// damagedTopics lists the topics that have gaps.
	damagedTopics []string
	// missingKey is nil unless this process cannot decrypt some of the lost results, or the newest stored event.
	missingKey *MissingKeyError
	// stream is what the phase "stream" has done.
	stream republish.Report
}

// Changes summarizes the changes that Apply made.
type Changes struct {
	// InDoubt counts the steps that may have taken effect, and Parked counts those among them that
	// require operator action.
	InDoubt int `json:"inDoubt"`
	Parked  int `json:"parked"`
	// AllInDoubt says why every event that the database lacked is in doubt, even those of the outage. It is empty
	// if the processes' reports have ruled those out.
	AllInDoubt string `json:"allInDoubt,omitempty"`
	// Decisions describes the restored destination versions, pauses, holds, dead letters,
	// operations and erasures.
	Decisions []string `json:"decisions"`
	// Manual lists the steps that require, or will require, operator action.
	Manual []ManualStep `json:"manual"`
}

// Recovery compares the database with Kafka and restores it. See [Recovery.Plan].
type Recovery struct {
	cfg      Config
	identity *dbidentity.Recovery
	client   *kgo.Client
	admin    *kadm.Client
}

// Open connects to the database and to Kafka.
func Open(ctx context.Context, cfg Config) (*Recovery, error) {
	client, err := cfg.Kafka.NewClient(
		kgo.ClientID("ebb-recover"), kgo.FetchMaxWait(500*time.Millisecond), kgo.KeepControlRecords(),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()),
	)
	if err != nil {
		return nil, fmt.Errorf("create Kafka client: %w", err)
	}
	identity, err := dbidentity.OpenRecovery(ctx, dbidentity.Config{Env: cfg.Env})
	if err != nil {
		client.Close()
		return nil, err
	}
	return &Recovery{cfg: cfg, identity: identity, client: client, admin: kadm.NewClient(client)}, nil
}

// Close releases the lock on the database.
func (r *Recovery) Close() {
	r.client.Close()
	r.identity.Close()
}

// checkOwner returns a [*dbidentity.RejectedError] if recovering this database would take Kafka
// away from another installation, a running copy or another address, unless Config.Takeover names it.
// Call it before anything else. It changes nothing.
func (r *Recovery) checkOwner(ctx context.Context) error {
	state, err := r.identity.Inspect(ctx)
	if err != nil {
		return err
	}
	if r.cfg.Takeover != "" {
		return r.identity.CheckTakeover(ctx, state, r.cfg.Takeover)
	}
	if state.Rejected != nil && state.Rejected.Code == dbidentity.OtherDatabase {
		return state.Rejected
	}
	// Running services are the stronger evidence that this is a copy, so they are reported first.
	if err := r.identity.WaitForServices(ctx, state.Server); err != nil {
		return err
	}
	if state.Rejected != nil && state.Rejected.Code == dbidentity.OtherAddress {
		return state.Rejected
	}
	return nil
}

// inspect compares the database with Kafka. It changes nothing.
func (r *Recovery) inspect(ctx context.Context) (*Report, error) {
	out, err := r.compare(ctx)
	if err != nil {
		return out, err
	}
	if err := r.assessForeign(ctx, out); err != nil {
		return nil, err
	}
	r.assessKeys(out)
	if err := r.assessEventKey(ctx, out); err != nil {
		return nil, err
	}
	return out, nil
}

func (r *Recovery) compare(ctx context.Context) (*Report, error) {
	state, err := r.identity.Inspect(ctx)
	if err != nil {
		return nil, err
	}
	out := &Report{state: state, Server: state.Server.String(), Events: map[string]int{}, Losses: []Loss{}, takeover: r.cfg.Takeover}
	if state.Latest == 0 {
		return out, nil // no service has ever run
	}
	out.lost, err = r.lost(ctx)
	if err != nil {
		return nil, err
	}
	switch {
	case state.Rejected != nil:
		out.Reason = state.Rejected.What
	case out.lost.hasOwnEvents(): // no service has read them, or the committed offsets are gone
		out.Reason = "Kafka has events that are missing from this database"
	case r.cfg.Takeover != "": // an up-to-date copy is indistinguishable from its original
		out.Reason = "a takeover was requested"
	default:
		return out, nil
	}
	out.Events = out.lost.events
	switch {
	case r.cfg.Stream.NothingLost && out.provesLoss():
		return nil, ErrContradicted
	case r.cfg.Stream.NothingLost, state.Intact() && !out.provesLoss():
		return out, nil
	}
	return out, r.assessLoss(ctx, out)
}

// assessLoss determines the lost period and lists the gaps in Kafka's record of it.
func (r *Recovery) assessLoss(ctx context.Context, out *Report) error {
	err := r.cfg.Pool.QueryRow(ctx, `SELECT coalesce((SELECT max(updated_at) FROM ebb.offsets),
		(SELECT max(finished_at) FROM ebb.database_identities), 'epoch'), clock_timestamp()`).Scan(&out.From, &out.To)
	if err != nil {
		return fmt.Errorf("read last commit time: %w", err)
	}
	// These times come from different clocks. Taking the earliest only widens the period.
	starts := []time.Time{out.From, out.To, out.lost.first}
	if out.state.Unfinished() {
		starts = append(starts, out.state.Identity.From)
	}
	out.From = slices.MinFunc(slices.DeleteFunc(starts, time.Time.IsZero), time.Time.Compare)
	out.gaps, out.damagedTopics, err = r.gaps(ctx, out.state)
	if err != nil {
		return err
	}
	if err := r.findSourcesInDoubt(ctx, out); err != nil {
		return err
	}
	for _, gap := range out.gaps {
		out.addLoss(gap)
	}
	out.Losses = append(out.Losses, out.lost.takeLosses()...)
	return nil
}

// restoreDatabase runs the recovery described in the package comment, if one is needed. The recovery remains
// unfinished if the report lists losses that were not accepted. See [Report.Err].
//
// Services may have written since the plan was made, so the plan only decides whether to stop them. What is
// restored comes from a second comparison, once they have stopped.
func (r *Recovery) restoreDatabase(ctx context.Context, planned *Report, d Decisions) (*Report, error) {
	if planned.Reason == "" {
		state, err := r.identity.Inspect(ctx) // AcceptTopics would destroy the evidence of a later loss
		if err != nil {
			return nil, err
		}
		if state.Rejected == nil {
			return planned, r.identity.AcceptTopics(ctx)
		}
	}
	if err := r.identity.Lock(ctx); err != nil {
		return nil, err
	}
	if err := r.checkOwner(ctx); err != nil { // a service may have started during the wait
		return nil, err
	}
	out, err := r.inspect(ctx)
	if err != nil {
		return out, err
	}
	if out.Reason == "" || out.awaitsChoice() {
		return out, nil
	}
	if out.missingKey != nil && !d.AcceptLoss {
		return out, nil
	}
	if len(out.Losses) > 0 && !out.provesLoss() && !d.AcceptLoss {
		return out, nil // change nothing, so that the operator can still choose --nothing-lost
	}
	out, id, err := r.start(ctx, out, d)
	if err != nil {
		return nil, err
	}
	if err := r.restore(ctx, out, id, d); err != nil {
		return out, err
	}
	return out, r.finish(ctx, out, id, d)
}

// restore runs the phases of the recovery. Each is idempotent.
func (r *Recovery) restore(ctx context.Context, out *Report, id *dbidentity.Identity, d Decisions) error {
	out.Changes = &Changes{Decisions: []string{}, Manual: []ManualStep{}}
	phases := []struct {
		name string
		run  func(ctx context.Context, out *Report, id *dbidentity.Identity) error
	}{
		{"stream", func(ctx context.Context, out *Report, id *dbidentity.Identity) error {
			return r.restoreStream(ctx, out, id, d)
		}},
		{"ids", r.advanceSequence}, {"destinations", r.restoreDestinations}, {"doubt", r.restoreDoubt},
		{"sagas", r.restoreSagas}, {"decisions", r.restoreDecisions},
		{"results", r.restoreResults}, {"groups", r.resetGroups},
	}
	for i, phase := range phases {
		r.cfg.progress(i, len(phases), "restoring "+phase.name)
		r.cfg.Logger.InfoContext(ctx, "starting recovery phase", "phase", phase.name)
		if err := phase.run(ctx, out, id); err != nil {
			return fmt.Errorf("restore %s: %w", phase.name, err)
		}
		if err := failpoint.Hit("recover." + phase.name); err != nil {
			return err
		}
	}
	out.Losses = append(out.Losses, out.lost.takeLosses()...)
	return nil
}

// start records the recovery. After a takeover it waits for the displaced services to exit and
// returns a new report, which includes what they published in the meantime.
func (r *Recovery) start(ctx context.Context, out *Report, d Decisions) (*Report, *dbidentity.Identity, error) {
	if err := r.saveLostPeriods(ctx, out); err != nil { // before Begin accepts the current topics
		return nil, nil, err
	}
	plan := dbidentity.Plan{
		From: out.From, Gaps: out.gaps, InFlight: r.cfg.InFlight, Automatic: d.Automatic, Who: d.Who, Reason: d.Reason,
		ImportsForeign: out.Foreign != nil, Takeover: r.cfg.Takeover != "",
	}
	id, err := r.identity.Begin(ctx, out.state, plan)
	if err == nil {
		err = failpoint.Hit("recover.begun")
	}
	if err != nil {
		return out, id, err
	}
	if !plan.Takeover {
		return out, id, nil
	}
	if err := r.identity.WaitForServices(ctx, out.state.Server); err != nil {
		return nil, nil, err
	}
	latest, err := r.inspect(ctx)
	if err != nil {
		return nil, nil, err
	}
	latest.Reason = out.Reason
	plan.From = latest.From
	plan.Gaps = latest.gaps
	id, err = r.identity.Begin(ctx, latest.state, plan)
	return latest, id, err
}

// finish allows services to start again, unless there are losses that the operator has not
// accepted.
func (r *Recovery) finish(ctx context.Context, out *Report, id *dbidentity.Identity, d Decisions) error {
	var accepted any
	if len(out.Losses) > 0 {
		if !d.AcceptLoss {
			return nil
		}
		out.Accepted = true
		accepted = map[string]any{"by": d.Who, "reason": d.Reason, "losses": out.Losses}
	}
	if err := r.identity.Finish(ctx, *id, accepted); err != nil {
		return err
	}
	// Restored events are in no outbox, so the next comparison must start after them.
	_, err := recordEndOffsets(ctx, r.cfg.Namespace, r.cfg.Store.Inbox, r.client, nil)
	return err
}

// restoreStream repairs Ebb's own stream as a phase of the database's recovery. It resets the relay's position
// even if there is no gap.
func (r *Recovery) restoreStream(ctx context.Context, out *Report, id *dbidentity.Identity, d Decisions) error {
	if err := republish.MarkSources(ctx, r.cfg.Stream, !id.From.IsZero()); err != nil {
		return err
	}
	s := republish.ForRestoredOutbox(r.cfg.Stream)
	defer s.Close()
	if err := s.Find(ctx, 0); err != nil {
		return err
	}
	err := s.Apply(ctx, d.AcceptLoss, nil)
	out.stream = s.Report
	if isPending(err) && s.Report.Finished { // the remaining gaps do not stop the stream
		return nil
	}
	return err
}

// The completion sequence skips this many numbers past the highest one in Kafka.
const (
	// unpublishedNumbers covers the results that never reached Kafka.
	unpublishedNumbers = 1 << 20
	// unknownNumbers applies if Kafka has gaps, which can hide any number of results.
	unknownNumbers = 1 << 34
)

// advanceSequence advances the completion sequence past the numbers in Kafka.
func (r *Recovery) advanceSequence(ctx context.Context, out *Report, id *dbidentity.Identity) error {
	if id.From.IsZero() {
		return nil
	}
	gap := int64(unpublishedNumbers)
	if len(id.Gaps) > 0 {
		gap = unknownNumbers
	}
	_, err := r.cfg.Pool.Exec(ctx, "SELECT setval('ebb.completion', greatest(nextval('ebb.completion'), $1::bigint) + $2::bigint)",
		out.lost.seq, gap)
	if err != nil {
		return fmt.Errorf("advance completion sequence: %w", err)
	}
	return nil
}

// resetGroups makes the consumer groups of the namespace resume from the offsets in the database.
func (r *Recovery) resetGroups(ctx context.Context, _ *Report, _ *dbidentity.Identity) error {
	listed, err := r.admin.ListGroups(ctx)
	if err != nil {
		return fmt.Errorf("list consumer groups: %w", err)
	}
	known, err := r.identity.Groups(ctx)
	if err != nil {
		return err
	}
	var stored []string
	for name, g := range listed {
		// Ebb's services have stopped, so an unknown group with members is that of another service.
		foreign := !slices.Contains(known, name) && g.State != "Empty"
		if strings.HasPrefix(name, r.cfg.Namespace.Group("")) && name != r.cfg.Namespace.PresenceGroup() && !foreign {
			stored = append(stored, name)
		}
	}
	return groupconsumer.Delete(ctx, r.admin, stored...)
}
