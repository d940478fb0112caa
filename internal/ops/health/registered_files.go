package health

import (
	"context"

	"github.com/ebbline/ebb/internal/destinations"
	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/parse/yamlfile"
	"github.com/ebbline/ebb/internal/sources"
)

// fileCheck returns the problems of a source and its destinations.
type fileCheck func(*sources.Spec, []*config.Spec) []yamlfile.Problem

// problemsOfRegisteredFiles returns the message of each problem that check finds in the registered files of the probe's source.
func (p *probe) problemsOfRegisteredFiles(ctx context.Context, check fileCheck) ([]string, error) {
	versions, err := p.Store.Definitions.Versions(ctx)
	if err != nil {
		return nil, err
	}
	var messages []string
	for _, problem := range check(p.source.Spec, destinations.ActiveSpecs(versions)) {
		messages = append(messages, problem.Message)
	}
	return messages, nil
}
