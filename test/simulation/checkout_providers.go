package simulation

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/ebbline/ebb/internal/ops/apply"
	"github.com/ebbline/ebb/internal/ops/bulk"
	"github.com/ebbline/ebb/internal/ops/conditions"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/simulation/oracle"
	"github.com/ebbline/ebb/test/simulation/story"
)

// This file divides the checkout's payments between two providers, and rolls that back, while orders are open.

// ExploreProviders plays the story of a seed in which deployments change the conditions of the checkout. It has 12 orders.
func (s *Simulator) ExploreProviders(ctx context.Context, seed uint64) (Run, error) {
	c, err := s.newCheckout(ctx, seed, story.Checkout)
	if err != nil {
		return Run{}, err
	}
	err = c.install(ctx, true)
	g := checkoutGenerator{dice: newDice(seed), c: c, currencies: []string{"", story.Dollars, story.Dollars}}
	for round := 0; err == nil && round < checkoutRounds; round++ {
		err = g.playProviderRound(ctx, round)
	}
	return c.run, errors.Join(err, c.dropSlot(ctx))
}

// playProviderRound is like playRound. Most of its orders wait for their stock or their provider during a deployment.
func (g *checkoutGenerator) playProviderRound(ctx context.Context, round int) error {
	g.faultiness = pick(g.dice, 0, 15)
	g.meddling = pick(g.dice, 0, 20)
	waitsFor := pick(g.dice, "stock", "stock", story.FirstProvider, story.SecondProvider)
	if err := g.c.play(ctx, story.Move{Kind: story.Pause, Call: story.Call{At: waitsFor}}); err != nil {
		return err
	}
	for i := range ordersPerRound {
		number := round*ordersPerRound + i + 1
		if err := g.c.play(ctx, g.shopMoves(number)...); err != nil {
			return err
		}
		if i == 1 || g.percent(30) {
			if err := g.c.play(ctx, g.providerMoves()...); err != nil {
				return err
			}
		}
	}
	for turn := range 4 * ordersPerRound {
		if err := g.playTurn(ctx, round*ordersPerRound+turn%ordersPerRound+1); err != nil {
			return err
		}
	}
	if err := g.c.play(ctx, story.Move{Kind: story.Calm}); err != nil {
		return err
	}
	for version := 2; version <= g.c.firstProviderVersion; version++ {
		if err := g.c.play(ctx, g.choices(version)...); err != nil {
			return err
		}
	}
	return g.endRound(ctx)
}

// providerMoves returns a deployment that changes who charges dollars, and sometimes its choice in advance.
func (g *checkoutGenerator) providerMoves() []story.Move {
	m := story.Move{Kind: story.Providers, What: story.ByCurrency}
	if g.c.providers == story.ByCurrency {
		m.What = pick(g.dice, story.SecondOff, story.SecondOff, story.SecondPruned)
	}
	if g.percent(30) {
		return append([]story.Move{m}, g.choices(0)...)
	}
	return []story.Move{m}
}

// choices returns the operator's attempts to choose the conditions of a deployment. The first that is possible stands.
func (g *checkoutGenerator) choices(version int) []story.Move {
	old := story.Move{Kind: story.Choose, What: string(saga.OldConditions), Ref: version}
	if g.percent(30) {
		return []story.Move{old}
	}
	return []story.Move{{Kind: story.Choose, What: string(saga.NewConditions), Ref: version}, old}
}

// deployProviders applies the checkout's files for a Providers move.
func (c *checkout) deployProviders(ctx context.Context, what string) error {
	if c.example != story.Checkout {
		return errImpossible
	}
	dir, err := c.copyExample(story.Checkout)
	if err != nil {
		return err
	}
	if what != story.SecondPruned {
		if err := addSecondProvider(filepath.Join(dir, apply.DestinationDir), what); err != nil {
			return err
		}
	}
	results, err := c.applyProject(ctx, dir, what == story.SecondPruned)
	if err != nil {
		return err
	}
	for _, r := range results {
		if r.Name == story.FirstProvider {
			c.firstProviderVersion = r.Version
		}
	}
	c.providers = what
	c.deployments = append(c.deployments, "providers "+what)
	c.run.Reached["providers "+what] = true
	return errors.Join(apply.Failures(results), c.wait(ctx, 0)) // the sweeper ends the questions that a rollback has answered
}

