package console

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/ebbline/ebb/internal/ops/bulk"
	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/ops/resolve"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// availableActions returns the actions currently allowed for a saga.
func (c *Console) availableActions(r *http.Request) ([]explain.AvailableAction, error) {
	id, err := saga.ParseID(r.PathValue("sagaId"))
	if err != nil {
		return nil, &inputError{err}
	}
	return inspect.AvailableActions(r.Context(), c.StatusConfig, id)
}

// decisionInput is a saga action with the details supplied by the operator.
type decisionInput struct {
	resolve.Request
	Saga string `json:"sagaId"`
	// Epoch is that of the step when a page asked about its attempt, or 0.
	Epoch int64 `json:"epoch,omitempty"`
}

// errAttemptedSince refuses an answer about an earlier attempt.
var errAttemptedSince = errors.New("the call has been sent again since you opened the page, so your answer may no longer be true. " +
	"Look the call up again")

// checkEpoch returns errAttemptedSince if the step has had another attempt since the page asked about it. From the preview
// on, the plan guards against that.
func (c *Console) checkEpoch(ctx context.Context, d bulk.Decision, epoch int64) error {
	if epoch == 0 {
		return nil
	}
	v, err := c.Store.Views.SagaOf(ctx, d.Saga)
	if err != nil {
		return err
	}
	direction, err := d.StepDirection()
	if err != nil {
		return err
	}
	if step := v.Saga.Step(d.Destination, direction); step != nil && step.Epoch != epoch {
		return &statusError{http.StatusConflict, errAttemptedSince}
	}
	return nil
}

func (in decisionInput) decision() (bulk.Decision, error) {
	id, err := saga.ParseID(in.Saga)
	if err != nil {
		return bulk.Decision{}, invalidField("sagaId", "this form is damaged. Open the page again", err)
	}
	if in.Action == "" {
		return bulk.Decision{}, invalidField("action", "choose an answer", errors.New("action is required"))
	}
	// Browsers convert line breaks, which must not make the confirmation differ from the preview.
	in.Response = strings.ReplaceAll(in.Response, "\r\n", "\n")
	return bulk.Decision{Saga: id, Request: in.Request}, nil
}

// previewAction previews an operator action on a saga. It takes a POST request, because a
// destination's response does not belong in a URL.
func (c *Console) previewAction(w http.ResponseWriter, r *http.Request) error {
	var in decisionInput
	isForm, err := readInput(r, &in)
	if err != nil {
		return &inputError{err}
	}
	d, err := in.decision()
	if err != nil {
		return err
	}
	if err := c.checkEpoch(r.Context(), d, in.Epoch); err != nil {
		return err
	}
	plan, err := d.Preview(r.Context(), c.StatusConfig)
	if errors.Is(err, resolve.ErrUnconfirmed) {
		return invalidField("response", ownWords(err)+". Paste the whole response, or accept a manual undo",
			fmt.Errorf("%w; provide the response, or confirm that there is none (withoutResponse)", err))
	}
	if errors.Is(err, resolve.ErrNotSuccess) {
		return &inputError{fmt.Errorf("%w; correct the response or its status, or record another result", err)}
	}
	if isForm && errors.Is(err, sagastore.ErrForeignResponse) {
		return &inputError{err} // the page for a conflict would suggest that the order has changed
	}
	if err != nil {
		return err
	}
	if !isForm {
		return writeJSON(w, http.StatusOK, "application/json", plan)
	}
	v, err := c.newConfirmView(r.Context(), d, plan)
	if err != nil {
		return err
	}
	v.Fields = r.PostForm
	return c.render(w, r, http.StatusOK, "confirm", layoutData{View: v})
}

// actionInput confirms a previewed saga action.
type actionInput struct {
	planInput
	decisionInput
}

// performAction applies a previewed operator action to a saga.
func (c *Console) performAction(r *http.Request, in actionInput, by sagastore.Action) (actionResult, error) {
	d, err := in.decision()
	if err != nil {
		return actionResult{}, err
	}
	v, err := c.Store.Views.SagaOf(r.Context(), d.Saga)
	if err != nil {
		return actionResult{}, err
	}
	err = d.Apply(r.Context(), c.StatusConfig, in.Plan, by)
	return actionResult{Result: in, Page: aggregatePath(v.Aggregate.Type, v.Aggregate.Key)}, err
}
