package main

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// testdata/report.jsonl was recorded with govulncheck v1.11.0 on ./schemas, using a local database
// (-db file://...) with the affected packages of the three hamba advisories and a synthetic
// advisory, GO-0000-0001, for a function that is never called. It is trimmed to one finding per
// advisory and scan level.
func TestRun(t *testing.T) {
	t.Parallel()
	data, err := os.ReadFile("testdata/report.jsonl")
	require.NoError(t, err)
	recorded := string(data)
	require.Contains(t, recorded, `"finding":{"osv":"GO-0000-0001"`)
	header, _, _ := strings.Cut(recorded, "\n")
	replace := func(from, to string) string { return strings.ReplaceAll(recorded, from, to) }
	exemptions := []string{"exempt: GO-2026-5046 in " + hamba, "exempt: GO-2026-5047 in " + hamba, "exempt: GO-2026-5048 in " + hamba}

	for name, tt := range map[string]struct {
		report  string
		want    []string
		wantErr error
	}{
		"no findings":                     {report: header},
		"exempt and unreachable findings": {report: recorded, want: exemptions},
		"fourth hamba advisory": {
			report:  replace("GO-2026-5048", "GO-2026-5049") + recorded,
			want:    append([]string{"FAIL: GO-2026-5049 in " + hamba}, exemptions...),
			wantErr: errVulnerable,
		},
		"same advisories in another module": {
			report:  replace(hamba, "fork"),
			want:    []string{"FAIL: GO-2026-5046 in fork", "FAIL: GO-2026-5047 in fork", "FAIL: GO-2026-5048 in fork"},
			wantErr: errVulnerable,
		},
		"empty":            {wantErr: errInvalidReport},
		"truncated":        {report: recorded[:len(recorded)-10], wantErr: errInvalidReport},
		"text format":      {report: "No vulnerabilities found.\n", wantErr: errInvalidReport},
		"package scan":     {report: replace(`"symbol"`, `"package"`), wantErr: errInvalidReport},
		"unknown protocol": {report: replace(`"v1.0.0"`, `"v2.0.0"`), wantErr: errInvalidReport},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var out strings.Builder
			require.ErrorIs(t, run(strings.NewReader(tt.report), &out), tt.wantErr)
			require.ElementsMatch(t, tt.want, strings.FieldsFunc(out.String(), func(r rune) bool { return r == '\n' }))
		})
	}
}

func TestExemptions_MatchSecurityPolicy(t *testing.T) {
	t.Parallel()
	policy, err := os.ReadFile("../../SECURITY.md")
	require.NoError(t, err)
	var documented []vulnerability
	for _, id := range slices.Compact(regexp.MustCompile(`GO-\d+-\d+`).FindAllString(string(policy), -1)) {
		documented = append(documented, vulnerability{id, hamba})
	}
	require.Equal(t, documented, exempt)
}
