package apply

import (
	"context"
	"slices"
	"time"

	"github.com/ebbline/ebb/internal/ops/provision"
	"github.com/ebbline/ebb/internal/process/loop"
)

// connectorRetryInterval is the pause between two retries of a connector.
const connectorRetryInterval = 5 * time.Second

// RetryConnectors retries the connectors that a pass has failed to apply, until ctx is canceled. It needs no files,
// because a connector follows from its registered source. cfg.Connect must be set.
//
// It does nothing while a [Watcher] runs, which retries all of its own failures.
func RetryConnectors(ctx context.Context, cfg provision.Config) {
	retry := loop.Loop{Name: "retry connectors", Interval: connectorRetryInterval, Timeout: passTimeout, LogOnly: true, Logger: cfg.Logger}
	retry.Run(ctx, func(ctx context.Context) error {
		isNeeded, err := needsConnectorRetry(ctx, cfg)
		if err != nil {
			return err
		}
		if !isNeeded {
			return nil
		}
		p := &pass{Config: Config{Config: cfg}, results: map[key]Result{}}
		return p.retryConnectors(ctx)
	})
}

// needsConnectorRetry reports whether a connector has failed, and no watcher retries it.
func needsConnectorRetry(ctx context.Context, cfg provision.Config) (bool, error) {
	problems, err := Problems(ctx, cfg.Pool)
	if err != nil {
		return false, err
	}
	if !slices.ContainsFunc(problems, func(problem Problem) bool { return problem.Kind == Connector }) {
		return false, nil
	}
	watchers, _, err := Watchers(ctx, cfg.Pool)
	return watchers == 0, err
}

// retryConnectors applies the connectors that have a stored problem, and updates those problems.
func (p *pass) retryConnectors(ctx context.Context) error {
	unlock, err := lock(ctx, p.Config)
	if err != nil {
		return err
	}
	defer unlock()
	p.start, err = readPassStart(ctx, p.Pool)
	if err != nil {
		return err
	}
	p.registered, err = p.registeredSources(ctx)
	if err != nil {
		return err
	}
	for _, v := range p.registered.Latest() {
		for _, problem := range p.start.problems {
			if problem.Kind == Connector && problem.Name == p.Connectors.NameOf(v.Aggregate) {
				p.retryConnector(ctx, v.Aggregate, problem.key())
			}
		}
	}
	return p.storeProblems(ctx)
}

func (p *pass) retryConnector(ctx context.Context, aggregate string, k key) {
	r := p.applyConnector(ctx, task{aggregate: aggregate, connector: &k}, Unchanged)
	if r == nil {
		return
	}
	p.add(*r)
	if r.Action != Failed {
		p.Logger.InfoContext(ctx, "connector applied", "name", r.Name, "change", string(r.Action))
	}
}
