package bulk

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/ebbline/ebb/internal/destinations/endpoint"
	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/ops/resolve"
	"github.com/ebbline/ebb/internal/ops/sheet"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording"
)

// Sheet is an answer sheet that an operator has returned, with the options that apply to all its rows.
type Sheet struct {
	Answers []sheet.Answer
	// Status is the HTTP status of the responses, or 0 for 200.
	Status int
	// WithoutResponse accepts a call that happened although its row lacks what the undo or a later step reads.
	WithoutResponse bool

	// unreadable has the mistakes of the rows that are missing from Answers.
	unreadable []sheet.Mistake
}

// ReadSheet reads a sheet with [sheet.Read]. If only some of its rows have mistakes, it leaves the refusal to [Preview], whose
// [*sheet.MistakesError] also names the mistakes in the other rows.
func ReadSheet(r io.Reader) (*Sheet, error) {
	answers, err := sheet.Read(r)
	if refusal, ok := errors.AsType[*sheet.MistakesError](err); ok && len(answers) > 0 {
		return &Sheet{Answers: answers, unreadable: refusal.Mistakes}, nil
	}
	if err != nil {
		return nil, err
	}
	return &Sheet{Answers: answers}, nil
}

// addChecksums completes the IDs of the calls' questions in a sheet that has no checksums.
func (s *Sheet) addChecksums(calls []doubtfulCall) {
	complete := map[string]string{}
	for _, call := range calls {
		complete[sheet.WithoutChecksum(call.question())] = call.question()
	}
	for i, row := range s.Answers {
		s.Answers[i].Question = cmp.Or(complete[row.Question], row.Question)
	}
}

func (s *Sheet) rowsByQuestion() map[string][]sheet.Answer {
	rows := map[string][]sheet.Answer{}
	for _, row := range s.Answers {
		rows[row.Question] = append(rows[row.Question], row)
	}
	return rows
}

// validateSheet returns ErrInvalid or resolve.ErrInvalid if the selection has an option that its sheet cannot apply.
func (s Selection) validateSheet() error {
	if s != (Selection{Action: Resolve, Sheet: s.Sheet}) {
		return fmt.Errorf("%w: an answer sheet takes no filters and no resolution", ErrInvalid)
	}
	r := resolve.Request{Action: explain.Happened, Status: s.Sheet.Status}
	for _, row := range s.Sheet.Answers {
		r.Response = cmp.Or(r.Response, row.Response)
	}
	return r.Validate()
}

// answer is what a plan records for one step.
type answer struct {
	resolve.Request
	// refusal is why the step stays in doubt instead.
	refusal error
	// object identifies what the response is about. It is empty if nothing reads the response.
	object string
	// line is that of the row with the response.
	line int
}

// Reasons why a step stays in doubt.
var (
	errNoRow        = errors.New("the sheet has no row for it, or only one from before its latest attempt or a recovery")
	errBlank        = errors.New("its answer is blank")
	errRepeated     = errors.New("its question is in several rows")
	errOtherID      = errors.New("its row has another aggregate_id than Ebb wrote, so its answer may be for another call; import IDs as text")
	errStillPending = errors.New("the destination has accepted it, and may still process it")
	errInFlight     = errors.New("it may still reach the destination; check again after the time in sent_until")
)

// answerFor returns what the plan records for a step.
func (p *planner) answerFor(step sagastore.SelectedStep) answer {
	if p.sheet == nil {
		return answer{Request: p.resolution}
	}
	return p.answers[step]
}

// selectFromSheet returns all calls in doubt at the destinations and in the directions that the sheet asks about, and
// sets the answer for each.
func (p *planner) selectFromSheet(ctx context.Context) ([]sagastore.SelectedStep, error) {
	calls, err := findDoubtfulCalls(ctx, p.cfg, p.predicate)
	if err != nil {
		return nil, err
	}
	p.sheet.addChecksums(calls)
	rows := p.sheet.rowsByQuestion()

	type subject struct {
		dest string
		dir  saga.Direction
	}
	subjects := map[subject]bool{}
	for _, call := range calls {
		if len(rows[call.question()]) > 0 {
			subjects[subject{call.Dest, call.Dir}] = true
		}
	}
	calls = slices.DeleteFunc(calls, func(call doubtfulCall) bool { return !subjects[subject{call.Dest, call.Dir}] })
	reviser := endpoint.NewReviser(endpoint.StoreOf(p.cfg.Store))
	steps := make([]sagastore.SelectedStep, len(calls))
	p.calls = calls
	p.answers = map[sagastore.SelectedStep]answer{}
	for i, call := range calls {
		steps[i] = call.SelectedStep
		p.answers[call.SelectedStep], err = p.judgeRows(ctx, reviser, call, rows[call.question()])
		if err != nil {
			return nil, err
		}
	}
	return steps, nil
}

