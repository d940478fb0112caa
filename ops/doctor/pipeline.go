package doctor

import (
	"fmt"
	"path/filepath"
	"strings"

	"github.com/ebbline/ebb/consumers/config"
	"github.com/ebbline/ebb/ops/inspect"
	"github.com/ebbline/ebb/saga/sagastore"
)

// CompareDestinations reports the files in dir that are not in effect because they are invalid,
// unregistered or modified, and the registered destinations that have no file.
func CompareDestinations(dir string, files []config.File, versions []*sagastore.Version) []Finding {
	latest := sagastore.Latest(versions)
	var out []Finding
	var unregistered []string
	report := func(level Level, fix, what string, args ...any) {
		out = append(out, Finding{Level: level, What: fmt.Sprintf(what, args...), Fix: fix + " " + dir})
	}
	for _, f := range files {
		s, parseErr := config.Parse(f.Path, f.Data)
		name := strings.TrimSuffix(filepath.Base(f.Path), ".yaml") // conventional name, in case parsing fails
		if parseErr == nil {
			name = s.Name
		}
		v := latest[name]
		delete(latest, name)
		switch {
		case parseErr != nil && v == nil:
			report(Error, "ebb config check", "%s is invalid: the destination receives no orders", f.Path)
		case parseErr != nil:
			report(Error, "ebb config check", "%s is invalid: version %d is still in use", f.Path, v.Version)
		case v == nil || v.Removed:
			unregistered = append(unregistered, name)
		case v.Hash != s.Hash:
			report(Error, "ebb config apply", "%s has unapplied changes: version %d is still in use", f.Path, v.Version)
		}
	}
	fix := "ebb config apply"
	for name, v := range latest {
		if !v.Removed {
			fix = "if it replaces a destination that has no file, add `renamed_from`; then run ebb config apply"
			report(Warn, "add its file, or remove the destination with ebb config apply --prune",
				"%s has no file in this directory but is still registered and receives orders", name)
		}
	}
	for _, name := range unregistered {
		report(Error, fix, "%s is not registered and receives no orders", name)
	}
	return out
}

// StatusFindings converts the problems of `ebb status` to findings. Waiting orders and services
// that have not been started are warnings, because the doctor also runs before the first
// deployment.
func StatusFindings(s inspect.Status, hasBrokers bool) (findings []Finding) {
	for _, p := range s.Problems {
		findings = append(findings, Finding{ID: "status." + string(p.Kind), Level: statusLevel(p.Kind, hasBrokers), What: p.What, Fix: p.Next})
	}
	return findings
}

// statusLevel returns the level of a status problem. Without brokers, Kafka is not expected to be
// checked.
func statusLevel(kind inspect.Kind, hasBrokers bool) Level {
	if kind == inspect.Service || kind == inspect.Stalled || kind == inspect.Recovery || kind == inspect.Unchecked && hasBrokers {
		return Error
	}
	return Warn
}
