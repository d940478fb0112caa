package bulk

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/destinations/endpoint"
	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/ops/export"
	"github.com/ebbline/ebb/internal/ops/resolve"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// answer is what a plan records for one step.
type answer struct {
	resolve.Request
	// refusal is why the step stays in doubt instead.
	refusal error
	// object identifies what the response is about. It is empty if nothing reads the response.
	object string
}

// Reasons why a step stays in doubt, besides those of package export.
var (
	errStillPending = errors.New("the export has no row for it, but the destination has accepted it and may still process it")
	errSharedObject = errors.New("its response names the same object as that of another call")
)

// validateExport returns ErrInvalid or resolve.ErrInvalid unless the selection can be resolved from its export.
func (s Selection) validateExport() error {
	r := s.Resolution
	switch {
	case s.Destination == "" || s.Direction == "":
		return fmt.Errorf("%w: an export requires a destination and a direction", ErrInvalid)
	case r.Action != explain.Happened && r.Action != explain.Rejected:
		return fmt.Errorf("%w: the calls in an export either happened or were rejected; --complete answers for those that it lacks", ErrInvalid)
	case r.Action == explain.Rejected && s.Export.IsComplete():
		return fmt.Errorf("%w: --complete requires --happened, because a list of rejections may lack the calls that succeeded", ErrInvalid)
	case r.Response != "":
		return fmt.Errorf("%w: the export supplies the responses", ErrInvalid)
	}
	if r.Action == explain.Happened {
		r.Response = "{}" // stands for a row
	}
	return r.Validate()
}

// answerFor returns what the plan records for a step.
func (p *planner) answerFor(step sagastore.SelectedStep) answer {
	if p.export == nil {
		return answer{Request: p.resolution}
	}
	return p.answers[step]
}

// setAnswers finds the answer for each of the steps in the plan's export, if it has one.
func (p *planner) setAnswers(ctx context.Context, steps []sagastore.SelectedStep) error {
	if p.export == nil || len(steps) == 0 {
		return nil
	}
	known, err := p.knownReferences(ctx, steps[0].Dest)
	if err != nil {
		return err
	}
	unknown := p.export.UnknownRows(known)
	if err := p.export.CheckMatch(unknown); err != nil {
		return err
	}
	p.plan.Notes = p.export.Describe(unknown)
	p.answers = map[sagastore.SelectedStep]answer{}
	reviser := endpoint.NewReviser(endpoint.StoreOf(p.cfg.Store))
	calls := make([]export.Call, len(steps))
	for i, selected := range steps {
		step, err := p.cfg.Store.Steps.OpenStep(ctx, selected.Saga, selected.Dest, selected.Dir)
		if err != nil {
			return err
		}
		calls[i], err = p.identifyCall(ctx, step)
		if err != nil {
			return err
		}
		p.answers[selected], err = checkResponse(ctx, reviser, step, p.findAnswer(step, calls[i], unknown))
		if err != nil {
			return err
		}
	}
	p.refuseSharedObjects()
	if !p.export.IsComplete() {
		return nil
	}
	if err := p.export.CheckComplete(calls, unknown); err != nil {
		return err
	}
	return p.requireUsableRow(steps)
}

func (p *planner) findAnswer(step sagastore.OpenStep, call export.Call, unknown export.Unknown) answer {
	response, err := p.export.Find(call, unknown)
	isAbsent := errors.Is(err, export.ErrNoRow) && p.export.IsComplete()
	found := answer{Request: p.resolution}
	switch {
	case isAbsent && (step.Stored.Kind == saga.Polled || step.Stored.Kind == saga.Awaited):
		return answer{refusal: errStillPending}
	case isAbsent:
		return answer{Request: resolve.Request{Action: explain.NotHappened}}
	case err != nil:
		return answer{refusal: err}
	case found.Action == explain.Happened:
		found.Response = response
	case p.export.HasExcludedRow(call): // one attempt was declined, but another may have succeeded
		return answer{refusal: export.ErrSeveralRows}
	case p.export.Predates(call): // the declined attempt is not the latest
		return answer{refusal: export.ErrSentLater}
	}
	return found
}

