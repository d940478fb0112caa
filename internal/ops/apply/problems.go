package apply

import (
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// Problem is a stored failure of the latest pass. Its fields are those of the [Result].
type Problem struct {
	Kind    Kind
	Name    string
	File    string
	Version int
	Reason  string
	Fix     string
	// Missing is set if the only problem is that an active source or destination has no file.
	Missing bool
	// Since is when the failures began.
	Since time.Time
}

// String describes the problem and its effect in one line.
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
	}
	return fmt.Sprintf("%s (%s) was not applied: %s", subject, p.File, reason)
}

// Problems returns the stored problems, in the order in which their kinds are applied.
func Problems(ctx context.Context, pool *pgxpool.Pool) ([]Problem, error) {
	rows, _ := pool.Query(ctx, `SELECT kind, name, file, version, reason, fix, missing, since FROM ebb.apply_problems
		ORDER BY array_position($1::text[], kind), name, file`, kinds) // CollectRows returns the error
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

// failingSince returns when a subject began to fail, and whether that was before this pass. If it was
// not, the time is the start of this pass.
//
// Either the name or the file identifies the subject, because the name in an invalid file is a guess.
// The file's directory does not count, because each deployment may have its own.
func (s passStart) failingSince(k key) (since time.Time, failedBefore bool) {
	since = s.at
	for _, problem := range s.problems {
		isSameFile := k.file != "" && filepath.Base(problem.File) == filepath.Base(k.file)
		isSameSubject := problem.Kind == k.kind && (problem.Name == k.name || isSameFile)
		if !isSameSubject {
			continue
		}
		failedBefore = true
		if problem.Since.Before(since) {
			since = problem.Since
		}
	}
	return since, failedBefore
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
	failures := map[key]Result{}
	if p.watching {
		maps.Copy(failures, p.reverts.failures)
	}
	for _, r := range p.results {
		if r.Action == Failed {
			failures[key{r.Kind, validText(r.Name), validText(r.File)}] = r
		}
	}
	var batch pgx.Batch
	for _, old := range stored {
		k := key{old.Kind, old.Name, old.File}
		r, failing := failures[k]
		switch {
		case failing && old.Version == r.Version && old.Reason == validText(r.Reason) && old.Fix == r.Fix:
			delete(failures, k) // it is already stored
		case !failing && p.covers(k.kind) && !p.pending[k]:
			batch.Queue("DELETE FROM ebb.apply_problems WHERE kind = $1 AND name = $2 AND file = $3", k.kind, k.name, k.file)
		}
	}
	for k, r := range failures {
		since, _ := p.start.failingSince(k)
		batch.Queue(`INSERT INTO ebb.apply_problems (kind, name, file, version, reason, fix, missing, since)
			VALUES ($1, $2, $3, $4, $5, $6, $7, $8)
			ON CONFLICT (kind, name, file) DO UPDATE SET version = $4, reason = $5, fix = $6, missing = $7`,
			k.kind, k.name, k.file, r.Version, validText(r.Reason), r.Fix, r.fileMissing(), since)
	}
	if err := p.Pool.SendBatch(ctx, &batch).Close(); err != nil {
		return fmt.Errorf("store the problems of files: %w", err)
	}
	return nil
}

// validText replaces what PostgreSQL rejects in text. A reason may quote a corrupt file.
func validText(text string) string {
	return strings.ReplaceAll(strings.ToValidUTF8(text, "?"), "\x00", "?")
}
