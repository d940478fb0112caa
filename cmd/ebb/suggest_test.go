package main

import (
	"errors"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/kong"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/process/heartbeat"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// suggestions returns examples of every constructor and constant of package suggest, by name. All
// IDs and causes, which come from other services, are set to text.
func suggestions(text string) map[string][]suggest.Command {
	const sagaID = "019347a0-6c5e-7c3a-9d55-0f2f4bd1a001"
	resolve := func(v suggest.Verdict) []suggest.Command {
		return []suggest.Command{suggest.Resolve(sagaID, "billing", "do", v), suggest.Resolve(sagaID, "billing", "undo", v)}
	}
	forEachStream := func(build func(source string) suggest.Command) []suggest.Command {
		return []suggest.Command{build(""), build("booking")}
	}
	steps := suggest.Steps{Destination: "billing", Direction: "undo", Code: "rejected", Error: text}
	return map[string][]suggest.Command{
		"StatusAll":                 {suggest.StatusAll()},
		"ForgetStoppedProcesses":    {suggest.ForgetStoppedProcesses()},
		"Why":                       {suggest.Why(text)},
		"ShowSaga":                  {suggest.ShowSaga(text)},
		"ListSagas":                 {suggest.ListSagas("OPEN")},
		"ListSkipped":               {suggest.ListSkipped("billing")},
		"ListSagasNeedingAttention": {suggest.ListSagasNeedingAttention()},
		"Cancel":                    {suggest.Cancel(text)},
		"AcceptSkippedCancels":      {suggest.AcceptSkippedCancels(7)},
		"WriteSheet":                {suggest.WriteSheet("billing", "do")},
		"SendScheduled":             {suggest.SendScheduled("billing", time.Unix(60, 0))},
		"Keep":                      {suggest.Keep(sagaID)},
		"Compensate":                {suggest.Compensate(sagaID)},
		"Retry":                     {suggest.Retry(sagaID, "billing", "rejected")},
		"RetrySaga":                 {suggest.RetrySaga(sagaID)},
		"SkipSaga":                  {suggest.SkipSaga(sagaID)},
		"ListRejected":              {suggest.ListRejected("billing", time.Unix(1, 5000), time.Unix(2, 0))},
		"RetryHeld":                 {suggest.RetryHeld("billing")},
		"RetryAll":                  {suggest.RetryAll(steps)},
		"Resolve":                   {suggest.Resolve(text, "billing", "undo", suggest.Skip)},
		"ResolveAll": {
			suggest.ResolveAll(steps, suggest.NotHappened), suggest.ResolveAll(steps, suggest.Rejected),
		},
		"ResolveCallsTo":     {suggest.ResolveCallsTo("billing", suggest.Skip), suggest.ResolveCallsTo("billing", suggest.NotNeeded)},
		"Happened":           resolve(suggest.Happened),
		"NotHappened":        resolve(suggest.NotHappened),
		"Rejected":           resolve(suggest.Rejected),
		"Manual":             resolve(suggest.Manual),
		"Skip":               resolve(suggest.Skip),
		"NotNeeded":          resolve(suggest.NotNeeded),
		"StopUndo":           {suggest.StopUndo(text, "billing")},
		"SendNow":            {suggest.Resolve(sagaID, "billing", "do", suggest.SendNow)},
		"AcceptConflict":     resolve(suggest.AcceptConflict),
		"DismissConflict":    resolve(suggest.DismissConflict),
		"PauseDestination":   {suggest.PauseDestination("billing")},
		"ShowConditions":     {suggest.ShowConditions("billing", 2)},
		"UseConditions":      {suggest.UseConditions("billing", 2, "old"), suggest.UseConditions("billing", 2, "new")},
		"DismissWebhook":     {suggest.DismissWebhook("billing", "re_81")},
		"ResumeDestination":  {suggest.ResumeDestination("billing")},
		"CompensateHeld":     {suggest.CompensateHeld("billing")},
		"ShowOperation":      {suggest.ShowOperation(7)},
		"ResumeOperation":    {suggest.ResumeOperation(7)},
		"AcceptMissedEvents": {suggest.AcceptMissedEvents("crm")},
		"ListDeadLetters":    {suggest.ListDeadLetters()},
		"ShowDeadLetter":     {suggest.ShowDeadLetter(7)},
		"RetryDeadLetter":    {suggest.RetryDeadLetter(7), suggest.RetryDeadLetter(8, 7)},
		"DismissDeadLetter":  {suggest.DismissDeadLetter(7)},
		"Replay":             {suggest.Replay("crm", time.Unix(0, 0), time.Unix(60, 0))},
		"ReplayAggregate":    {suggest.ReplayAggregate("crm", "order/1")},
		"AndWait":            {suggest.Replay("crm", time.Unix(0, 0), time.Unix(60, 0)).AndWait()},
		"RetryDeadLetters":   {suggest.RetryDeadLetters(""), suggest.RetryDeadLetters("outbox.event.booking")},
		"DismissDeadLetters": {suggest.DismissDeadLetters(""), suggest.DismissDeadLetters("hotel")},
		"WithCause":          {suggest.RetryDeadLetters("").WithCause("no file"), suggest.DismissDeadLetters("").WithCause("no file")},
		"Recover":            forEachStream(suggest.Recover),
		"BackfillSince":      {suggest.BackfillSince("booking", time.Now().Add(-time.Hour)), suggest.BackfillSince("booking", time.Time{})},
		"BackfillAll":        {suggest.BackfillAll("booking"), suggest.BackfillAll("booking").DryRun()},
		"BackfillNone":       {suggest.BackfillNone("booking")},
		"EventFormat":        {suggest.Migrate().EventFormat("json")},
		"RecoverSince":       {suggest.RecoverSince("booking", time.Now().Add(-time.Hour)), suggest.RecoverSince("", time.Time{})},
		"AcceptLoss":         forEachStream(suggest.AcceptLoss),
		"RecoverNothingLost": {suggest.RecoverNothingLost()},
		"RemoveSource":       {suggest.RemoveSource("booking")},
		"ForceRemoveSource":  {suggest.ForceRemoveSource("booking")},
		"RestartConnector":   {suggest.RestartConnector("booking")},
		"Apply":              {suggest.Apply()},
		"Check":              {suggest.Check()},
		"Destinations":       {suggest.Check().Destinations("consumers"), suggest.Prune().Destinations("my files")},
		"Prune":              {suggest.Prune()},
		"Erase":              {suggest.Erase(text)},
		"Migrate":            {suggest.Migrate()},
		"Start": {
			suggest.Start("up"), suggest.Start("apply --watch"), suggest.Start("consumer --destination billing"),
			suggest.Start(heartbeat.RelayBesideDebezium),
		},
		"ImportForeignResults": {suggest.ImportForeignResults()},
		"DryRun": {
			suggest.Recover("").DryRun(), suggest.CompensateHeld("billing").DryRun(),
			suggest.RetryDeadLetters("").DryRun(), suggest.DismissDeadLetters("").DryRun(),
		},
	}
}

func testParser(t *testing.T) *kong.Kong {
	t.Helper()
	p, err := newParser(&cli{}, io.Discard, io.Discard, func(int) {})
	require.NoError(t, err)
	return p
}

// parseArgs parses and validates a command line as ebb does, after filling in its placeholders.
func parseArgs(p *kong.Kong, args []string) (*kong.Context, error) {
	values := map[string]string{
		"TEXT": "a reason", "WHERE": "ticket 7", "TIME": "2h", "FILE": "main.go", "URL": "http://connect:8083",
	}
	args = slices.Clone(args)
	for i, arg := range args {
		if value, ok := values[arg]; ok {
			args[i] = value
		}
	}
	// Building a parser is slow, but a used one remembers which flags were set.
	for _, node := range p.Model.Leaves(false) {
		for _, flag := range slices.Concat(node.AllFlags(false)...) {
			flag.Set = false
		}
		for _, operand := range node.Positional {
			operand.Set = false
		}
	}
	command, err := p.Parse(args)
	if err != nil {
		return nil, err
	}
	return command, errors.Join(checkValues(command), checkOffsets(command, time.Now(), time.UTC))
}

// parsedStrings returns the string values that a command line has set.
func parsedStrings(command *kong.Context) []string {
	var values []string
	for _, p := range command.Path {
		switch {
		case p.Positional != nil:
			values = append(values, p.Positional.Target.String())
		case p.Flag != nil:
			values = append(values, p.Flag.Target.String())
		}
	}
	return values
}

func TestSuggestedCommands_Parse(t *testing.T) {
	t.Parallel()
	ebb := testParser(t)
	for name, commands := range suggestions("booking/77") {
		for _, c := range commands {
			_, err := parseArgs(ebb, c.Args())
			require.NoError(t, err, "suggest.%s: %s", name, c)
		}
	}
}

func TestSuggestedCommands_PreserveUnusualIDs(t *testing.T) {
	t.Parallel()
	ebb := testParser(t)
	for _, text := range []string{"-77", "--help", `it's a "b", c=d`} {
		for name, commands := range suggestions(text) {
			for _, c := range commands {
				if !slices.ContainsFunc(c.Args(), func(arg string) bool { return strings.HasSuffix(arg, text) }) {
					continue
				}
				command, err := parseArgs(ebb, c.Args())
				require.NoError(t, err, "suggest.%s: %s", name, c)
				require.Contains(t, parsedStrings(command), text, "suggest.%s: %s", name, c)
			}
		}
	}
}

func TestSuggestedCommands_AreAllCovered(t *testing.T) {
	t.Parallel()
	files, err := filepath.Glob("../../internal/wording/suggest/*.go")
	require.NoError(t, err)
	var declared []string
	for _, path := range files {
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, 0)
		require.NoError(t, err)
		ast.Inspect(file, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.FuncDecl:
				if n.Name.IsExported() && n.Type.Results.NumFields() > 0 && types.ExprString(n.Type.Results.List[0].Type) == "Command" {
					declared = append(declared, n.Name.Name)
				}
			case *ast.ValueSpec:
				if n.Names[0].IsExported() && n.Names[0].Name != "NoOwner" { // a flag's value, not a command
					declared = append(declared, n.Names[0].Name)
				}
			}
			return true
		})
	}
	require.ElementsMatch(t, declared, slices.Collect(maps.Keys(suggestions(""))))
}
