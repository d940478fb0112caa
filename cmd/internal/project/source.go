package project

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/debezium/connector"
	"github.com/ebbline/ebb/internal/destinations"
	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/kafka/auth"
	"github.com/ebbline/ebb/internal/ops/apply"
	"github.com/ebbline/ebb/internal/ops/backfill"
	"github.com/ebbline/ebb/internal/ops/mapping"
	"github.com/ebbline/ebb/internal/ops/provision"
	"github.com/ebbline/ebb/internal/parse/yamlfile"
	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// SourceOptions configures [AddSource].
type SourceOptions struct {
	// Draft holds what the user has specified. The rest is inferred from the table.
	Draft                 provision.Draft
	Sources, Destinations apply.Dir
	// Echo also writes a trial destination for the create events.
	Echo bool
	// Debezium reports whether the installation uses Kafka Connect.
	Debezium bool
	// DryRun writes and applies nothing.
	DryRun bool
}

// What AddSource has done with a file, short of registering it.
const (
	Checked = "checked"
	Written = "written"
)

// AddedSource is the result of [AddSource].
type AddedSource struct {
	Source string `json:"source"`
	File   string `json:"file"`
	// Action is checked, written or added. Version is set for an added source.
	Action      string   `json:"action"`
	Version     int      `json:"version,omitempty"`
	Warnings    []string `json:"warnings,omitempty"`
	Text        string   `json:"text"`
	Destination string   `json:"destination,omitempty"` // the file written for Echo
	// Reader says what streams the table. It is empty for a source without a stream of its own.
	Reader string   `json:"reader,omitempty"`
	Next   []string `json:"next,omitempty"`
	// Proposals holds the rules in unique_by that Ebb has proposed, and that the user must verify.
	Proposals []mapping.Proposal `json:"proposals,omitempty"`
	// Preview is nil for a topic while Ebb is not running.
	Preview *mapping.Report `json:"preview,omitempty"`
}

// AddSource writes the file of a new source, and applies it if the installation is running. It
// returns a result together with the error if privileges are missing, if the file needs an edit or cannot be
// applied, or if a dry run finds that the mapping matches no rows.
func AddSource(ctx context.Context, installation provision.Config, opts SourceOptions) (*AddedSource, error) {
	spec, proposals, err := draftSource(ctx, installation, opts)
	if err != nil {
		return nil, err
	}
	installation.Subscribers = validDestinations(opts.Destinations)
	checked := provision.Check(ctx, installation, spec)
	if spec.IsExternal() && errors.Is(checked.Err, provision.ErrNoEbb) { // the topic is checked when the file is applied
		checked.Err = nil
		checked.Warnings = append(checked.Warnings, "the mapping was not checked against "+spec.Origin()+", because Ebb is not running")
	}
	out := &AddedSource{
		Source: spec.Aggregate, File: spec.File, Action: Checked, Warnings: checked.Warnings, Text: string(spec.Text), Preview: checked.Preview,
		Reader: describeReader(spec, opts.Debezium, installation.Store != nil), Proposals: proposals,
	}
	out.Warnings = append(out.Warnings, repeatWarnings(spec, proposals)...)
	out.Warnings = append(out.Warnings, unmentionedWarnings(spec, checked.Preview, opts)...)
	if cmderr.Is[*mapping.MismatchError](checked.Err) {
		if opts.DryRun {
			return out, checked.Err
		}
		return nil, fmt.Errorf("%w\nNothing was changed. Correct the mapping with --field, or skip event types with --ignore. "+
			"If only future rows will match, save the file that --dry-run prints, and apply it", checked.Err)
	}
	if checked.Err != nil && !cmderr.Is[*provision.PrivilegeError](checked.Err) {
		return nil, checked.Err
	}
	watched, err := isWatched(ctx, installation)
	if err != nil {
		return nil, err
	}
	if checked.Action == sagastore.Changed {
		return nil, cmderr.Usage(fmt.Errorf("source %s is already registered; %s", spec.Aggregate, afterEdit("edit its file", watched)))
	}
	if opts.DryRun {
		return out, checked.Err
	}
	if err := writeSource(spec, opts, out); err != nil {
		return nil, err
	}
	if opts.Debezium {
		out.Next = append(out.Next, passwordSteps(spec, installation.Namespace)...)
	}
	if cancels := cancelsWithoutRule(spec); len(cancels) > 0 {
		out.Next = append(out.Next, afterEdit("choose the rule for each cancel in "+spec.File+", in place of "+sources.Placeholder, watched))
		needsEdit := fmt.Errorf("%s was not applied, because it has no rule for %s", spec.File, strings.Join(cancels, ", "))
		return out, errors.Join(checked.Err, needsEdit)
	}
	if installation.Store == nil {
		out.Next = append(out.Next, "run `ebb up`, which applies the file; so does `deploy/compose/deploy`; elsewhere, run `ebb apply`")
		return out, checked.Err
	}
	if checked.Err != nil {
		out.Next = append(out.Next, afterEdit("have an administrator run the SQL", watched))
		return out, checked.Err
	}
	if err := checkAgainstRegistered(ctx, installation.Store, spec); err != nil {
		out.Next = append(out.Next, afterEdit("correct the file", watched))
		return out, err
	}
	applied := provision.Apply(ctx, installation, spec)
	if applied.Err != nil {
		return out, applied.Err
	}
	out.Action = string(sagastore.Added)
	out.Version = applied.Version
	out.Warnings = append(out.Warnings, backfill.Warnings(ctx, installation.Pool, spec.Aggregate)...)
	out.Next = append(out.Next, applySteps(spec, opts, watched)...)
	return out, nil
}

