package faults

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const recoveryGuide = "../../docs/guides/recovery.md"

// quotedOutput matches a text block of the recovery guide, with the comment that names the test which causes it.
var quotedOutput = regexp.MustCompile("(?s)<!-- output of (\\S+) -->\n```text\n(.*?)```")

func readQuotedOutputs(t *testing.T) [][]string {
	t.Helper()
	page, err := os.ReadFile(recoveryGuide)
	require.NoError(t, err)
	return quotedOutput.FindAllStringSubmatch(string(page), -1)
}

// checkGuide checks that the transcript has each line that the recovery guide quotes from this
// test. Numbers and spacing may differ, and "…" stands for any text.
func (in *installation) checkGuide() {
	in.t.Helper()
	if *debeziumImage != "" { // the guide quotes runs with the relay
		return
	}
	transcript := normalizeOutput(strings.Join(in.transcript, "\n"))
	for _, quote := range readQuotedOutputs(in.t) {
		if quote[1] != in.t.Name() {
			continue
		}
		for line := range strings.Lines(quote[2]) {
			pattern := omission.ReplaceAllString(regexp.QuoteMeta(normalizeOutput(line)), ".*")
			printed := regexp.MustCompile(pattern).MatchString(transcript)
			assert.True(in.t, printed, "the recovery guide quotes a line that Ebb did not print: %s", line)
		}
	}
}

var (
	digits   = regexp.MustCompile(`\d+`)
	omission = regexp.MustCompile(` ?… ?`)
)

func normalizeOutput(text string) string {
	return strings.Join(strings.Fields(digits.ReplaceAllString(text, "0")), " ")
}

// The quotes of a test that was renamed would no longer be checked.
func TestRecoveryGuide_QuotesExistingTests(t *testing.T) {
	t.Parallel()
	var names []string
	for _, f := range table {
		names = append(names, "TestG14_FaultTable/"+strings.ReplaceAll(f.name, " ", "_"))
	}
	files, err := filepath.Glob("*_test.go")
	require.NoError(t, err)
	for _, file := range files {
		source, err := os.ReadFile(file)
		require.NoError(t, err)
		for _, declaration := range regexp.MustCompile(`(?m)^func (Test\w+)`).FindAllStringSubmatch(string(source), -1) {
			names = append(names, declaration[1])
		}
	}
	quotes := readQuotedOutputs(t)
	require.NotEmpty(t, quotes)
	for _, quote := range quotes {
		assert.True(t, slices.Contains(names, quote[1]), "the recovery guide quotes %s, which does not exist", quote[1])
	}
}
