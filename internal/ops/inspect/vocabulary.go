package inspect

import (
	"context"
	"encoding/json"
	"slices"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/destinations/render"
	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/parse/apierror"
	"github.com/ebbline/ebb/internal/saga"
	"github.com/ebbline/ebb/internal/wording"
)

// LabelsOf returns the labels in the latest file of each destination.
func LabelsOf(ctx context.Context, versions Versions) (map[string]wording.Labels, error) {
	words, err := loadVocabulary(ctx, versions)
	return words.Labels, err
}

func loadVocabulary(ctx context.Context, versions Versions) (explain.Vocabulary, error) {
	list, err := versions.Versions(ctx)
	if err != nil {
		return explain.Vocabulary{}, err
	}
	words := explain.Vocabulary{Labels: map[string]wording.Labels{}, RedactsSince: map[string]int{}}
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
			words.RedactsSince[v.Name] = v.Version
		}
		redacted[v.Name] = fields
		words.Labels[v.Name] = file.Labels
	}
	return words, nil
}

// redactsSinceArg returns the argument @redacts_since of failureNameSQL.
func redactsSinceArg(v explain.Vocabulary) string {
	text, _ := json.Marshal(v.RedactsSince) // a map of integers always encodes
	return string(text)
}

// FilterCodes lists the values of Filter.Code.
var FilterCodes = slices.Concat(saga.ReasonCodes, []saga.ReasonCode{
	explain.CodeConflict, explain.CodeNotConsumed, explain.CodeAfterPivot, explain.CodeOther,
})

// predatesRedactionSQL is the condition that the errors of a step t may have been stored without the latest redact rules.
const predatesRedactionSQL = "t.spec_version < ((SELECT @redacts_since::text::jsonb) ->> t.destination)::int"

// The values by which a step t is grouped and filtered.
const (
	// unquotedNameSQL omits the message of a handler's error, which may differ for every order.
	unquotedNameSQL = `CASE WHEN starts_with(t.failure_name, '` + apierror.OpeningQuote + `') THEN '' ELSE t.failure_name END`
	failureNameSQL  = `CASE WHEN (t.failure_status <> 0 OR t.failure_code IN
		('` + string(saga.ReasonHandlerError) + `', '` + string(saga.ReasonAbortFailed) + `'))
	AND ` + predatesRedactionSQL + ` THEN '` + render.Mask + `' ELSE ` + unquotedNameSQL + ` END`
	errorSQL = `CASE WHEN t.failure_status <> 0 THEN rtrim(t.failure_status::text || ' ' || ` + failureNameSQL + `)
	ELSE coalesce(nullif(` + failureNameSQL + `, ''), nullif(t.failure_code, ''), '` + explain.NoError + `') END`
	codeSQL = `CASE WHEN t.conflict = 'open' THEN '` + string(explain.CodeConflict) + `'
	WHEN t.state = 'EXPECTED' AND t.expect_by <= statement_timestamp() THEN '` + string(explain.CodeNotConsumed) + `'
	WHEN t.state = 'REJECTED' THEN '` + string(saga.ReasonRejected) + `'
	WHEN t.reason_code = '' THEN '` + string(explain.CodeOther) + `' ELSE t.reason_code END`
)
