package main

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"github.com/ebbline/ebb/internal/parse/address"
	"github.com/ebbline/ebb/internal/parse/timetext"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/internal/wording/suggest"
)

// machineZone is the time zone of this machine. It is saved before main replaces time.Local.
var machineZone = time.Local

// checkOffsets refuses a clock time or a date without an offset if the command can change something. A dry run is no
// exception, because its plan can be executed.
//
// The error offers the command for each zone that the operator is likely to mean. Those are guesses, so each is a dry run.
func checkOffsets(command *kong.Context, now time.Time, local *time.Location) error {
	if !slices.ContainsFunc(command.Flags(), func(f *kong.Flag) bool { return f.Name == "dry-run" || f.Name == "reason" }) {
		return nil
	}
	args := splitArguments(command)
	var vague []string
	for _, arg := range args {
		if arg.lacksOffset() {
			vague = append(vague, "--"+arg.flag.Name+" "+suggest.Quote(arg.value))
		}
	}
	if len(vague) == 0 {
		return nil
	}
	choice := suggest.Choice{Question: "Which time zone is it?"}
	inLocal := dryRunIn(local, command, args, now)
	inUTC := dryRunIn(time.UTC, command, args, now)
	if !slices.Equal(inLocal, inUTC) {
		choice.Answers = append(choice.Answers, suggest.Answer{If: "it is this machine's", Args: inLocal})
	}
	choice.Answers = append(choice.Answers,
		suggest.Answer{If: "it is UTC", Args: inUTC},
		suggest.Answer{If: "it is another", Note: "replace Z with its offset, such as -05:00"})
	return fmt.Errorf("nothing was changed: add an offset from UTC to %s. %s", wording.List(vague), choice)
}

// An argument is a flag with its value, or else a single word of the command line.
type argument struct {
	flag *kong.Flag // nil for a subcommand or an operand
	// words holds the argument as it was written.
	words []string
	value string
}

func (a argument) lacksOffset() bool {
	if a.flag == nil {
		return false
	}
	_, isTime := a.flag.Target.Interface().(time.Time)
	return isTime && timetext.LacksOffset(a.value)
}

// splitArguments returns the arguments of a valid command line.
func splitArguments(command *kong.Context) []argument {
	flags := map[string]*kong.Flag{}
	for _, flag := range command.Flags() {
		flags["--"+flag.Name] = flag
		if flag.Short != 0 {
			flags["-"+string(flag.Short)] = flag
		}
	}
	var args []argument
	for rest := command.Args; len(rest) > 0; {
		name, value, hasValue := strings.Cut(rest[0], "=")
		arg := argument{flag: flags[name], words: rest[:1], value: value}
		switch {
		case rest[0] == "--": // only operands follow
			clear(flags)
		case arg.flag != nil && !arg.flag.IsBool() && !hasValue:
			arg.words = rest[:2]
			arg.value = rest[1]
		}
		args = append(args, arg)
		rest = rest[len(arg.words):]
	}
	return args
}

// dryRunIn returns the arguments that preview a command if its times without an offset are in zone. A placeholder stands
// for each value that may hold a secret, because leaving out a connection flag could select another installation.
func dryRunIn(zone *time.Location, command *kong.Context, args []argument, now time.Time) []string {
	var words []string
	for _, arg := range args {
		switch {
		case arg.flag != nil && !suitsDryRun(command, arg.flag):
		case arg.lacksOffset():
			at, _ := timetext.ParseTimeIn(arg.value, now, zone) // the parser has accepted it
			words = append(words, "--"+arg.flag.Name, at.Format(time.RFC3339Nano))
		case arg.flag != nil && (arg.flag.Tag.Get("holds") == "dsn" || address.HasCredentials(arg.value)):
			words = append(words, "--"+arg.flag.Name, arg.flag.PlaceHolder)
		case address.HasCredentials(arg.words[0]):
			words = append(words, "[redacted]")
		default:
			words = append(words, arg.words...)
		}
	}
	end := slices.Index(words, "--")
	if end < 0 {
		end = len(words)
	}
	return slices.Insert(words, end, "--dry-run")
}

// suitsDryRun reports whether a flag may stay when --dry-run is added. --yes must go, or an operator who then
// removes --dry-run would not be asked.
func suitsDryRun(command *kong.Context, flag *kong.Flag) bool {
	excludes := func(dryRun *kong.Flag) bool {
		return dryRun.Name == "dry-run" && slices.ContainsFunc(dryRun.Xor, func(group string) bool { return slices.Contains(flag.Xor, group) })
	}
	return flag.Name != "yes" && flag.Name != "dry-run" && !slices.ContainsFunc(command.Flags(), excludes)
}

// describePeriod returns the times of a command as Ebb has understood them, such as "since 2026-12-24 08:00:00Z (2 h ago)".
// It returns "" if the command has none.
func describePeriod(command *kong.Context, now time.Time) string {
	var bounds []string
	for _, flag := range command.Flags() {
		at, isTime := flag.Target.Interface().(time.Time)
		if isTime && !at.IsZero() {
			name := strings.ReplaceAll(flag.Name, "-", " ")
			bounds = append(bounds, fmt.Sprintf("%s %s (%s)", name, formatTime(at), wording.Relative(now, at)))
		}
	}
	return strings.Join(bounds, ", ")
}

// printPeriod starts a preview with the command's period, if it has one.
func (e *env) printPeriod(w io.Writer) {
	if e.period != "" {
		fmt.Fprintln(w, "period:", e.period)
	}
}
