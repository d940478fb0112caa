package apply

import "errors"

var errReverted = errors.New("another process changed it, and the watcher undid that change, because its own files differ")

// reverts finds the changes of other processes that a Watcher undoes while its files stay the same. The
// other process has reported success, so only a stored problem can tell its user.
type reverts struct {
	// previous holds each subject's latest result in a complete pass, or is nil. Its keys have no file.
	previous map[key]Result
	failures map[key]Result
}

// remember keeps the results of a complete pass.
func (v *reverts) remember(results []Result) {
	if v.previous == nil {
		v.previous = map[key]Result{}
	}
	for _, r := range results {
		v.previous[key{kind: r.Kind, name: r.Name}] = r
	}
}

// observe adds a failure if a result replaces a version that the previous pass did not leave.
func (v *reverts) observe(r Result) {
	if v.previous == nil || r.Action != Added && r.Action != Changed && r.Action != Removed {
		return
	}
	subject := key{kind: r.Kind, name: r.Name}
	previous := v.previous[subject]
	if previous.Action.isProblem() || r.Version <= previous.Version+1 {
		return
	}
	if v.failures == nil {
		v.failures = map[key]Result{}
	}
	v.failures[subject] = Result{Kind: r.Kind, Name: r.Name}.failed(errReverted,
		"to keep the change, save it in the watcher's files; in any case, restart the watcher, with Docker Compose by running "+
			"`docker compose restart apply`")
}
