// Package compose finds a project's running Docker Compose stack, and builds the command line that runs
// ebb inside it. Only there do the addresses in a project's files and secrets resolve.
//
// Connecting from the host instead would need every address twice. A command could then accept a
// source that the services cannot reach.
package compose

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/ebbline/ebb/deploy"
)

const (
	// service is the service that runs commands.
	service = "migrate"

	listTimeout = 30 * time.Second
	// listFormat prints the fields of a Stack, from the labels that Compose puts on each container.
	listFormat = `{{.Label "com.docker.compose.project"}}` + "\t" + `{{.Label "com.docker.compose.project.working_dir"}}` + "\t" +
		`{{.Label "com.docker.compose.project.config_files"}}` + "\t" + `{{.Label "com.docker.compose.project.environment_file"}}`
)

// Stack is a running Compose project.
type Stack struct {
	Name string
	// Dir is the project's directory, as [ProjectDir] returned it.
	Dir string

	// The stack was started with these files.
	files    []string
	envFiles []string
}

// ProjectDir returns dir or its nearest parent that has Ebb's deployment script, or "" if there is none.
func ProjectDir(dir string) string {
	for {
		if _, err := os.Stat(filepath.Join(dir, deploy.Script)); err == nil {
			return dir
		}
		if dir == filepath.Dir(dir) {
			return ""
		}
		dir = filepath.Dir(dir)
	}
}

// DockerError indicates that Docker is installed, but did not list its containers.
type DockerError struct{ Detail string }

func (e *DockerError) Error() string { return "cannot look for a running Compose stack: " + e.Detail }

// Find returns the running stack that was started in dir, or nil if there is none or Docker is not
// installed. If name is not empty, the Compose project must have that name. It returns an error if several
// stacks match, and a [*DockerError] if it cannot tell.
func Find(ctx context.Context, dir, name string) (*Stack, error) {
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	var stderr strings.Builder
	docker := exec.CommandContext(ctx, "docker", "ps", "--format", listFormat,
		"--filter", "label="+deploy.StackLabel, "--filter", "label=com.docker.compose.oneoff=False")
	docker.Stderr = &stderr
	list, err := docker.Output()
	if errors.Is(err, exec.ErrNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, &DockerError{Detail: cmp.Or(strings.TrimSpace(stderr.String()), err.Error())}
	}
	return selectStack(string(list), dir, name)
}

func selectStack(list, dir, name string) (*Stack, error) {
	var found *Stack
	for line := range strings.Lines(list) {
		fields := strings.Split(strings.TrimSuffix(line, "\n"), "\t")
		if len(fields) != 4 || !sameDir(fields[1], dir) || name != "" && fields[0] != name {
			continue
		}
		if found == nil { // Docker lists the newest container first, and older ones may predate an override file
			found = &Stack{Name: fields[0], Dir: dir, files: splitPaths(fields[2]), envFiles: splitPaths(fields[3])}
		}
		if found.Name != fields[0] {
			return nil, fmt.Errorf("the Compose projects %s and %s both run in %s; set COMPOSE_PROJECT_NAME to one of them",
				found.Name, fields[0], dir)
		}
	}
	return found, nil
}

func splitPaths(list string) []string {
	return strings.FieldsFunc(list, func(r rune) bool { return r == ',' })
}

func sameDir(a, b string) bool {
	first, err := os.Stat(a)
	if err != nil {
		return false
	}
	second, err := os.Stat(b)
	return err == nil && os.SameFile(first, second)
}

// Invocation describes a command of ebb.
type Invocation struct {
	Args []string
	// Dir is the working directory, which must be inside the project.
	Dir string
	// Env holds the variables to pass, as NAME=VALUE.
	Env []string
	// Terminal reports whether the command's input and output are a terminal.
	Terminal bool
	// ReadsInput reports whether the command may read standard input.
	ReadsInput bool
}

// CommandLine returns the docker command that runs an invocation in the stack. The container has the
// project's directory at the same path and runs as the current user, so that paths in arguments work and
// new files belong to that user.
func (s *Stack) CommandLine(in Invocation) []string {
	line := []string{"docker", "compose", "--progress", "quiet", "--project-name", s.Name, "--project-directory", s.Dir}
	for _, file := range s.files {
		line = append(line, "--file", file)
	}
	for _, file := range s.envFiles {
		line = append(line, "--env-file", file)
	}
	line = append(line, "run", "--rm", "--no-deps",
		"--user", fmt.Sprintf("%d:%d", os.Getuid(), os.Getgid()), "--volume", s.Dir+":"+s.Dir, "--workdir", in.Dir)
	if !in.Terminal {
		line = append(line, "-T")
	}
	if !in.ReadsInput { // Compose would otherwise consume the input of a shell loop
		line = append(line, "--interactive=false")
	}
	for _, variable := range in.Env {
		line = append(line, "--env", variable)
	}
	return slices.Concat(line, []string{service}, in.Args)
}
