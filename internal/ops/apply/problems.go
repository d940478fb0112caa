package apply

import (
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ebbline/ebb/internal/destinations"
	"github.com/ebbline/ebb/internal/wording"
)

// Problem is a stored failure, missing file or waiting change of the latest pass.
// Its fields are those of the [Result].
type Problem struct {
	Kind    Kind
	Name    string
	File    string
	Version int
	Reason  string
	Fix     string
	// Missing is set if the only problem is that an active source or destination has no file.
	Missing bool
	// Waiting is set for a change that is held back. Reason then names the faults that it waits for.
	Waiting bool
	// Since is when the failures or the wait began.
	Since time.Time
}

// problem returns a failed or waiting result as it is stored, without its time.
func (r Result) problem() Problem {
	return Problem{
		Kind: r.Kind, Name: validText(r.Name), File: validText(r.File), Version: r.Version,
		Reason: validText(r.Reason), Fix: r.Fix, Missing: r.fileMissing(), Waiting: r.Action == Waiting,
	}
}

func (p Problem) key() key { return key{p.Kind, p.Name, p.File} }

// String describes a failure and its effect in one line. For waiting changes, see [DescribeWaiting].
func (p Problem) String() string {
	subject := strings.TrimSpace(string(p.Kind) + " " + p.Name)
	reason := strings.Join(strings.Fields(p.Reason), " ")
	switch {
	case p.Name == "":
		return fmt.Sprintf("the %s files cannot be read: %s", p.Kind, reason)
	case p.Missing:
		return fmt.Sprintf("%s has no file, so version %d remains in effect", subject, p.Version)
	case p.File == "":
		return fmt.Sprintf("%s: %s", subject, reason)
	case p.Version > 0:
		return fmt.Sprintf("%s (%s) was not applied, so version %d remains in effect: %s", subject, p.File, p.Version, reason)
	case p.Kind == Source:
		return fmt.Sprintf("%s (%s) was not applied, so its events are not delivered: %s", subject, p.File, reason)
	}
	return fmt.Sprintf("%s (%s) was not applied: %s", subject, p.File, reason)
}

// WaitingFix is the advice for the changes that [DescribeWaiting] describes.
const WaitingFix = "correct the faulty file, and Ebb applies these changes with it. For an urgent fix, first revert the faulty file and " +
	"every waiting one to their registered versions, and delete the files that are new. " +
	"Reverting only the faulty file would release the others. " +
	"Ebb forgets what a reverted or deleted file has missed, so replay those events once it is back"

// DescribeWaiting lists waiting changes, grouped by what they wait for. For example: "the change to destination label
// (consumers/label.yaml) and the new destination void (consumers/void.yaml) wait for consumers/pay.yaml".
func DescribeWaiting(waiting []Problem) string {
	byReason := map[string][]string{}
	for _, p := range waiting {
		change := fmt.Sprintf("the change to %s %s (%s)", p.Kind, p.Name, p.File)
		switch {
		case p.File == "":
			change = fmt.Sprintf("the removal of %s %s", p.Kind, p.Name)
		case p.Version == 0:
			change = fmt.Sprintf("the new %s %s (%s)", p.Kind, p.Name, p.File)
		}
		byReason[p.Reason] = append(byReason[p.Reason], change)
	}
	var groups []string
	for _, reason := range slices.Sorted(maps.Keys(byReason)) {
		verb := " wait for "
		if len(byReason[reason]) == 1 {
			verb = " waits for "
		}
		groups = append(groups, wording.List(byReason[reason])+verb+reason)
	}
	return strings.Join(groups, "; ")
}

// Problems returns the stored problems, in the order in which their kinds are applied, with the waiting changes last.
func Problems(ctx context.Context, pool *pgxpool.Pool) ([]Problem, error) {
	rows, _ := pool.Query(ctx, `SELECT kind, name, file, version, reason, fix, missing, waiting, since FROM ebb.apply_problems
		ORDER BY waiting, array_position($1::text[], kind), name, file`, kinds) // CollectRows returns the error
	problems, err := pgx.CollectRows(rows, pgx.RowToStructByPos[Problem])
	if err != nil {
		return nil, fmt.Errorf("read the problems of files: %w", err)
	}
	return problems, nil
}

