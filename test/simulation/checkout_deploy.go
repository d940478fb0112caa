package simulation

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"time"

	"github.com/ebbline/ebb/internal/cdc"
	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/endpoint"
	"github.com/ebbline/ebb/internal/ops/apply"
	"github.com/ebbline/ebb/internal/ops/provision"
	"github.com/ebbline/ebb/internal/parse/yamlfile"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/simulation/story"
)

// examplesDir holds the shipped files. It is relative to this package's directory, in which its tests run.
const examplesDir = "../../examples"

// copyExample copies an example's source and destination files, which a story may then edit, and returns their project.
func (s *Simulator) copyExample(name string) (string, error) {
	project := filepath.Join(s.dir, "example")
	if err := os.RemoveAll(project); err != nil {
		return "", err
	}
	difference, isVariant := variants[name]
	if isVariant {
		name = story.Checkout
	}
	for _, dir := range []string{apply.SourceDir, apply.DestinationDir} {
		shipped := os.DirFS(filepath.Join(examplesDir, name, dir))
		if err := os.CopyFS(filepath.Join(project, dir), shipped); err != nil {
			return "", fmt.Errorf("copy example %s: %w", name, err)
		}
	}
	return project, difference.applyTo(project)
}

// install sets up the first example. It registers the source itself, because `ebb apply` needs Kafka to add one.
func (c *checkout) install(ctx context.Context, mayDeploy bool) error {
	c.DSN = c.pool.Config().ConnString()
	c.Slot = c.pool.Config().ConnConfig.Database // slots belong to the whole server
	dir, err := c.copyExample(c.example)
	if err != nil {
		return err
	}
	path := filepath.Join(dir, apply.SourceDir, story.SourceName+".yaml")
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	c.source, err = sources.Parse(path, text)
	if err != nil {
		return err
	}
	if mayDeploy {
		if err := c.startStream(ctx, dir); err != nil {
			return err
		}
	}
	if _, err := c.Store.Definitions.RegisterSource(ctx, c.source); err != nil {
		return err
	}
	results, err := c.applyDir(ctx, dir)
	if err != nil {
		return err
	}
	return apply.Failures(results)
}

// startStream creates the outbox table and its replication slot, without which `ebb apply` refuses to change the source.
// Nothing is written to that table. Creating a slot waits for the transactions of all tests on the server.
func (c *checkout) startStream(ctx context.Context, dir string) error {
	tables, err := os.ReadFile(filepath.Join(dir, apply.SourceDir, "dev.sql"))
	if err != nil {
		return err
	}
	if _, err := c.cleaner.Exec(ctx, string(tables)); err != nil {
		return err
	}
	stream := cdc.Config{Publication: c.source.Stream(c.Slot).Publication, Table: c.source.Outbox.Table}
	if err := cdc.Publish(ctx, c.cleaner, stream); err != nil {
		return err
	}
	_, err = cdc.StartSource(ctx, c.Pool, c.source, c.DSN, c.Slot)
	return err
}

// dropSlot drops the source's replication slot, which would keep the server's log for as long as a survey lasts.
func (c *checkout) dropSlot(ctx context.Context) error {
	if c.source == nil {
		return nil
	}
	return cdc.DropSlot(ctx, c.cleaner, c.source.Stream(c.Slot).Slot)
}

// applyDir runs `ebb apply` in a project's directory, and lets the services pick up the new versions.
func (c *checkout) applyDir(ctx context.Context, dir string) ([]apply.Result, error) {
	return c.applyProject(ctx, dir, false)
}

// applyProject is like applyDir, and may pass --prune.
func (c *checkout) applyProject(ctx context.Context, dir string, prune bool) ([]apply.Result, error) {
	c.tick()
	results, err := apply.Run(ctx, apply.Config{
		Config:       provision.Config{Env: c.Env, Store: c.Store},
		Sources:      apply.Dir{Path: filepath.Join(dir, apply.SourceDir), Optional: true},
		Destinations: apply.Dir{Path: filepath.Join(dir, apply.DestinationDir)},
		Prune:        prune,
	})
	if err != nil {
		return nil, err
	}
	c.now = c.now.Add(time.Second) // the next event is clearly later than the files
	c.touchOpenOrders()
	if err := c.replaceEndpoints(ctx); err != nil {
		return nil, err
	}
	return results, c.addReaders(ctx)
}

// replaceEndpoints replaces them all, because each caches for a while what the other files read of its responses.
func (c *checkout) replaceEndpoints(ctx context.Context) error {
	versions, err := c.Store.Definitions.Versions(ctx)
	if err != nil {
		return err
	}
	noEnv := config.Lookup{Env: func(string) (string, bool) { return "", false }}
	for name, version := range sagastore.Latest(versions) {
		spec, err := endpoint.ParseVersion(version)
		if err != nil {
			return err
		}
		c.endpoints[name], err = endpoint.New(endpoint.Config{Live: spec, Store: endpoint.StoreOf(c.Store), Lookup: noEnv, Respond: c.respond})
		if err != nil {
			return err
		}
		c.eventTypes[name] = version.EventTypes
	}
	return nil
}

