package inspect

import (
	"context"
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	"github.com/ebbline/ebb/consumers/config"
	"github.com/ebbline/ebb/consumers/render"
	"github.com/ebbline/ebb/internal/wording"
	"github.com/ebbline/ebb/saga"
)

// vocabulary holds what the destination files allow headlines to say.
type vocabulary struct {
	labels map[string]wording.Labels
	// redactsSince is each destination's latest version that redacts more than the one before. The API
	// error of a step with an earlier version may have been stored without those rules.
	redactsSince map[string]int
}

// LabelsOf returns the labels in the latest file of each destination.
func LabelsOf(ctx context.Context, versions Versions) (map[string]wording.Labels, error) {
	words, err := loadVocabulary(ctx, versions)
	return words.labels, err
}

func loadVocabulary(ctx context.Context, versions Versions) (vocabulary, error) {
	list, err := versions.Versions(ctx)
	if err != nil {
		return vocabulary{}, err
	}
	words := vocabulary{labels: map[string]wording.Labels{}, redactsSince: map[string]int{}}
	// redacted holds the header names and body paths of each destination's previous version.
	redacted := map[string][]string{}
	for _, v := range list { // in ascending order
		if v.Removed {
			continue
		}
		file, err := parsedFile(v)
		unreadable := err != nil // the file is from a different release
		if unreadable {
			file.Spec = &config.Spec{}
		}
		fields := slices.Clone(file.Redact.Headers)
		for _, path := range file.Redact.Body {
			fields = append(fields, path.String())
		}
		isNew := func(field string) bool { return !slices.Contains(redacted[v.Name], field) }
		if unreadable || slices.ContainsFunc(fields, isNew) {
			words.redactsSince[v.Name] = v.Version
		}
		redacted[v.Name] = fields
		words.labels[v.Name] = file.Labels
	}
	return words, nil
}

// mask returns the failure of a step with the given destination version as users may see it. It is the
// counterpart of failureNameSQL.
func (v vocabulary) mask(f saga.Failure, destination string, version int) saga.Failure {
	fromAPI := f.Status != 0 || f.Code == saga.ReasonHandlerError
	if fromAPI && version < v.redactsSince[destination] {
		f.Name = render.Mask
	}
	return f
}

// redactsSinceArg returns the argument @redacts_since of failureNameSQL.
func (v vocabulary) redactsSinceArg() string {
	text, _ := json.Marshal(v.redactsSince) // a map of integers always encodes
	return string(text)
}

// errorOf returns the value of Filter.Error for a masked failure, or "". It is the counterpart of errorSQL.
func errorOf(f saga.Failure) string {
	switch {
	case f.Status != 0:
		return strings.TrimSpace(strconv.Itoa(f.Status) + " " + f.Name)
	case f.Name != "":
		return f.Name
	}
	return string(f.Code)
}

// NoError is the value of Filter.Error for the steps that have had no failure.
const NoError = "none"

// Values of Filter.Code that are not stored with a step.
const (
	CodeConflict    saga.ReasonCode = "conflict"     // a delivered result contradicts the recorded one
	CodeNotConsumed saga.ReasonCode = "not_consumed" // the destination is overdue to read the event
	CodeAfterPivot  saga.ReasonCode = "after_pivot"  // a cancel followed a pivot and awaits a decision
	CodeOther       saga.ReasonCode = "other"        // the step has no code
)

// FilterCodes lists the values of Filter.Code.
var FilterCodes = slices.Concat(saga.ReasonCodes, []saga.ReasonCode{CodeConflict, CodeNotConsumed, CodeAfterPivot, CodeOther})

// The values by which a step t is grouped and filtered.
const (
	failureNameSQL = `CASE WHEN (t.failure_status <> 0 OR t.failure_code = '` + string(saga.ReasonHandlerError) + `')
	AND t.spec_version < ((SELECT @redacts_since::text::jsonb) ->> t.destination)::int THEN '` + render.Mask + `' ELSE t.failure_name END`
	errorSQL = `CASE WHEN t.failure_status <> 0 THEN rtrim(t.failure_status::text || ' ' || ` + failureNameSQL + `)
	ELSE coalesce(nullif(` + failureNameSQL + `, ''), nullif(t.failure_code, ''), '` + NoError + `') END`
	codeSQL = `CASE WHEN t.conflict = 'open' THEN '` + string(CodeConflict) + `'
	WHEN t.state = 'EXPECTED' AND t.expect_by <= statement_timestamp() THEN '` + string(CodeNotConsumed) + `'
	WHEN t.state = 'REJECTED' THEN '` + string(saga.ReasonRejected) + `'
	WHEN t.reason_code = '' THEN '` + string(CodeOther) + `' ELSE t.reason_code END`
)
