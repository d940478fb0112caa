package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/cmd/internal/dial"
	"github.com/ebbline/ebb/cmd/internal/services"
	"github.com/ebbline/ebb/cmd/internal/setup"
	"github.com/ebbline/ebb/internal/keyring"
	"github.com/ebbline/ebb/ops/provision"
	"github.com/ebbline/ebb/saga/sagastore"
	"github.com/ebbline/ebb/saga/service"
	"github.com/ebbline/ebb/sources"
)

type sourceCmd struct {
	Add    sourceAddCmd    `cmd:"" help:"Inspect an outbox table and write its source file, or write one for a topic."`
	Check  sourceCheckCmd  `cmd:"" help:"Check source files against their tables and topics without changing anything."`
	Apply  sourceApplyCmd  `cmd:"" help:"Set up and register source files."`
	List   sourceListCmd   `cmd:"" help:"List the registered sources."`
	Remove sourceRemoveCmd `cmd:"" help:"Unregister a source and drop its replication slot and publication."`
}

// sourceDirFlag locates the source files.
type sourceDirFlag struct {
	Sources string `help:"Directory of source files. The sample order service is used if the default directory does not exist." default:"sources" env:"EBB_SOURCES" placeholder:"DIR"`
}

// setupFlags holds the flags of the commands that set up sources.
type setupFlags struct {
	connFlags
	slotFlag
	sourceDirFlag
	Partitions  int32 `help:"Partition count for new topics. With 0, the count is 12, or 1 when connected to ebb up." default:"0"`
	Replication int16 `help:"Replication factor for new topics. Use 0 for the broker default." default:"0"`
}

// sourceResult is the result of checking or applying one source file.
type sourceResult struct {
	Source   string   `json:"source"`
	File     string   `json:"file,omitempty"`
	Action   string   `json:"action"`
	Version  int      `json:"version,omitempty"`
	Warnings []string `json:"warnings,omitempty"`
}

// sourceResults splits results into those to print and the errors.
func sourceResults(results []provision.Result) (out []sourceResult, err error) {
	for _, r := range results {
		if err = errors.Join(err, r.Err); r.Err == nil {
			out = append(out, sourceResult{r.Name, r.File, string(r.Action), r.Version, r.Warnings})
		}
	}
	return out, err
}

const sampleRemoved = "the sample's tables and topic remain; stop `ebb run producer`, and restart `ebb up` or `ebb run console`"

func sampleResult(c *sagastore.Change) sourceResult {
	r := sourceResult{Source: c.Name, Action: string(c.Action), Version: c.Version}
	if c.Action == sagastore.Removed {
		r.Warnings = []string{sampleRemoved}
	}
	return r
}

func printSourceResults(w io.Writer, results []sourceResult) {
	for _, r := range results {
		fmt.Fprintf(w, "source %s %s, version %d\n", r.Source, r.Action, r.Version)
		printWarnings(w, r.Warnings)
	}
}

func printWarnings(w io.Writer, warnings []string) {
	for _, warning := range warnings {
		fmt.Fprintf(w, "  warning: %s\n", escape(warning))
	}
}

// invalidFiles returns the usage error for the files that could not be parsed, or nil.
func invalidFiles(f setup.Files) error {
	if f.Invalid == nil {
		return nil
	}
	return cmderr.Usage(f.Invalid)
}

// openProvisioner connects to Ebb's database and Kafka. It fails if services would reject the
// database, because a restored one does not know all of its sources.
func (e *env) openProvisioner(w connFlags, slot slotFlag) (cfg provision.Config, closeAll func(), err error) {
	if err := w.resolveAddrs(true, false); err != nil {
		return cfg, nil, err
	}
	env, err := e.dialer(slot.withSlot(w)).ConnectAll(e.ctx, 4)
	if err != nil {
		return cfg, nil, err
	}
	pool := env.Pool
	cfg = provision.Config{Env: env, Partitions: w.partitions()}
	err = service.CheckDatabase(e.ctx, pool, []string{"ebb.sources"})
	if err == nil {
		err = services.IdentityCheck(env)(e.ctx)
	}
	if err == nil {
		cfg.Store, err = service.OpenStore(env, dial.NoEncoder{}, keyring.Keyring{})
	}
	if err != nil {
		pool.Close()
		return cfg, nil, e.dialer(w).KafkaError(err)
	}
	return cfg, pool.Close, nil
}