// checkAgainstRegistered returns an error if a new source lacks what the destinations need that were registered
// before it. They would start to receive its events at once.
func checkAgainstRegistered(ctx context.Context, store *sagastore.Store, spec *sources.Spec) error {
	versions, err := store.Definitions.Versions(ctx)
	if err != nil {
		return err
	}
	if err := yamlfile.AsError(destinations.CheckLifecycle(spec, destinations.ActiveSpecs(versions))); err != nil {
		return fmt.Errorf("%s was not applied, because it does not match its destinations: %w", spec.File, err)
	}
	return nil
}

// isWatched reports whether a process applies each change to the files, as under `ebb up`.
func isWatched(ctx context.Context, installation provision.Config) (bool, error) {
	if installation.Store == nil {
		return false, nil
	}
	watchers, _, err := apply.Watchers(ctx, installation.Pool)
	return watchers > 0, err
}

// afterEdit completes a step with how the file then takes effect.
func afterEdit(step string, watched bool) string {
	if watched {
		return step + "; Ebb then applies the file by itself"
	}
	return step + ", then run " + suggest.Apply().Code()
}

// applySteps returns what is left to do about the parts that registering a source does not apply: its
// connector and its trial destination.
func applySteps(spec *sources.Spec, opts SourceOptions, watched bool) []string {
	hasConnector := opts.Debezium && debeziumCanStream(spec)
	switch {
	case hasConnector && watched:
		return []string{"run `ebb status` to check the connector, which Ebb creates by itself"}
	case hasConnector:
		return []string{"run `ebb apply`, which creates the connector and checks that it runs"}
	case opts.Echo && !watched:
		return []string{"run `ebb apply`, which adds the trial destination"}
	}
	return nil
}

func debeziumCanStream(spec *sources.Spec) bool {
	return spec.HasStream() && !connector.NeedsRelay(spec)
}

// describeReader says what streams the table of a source, or returns "" if it has no stream.
func describeReader(spec *sources.Spec, debezium, running bool) string {
	needsRelay, relayOnly := errors.AsType[*connector.NeedsRelayError](connector.CheckSource(spec))
	switch {
	case !spec.HasStream():
		return ""
	case relayOnly:
		return "Ebb's relay, because " + needsRelay.Reason
	case debezium:
		return "Debezium"
	case running:
		return "Ebb's relay, because no Kafka Connect URL is set"
	}
	return "Debezium where Kafka Connect runs, as with Docker Compose, and otherwise Ebb's relay"
}

// passwordSteps returns what is left to do before Debezium can log in to the database of a source.
func passwordSteps(spec *sources.Spec, namespace names.Namespace) []string {
	if !debeziumCanStream(spec) || spec.Outbox.Database == "" {
		return nil
	}
	variable := connector.PasswordVariable(namespace, spec.Aggregate)
	// With Docker Compose, this process and Kafka Connect get their variables from the same file.
	if os.Getenv(variable) != "" {
		return nil
	}
	return []string{"give Kafka Connect the database password in " + variable + "; " + suggest.SaveWithCompose("sources.env")}
}

