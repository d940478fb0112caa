package faults

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/wording/suggest"
	"github.com/ebbline/ebb/test/harness"
)

// operator repairs an installation by following Ebb's advice. It knows the ledger, the service's
// history and what was destroyed, but no command of its own that changes anything.
type operator struct {
	*installation
	destroyed   destruction
	corrections []func(*installation) // edits to the project's files that have yet to be made
	began       time.Time             // before the first fault
	tried       []string              // fixes
	restartedAt time.Time             // when it last restarted the reader of an inactive slot
}

// work applies one fix, and returns what was wrong before. It takes the findings in the listed order,
// but returns to a fix only after it has tried the others.
func (o *operator) work() (objection string) {
	o.t.Helper()
	wrong := o.wrongAccounts()
	s := o.readStatus()
	resumed := wrong == "" && len(s.Findings) == 1
	actionable := slices.DeleteFunc(slices.Clone(s.Findings), func(f finding) bool { return !o.mayFix(f, resumed) })
	untried := slices.IndexFunc(actionable, func(f finding) bool { return !slices.Contains(o.tried, fmt.Sprint(f.Fix)) })
	if untried < 0 {
		o.tried = nil
	} else {
		o.tried = append(o.tried, fmt.Sprint(actionable[untried].Fix))
		o.fix(actionable[untried])
	}
	return strings.TrimSpace(wrong + "\n" + s.objections())
}

// commands returns the commands of a fix. It omits those that start a service, which the orchestrator does.
func (f finding) commands() [][]string {
	startsService := func(args []string) bool { return args[0] == "run" || args[0] == "up" }
	if len(f.Fix.Args) > 0 && !startsService(f.Fix.Args) {
		return [][]string{f.Fix.Args}
	}
	return slices.DeleteFunc(commandsIn(f.Fix.Note), startsService)
}

// mayFix reports whether a finding has a fix that the faults justify. resumed says that nothing else
// is wrong.
func (o *operator) mayFix(f finding, resumed bool) bool {
	commands := f.commands()
	if f.Code == "slot.inactive" && *debeziumImage == "" { // the orchestrator starts the relay, and there is no connector
		return false
	}
	if f.Code == "slot.inactive" && time.Since(o.restartedAt) < time.Minute { // the connector is still starting
		return false
	}
	if o.harm == repairable {
		return len(commands) > 0 || f.Fix.SQL != "" || alterTopicPattern.MatchString(f.Fix.Note) || f.concernsFiles()
	}
	forgetsProcess := len(commands) > 0 && slices.Equal(commands[0], []string{"status", "--prune"})
	reviewsFailover := f.Code == "failover.unreviewed" && resumed
	return forgetsProcess || reviewsFailover || f.concernsSagas()
}

func (f finding) concernsSagas() bool { return len(f.Fix.Args) > 0 && f.Fix.Args[0] == "saga" }

func (f finding) concernsFiles() bool {
	return strings.Contains(f.Message, renamedType) || strings.Contains(f.Message, renamedCancel)
}

func (o *operator) fix(f finding) {
	o.t.Helper()
	if f.concernsSagas() {
		o.answerParkedSteps()
		return
	}
	if f.Fix.Choice.Index(suggest.Recover("")) >= 0 { // it asks whether the database is a copy, and this one is production's
		o.runAndRecord(f.Fix.Args...)
		o.follow([]string{"recover"}, f.Fix.Note)
		return
	}
	if f.Code == "cancel.unmatched" {
		o.follow(f.answerWith("dismiss"), "")
		return
	}
	if f.Code == "source.prior-rows" && o.destroyed&sourceDatabase != 0 { // the copied rows need no delivery
		o.follow(f.answerWith("--none"), "")
		return
	}
	if f.Code == "source.prior-rows" {
		o.follow(f.answerWith("--since"), "")
		return
	}
	if f.Code == "events.held" {
		if !o.dismissHistory(f) {
			o.releaseHeldEvents(f)
		}
		return
	}
	if f.concernsFiles() && len(o.corrections) > 0 {
		o.record("the operator corrects the files")
		for _, correct := range o.corrections {
			correct(o.installation)
		}
		o.corrections = nil
		o.follow([]string{"apply"}, f.Fix.Note)
	}
	if f.Code == "dlq.open" {
		o.retryDeadLetters(f)
		return
	}
	if f.Code == "slot.inactive" {
		o.restartedAt = time.Now()
	}
	if f.Fix.SQL != "" {
		o.runSQL(f)
	}
	if match := alterTopicPattern.FindStringSubmatch(f.Fix.Note); match != nil {
		o.record("$ %s", match[0])
		o.alterTopic(match[1], match[2], match[3])
	}
	for _, command := range f.commands() {
		o.follow(command, f.Fix.Note)
	}
}

