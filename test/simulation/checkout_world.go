package simulation

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/endpoint"
	"github.com/ebbline/ebb/internal/destinations/httpcall"
	"github.com/ebbline/ebb/internal/outcomes"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/test/simulation/money"
	"github.com/ebbline/ebb/test/simulation/oracle"
	"github.com/ebbline/ebb/test/simulation/story"
)

// checkout is a world that runs the files of an example. It keeps the world's topic, scheduler and clock. Package money
// supplies the service and the APIs, and judges the orders.
type checkout struct {
	*world
	// example is the one whose files were last applied in full. The shop writes its events.
	example string
	// source is the source file that was installed first.
	source *sources.Spec
	// eventTypes holds the types that each destination subscribes to.
	eventTypes map[string][]string
	sales      map[int]*sale
	// sent holds the latest request of each call.
	sent map[story.Call]sentRequest
	// deployments holds the causes that all orders share. See Failure.Causes.
	deployments []string
	// providers is the What of the latest Providers move, which gave story.FirstProvider the version firstProviderVersion.
	providers            string
	firstProviderVersion int
}

// sale is an order of the shop.
type sale struct {
	*money.Order
	// causes lists the unusual things that have happened to it. See Failure.Causes.
	causes []string
	// doubled lists the calls that an operator has made by hand, although Ebb's own request has had an effect.
	doubled []story.Call
	// hasManualCall is set once an operator has made any call by hand.
	hasManualCall bool
	// reversed lists the calls that have failed after their success, until an operator has accepted that.
	reversed []story.Call
	// webhooks lists the IDs of the webhooks that Ebb has yet to acknowledge.
	webhooks []string
	// noted is the account as the story's notes last had it.
	noted string
}

type sentRequest struct {
	money.Request
	answer string
}

// playCheckout plays a story that has an example.
func (s *Simulator) playCheckout(ctx context.Context, st story.Story) (Run, error) {
	c, err := s.newCheckout(ctx, st.Seed, st.Example)
	if err != nil {
		return Run{}, err
	}
	deploys := func(m story.Move) bool { return m.Kind == story.Deploy || m.Kind == story.Providers }
	err = c.install(ctx, slices.ContainsFunc(st.Moves, deploys))
	if err == nil {
		err = c.play(ctx, st.Moves...)
	}
	return c.run, errors.Join(err, c.dropSlot(ctx))
}

// newCheckout returns a world in an empty database. The caller must call install, and in the end dropSlot.
func (s *Simulator) newCheckout(ctx context.Context, seed uint64, example string) (*checkout, error) {
	w, err := s.newEmptyWorld(ctx, story.Story{Seed: seed, Example: example})
	if err != nil {
		return nil, err
	}
	c := &checkout{
		world: w, example: example,
		eventTypes: map[string][]string{}, sales: map[int]*sale{}, sent: map[story.Call]sentRequest{},
	}
	return c, nil
}

// play makes the moves that are possible, and adds them to the run.
func (c *checkout) play(ctx context.Context, moves ...story.Move) error {
	for _, m := range moves {
		if m.At != "" && c.endpoints[m.At] == nil {
			continue
		}
		err := c.makeMove(ctx, m)
		if errors.Is(err, errImpossible) {
			continue
		}
		c.run.Story.Moves = append(c.run.Story.Moves, m)
		if err != nil {
			return fmt.Errorf("seed %d, move %d: %w", c.run.Story.Seed, len(c.run.Story.Moves), err)
		}
	}
	return nil
}