// addReaders starts the consumers of new destinations at the end of the topic.
func (c *checkout) addReaders(ctx context.Context) error {
	subscriptions, err := c.Store.Definitions.Subscriptions(ctx)
	for _, s := range subscriptions {
		isKnown := slices.ContainsFunc(c.readers, func(r *reader) bool { return r.Group == s.Group })
		if s.Source == story.SourceName && !isKnown {
			c.readers = append(c.readers, &reader{Subscription: s, offset: len(c.topic)})
		}
	}
	return err
}

// destinationFiles returns the destination files of the project in a directory.
func destinationFiles(dir string) []yamlfile.File {
	return config.WithoutTests(apply.Dir{Path: filepath.Join(dir, apply.DestinationDir)}.Files())
}

// addFlaw damages the file of a deployment in a project's directory.
func (c *checkout) addFlaw(dir string, m story.Move) error {
	path := filepath.Join(dir, m.File)
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) { // shrinking has replaced the example
		return errImpossible
	}
	if err != nil {
		return err
	}
	switch m.Flaw {
	case story.Typo:
		return os.WriteFile(path, append(text, "\ntimeuot: 5s\n"...), 0o600)
	case story.Unruled:
		return os.WriteFile(path, withoutLaterRules(text), 0o600)
	case story.Conflict:
		others := slices.DeleteFunc(destinationFiles(dir), func(other yamlfile.File) bool { return other.Path == path })
		return os.WriteFile(path, fmt.Appendf(text, "\nrenamed_from: %s\n", config.NameIn(others[0].Data)), 0o600)
	case story.Forgotten:
		if c.endpoints[config.NameIn(text)] == nil { // Ebb cannot miss a file that it has never seen
			return errImpossible
		}
		return os.Remove(path)
	}
	return fmt.Errorf("unknown flaw %q", m.Flaw)
}

// ruleLine matches an entry of unique_by in an example's source file. No other key has a dot.
var ruleLine = regexp.MustCompile(`(?m)^  \w+\.\w+: .*\n`)

// withoutLaterRules returns a source file whose unique_by lists only the create.
func withoutLaterRules(text []byte) []byte {
	return ruleLine.ReplaceAllFunc(text, func(line []byte) []byte {
		if bytes.Contains(line, []byte("order.placed:")) {
			return line
		}
		return nil
	})
}

// deploy applies the files of an example. The shop switches to that example's events if Ebb accepts them all. It also
// does if Ebb applies a part of a deployment with a flaw, because nobody suspects one when the new calls begin.
func (c *checkout) deploy(ctx context.Context, m story.Move) error {
	example := m.What
	dir, err := c.copyExample(example)
	if err != nil {
		return err
	}
	if m.Flaw != "" {
		if err := c.addFlaw(dir, m); err != nil {
			return err
		}
	}
	results, err := c.applyDir(ctx, dir)
	if err != nil {
		return err
	}
	var applied, refused, waiting []string
	for _, r := range results {
		switch r.Action {
		case apply.Added, apply.Changed:
			applied = append(applied, r.Name)
		case apply.Failed:
			refused = append(refused, r.Name)
		case apply.Waiting:
			waiting = append(waiting, r.Name)
		}
	}
	move := len(c.run.Story.Moves)
	c.run.Notes[move] = append(c.run.Notes[move], fmt.Sprintf("Ebb applies %v, refuses %v and holds back %v", applied, refused, waiting))
	if m.Flaw != "" && len(waiting) > 0 {
		c.run.Reached["deploy with "+m.Flaw] = true
	}
	isPartial := len(refused) > 0 && len(applied) > 0
	if isPartial {
		c.deployments = append(c.deployments, "partial deployment")
	}
	hasUnnoticedFlaw := isPartial && m.Flaw != ""
	if len(refused) > 0 && !hasUnnoticedFlaw {
		return nil
	}
	// The checkout is not named, so that a fault which it shows is known for every example that builds on it.
	if c.example != story.Checkout {
		c.deployments = append(c.deployments, "replace "+c.example)
	}
	if example != story.Checkout {
		c.deployments = append(c.deployments, "deploy "+example)
	}
	c.example = example
	c.run.Reached["deploy"] = true
	return nil
}

// edit adds a comment to a destination's file. A redo skips the calls that were made with the latest version.
func (c *checkout) edit(ctx context.Context, destination string) error {
	versions, err := c.Store.Definitions.Versions(ctx)
	if err != nil {
		return err
	}
	dir := filepath.Join(c.dir, "edit")
	files := filepath.Join(dir, apply.DestinationDir)
	if err := os.RemoveAll(files); err != nil {
		return err
	}
	if err := os.MkdirAll(files, 0o700); err != nil {
		return err
	}
	// The other files are deployed too, because a missing one would hold back the edit.
	for name, latest := range sagastore.Latest(versions) {
		if latest.Removed {
			continue
		}
		text := string(latest.Source)
		if name == destination {
			text += "# Edited.\n"
		}
		if err := os.WriteFile(filepath.Join(files, name+".yaml"), []byte(text), 0o600); err != nil {
			return err
		}
	}
	_, err = c.applyDir(ctx, dir)
	return err
}