// answerWith returns the command of the answer to a finding's question that has a word, or nil.
func (f finding) answerWith(word string) []string {
	for _, answer := range f.Fix.Choice.Answers {
		if slices.Contains(answer.Args, word) {
			return answer.Args
		}
	}
	return nil
}

// retryDeadLetters dismisses the dead letters only if Ebb has said to republish their rows instead, or if they
// can only be rows from before Ebb.
func (o *operator) retryDeadLetters(f finding) {
	o.t.Helper()
	if slices.Contains(f.Fix.Args, "list") && o.dismissHistory(f) {
		return
	}
	retry := f.answerWith("retry")
	if retry == nil {
		return
	}
	report := o.runAndRecord(o.complete(retry)...).Output()
	if !strings.Contains(strings.Join(strings.Fields(report), " "), "then dismiss the dead letter") {
		return
	}
	o.follow(commandsIn(report)[0], report)
	o.follow(f.answerWith("dismiss"), "")
}

// dismissHistory runs the command that lists some dead letters. It dismisses them, and reports true, if all of
// them are rows from before Ebb.
func (o *operator) dismissHistory(f finding) bool {
	o.t.Helper()
	listed := o.runAndRecord(slices.Concat(f.Fix.Args, []string{"--limit", "1000", "--json"})...).Stdout
	if listed == "" || strings.Count(listed, `"utf8":"`+historyPrefix) != strings.Count(listed, "\n") {
		return false
	}
	o.follow(f.answerWith("dismiss"), "")
	return true
}

func (o *operator) runSQL(f finding) {
	s := o.own
	if strings.Contains(f.Subject, "booking") {
		s = o.source
	}
	o.record("%s=# %s", s.database, f.Fix.SQL)
	s.cluster.Exec(s.database, strings.Split(f.Fix.SQL, "\n")...)
}

var alterTopicPattern = regexp.MustCompile(`kafka-configs --alter --entity-type topics --entity-name (\S+) --add-config ([\w.]+)=([\w-]+)`)

var stopServicesPattern = regexp.MustCompile(`(?i)stop(ping)? (all|the|Ebb's) services`)

// follow runs a command, and then whichever command its output suggests, until one succeeds. advice is
// the text that came with the command.
func (o *operator) follow(args []string, advice string) {
	o.t.Helper()
	const maxCommands = 6
	stopped := false
	for range maxCommands {
		if !stopped && stopServicesPattern.MatchString(advice) {
			o.record("the operator stops the services")
			stopped = true
			defer o.stopServices(ebbServices()...)()
		}
		r := o.runAndRecord(o.complete(args)...)
		advice = r.Output()
		next := o.choose(args, r)
		if next == nil {
			return
		}
		args = next
	}
}

// complete fills in a command's placeholders, and confirms it in advance.
func (o *operator) complete(args []string) []string {
	args = slices.Clone(args)
	if i := slices.Index(args, "TIME"); i >= 0 {
		args[i] = o.began.UTC().Format(time.RFC3339)
	}
	if i := slices.Index(args, "TEXT"); i >= 0 {
		args[i] = "as status suggests"
	}
	if i := slices.Index(args, "WHERE"); i >= 0 {
		args[i] = "the ledger"
	}
	switch {
	case slices.Contains(args, "--dry-run"):
	case args[0] == "recover":
		args = append(args, "--in-flight", "1s") // the APIs answer at once
	case slices.Contains(args, "--reason"):
		args = append(args, "--yes")
	}
	return args
}