// openProvisionerIfRunning is like openProvisioner, but returns a Config without addresses if there
// are none, as in a project where `ebb up` is not running.
func (e *env) openProvisionerIfRunning(w connFlags, slot slotFlag) (provision.Config, func(), error) {
	r, err := w.findRunFile()
	if err != nil {
		return provision.Config{}, nil, err
	}
	if w.DSN == "" && (r.DSN == "" || r.Exited()) {
		w.runFile, w.Namespace = r, cmp.Or(w.Namespace, r.Namespace)
		w.Brokers = nil
		env, err := e.dialer(slot.withSlot(w)).Env()
		return provision.Config{Env: env}, func() {}, err
	}
	return e.openProvisioner(w, slot)
}

// applySources applies files other than the sample's.
func (c *setupFlags) applySources(e *env, specs []*sources.Spec) ([]sourceResult, error) {
	if len(specs) == 0 {
		return nil, nil
	}
	cfg, closeAll, err := e.openProvisioner(c.connFlags, c.slotFlag)
	if err != nil {
		return nil, err
	}
	defer closeAll()
	cfg.Partitions, cfg.Replication = cmp.Or(c.Partitions, cfg.Partitions), c.Replication
	return sourceResults(provision.Each(e.ctx, cfg, specs, provision.Apply))
}

// loadSources is like registeredSources, but first resolves the address.
func (e *env) loadSources(w connFlags) (sources.Set, error) {
	if err := w.resolveAddrs(false, false); err != nil {
		return nil, err
	}
	return e.registeredSources(w)
}

type sourceApplyCmd struct {
	setupFlags
	Files []string `arg:"" optional:"" name:"file" help:"Source files. Defaults to all files in the directory."`
}

func (sourceApplyCmd) Help() string {
	return `Checks each file, creates the topic, publication and replication slot of a new table, and registers the file. Running
services pick up the change without a restart. Rows written before a source was added are not delivered.

The command is safe to rerun. If privileges are missing, it prints the SQL for an administrator and leaves that source
unchanged. Other files are still applied. Deleting a file does not remove its source, unless it is the sample order
service.

Examples:

  ebb source apply
  ebb source apply sources/booking.yaml`
}

func (c *sourceApplyCmd) Run(e *env) error {
	files, err := setup.ReadSources(c.Sources, c.Files...)
	if err != nil {
		return err
	}
	set, err := e.loadSources(c.connFlags)
	if err != nil {
		return errors.Join(invalidFiles(files), err)
	}
	var results []sourceResult
	if files.SampleChange(set) != nil {
		results, err = c.applySample(e, files)
	} else if s := files.Sample; s != nil && set.Unchanged(s) {
		results = []sourceResult{{Source: s.Aggregate, File: s.File, Action: string(sagastore.Unchanged), Version: set.Get(s.Aggregate).Number}}
	}
	others, othersErr := c.applySources(e, files.Others)
	return errors.Join(printList(e, append(results, others...), printSourceResults), invalidFiles(files), err, othersErr)
}

// applySample adds, changes or removes the sample, whose tables and schemas are part of a migration.
func (c *setupFlags) applySample(e *env, files setup.Files) ([]sourceResult, error) {
	if err := c.resolveAddrs(true, true); err != nil {
		return nil, err
	}
	result, err := c.migrate(e, files)
	return result.Sources, err
}

type sourceCheckCmd struct {
	connFlags
	slotFlag
	sourceDirFlag
	Files []string `arg:"" optional:"" name:"file" help:"Source files. Defaults to all files in the directory."`
}

func (sourceCheckCmd) Help() string {
	return `Runs the checks of "ebb source apply" and warns about Ebb features that a table cannot support. A table in another
database can be checked while Ebb is not running. To check only the syntax, use "ebb config check".

Example:

  ebb source check`
}

func (c *sourceCheckCmd) Run(e *env) error {
	files, err := setup.ReadSources(c.Sources, c.Files...)
	if err != nil {
		return err
	}
	cfg, closeAll, err := e.openProvisionerIfRunning(c.connFlags, c.slotFlag)
	if err != nil {
		return errors.Join(invalidFiles(files), err)
	}
	defer closeAll()
	results, err := sourceResults(provision.Each(e.ctx, cfg, files.All(), provision.Check))
	return errors.Join(printList(e, results, func(w io.Writer, results []sourceResult) {
		for _, r := range results {
			state := "not applied yet"
			if r.Action == string(sagastore.Unchanged) {
				state = "registered"
			}
			fmt.Fprintf(w, "%s: ok, %s\n", r.File, state)
			printWarnings(w, r.Warnings)
		}
	}), invalidFiles(files), err)
}