// judgeRows returns the answer that a call's rows give, or the reason why it stays in doubt.
func (p *planner) judgeRows(ctx context.Context, reviser *endpoint.Reviser, call doubtfulCall, rows []sheet.Answer) (answer, error) {
	switch {
	case len(rows) == 0:
		return answer{refusal: errNoRow}, nil
	case len(rows) > 1:
		return answer{refusal: errRepeated}, nil
	case rows[0].Action == "":
		return answer{refusal: errBlank}, nil
	}
	row := rows[0]
	step, err := p.cfg.Store.Steps.OpenStep(ctx, call.Saga, call.Dest, call.Dir)
	if err != nil {
		return answer{}, err
	}

	// A pending request has reached its destination, so a rejection is final. Any other may be followed by an attempt
	// that is still on its way.
	isPending := step.Stored.Kind == saga.Polled || step.Stored.Kind == saga.Awaited
	switch {
	case !row.Names(step.Aggregate.ID):
		return answer{refusal: errOtherID}, nil
	case row.Action == explain.Happened:
		return p.sheet.judgeResponse(ctx, reviser, step, row)
	case !isPending && call.mayBeInFlight:
		return answer{refusal: errInFlight}, nil
	}
	return answer{Request: resolve.Request{Action: row.Action}}, nil
}

// judgeResponse returns the answer that a step has happened, or a refusal if the row's response cannot stand in for its own.
func (s *Sheet) judgeResponse(ctx context.Context, reviser *endpoint.Reviser, step sagastore.OpenStep, row sheet.Answer) (answer, error) {
	review, err := resolve.Request{Response: row.Response, Status: s.Status}.ReviewResponse(ctx, reviser, step)
	if errors.Is(err, resolve.ErrNotSuccess) {
		return answer{refusal: err}, nil
	}
	if err != nil {
		return answer{}, err
	}
	if review.Missing != "" && !s.WithoutResponse {
		return answer{refusal: resolve.UnusableResponse(row.Response, review.Missing)}, nil
	}

	happened := answer{Request: resolve.Request{Action: explain.Happened, WithoutResponse: s.WithoutResponse}}
	if row.Response != "" {
		happened.Response = row.Response
		happened.line = row.Line
		happened.Status = s.Status
		happened.object = strings.Join(review.Identity.Values(), "\n")
	}
	return happened, nil
}

// refuseSharedObjects keeps two orders from getting the same response, with which one could undo the other's call.
// The store would only refuse whichever comes second.
func (p *planner) refuseSharedObjects() {
	type use struct {
		step sagastore.SelectedStep
		line int
	}
	usesByObject := map[string][]use{}
	for step, a := range p.answers {
		if a.object != "" {
			usesByObject[a.object] = append(usesByObject[a.object], use{step, a.line})
		}
	}
	for _, uses := range usesByObject {
		slices.SortFunc(uses, func(a, b use) int { return cmp.Compare(a.line, b.line) })
		for _, own := range uses {
			owner := p.aggregates[own.step.Saga]
			other := slices.IndexFunc(uses, func(u use) bool { return p.aggregates[u.step.Saga] != owner })
			if other >= 0 {
				p.answers[own.step] = answer{refusal: fmt.Errorf("its response names the same object as the one on line %d", uses[other].line)}
			}
		}
	}
}

// summarizeAnswers returns the summary of a plan that executes a sheet's answers for the given steps.
func (p *planner) summarizeAnswers(steps []sagastore.SelectedStep) string {
	counts := map[explain.Action]int{}
	for _, step := range steps {
		counts[p.answers[step].Action]++
	}
	return fmt.Sprintf("Record %s (%d happened, %d rejected, %d to send if still needed), and leave %d in doubt",
		wording.Quantity(len(steps), "answer"), counts[explain.Happened], counts[explain.Rejected], counts[explain.NotHappened],
		len(p.answers)-len(steps))
}

// encryptAnswer returns the stored form of a step's own answer, or nil if the plan has one for all steps.
func (p *planner) encryptAnswer(step sagastore.SelectedStep) []byte {
	if p.sheet == nil {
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
