package main

import (
	"errors"
	"fmt"
	"os"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/cmd/internal/dial"
	"github.com/ebbline/ebb/internal/console/signin"
	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/ops/apply"
	"github.com/ebbline/ebb/internal/process/names"
	"github.com/ebbline/ebb/internal/services"
)

// checkDeployment checks that services with this process's environment could serve the sources or the destinations.
func (c *checkCmd) checkDeployment(e *env, checked apply.Checked) error {
	// A running process keeps its previous users if their file is invalid, but its replacement would not start.
	if _, err := signin.NewGate(signin.Config{UsersFile: os.Getenv("EBB_USERS"), Logger: e.log}); err != nil {
		return fmt.Errorf("EBB_USERS: %w", err)
	}
	r, err := e.openReaderFromEnvironment()
	if err != nil {
		return err
	}
	defer r.Close()
	deployment := apply.Deployment{Store: r.Store, Lookup: services.Lookup(), Handlers: c.Handlers, CanEncrypt: r.Store.Keys.EncryptsData()}
	if c.Deployment == "sources" {
		return deployment.CheckSources(e.ctx, checked.Project.Sources)
	}
	var files []*config.Spec
	for _, destination := range checked.Project.Destinations {
		files = append(files, destination.Spec)
	}
	return deployment.CheckDestinations(e.ctx, files)
}

// checkAgainstRegistered checks files that have problems again, and accepts those that the installation already runs.
// A release with stricter rules would otherwise fail the deployment that upgrades to it.
func (c *checkCmd) checkAgainstRegistered(e *env, problems error) (apply.Checked, error) {
	r, err := e.openReaderFromEnvironment()
	if err != nil {
		return apply.Checked{}, errors.Join(problems, err)
	}
	defer r.Close()
	cfg := c.checkConfig(nil)
	cfg.Registered, err = apply.ReadRegistered(e.ctx, r.Store)
	if err != nil {
		return apply.Checked{}, errors.Join(problems, err)
	}
	return apply.Check(cfg)
}

// openReaderFromEnvironment is like openReader. `ebb check` has no connection flags, because a command with those runs
// inside the project's Compose stack.
func (e *env) openReaderFromEnvironment() (*dial.Reader, error) {
	dsn := os.Getenv("EBB_DSN")
	if dsn == "" {
		return nil, cmderr.Usage(errors.New("--deployment requires EBB_DSN"))
	}
	namespace, err := names.Parse(os.Getenv("EBB_NAMESPACE"))
	if err != nil {
		return nil, cmderr.Usage(fmt.Errorf("EBB_NAMESPACE: %w", err))
	}
	return e.openReader(dbFlags{DSN: dsn, namespaceFlag: namespaceFlag{namespace}})
}