// choose returns the command to run after another, or nil.
func (o *operator) choose(last []string, r harness.Result) []string {
	o.t.Helper()
	suggested := commandsIn(r.Output())
	with := func(flag string) []string {
		i := slices.IndexFunc(suggested, func(args []string) bool { return slices.Contains(args, flag) })
		if i < 0 {
			return nil
		}
		return suggested[i]
	}
	preview := slices.Index(last, "--dry-run")
	switch {
	case with("--takeover") != nil: // production never moves, so the services that are in the way will stop
		return nil
	case preview >= 0 && with("recover") != nil:
		return with("recover")
	case preview >= 0 && last[0] != "recover":
		return append(slices.Delete(slices.Clone(last), preview, preview+1), "--reason", "TEXT")
	case last[0] == "source": // it was removed in order to be added again
		return with("apply")
	case r.Code == 0:
		return nil
	case with("--force") != nil && o.destroyed&sourceDatabase != 0:
		return with("--force")
	case with("connector") != nil: // the recovery has left it stopped
		return with("connector")
	case with("--foreign-results") != nil:
		require.NotZero(o.t, o.destroyed&ownCommits, "Ebb asks about another database, but no backup was restored:\n%s", r.Output())
		return with("import")
	case with("--nothing-lost") != nil && o.destroyed&ownCommits == 0:
		return with("--nothing-lost")
	case with("--accept-loss") != nil:
		require.True(o.t, o.causedLoss(with("--accept-loss")), "Ebb asks to accept a loss, but nothing was lost:\n%s", r.Output())
		o.reconcile(r.Output())
		return with("--accept-loss")
	}
	return with("recover")
}

// causedLoss reports whether the faults justify a command that accepts a loss.
func (o *operator) causedLoss(args []string) bool {
	const unrecoverableRows = sourceRows | sourceRecords
	inSource := o.destroyed&sourceCommits != 0 || o.destroyed&unrecoverableRows == unrecoverableRows
	inEbb := o.destroyed&ownCommits != 0
	return inSource || inEbb
}

// reconcile does what the recovery guide asks before a loss is accepted. It touches only the events
// that the report lists, or that are wrong in the ledger and in a period that it states.
func (o *operator) reconcile(report string) {
	times := timesIn(report)
	inPeriod := func(e *event) bool {
		return strings.Contains(report, "unknown time") || slices.ContainsFunc(times, e.at.Add(time.Second).After)
	}
	reserved := o.hotel.reservations()
	ledger := o.api.ledger()
	for _, e := range o.hotel.events {
		b := e.booking
		got := ledger[b.reference]
		listed := strings.Contains(report, e.id)
		wrong := inPeriod(e) && reserved.objection(b, got) != ""
		tookEffect := got.refunds > 0 || got.charges > 0 && !e.cancels()
		switch {
		case !reserved.reflects(e) && (listed || wrong && tookEffect):
			o.record("the operator reenters %s of %s in the service", e.name, b.reference)
			o.hotel.reenter(e)
		case reserved.reflects(e) && e.pruned && wrong && !tookEffect:
			o.record("the service publishes %s of %s again", e.name, b.reference)
			o.hotel.commit(func(tx pgx.Tx) { o.hotel.publish(tx, e) })
		}
	}
}

// releaseHeldEvents retries the held events of each aggregate in the order in which the service wrote them.
func (o *operator) releaseHeldEvents(f finding) {
	o.t.Helper()
	type heldEvent struct {
		ID      json.Number `json:"deadLetter"`
		EventID string      `json:"eventId"`
	}
	for line := range strings.Lines(o.run(slices.Concat(f.Fix.Args, []string{"--limit", "1000", "--json"})...).Stdout) {
		var letter struct {
			ID   json.Number                  `json:"id"`
			Held struct{ Events []heldEvent } `json:"held"`
		}
		require.NoError(o.t, json.Unmarshal([]byte(line), &letter))
		require.NoError(o.t, json.Unmarshal([]byte(o.run("dlq", "show", letter.ID.String(), "--json").Stdout), &letter))
		held := letter.Held.Events
		var ids []string
		for _, e := range o.hotel.events {
			if i := slices.IndexFunc(held, func(h heldEvent) bool { return h.EventID == e.id }); i >= 0 {
				ids = append(ids, held[i].ID.String())
			}
		}
		require.Len(o.t, ids, len(held), "Ebb holds events that the service did not write")
		if len(ids) > 0 { // otherwise it was released together with an earlier one
			o.runAndRecord(o.complete(slices.Concat([]string{"dlq", "retry"}, ids, []string{"--reason", "TEXT"}))...)
		}
	}
}