// passStart holds the database's time and its stored problems at the start of a pass.
type passStart struct {
	at       time.Time
	problems []Problem
}

func readPassStart(ctx context.Context, pool *pgxpool.Pool) (passStart, error) {
	var at time.Time
	if err := pool.QueryRow(ctx, "SELECT clock_timestamp()").Scan(&at); err != nil {
		return passStart{}, fmt.Errorf("read the database's time: %w", err)
	}
	problems, err := Problems(ctx, pool)
	if err != nil {
		return passStart{}, err
	}
	return passStart{at: at, problems: problems}, nil
}

// failingSince returns when a subject began to fail or wait, and whether that was before this pass. If it was
// not, the time is the start of this pass. The time for which a file was missing does not count once it is back.
func (s passStart) failingSince(k key) (since time.Time, failedBefore bool) {
	since = s.at
	for _, problem := range s.problems {
		isSameSubject := problem.Kind == k.kind && k.isSubject(problem.Name, problem.File)
		isBack := problem.Missing && k.file != ""
		if !isSameSubject || isBack {
			continue
		}
		failedBefore = true
		if problem.Since.Before(since) {
			since = problem.Since
		}
	}
	return since, failedBefore
}

// isSubject reports whether a name and a file of the same kind refer to the subject of k. Either is enough, because
// the name in an invalid file is a guess. The file's directory does not count, because each deployment may have its own.
func (k key) isSubject(name, file string) bool {
	return name == k.name || k.file != "" && filepath.Base(file) == filepath.Base(k.file)
}

// storeProblems replaces the stored problems of the kinds that the pass covers. Those of pending
// results remain.
func (p *pass) storeProblems(ctx context.Context) error {
	if p.DryRun {
		return nil
	}
	stored, err := Problems(ctx, p.Pool)
	if err != nil {
		return err
	}
	current := map[key]Problem{}
	if p.watching {
		for k, r := range p.reverts.failures {
			current[k] = r.problem()
		}
	}
	for _, r := range p.results {
		if r.Action == Kept {
			r = p.missingResult(r)
		}
		if r.Action.isProblem() {
			problem := r.problem()
			current[problem.key()] = problem
		}
	}
	var batch pgx.Batch
	for _, old := range stored {
		k := old.key()
		old.Since = time.Time{}
		problem, isCurrent := current[k]
		switch {
		case isCurrent && problem == old:
			delete(current, k) // it is already stored
		case !isCurrent && p.covers(k.kind) && !p.awaitsResult(k):
			batch.Queue("DELETE FROM ebb.apply_problems WHERE kind = $1 AND name = $2 AND file = $3", k.kind, k.name, k.file)
		}
	}
	for k, problem := range current {
		since, _ := p.start.failingSince(k)
		batch.Queue(`INSERT INTO ebb.apply_problems (kind, name, file, version, reason, fix, missing, waiting, since)
			VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9)
			ON CONFLICT (kind, name, file) DO UPDATE SET version = $4, reason = $5, fix = $6, missing = $7, waiting = $8`,
			k.kind, k.name, k.file, problem.Version, problem.Reason, problem.Fix, problem.Missing, problem.Waiting, since)
	}
	if err := p.Pool.SendBatch(ctx, &batch).Close(); err != nil {
		return fmt.Errorf("store the problems of files: %w", err)
	}
	return nil
}

// awaitsResult reports whether a subject is pending, or is a destination that awaits its source. Its stored problem
// must remain until then, because it has the only record of when the destination began to miss events.
func (p *pass) awaitsResult(k key) bool {
	isUnreported := func(e destinations.Entry) bool { return k.kind == Destination && k.isSubject(e.Name, e.File) }
	return p.pending[k] || p.awaitsDeclinedRows(k) || slices.ContainsFunc(p.unreported, isUnreported)
}

// validText replaces what PostgreSQL rejects in text. A reason may quote a corrupt file.
func validText(text string) string {
	return strings.ReplaceAll(strings.ToValidUTF8(text, "?"), "\x00", "?")
}