// explainConnect adds the usual remedy to an error from connecting to a source's database.
func explainConnect(err error) error {
	if unset, ok := errors.AsType[*sources.UnsetError](err); ok && unset.Variable() != "" {
		return fmt.Errorf("%w; export it, or save it in secrets/sources.env and start the Compose stack", err)
	}
	if isLoopbackFailure(err) {
		return fmt.Errorf("%w; in a container, use host.docker.internal for the machine that runs Docker", auth.ExplainPostgres(err))
	}
	return err
}

// isLoopbackFailure reports whether err is the failure to reach a loopback address.
func isLoopbackFailure(err error) bool {
	dial, ok := errors.AsType[*net.OpError](err)
	if !ok || dial.Op != "dial" {
		return false
	}
	address, ok := dial.Addr.(*net.TCPAddr)
	return ok && address.IP.IsLoopback()
}

// draftSource returns the new file, which is not written yet, and the proposals that are in effect in it.
func draftSource(ctx context.Context, installation provision.Config, opts SourceOptions) (*sources.Spec, []mapping.Proposal, error) {
	d := opts.Draft
	if d.Outbox.Table != "" {
		if err := inferMapping(ctx, installation, &d); err != nil {
			return nil, nil, err
		}
	}
	spec, err := parseDraft(&d, opts.Sources)
	if err != nil {
		return nil, nil, err
	}
	existing, _ := apply.ReadSources(opts.Sources) // other files may be invalid
	if other := existing.Get(spec.Aggregate); other.HasFile() {
		return nil, nil, cmderr.Usage(fmt.Errorf("%s already declares %s: edit it, or pass another --aggregate with --aggregate-value",
			other.File, spec.Aggregate))
	}
	d.Proposals = mapping.ProposeUniqueBy(ctx, mapping.Config{Env: installation.Env, Decoder: installation.Decoder}, spec)
	spec, err = parseDraft(&d, opts.Sources)
	if err != nil {
		return nil, nil, err
	}
	if err := checkChosenRules(spec); err != nil {
		return nil, nil, invalidDraft(err)
	}
	adopted := slices.DeleteFunc(slices.Clone(d.Proposals), func(p mapping.Proposal) bool { return !p.HasRule() })
	return spec, adopted, nil
}

// checkChosenRules checks the rules in a draft. It accepts a cancel without one, which the user adds to the written file.
func checkChosenRules(spec *sources.Spec) error {
	chosen := *spec
	chosen.CanceledBy = slices.DeleteFunc(slices.Clone(spec.CanceledBy), func(eventType string) bool { return !spec.HasRule(eventType) })
	return yamlfile.AsError(chosen.CheckUniqueBy())
}

// cancelsWithoutRule returns the types of cancel that unique_by does not list.
func cancelsWithoutRule(spec *sources.Spec) []string {
	return slices.DeleteFunc(slices.Clone(spec.CanceledBy), spec.HasRule)
}

// inferMapping completes a draft from its table.
func inferMapping(ctx context.Context, installation provision.Config, d *provision.Draft) error {
	conn, _, err := provision.Connect(ctx, &d.Outbox, installation.DSN)
	if errors.Is(err, provision.ErrNoEbb) {
		return fmt.Errorf("%w; for a table in your own database, pass --database-env NAME", err)
	}
	if err != nil {
		return explainConnect(err)
	}
	defer conn.Close(ctx)
	return d.Infer(ctx, conn)
}

func parseDraft(d *provision.Draft, dir apply.Dir) (*sources.Spec, error) {
	spec, err := sources.Parse(filepath.Join(dir.Path, d.Aggregate+".yaml"), d.Text())
	if err != nil {
		return nil, invalidDraft(err)
	}
	return spec, nil
}

func invalidDraft(err error) error {
	return fmt.Errorf("the flags describe an invalid file, which was not written: %w", err)
}