// addSecondProvider edits the checkout's destination files in a directory.
func addSecondProvider(dir, what string) error {
	const condition = "when: event.total > 0"
	first := condition
	second := "when: event.total < 0" // no order
	if what == story.ByCurrency {
		first = fmt.Sprintf("%s && event.currency != %q", condition, story.Dollars)
		second = fmt.Sprintf("%s && event.currency == %q", condition, story.Dollars)
	}
	rewrite := func(from, to string, pairs ...string) error {
		text, err := os.ReadFile(filepath.Join(dir, from+".yaml"))
		if err != nil {
			return err
		}
		for pair := range slices.Chunk(pairs, 2) {
			if !strings.Contains(string(text), pair[0]) {
				return fmt.Errorf("%s.yaml lacks %q", from, pair[0])
			}
		}
		return os.WriteFile(filepath.Join(dir, to+".yaml"), []byte(strings.NewReplacer(pairs...).Replace(string(text))), 0o600)
	}
	const (
		name        = "destination: " + story.FirstProvider
		secondName  = "destination: " + story.SecondProvider + "\ndistinct_from: " + story.FirstProvider
		payment     = "/payments/{{ from.authorize.id }}/capture"
		anyPayment  = `"/payments/{{ has(from.authorize) ? from.authorize.id : from.` + story.SecondProvider + `.id }}/capture"`
		afterEither = "after: [authorize, " + story.SecondProvider + "]"
	)
	return errors.Join(
		rewrite(story.FirstProvider, story.SecondProvider, name, secondName, condition, second),
		rewrite(story.FirstProvider, story.FirstProvider, condition, first),
		rewrite("capture", "capture", payment, anyPayment),
		rewrite("label", "label", "after: authorize", afterEither),
	)
}

// choose runs `ebb destination conditions` for a Choose move. suitsNew says whether the operator may choose the new ones.
func (w *world) choose(ctx context.Context, destination string, m story.Move, suitsNew func() bool) error {
	d, err := conditions.Describe(ctx, w.Store, destination, m.Ref)
	if errors.Is(err, conditions.ErrUnchanged) || errors.Is(err, sagastore.ErrUnknownVersion) {
		return errImpossible
	}
	if err != nil {
		return err
	}
	choice := saga.ConditionChoice(m.What)
	if d.Choice != nil || choice == saga.NewConditions && !suitsNew() {
		return errImpossible
	}
	err = bulk.CheckConditions(ctx, w.StatusConfig, d, choice, "")
	if errors.Is(err, bulk.ErrBlocked) {
		return errImpossible
	}
	if err != nil {
		return err
	}
	w.tick()
	w.touchOpenOrders()
	w.run.Reached["choose "+m.What] = true
	return w.Store.Operator.ChooseConditions(ctx, d.Destination, d.Version, choice, byOperator)
}

// suitsNewConditions reports whether a careful operator would choose the new conditions. They move an order in dollars from
// one provider to the other, so its steps at both must be equally far. An order that has only one of them is Ebb's to refuse.
func (c *checkout) suitsNewConditions() bool {
	if !c.isTopicRead() {
		return false
	}
	isProvider := func(step oracle.Step) bool { return step.At == story.FirstProvider || step.At == story.SecondProvider }
	for _, o := range c.orders {
		for _, e := range o.Events {
			if c.sales[o.Number].Event(e.Number).Payload["currency"] != story.Dollars {
				continue
			}
			planned := 0
			open := 0
			sent := 0
			for _, step := range e.Steps {
				if !isProvider(step) || step.Undo {
					continue
				}
				planned++
				if slices.Contains([]string{"SUCCEEDED", "SKIPPED", "REJECTED", "ABANDONED"}, step.State) {
					continue
				}
				open++
				if _, wasSent := c.sent[step.Call]; wasSent {
					sent++
				}
			}
			if planned == 2 && open == 1 || sent > 0 {
				return false
			}
		}
	}
	return true
}