func (c *checkout) makeMove(ctx context.Context, m story.Move) error {
	var err error
	switch m.Kind {
	case story.Answer, story.Delay, story.Crash, story.Break, story.Repair, story.Stall:
		return c.world.makeMove(ctx, m)
	case story.Calm, story.Close:
		return c.calm(ctx)
	case story.Arrive, story.CatchUp, story.Wait, story.Pause, story.Resume:
		err = c.giveWork(ctx, m)
	case story.Place, story.Cancel, story.Change, story.Correct, story.Ship, story.Return, story.Fee, story.Repeat:
		err = c.writeEvents(m)
	case story.Authenticate, story.Renew, story.Scan:
		err = c.changeAccount(ctx, m)
	case story.Callback, story.Reverse:
		err = c.notify(m)
	case story.LoseData:
		err = c.loseData(m)
	case story.Act:
		err = c.act(ctx, m)
	case story.Replay:
		err = c.replay(ctx, m)
	case story.Deploy:
		err = c.deploy(ctx, m)
	case story.Providers:
		err = c.deployProviders(ctx, m.What)
	case story.Choose:
		err = c.choose(ctx, story.FirstProvider, m, c.suitsNewConditions)
	case story.Connect:
		err = c.changeConnection(m.What)
	case story.Edit:
		err = c.edit(ctx, m.At)
	default:
		return fmt.Errorf("unknown move %q", m.Kind)
	}
	if err != nil {
		return err
	}
	return c.workAndCheck(ctx)
}

// saleOf returns the shop's order with a number, or a new one that the world does not know yet.
func (c *checkout) saleOf(number int) *sale {
	if s := c.sales[number]; s != nil {
		return s
	}
	return &sale{Order: money.NewOrder(number)}
}

// writeEvents adds the events that the shop writes for a move to the topic.
func (c *checkout) writeEvents(m story.Move) error {
	s := c.saleOf(m.Order)
	events := s.EventsFor(m, c.example)
	if len(events) == 0 {
		return errImpossible
	}
	if c.sales[m.Order] == nil {
		c.sales[m.Order] = s
		c.addOrder(m.Order)
	}
	switch {
	case m.Kind == story.Repeat:
		s.causes = append(s.causes, "repeat "+events[0].Type)
	case m.Kind == story.Place && len(s.Events) > 0:
		s.causes = append(s.causes, "another card")
	case m.What == story.Late:
		s.causes = append(s.causes, "ship late")
	}
	o := c.order(m.Order)
	for _, e := range events {
		payload, err := json.Marshal(e.Payload)
		if err != nil {
			return err
		}
		written := &oracle.Event{Number: e.Number, Type: e.Type, Version: c.versionFor(o, m)}
		s.Write(e, c.example)
		o.Events = append(o.Events, written)
		c.tick()
		c.publish(o, written, payload)
		c.note(m.Order, "the shop writes %s as event %d", e.Type, e.Number)
	}
	return nil
}

func (c *checkout) changeAccount(ctx context.Context, m story.Move) error {
	s := c.saleOf(m.Order)
	var changed bool
	var payment string
	switch m.Kind {
	case story.Renew:
		changed = s.Account.Renew()
	case story.Scan:
		changed = s.ScanLabel()
	default:
		payment = s.Account.Authenticate(m.What != story.Reject)
		changed = payment != ""
	}
	if !changed {
		return errImpossible
	}
	c.order(m.Order).changed = true
	if payment == "" || m.What == story.Unreported {
		return nil
	}
	c.tick()
	_, err := c.Store.Steps.PollNow(ctx, sagastore.Callback{Dest: "authorize", VendorID: payment, Who: workerName}, endpoint.Files{})
	if sagastore.IsRefusal(err) || errors.Is(err, saga.ErrTooEarly) {
		return nil // a later poll has to find the result
	}
	return err
}

// respond answers a request of the current attempt. The answer story.Reject is an error that no file has a rule for.
func (c *checkout) respond(kind string, sent httpcall.Attempt) config.SampleResponse {
	_, purpose := config.SplitCallKind(kind)
	call := c.current.call
	c.current.purpose = sent.Request.Method + " " + sent.Request.URL
	request := money.Request{Method: sent.Request.Method, Path: sent.Request.URL, Body: sent.Request.Body}
	answer := c.takeAnswer(call, purpose)
	if purpose == "request" {
		request.Key = sent.Key
		request.KeyScope = keyScope(sent.Connection)
		request.Time = c.now
		c.sent[call] = sentRequest{request, answer}
	}
	if response, fails := failures[answer]; fails {
		return response
	}
	if answer == story.Reject {
		return jsonResponse(http.StatusUnprocessableEntity, story.Mapping{"error": "account_suspended"})
	}
	reply := c.sales[call.Order].Account.Process(request)
	switch answer {
	case story.LoseResponse:
		return config.SampleResponse{Failure: config.ResponseTimedOut}
	case story.NewWord:
		return jsonResponse(http.StatusOK, story.Mapping{"status": "finished"})
	}
	return config.SampleResponse{Status: reply.Status, Header: http.Header{"Content-Type": {"application/json"}}, Body: reply.Body}
}