// repeatWarnings returns what the user must know about how a new source treats repeated rows.
func repeatWarnings(spec *sources.Spec, proposals []mapping.Proposal) []string {
	var warnings []string
	if len(spec.CreatedBy) == 0 {
		warnings = append(warnings, "without created_by, nothing stops a second create of an aggregate from repeating its calls, "+
			"unless unique_by makes it a repeat")
	}
	for _, p := range proposals {
		warnings = append(warnings, fmt.Sprintf("verify the proposal `%s: %s` in unique_by: %s", p.EventType, p.Rule, p.Reason))
	}
	for _, eventType := range cancelsWithoutRule(spec) {
		warnings = append(warnings, eventType+" needs a rule in unique_by, or a repeated row would cancel the next attempt")
	}
	for _, warning := range spec.Warnings() {
		warnings = append(warnings, warning.String())
	}
	return warnings
}

// unmentionedWarnings names the event types and aggregate values of recent rows that no file mentions. preview may be nil.
func unmentionedWarnings(spec *sources.Spec, preview *mapping.Report, opts SourceOptions) []string {
	if preview == nil {
		return nil
	}
	mentioned := slices.Concat(spec.CreatedBy, spec.CanceledBy)
	for _, destination := range validDestinations(opts.Destinations) {
		if destination.Aggregate == spec.Aggregate {
			mentioned = append(mentioned, destination.EventTypes...)
		}
	}
	var warnings []string
	types := slices.DeleteFunc(slices.Clone(preview.EventTypes), func(eventType string) bool { return slices.Contains(mentioned, eventType) })
	if len(types) > 0 {
		warnings = append(warnings, "events of these types will become dead letters, unless a destination subscribes to them "+
			"or you list them under canceled_by or ignore: "+strings.Join(types, ", "))
	}
	existing, _ := apply.ReadSources(opts.Sources) // other files may be invalid
	unowned := slices.DeleteFunc(slices.Clone(preview.OtherAggregates), func(value string) bool {
		return slices.ContainsFunc(existing, func(other *sources.Version) bool { return other.SharesOrigin(spec) && other.Owns(value) })
	})
	if len(unowned) > 0 {
		warnings = append(warnings, "events of these other aggregate types will become dead letters, unless you list them under ignore: "+
			strings.Join(unowned, ", "))
	}
	return warnings
}

// writeSource creates the files, and records them and the next steps in out.
func writeSource(spec *sources.Spec, opts SourceOptions, out *AddedSource) error {
	if _, err := os.Stat(opts.Sources.Path); errors.Is(err, fs.ErrNotExist) {
		out.Warnings = append(out.Warnings,
			"created "+opts.Sources.Path+" without the sample's file: Ebb now starts without the sample order service")
	}
	files := []File{{spec.File, spec.Text}}
	if opts.Echo {
		name := strings.NewReplacer(".", "", "-", "", "_", "").Replace(spec.Aggregate) + "Echo"
		on, _ := json.Marshal(spec.CreatedBy) // strings always encode
		echo := File{filepath.Join(opts.Destinations.Path, name+".yaml"), EchoDestination(name, spec.Aggregate, string(on))}
		if _, err := config.Parse(echo.Path, echo.Text); err != nil {
			return fmt.Errorf("--echo: %w", err)
		}
		files = append(files, echo)
		out.Destination = echo.Path
	} else if !hasDestination(opts.Destinations, spec.Aggregate) {
		out.Next = append(out.Next, "add a destination file with `aggregate: "+spec.Aggregate+"` to "+opts.Destinations.Path)
	}
	if len(spec.CreatedBy) == 0 {
		out.Next = append(out.Next, "set created_by, canceled_by and unique_by in "+spec.File+" to enable cancels, amounts and erasure")
	}
	for _, problem := range destinations.CheckLifecycle(spec, validDestinations(opts.Destinations)) {
		out.Next = append(out.Next, "correct "+problem.String())
	}
	out.Action = Written
	return Create(files)
}

// hasDestination reports whether a destination file subscribes to the aggregate type.
func hasDestination(dir apply.Dir, aggregate string) bool {
	return slices.ContainsFunc(validDestinations(dir), func(s *config.Spec) bool { return s.Aggregate == aggregate })
}

func validDestinations(dir apply.Dir) []*config.Spec {
	set, _ := config.ParseSet(config.WithoutTests(dir.Files())) // only hints depend on it
	return set
}
