package console

import (
	"context"
	"errors"
	"slices"
	"strconv"

	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// actionForm is an action offered on an aggregate's page.
type actionForm struct {
	explain.AvailableAction
	ID string // of its form
	// Heading names the step or event of this action and the following ones in the menu. It is empty if the
	// page's headline does.
	Heading string
	// Epoch ties an answer to the attempt that it is about. It is 0 for other actions.
	Epoch int64
}

// answeredEpoch returns the epoch of the parked step about whose attempt an action gives an answer, or 0.
func answeredEpoch(action explain.AvailableAction, sagas []sagastore.SagaView) int64 {
	if !slices.Contains([]explain.Action{explain.Happened, explain.NotHappened, explain.Rejected}, action.Action) {
		return 0
	}
	for _, v := range sagas {
		for _, step := range v.Steps {
			if step.State == saga.Parked && action.AppliesTo(v, step) {
				return step.Epoch
			}
		}
	}
	return 0
}

// Manual reports whether the form asks for a reference to the manual work.
func (f actionForm) Manual() bool { return f.Action == explain.Manual }

// Response reports whether the form asks for the destination's response, which is needed to build
// the undo request.
func (f actionForm) Response() bool {
	return f.Direction == saga.Do.String() && (f.Action == explain.Manual || f.Action == explain.Happened)
}

// HasFields reports whether the form needs input before its preview.
func (f actionForm) HasFields() bool { return f.Manual() || f.Response() }

// question asks whether a destination processed the request of a step in doubt.
type question struct {
	Step sagastore.StepView
	// No is nil if the step does not allow that answer.
	Yes, No *actionForm
}

// Unmatched reports whether the doubt comes from a response that a new result rule could explain.
func (q question) Unmatched() bool { return q.Step.Code == saga.ReasonUnmatched }

// MissingValue describes the value that a file cannot read from the response, if the doubt comes from that.
func (q question) MissingValue() string { return explain.MissingValue(q.Step.Step) }

// SentAt returns the first attempt, or nil if its record is lost.
func (q question) SentAt() *sagastore.AttemptView {
	if len(q.Step.Attempts) == 0 {
		return nil
	}
	return &q.Step.Attempts[0]
}

// actionMenu holds what an operator can do to an aggregate. At most one of Primary and Question is set.
type actionMenu struct {
	Primary *actionForm
	// Alternative is the other answer, if Primary is one of two.
	Alternative *actionForm
	Question    *question
	Others      []actionForm
	// Cancelable reports whether the aggregate can be canceled. CancelRejection explains why one that is not
	// being compensated cannot.
	Cancelable      bool
	CancelRejection string
}

// Forms returns the actions that have a form of their own.
func (m actionMenu) Forms() []actionForm {
	var forms []actionForm
	for _, form := range []*actionForm{m.Primary, m.Alternative} {
		if form != nil {
			forms = append(forms, *form)
		}
	}
	return append(forms, m.Others...)
}

// newActionMenu returns the actions on an aggregate and its explained sagas.
func (c *Console) newActionMenu(ctx context.Context, order inspect.Summary, sagas []sagastore.SagaView) (actionMenu, error) {
	deciding := *explain.DecidingSaga(sagas)
	rejection, err := inspect.CancelRejection(ctx, c.StatusConfig, deciding.Key())
	if err != nil {
		return actionMenu{}, err
	}
	m := actionMenu{Cancelable: rejection == ""}
	if order.State == saga.Running.String() || order.State == saga.Completed.String() {
		m.CancelRejection = rejection
	}
	actions, err := c.actionsOn(ctx, deciding, m.Cancelable)
	if err != nil {
		return m, err
	}
	recommended := explain.Recommend(deciding, actions)
	for i, v := range sagas {
		// The first saga can be compensated even after it finishes.
		if v.ID == deciding.ID || i > 0 && !hasLooseEnd(v) {
			continue
		}
		more, err := c.actionsOn(ctx, v, m.Cancelable)
		if err != nil {
			return m, err
		}
		actions = append(actions, more...)
	}
	for i, action := range actions {
		form := actionForm{AvailableAction: action, ID: "action-" + strconv.Itoa(i), Epoch: answeredEpoch(action, sagas)}
		m.Others = append(m.Others, form)
	}
	if recommended >= 0 {
		m.promote(recommended, deciding)
	}
	if m.Primary != nil {
		m.promoteAlternative(deciding)
	}
	m.addHeadings(deciding, sagas)
	return m, nil
}

// hasLooseEnd reports whether a saga is unfinished, or has left something that an operator can still settle.
func hasLooseEnd(v sagastore.SagaView) bool {
	return v.Unfinished() || v.LacksCall() || len(v.RemainingEffects()) > 0 || v.HasEffectWithoutCreate()
}

// actionsOn returns the actions on a saga, except for those that a cancel of its aggregate covers.
func (c *Console) actionsOn(ctx context.Context, v sagastore.SagaView, cancelable bool) ([]explain.AvailableAction, error) {
	actions, err := inspect.AvailableActions(ctx, c.StatusConfig, v.ID)
	if err != nil && !errors.Is(err, sagastore.ErrNoSaga) {
		return nil, err
	}
	// A saga that needs attention may have a rejection, which only Compensate reports as such.
	cancelSuffices := cancelable && v.Attention == ""
	return slices.DeleteFunc(actions, func(a explain.AvailableAction) bool {
		return a.Action == explain.Cancel || a.Action == explain.Compensate && cancelSuffices
	}), nil
}

// promote makes the action at an index the primary one, or turns it and its opposite into a question.
func (m *actionMenu) promote(index int, deciding sagastore.SagaView) {
	chosen := m.take(index)
	if chosen.Action != explain.Happened {
		m.Primary = chosen
		return
	}
	step := *explain.DecidingStep(deciding)
	m.Question = &question{Step: step, Yes: chosen}
	no := slices.IndexFunc(m.Others, func(f actionForm) bool { return f.AppliesTo(deciding, step) && f.Action == explain.NotHappened })
	if no >= 0 {
		m.Question.No = m.take(no)
	}
}

// promoteAlternative sets Alternative, if the primary action has one.
func (m *actionMenu) promoteAlternative(deciding sagastore.SagaView) {
	others := make([]explain.AvailableAction, len(m.Others))
	for i, form := range m.Others {
		others[i] = form.AvailableAction
	}
	if i := explain.Alternative(deciding, others); i >= 0 {
		m.Alternative = m.take(i)
	}
}

// take removes an action from Others and returns it.
func (m *actionMenu) take(index int) *actionForm {
	form := m.Others[index]
	m.Others = slices.Delete(m.Others, index, index+1)
	return &form
}

// addHeadings names the subject of each run of actions on the same step or saga.
func (m *actionMenu) addHeadings(deciding sagastore.SagaView, sagas []sagastore.SagaView) {
	type subject struct{ saga, destination, direction string }
	previous := subject{saga: deciding.ID.String()}
	if step := explain.DecidingStep(deciding); step != nil {
		previous = subject{deciding.ID.String(), step.Dest, step.Dir.String()}
	}
	for i := range m.Others {
		form := &m.Others[i]
		current := subject{form.Saga, form.Destination, form.Direction}
		if current == previous {
			continue
		}
		previous = current
		at := slices.IndexFunc(sagas, func(v sagastore.SagaView) bool { return v.ID.String() == form.Saga })
		switch {
		case form.Destination == "":
			form.Heading = sagas[at].EventType
		case len(sagas) > 1:
			form.Heading = form.Destination + " · " + sagas[at].EventType
		default:
			form.Heading = form.Destination
		}
	}
}

// hasFields reports whether an aggregate's page asks for input, which a reload would discard.
func (v aggregateView) hasFields() bool {
	return v.Menu.Question != nil || slices.ContainsFunc(v.Menu.Forms(), actionForm.HasFields)
}
