package endpoint

import (
	"context"
	"fmt"
	"sync"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// versionKey identifies a registered version of a destination.
type versionKey struct {
	name    string
	version int
}

// version returns the spec of version n. The error wraps a *yamlfile.Problems if this release cannot
// parse it.
func (e *Endpoint) version(ctx context.Context, n int) (*config.Spec, error) {
	if s := e.cached(versionKey{e.cfg.Live.Name, n}); s != nil {
		return s, nil
	}
	v, err := e.cfg.Store.VersionOf(ctx, e.cfg.Live.Name, n)
	if err != nil {
		return nil, err
	}
	return e.parse(v)
}

func (e *Endpoint) cached(key versionKey) *config.Spec {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.specs[key]
}

// parse returns the spec of v, caching the result.
func (e *Endpoint) parse(v *sagastore.Version) (*config.Spec, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	key := versionKey{v.Name, v.Version}
	if s := e.specs[key]; s != nil {
		return s, nil
	}
	s, err := ParseVersion(v)
	if err != nil {
		return nil, err
	}
	e.specs[key] = s
	return s, nil
}

// parsedVersions maps a versionContent to its *config.Spec. Compiling a file costs more than resolving a step with it,
// and an operation resolves thousands of steps. Versions never change, and are few.
var parsedVersions sync.Map

// versionContent is all that the spec of a version depends on.
type versionContent struct {
	versionKey
	aggregate, source string
}

// ParseVersion parses a registered version. Its callers share the result. The error wraps a *yamlfile.Problems.
func ParseVersion(v *sagastore.Version) (*config.Spec, error) {
	content := versionContent{versionKey{v.Name, v.Version}, v.Aggregate, string(v.Source)}
	if parsed, found := parsedVersions.Load(content); found {
		return parsed.(*config.Spec), nil
	}
	s, err := config.ParseStored(fmt.Sprintf("%s version %d", v.Name, v.Version), v.Source)
	if err != nil {
		return nil, fmt.Errorf("this release cannot parse %s version %d: %w", v.Name, v.Version, err)
	}
	s.Aggregate = v.Aggregate // the file may omit it
	parsedVersions.Store(content, s)
	return s, nil
}
