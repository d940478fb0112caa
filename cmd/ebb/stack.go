package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/alecthomas/kong"

	"github.com/ebbline/ebb/cmd/internal/cmderr"
	"github.com/ebbline/ebb/cmd/internal/compose"
	"github.com/ebbline/ebb/internal/ops/apply"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/process/runfile"
)

// standardInput matches an argument that names standard input as a file.
var standardInput = regexp.MustCompile(`(^|=)(-|/dev/stdin|/dev/fd/0|/proc/self/fd/0)$`)

// execInStack replaces this process with one that runs the command inside the project's Docker Compose
// stack, if the command needs an installation and names no other. Otherwise, it returns nil, unless the
// command is in the wrong directory of its project.
func execInStack(ctx context.Context, args []string) error {
	here, err := os.Getwd()
	if err != nil {
		return nil
	}
	dir := compose.ProjectDir(here)
	if dir == "" {
		return nil
	}
	command, parsed := parseQuietly(args)
	if command == nil { // run reports it
		return nil
	}
	if dir != here && lacksProjectFiles(command) {
		return cmderr.Usage(fmt.Errorf("run this command in %s, which has the project's sources and destinations", dir))
	}
	if !needsInstallation(command) {
		return nil
	}
	if checkOffsets(command, time.Now(), machineZone) != nil { // run reports it, and knows this machine's zone
		return nil
	}
	stack, err := findStack(ctx, dir, wantsJSON(args))
	if err != nil {
		return cmderr.Usage(err)
	}
	if stack == nil {
		return nil
	}
	terminal := terminalInput() != nil && canRedraw(os.Stdout) && canRedraw(os.Stderr)
	readsInput := terminal || slices.ContainsFunc(args, standardInput.MatchString)
	variables := stackVariables(command, parsed.By)
	line := stack.CommandLine(compose.Invocation{Args: args, Dir: here, Env: variables, Terminal: terminal, ReadsInput: readsInput})
	docker, err := exec.LookPath(line[0])
	if err != nil {
		return err
	}
	if !wantsJSON(args) {
		fmt.Fprintf(os.Stderr, "ebb: running in Compose project %s, which sees only this project's files and secrets\n", stack.Name)
	}
	if !wantsJSON(args) && command.Command() == "recover" && !parsed.Recover.DryRun {
		suggestRecoveryScript(dir)
	}
	return syscall.Exec(docker, line, os.Environ())
}

// suggestRecoveryScript points to the script that restarts Kafka Connect and the registry, if the project in dir has those.
func suggestRecoveryScript(dir string) {
	const script = "deploy/compose/recover"
	if _, err := os.Stat(filepath.Join(dir, script)); err == nil {
		fmt.Fprintln(os.Stderr, "ebb: if the stack's database was restored or Kafka has lost data, run "+script+" instead")
	}
}

// findStack returns the running stack of the project in dir, or nil if the command is to look for `ebb up`.
func findStack(ctx context.Context, dir string, quiet bool) (*compose.Stack, error) {
	up, _ := runfile.Read(runfile.Path(filepath.Join(dir, ".ebb"))) // without a stack, the command reports a bad file
	upIsRunning := up.DSN != "" && !up.Exited()
	stack, err := compose.Find(ctx, dir, os.Getenv("COMPOSE_PROJECT_NAME"))
	if cmderr.Is[*compose.DockerError](err) {
		if !upIsRunning && !quiet {
			fmt.Fprintln(os.Stderr, "ebb: warning:", err)
		}
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	if stack != nil && upIsRunning {
		return nil, fmt.Errorf("both `ebb up` and the Compose project %s are running in %s; stop one of them", stack.Name, dir)
	}
	return stack, nil
}

// parseQuietly parses a command line without reading its files or printing anything. It returns nil if the
// line is invalid or asks for help.
func parseQuietly(args []string) (*kong.Context, *cli) {
	var parsed cli
	exited := false
	// A list that is read from a pipe here would be empty in the container.
	skipFile := typeMapper(func(string) (*inspect.IDList, error) { return &inspect.IDList{}, nil })
	parser, err := newParser(&parsed, io.Discard, io.Discard, func(int) { exited = true }, skipFile)
	if err != nil {
		return nil, nil
	}
	command, err := parser.Parse(args)
	if err != nil {
		return nil, nil
	}
	if exited {
		return nil, nil
	}
	return command, &parsed
}

// lacksProjectFiles reports whether a command applies or writes files, names no directory for them, and
// finds no default one. Below a project's root, it would miss the project's files, or write files that no
// service reads.
func lacksProjectFiles(command *kong.Context) bool {
	if !slices.Contains([]string{"apply", "source add <table>", "source add", "destination add <template>"}, command.Command()) {
		return false
	}
	defaults := []string{apply.SourceDir, apply.DestinationDir}
	if slices.ContainsFunc(defaults, func(path string) bool { return apply.Dir{Path: path}.Exists() }) {
		return false
	}
	namesDirectory := func(f *kong.Flag) bool { return slices.Contains(defaults, f.Default) && f.Target.String() != f.Default }
	return !slices.ContainsFunc(command.Flags(), namesDirectory)
}

// stackVariables returns the environment variables that a command uses in a Compose stack. by is the
// value of --by.
func stackVariables(command *kong.Context, by string) []string {
	variables := []string{"EBB_BY=" + cmp.Or(by, osUser())}
	for _, flag := range command.Flags() {
		for _, name := range flag.Envs {
			if os.Getenv(name) != "" && name != "EBB_BY" {
				variables = append(variables, name+"="+os.Getenv(name))
			}
		}
	}
	return variables
}

// needsInstallation reports whether a command connects to an installation, and its flags and the
// environment name none.
func needsInstallation(command *kong.Context) bool {
	name, _, _ := strings.Cut(command.Command(), " ")
	if name == "up" || name == "run" {
		return false
	}
	connects := slices.ContainsFunc(command.Flags(), func(f *kong.Flag) bool { return f.Name == "dsn" })
	return connects && !slices.ContainsFunc(command.Flags(), func(f *kong.Flag) bool { return namesServer(command, f) })
}

// namesServer reports whether a flag gives the address of a server, which is meant for this machine and not
// for a container.
func namesServer(command *kong.Context, flag *kong.Flag) bool {
	if !slices.Contains([]string{"dsn", "data", "brokers", "registry", "connect"}, flag.Name) {
		return false
	}
	given := slices.ContainsFunc(command.Path, func(p *kong.Path) bool { return p.Flag == flag })
	inEnvironment := slices.ContainsFunc(flag.Envs, func(name string) bool { return os.Getenv(name) != "" })
	if flag.Name == "connect" { // --connect= turns Debezium off
		return !flag.Target.IsZero()
	}
	return given || inEnvironment
}

// wantsJSON reports whether a command line that may be invalid asks for JSON output.
func wantsJSON(args []string) bool {
	inEnvironment, _ := strconv.ParseBool(os.Getenv("EBB_JSON")) // an invalid value is reported later
	return inEnvironment || slices.Contains(args, "--json")
}
