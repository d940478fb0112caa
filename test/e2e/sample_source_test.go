package e2e

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/ops/apply"
	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/test/harness"
)

// sampleSourceWith returns the sample's source file with rules for more event types. The rule is id, so every row
// that a test writes is an event of its own.
func sampleSourceWith(t *testing.T, eventTypes ...string) string {
	t.Helper()
	const start = "unique_by: { "
	var rules strings.Builder
	for _, eventType := range eventTypes {
		rules.WriteString(eventType + ": id, ")
	}
	return strings.Replace(harness.SampleSourceFile(t), start, start+rules.String(), 1)
}

// withRulesForRepeats replaces the bundled source file if it lacks a rule for an event type of the destination files.
// It leaves the options of a test that has its own source files as they are.
func withRulesForRepeats(t *testing.T, o harness.Options) harness.Options {
	t.Helper()
	const variable = "EBB_SOURCES="
	setsVariable := slices.ContainsFunc(o.Env, func(setting string) bool { return strings.HasPrefix(setting, variable) })
	if setsVariable || slices.Contains(o.Args, "--sources") {
		return o
	}
	if eventTypes := typesUnknownToSample(t, o.Destinations); len(eventTypes) > 0 {
		dir := harness.WriteDestinations(t, map[string]string{"orders": sampleSourceWith(t, eventTypes...)})
		o.Env = append(o.Env, variable+dir)
	}
	return o
}

// typesUnknownToSample returns the event types of the valid destination files in dir that have no rule in the sample's source.
func typesUnknownToSample(t *testing.T, dir string) []string {
	t.Helper()
	sample, err := sources.Parse("orders.yaml", []byte(harness.SampleSourceFile(t)))
	require.NoError(t, err)
	var unknown []string
	for _, file := range (apply.Dir{Path: dir}).Files() {
		spec, err := config.Parse(file.Path, file.Data)
		if err != nil {
			continue
		}
		for _, eventType := range spec.EventTypes {
			if !slices.Contains(sample.UniqueTypes(), eventType) && !slices.Contains(unknown, eventType) {
				unknown = append(unknown, eventType)
			}
		}
	}
	return unknown
}