// sagaView is a line of `ebb saga list --json`.
type sagaView struct {
	ID        string     `json:"sagaId"`
	Reference string     `json:"aggregateId"`
	Steps     []stepView `json:"steps"`
}

type stepView struct {
	Destination string `json:"destination"`
	Direction   string `json:"direction"`
	State       string `json:"state"`
	InDoubt     bool   `json:"inDoubt"`
	Next        string `json:"next"`
}

func (in *installation) parkedSagas() (sagas []sagaView) {
	for line := range strings.Lines(in.run("saga", "list", "--status", "needs-action", "--limit", "1000", "--json").Stdout) {
		var v sagaView
		require.NoError(in.t, json.Unmarshal([]byte(line), &v))
		sagas = append(sagas, v)
	}
	return sagas
}

// answerParkedSteps runs the command that Ebb suggests for each parked step.
func (o *operator) answerParkedSteps() {
	for _, v := range o.parkedSagas() {
		for _, step := range v.Steps {
			if step.State == "PARKED" {
				o.record("%s %s of %s is parked: %s", step.Destination, step.Direction, v.Reference, step.Next)
				o.runAndRecord(o.complete(o.answer(v, step))...)
			}
		}
	}
}

// answer returns the likeliest answer to the question about a step, with the verdict that the ledger supports.
func (o *operator) answer(v sagaView, step stepView) []string {
	got := o.api.ledger()[v.Reference]
	effects := map[string]int{"payment do": got.charges, "payment undo": got.refunds, "voucher do": got.vouchers, "email do": got.emails}
	happened := effects[step.Destination+" "+step.Direction] > 0
	command, comment, _ := strings.Cut(step.Next, " # ")
	args := splitCommand(command)
	if answers := commandsIn(comment); len(answers) > 0 {
		args = answers[0]
	}
	require.NotEmpty(o.t, args, "Ebb suggests nothing for the parked step")
	record := func(verdict string) []string {
		require.Contains(o.t, step.Next, "record "+verdict)
		return []string{"saga", "record", verdict, v.ID, step.Destination, step.Direction, "--reason", "see the ledger"}
	}
	switch {
	case got.cardDeclined:
		giveUp := slices.IndexFunc(commandsIn(comment), func(args []string) bool { return args[1] == "undo" })
		require.GreaterOrEqual(o.t, giveUp, 0, "Ebb does not offer to give up on a declined charge: %s", step.Next)
		return commandsIn(comment)[giveUp]
	case slices.Contains(args, "manual") && step.Direction == "undo" && !happened:
		o.record("the operator refunds %s manually", v.Reference)
		o.api.entries.Add(v.Reference, "refund")
		return args
	case !step.InDoubt:
		return args
	case !happened:
		return record("not-happened")
	case step.Direction == "undo":
		return record("happened")
	}
	return append(record("happened"), "--response", o.writeResponse(v.Reference))
}

// writeResponse returns the path of a file with the API's response for a booking.
func (in *installation) writeResponse(reference string) string {
	path := filepath.Join(in.dir, "response.json")
	require.NoError(in.t, os.WriteFile(path, successBody(reference), 0o600))
	return path
}

var (
	commandPattern = regexp.MustCompile("`(ebb [^`]+)`")
	wordPattern    = regexp.MustCompile(`'([^']*)'|(\S+)`)
)

// commandsIn returns the arguments of the commands that a text quotes.
func commandsIn(text string) (commands [][]string) {
	for _, match := range commandPattern.FindAllStringSubmatch(text, -1) {
		commands = append(commands, splitCommand(match[1]))
	}
	return commands
}

// splitCommand returns the arguments of a command line that starts with ebb, or nil.
func splitCommand(line string) (args []string) {
	rest, isCommand := strings.CutPrefix(line, "ebb ")
	if !isCommand {
		return nil
	}
	for _, word := range wordPattern.FindAllStringSubmatch(rest, -1) {
		args = append(args, cmp.Or(word[1], word[2]))
	}
	return args
}