// checkResponse returns a with its object, or a refusal if its row cannot stand in for the step's response.
func checkResponse(ctx context.Context, reviser *endpoint.Reviser, step sagastore.OpenStep, a answer) (answer, error) {
	if a.Response == "" {
		return a, nil
	}
	response := sagastore.Response{Status: cmp.Or(a.Status, http.StatusOK), Body: []byte(a.Response)}
	review, err := reviser.ReviewResponse(ctx, step, response)
	switch {
	case err != nil:
		return answer{}, err
	case review.Contradicts:
		return answer{refusal: fmt.Errorf("by the result rules, its row is not a success with status %d", response.Status)}, nil
	case review.Missing != "" && !a.WithoutResponse:
		return answer{refusal: fmt.Errorf("its row lacks %s; name the column with --field, or pass --without-response", review.Missing)}, nil
	}
	a.object = strings.Join(review.Identity.Values(), "\n")
	return a, nil
}

// refuseSharedObjects keeps two orders from getting the same response, with which one could undo the other's call.
// The store would only refuse whichever comes second.
func (p *planner) refuseSharedObjects() {
	owners := map[string]sagastore.Key{}
	shared := map[string]bool{}
	for step, a := range p.answers {
		owner, seen := owners[a.object]
		if seen && a.object != "" && owner != p.aggregates[step.Saga] {
			shared[a.object] = true
		}
		owners[a.object] = p.aggregates[step.Saga]
	}
	for step, a := range p.answers {
		if shared[a.object] {
			p.answers[step] = answer{refusal: errSharedObject}
		}
	}
}

// requireUsableRow returns export.ErrInvalid if no row confirms any of the steps. Yesterday's export would look just like that.
func (p *planner) requireUsableRow(steps []sagastore.SelectedStep) error {
	advice := "if the destination has processed none of them, pass --not-happened without the export"
	for _, step := range steps {
		a := p.answers[step]
		if a.Response != "" {
			return nil
		}
		if a.refusal != nil {
			advice = fmt.Sprintf("for %s, %v", p.aggregates[step.Saga], a.refusal)
		}
	}
	return fmt.Errorf("%w: it confirms none of the calls in doubt, so it may be the wrong file; %s", export.ErrInvalid, advice)
}

// summarizeAnswers returns what an export adds to the summary of a plan that executes the steps.
func (p *planner) summarizeAnswers(steps []sagastore.SelectedStep) string {
	if p.export == nil {
		return ""
	}
	absent := 0
	for _, step := range steps {
		if p.answers[step].Action == explain.NotHappened {
			absent++
		}
	}
	return fmt.Sprintf(" (%d answered by a row, %d to send if still needed), and leave %d in doubt",
		len(steps)-absent, absent, len(p.answers)-len(steps))
}

// encryptAnswer returns the stored form of a step's own answer, or nil if the plan has one for all steps.
func (p *planner) encryptAnswer(step sagastore.SelectedStep) []byte {
	if p.export == nil {
		return nil
	}
	encoded, _ := json.Marshal(p.answers[step].Request) // strings, numbers and booleans always encode
	return p.cfg.Store.Keys.EncryptBody(encoded, step.Saga)
}

// loadAnswer returns what an operation records for a pending item: the item's own answer, or else the operation's.
func (r *Runner) loadAnswer(ctx context.Context, o operation, step sagastore.SelectedStep) (resolve.Request, error) {
	var request resolve.Request
	var stored []byte
	err := r.cfg.Pool.QueryRow(ctx, `SELECT coalesce(answer, $5) FROM ebb.operation_items
WHERE operation = $1 AND state = 'PENDING' AND saga_id = $2 AND destination = $3 AND direction = $4 ORDER BY number LIMIT 1`,
		o.id, [16]byte(step.Saga), step.Dest, step.Dir.String(), []byte(o.target)).Scan(&stored)
	if errors.Is(err, pgx.ErrNoRows) {
		return request, errConflict
	}
	if err != nil {
		return request, fmt.Errorf("read resolution: %w", err)
	}
	encoded, err := r.cfg.Store.Keys.DecryptBody(stored, step.Saga)
	if err != nil {
		return request, err
	}
	if err := json.Unmarshal(encoded, &request); err != nil {
		return request, fmt.Errorf("decode resolution: %w", err)
	}
	return request, nil
}
