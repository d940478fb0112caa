package health

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/ebbline/ebb/internal/ops/apply"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/store/sagastore"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// Codes of the findings about source and destination files.
const (
	FileUnapplied inspect.Code = "file.unapplied"
	FileMissing   inspect.Code = "file.missing"
	FileWaiting   inspect.Code = "file.waiting"
	FileWatchers  inspect.Code = "file.watchers"
	FileNoSource  inspect.Code = "file.no-source"
)

// pruneEffects accompanies the advice to prune, which reaches beyond the finding's subject.
const pruneEffects = "this removes everything that has no file, and applies any refused move to another event"

func checkFiles(ctx context.Context, p *probe) error {
	problems, err := apply.Problems(ctx, p.Pool)
	if err != nil {
		return err
	}
	var waiting []apply.Problem
	for _, problem := range problems {
		switch {
		case problem.Waiting:
			waiting = append(waiting, problem)
		case problem.Missing && problem.Kind == apply.Source && !slices.Contains(p.sources.Names(), problem.Name):
			// `ebb source remove` has removed it since the last pass.
		default:
			p.report(fileFinding(problem))
		}
	}
	if len(waiting) > 0 {
		p.report(waitingFinding(waiting))
	}
	watchers, since, err := apply.Watchers(ctx, p.Pool)
	if err != nil {
		return err
	}
	if watchers > 1 { // then none enforces its files
		p.report(inspect.Finding{
			Code: FileWatchers, Since: since,
			Message: fmt.Sprintf("%d processes are watching files, so the files of some may not be in effect", watchers),
			Fix:     suggest.Fix{Note: "stop all but one of them; `ebb up` is one; so is an `ebb apply` that keeps running"},
		})
	}
	return p.reportMissingSources(ctx)
}

func fileFinding(problem apply.Problem) inspect.Finding {
	f := inspect.Finding{
		Code: FileUnapplied, Subject: strings.TrimSpace(string(problem.Kind) + " " + problem.Name),
		Message: problem.String(), Fix: suggest.Fix{Note: problem.Fix}, Since: problem.Since,
	}
	if problem.Missing {
		f.Code = FileMissing
		f.Fix = suggest.Fix{Choice: suggest.Ask("Was the file deleted on purpose?",
			suggest.Answer{If: "it was not", Note: problem.Fix},
			suggest.Prune().If("it was").WithNote(pruneEffects))}
	}
	return f
}

// waitingFinding lists all waiting changes in one finding, so that they do not bury the faulty file.
func waitingFinding(waiting []apply.Problem) inspect.Finding {
	oldest := slices.MinFunc(waiting, func(a, b apply.Problem) int { return a.Since.Compare(b.Since) })
	return inspect.Finding{
		Code: FileWaiting, Message: apply.DescribeWaiting(waiting), Fix: suggest.Fix{Note: apply.WaitingFix}, Since: oldest.Since,
	}
}

// reportMissingSources reports the active destinations whose source is not active, except in a
// project that has yet to add its first source.
func (p *probe) reportMissingSources(ctx context.Context) error {
	if len(p.sources) == 0 {
		return nil
	}
	versions, err := p.Store.Definitions.Versions(ctx)
	if err != nil {
		return err
	}
	latest := sagastore.Latest(versions)
	for _, name := range slices.Sorted(maps.Keys(latest)) {
		source := p.sources.Get(latest[name].Aggregate)
		if latest[name].Removed || slices.Contains(p.sources.Names(), source.Aggregate) {
			continue
		}
		p.report(inspect.Finding{
			Code: FileNoSource, Subject: "destination " + name, Since: source.AppliedAt,
			Message: fmt.Sprintf("destination %s receives no new events, because its source %s is not active", name, source.Aggregate),
			Fix: suggest.Fix{Choice: suggest.Ask("Is "+name+" still needed?",
				suggest.Apply().If("it is").WithNote("first add the source's file, or correct the destination's"),
				suggest.Prune().If("it is not").WithNote("first delete its file; "+pruneEffects))},
		})
	}
	return nil
}
