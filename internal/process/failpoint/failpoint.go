package failpoint

import (
	"errors"
	"fmt"
	"os"
	"os/signal"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
)

// EnvVar is the environment variable that lists the failpoints. It is read once, at process start.
const EnvVar = "EBB_FAILPOINTS"

// Error is returned by Hit if the action is "error".
type Error struct{ Name string }

func (e *Error) Error() string {
	return "failpoint " + e.Name + ": injected error (unset " + EnvVar + " to disable it)"
}

type action string

const (
	kill        action = "kill"
	pause       action = "pause"
	returnError action = "error"
)

type point struct {
	name   string
	action action
	at     int64 // 0 means every hit
	hits   atomic.Int64
}

// points is nil unless failpoints are configured, so the only cost in production is a nil check. It
// is global because failpoints affect the whole process.
var points atomic.Pointer[map[string]*point]

func init() {
	list := os.Getenv(EnvVar)
	if list == "" {
		return
	}
	parsed, err := parse(list)
	if err != nil {
		fmt.Fprintf(os.Stderr, "%s: %v\n", EnvVar, err)
		os.Exit(2)
	}
	points.Store(&parsed)
}

// Hit runs the action that EBB_FAILPOINTS sets for the name, if any. It returns an *Error if the
// action is "error", and otherwise nil. It is safe for concurrent use.
func Hit(name string) error {
	active := points.Load()
	if active == nil {
		return nil
	}
	p, ok := (*active)[name]
	if !ok {
		return nil
	}
	return p.hit()
}

// Active reports whether any failpoint is set, so that callers can skip building names.
func Active() bool { return points.Load() != nil }

// HitIn is like Hit for code shared by several scopes, such as destinations. It hits both NAME and
// NAME.SCOPE so that a test can target one scope. If scope is empty, it hits only NAME.
func HitIn(name, scope string) error {
	if points.Load() == nil {
		return nil
	}
	if err := Hit(name); err != nil {
		return err
	}
	if scope == "" {
		return nil
	}
	return Hit(name + "." + scope)
}

func (p *point) hit() error {
	if n := p.hits.Add(1); p.at != 0 && n != p.at {
		return nil
	}
	resume := make(chan os.Signal, 1)
	if p.action == pause {
		// Call Notify before printing the line below. The parent may send SIGUSR1 as soon as it
		// sees the line, and the signal must be handled by then.
		signal.Notify(resume, syscall.SIGUSR1)
		defer signal.Stop(resume)
	}
	fmt.Fprintf(os.Stderr, "failpoint %s: %s\n", p.name, p.action)
	switch p.action {
	case kill:
		killSelf()
	case pause:
		<-resume
	case returnError:
		return &Error{Name: p.name}
	}
	return nil
}

// killSelf kills the process. It blocks forever because the signal may be delivered to another
// thread, and the caller must not continue in the meantime.
func killSelf() {
	if err := syscall.Kill(os.Getpid(), syscall.SIGKILL); err != nil {
		panic(fmt.Sprintf("failpoint: kill own process: %v", err))
	}
	select {}
}

var namePattern = regexp.MustCompile(`^[A-Za-z0-9._-]+$`)

func parse(list string) (map[string]*point, error) {
	parsed := make(map[string]*point)
	var problems []error
	for entry := range strings.SplitSeq(list, ",") {
		p, err := parseEntry(strings.TrimSpace(entry))
		if err != nil {
			problems = append(problems, err)
			continue
		}
		if parsed[p.name] != nil {
			problems = append(problems, fmt.Errorf("failpoint %q is listed more than once", p.name))
			continue
		}
		parsed[p.name] = p
	}
	if len(problems) > 0 {
		return nil, errors.Join(problems...)
	}
	return parsed, nil
}

func parseEntry(entry string) (*point, error) {
	name, rest, ok := strings.Cut(entry, "=")
	if !ok {
		return nil, fmt.Errorf("invalid entry %q: expected NAME=ACTION or NAME=ACTION@N", entry)
	}
	if !namePattern.MatchString(name) {
		return nil, fmt.Errorf("entry %q: name must match %s", entry, namePattern)
	}
	verb, count, counted := strings.Cut(rest, "@")
	p := &point{name: name, action: action(verb)}
	switch p.action {
	case kill, pause, returnError:
	default:
		return nil, fmt.Errorf("entry %q: unknown action %q (kill, pause or error)", entry, verb)
	}
	if counted {
		n, err := strconv.ParseInt(count, 10, 64)
		if err != nil {
			return nil, fmt.Errorf("entry %q: hit number %q is not an integer", entry, count)
		}
		if n < 1 {
			return nil, fmt.Errorf("entry %q: hit number %q must be a positive integer", entry, count)
		}
		p.at = n
	}
	return p, nil
}