type sourceListCmd struct {
	connFlags
	slotFlag
}

func (sourceListCmd) Help() string {
	return `Example:

  ebb source list`
}

// listedSource is a row of `ebb source list`.
type listedSource struct {
	Source    string    `json:"source"`
	Version   int       `json:"version"`
	Table     string    `json:"table,omitempty"`
	Database  string    `json:"database,omitempty"` // a reference, never the connection string
	Topic     string    `json:"topic"`
	Slot      string    `json:"slot,omitempty"`
	File      string    `json:"file"`
	AppliedAt time.Time `json:"appliedAt"`
}

func (c *sourceListCmd) Run(e *env) error {
	if err := c.resolveAddrs(false, false); err != nil {
		return err
	}
	set, err := e.registeredSources(c.connFlags)
	if err != nil {
		return err
	}
	var list []listedSource
	for _, v := range set.Active() {
		s := listedSource{Source: v.Aggregate, Version: v.Number, Topic: v.Topic(c.Namespace), File: v.File, AppliedAt: v.AppliedAt}
		if v.Outbox != nil {
			s.Table, s.Database, s.Slot = v.Outbox.Table, v.Outbox.Database, c.slot(c.connFlags)
		}
		if v.HasStream() {
			s.Slot = v.Stream(s.Slot).Slot
		}
		list = append(list, s)
	}
	return printList(e, list, func(w io.Writer, list []listedSource) {
		rows := make([][]string, len(list))
		for i, s := range list {
			rows[i] = []string{s.Source, strconv.Itoa(s.Version), orDash(s.Table), orDash(s.Database), s.Topic, orDash(s.Slot), s.File}
		}
		printTable(w, "sources", []string{"SOURCE", "VERSION", "TABLE", "DATABASE", "TOPIC", "SLOT", "FILE"}, rows)
	})
}

type sourceRemoveCmd struct {
	connFlags
	slotFlag
	Name  string `arg:"" help:"Aggregate type of the source."`
	Force bool   `help:"Remove the source even if rows were not streamed or its database is unreachable. Those rows are never delivered."`
}

func (sourceRemoveCmd) Help() string {
	return `Pause the service's writes first: later rows are not delivered. The table, the topic and stored events remain, and sagas
in progress still finish. Also delete the source's file, or the next "ebb admin migrate" or "ebb up" adds it again.

Exits 1 and prints the SQL if the slot or publication could not be dropped. Until the slot is dropped, it retains WAL.

Example:

  ebb source remove booking`
}

func (c *sourceRemoveCmd) Run(e *env) error {
	set, err := e.loadSources(c.connFlags)
	if err != nil {
		return err
	}
	source := set.Get(c.Name)
	var removal provision.Removal
	if source.Sample {
		_, err = (&setupFlags{connFlags: c.connFlags, slotFlag: c.slotFlag}).applySample(e, setup.NoSample())
	} else {
		removal, err = c.remove(e)
	}
	if err != nil {
		return err
	}
	result := sourceResult{Source: c.Name, Action: string(sagastore.Removed), Version: source.Number}
	if !source.Removed {
		result.Version++
	}
	if source.Sample {
		result.Warnings = []string{sampleRemoved}
	}
	if _, err := os.Stat(source.File); err == nil {
		result.Warnings = append(result.Warnings, "delete "+source.File+", or the next `ebb admin migrate` or `ebb up` adds the source again")
	}
	if removal.Reason != nil {
		err = fmt.Errorf("cleanup is incomplete: %s. Rerun this command, or run this in the service's database:\n\n  %s",
			removal.Reason.Error(), strings.Join(removal.Remaining, "\n  "))
	}
	return errors.Join(printList(e, []sourceResult{result}, printSourceResults), err)
}

func (c *sourceRemoveCmd) remove(e *env) (provision.Removal, error) {
	cfg, closeAll, err := e.openProvisioner(c.connFlags, c.slotFlag)
	if err != nil {
		return provision.Removal{}, err
	}
	defer closeAll()
	return provision.Remove(e.ctx, cfg, c.Name, c.Force)
}