// workAndCheck lets Ebb do the work that is due. It then tells the shop about each order that may have changed, and
// judges those that are at rest.
func (c *checkout) workAndCheck(ctx context.Context) error {
	if err := c.workAndForward(ctx); err != nil {
		return err
	}
	rechecked, err := c.ordersWith(ctx, recheckedSQL)
	if err != nil {
		return err
	}
	isTopicRead := c.isTopicRead()
	for _, o := range c.orders {
		if o.changed {
			o.changed = false
			if err := c.observeSale(ctx, o); err != nil {
				return err
			}
		}
		// `ebb status` asks for action on a dead letter, although the order's own status cannot.
		hasDeadLetter := slices.ContainsFunc(o.Events, func(e *oracle.Event) bool { return e.DeadLetter })
		hasOpenWebhook := len(c.sales[o.Number].webhooks) > 0 || slices.Contains(rechecked, o.Number)
		if !isTopicRead || o.hasScheduledWork() || o.InFlight > 0 || hasDeadLetter || hasOpenWebhook {
			continue
		}
		if fault, detail := c.sales[o.Number].Check(o.Status); fault != "" {
			c.report(o.Violation("M/"+string(fault), "%s", detail))
		}
	}
	if err := c.checkConflicts(ctx); err != nil {
		return err
	}
	c.addCauses()
	return nil
}

func (c *checkout) isTopicRead() bool {
	return !slices.ContainsFunc(c.readers, func(r *reader) bool { return r.offset < len(c.topic) })
}

// observeSale reads an order's status, and gives the shop its outcomes as the query API has them.
func (c *checkout) observeSale(ctx context.Context, o *order) error {
	if err := c.observe(ctx, o); err != nil {
		return err
	}
	current, err := outcomes.Of(ctx, c.Pool, c.Store, o.key())
	if err != nil {
		return err
	}
	byEvent := map[int]money.Outcome{}
	for _, outcome := range current {
		id, err := saga.ParseID(outcome.SagaID)
		if err != nil {
			return err
		}
		text, err := json.Marshal(outcome)
		if err != nil {
			return err
		}
		var received money.Outcome
		if err := json.Unmarshal(text, &received); err != nil {
			return err
		}
		byEvent[c.events[id].Event] = received
	}
	s := c.sales[o.Number]
	s.ApplyOutcomes(byEvent)
	if account := s.Account.String(); account != s.noted {
		s.noted = account
		c.note(o.Number, "%s", account)
	}
	return nil
}

// addCauses completes the failures of the current move.
func (c *checkout) addCauses() {
	for i, f := range c.run.Failures {
		if f.Move == len(c.run.Story.Moves) {
			causes := slices.Concat(c.deployments, c.sales[f.Order].causes)
			slices.Sort(causes)
			c.run.Failures[i].Causes = slices.Compact(causes)
		}
	}
}

// calm ends all trouble, and lets time pass until Ebb has nothing left to do.
func (c *checkout) calm(ctx context.Context) error {
	if err := c.endTrouble(ctx); err != nil {
		return err
	}
	if err := c.waitUntilIdle(ctx, c.workAndCheck); err != nil {
		return err
	}
	if err := c.finishRechecks(ctx); err != nil {
		return err
	}
	for _, o := range c.orders {
		if o.hasScheduledWork() {
			c.report(o.Violation("M/never-ends", "the order still reads %s", o.Status))
		}
	}
	c.addCauses()
	return nil
}

// destinations returns the names of the active destinations.
func (c *checkout) destinations() []string { return slices.Sorted(maps.Keys(c.endpoints)) }
