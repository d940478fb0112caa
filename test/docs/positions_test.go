package docs

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var (
	// topicObservation matches the ways in which code can read a topic's ID or the bounds of its partitions.
	topicObservation = regexp.MustCompile(`\b(ListTopics\w*|List(Start|End|Committed)Offsets|\w*(Metadata|ListOffsets)Request)\b`)
	// topicIDComparison matches a comparison with a topic ID, in Go or in SQL, except one with an empty ID.
	topicIDComparison = regexp.MustCompile(`(?i)\btopic_?id\b\S* (==|!=|<>) [^"[]|(==|!=|<>) \S*\btopic_?id\b`)
	// boundsComparison matches a comparison of an offset with the start or the end of a partition.
	boundsComparison = regexp.MustCompile(`\.(Next|At|Offset) [<>]=? \S*\.(Start|End)\b|\.(Start|End) [<>]=? \S*\.(Next|At|Offset)\b`)
)

// A second verdict would soon miss a loss that the first one finds.
func TestArchitecture_OnlyTopicsAssessesPositions(t *testing.T) {
	t.Parallel()
	skipped := []string{"internal/kafka/topics", "internal/embedded", "test"}
	exempt := map[*regexp.Regexp][]string{
		topicObservation: {
			"internal/kafka/topicread/read.go", // finds where a read must stop
			"internal/ops/health/source.go",    // checks that a topic exists
			"internal/ops/provision/check.go",  // checks that a topic exists, and that it has no unread records
			"internal/recovery/rewind.go",      // lists the names of the embedded broker's topics
			"internal/store/inbox/follow.go",   // checks that a topic exists
			// Finds and dates the oldest record that remains. That is not the partition's start, by which
			// topics.Assess judges: compaction removes records without moving the start.
			"internal/recovery/audit/expiry.go",
		},
		boundsComparison: {},
		topicIDComparison: {
			"internal/store/dbidentity/offsets.go",                  // compares a stored offset with a committed one, to detect a restore
			"internal/store/sagastore/deadletters_held_decision.go", // checks whether a consumer will still read one record
			"internal/store/sagastore/inbox_offset_order.go",        // orders two records
			"internal/store/sagastore/core_rows.go",                 // advances a stored offset
			"internal/store/sagastore/definitions_watermark.go",     // orders a record and the registration of a file
		},
	}
	scanned := 0
	err := fs.WalkDir(os.DirFS(root), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() && name != "." && (slices.Contains(skipped, name) || strings.HasPrefix(entry.Name(), ".")) {
			return fs.SkipDir
		}
		isCode := path.Ext(name) == ".sql" || path.Ext(name) == ".go" && !strings.HasSuffix(name, "_test.go")
		if !isCode {
			return nil
		}
		scanned++
		code := linesAboutKafka(read(t, name))
		for pattern, files := range exempt {
			if slices.Contains(files, name) {
				continue
			}
			for _, match := range pattern.FindAllString(code, -1) {
				t.Errorf("%s has %q; call topics.Observe and topics.Assess instead", name, match)
			}
		}
		return nil
	})
	require.NoError(t, err)
	require.Positive(t, scanned)
}

// linesAboutKafka omits the lines that no pattern can match, because the patterns are slow.
func linesAboutKafka(code string) string {
	var kept strings.Builder
	for line := range strings.Lines(code) {
		lower := strings.ToLower(line)
		mentions := func(word string) bool { return strings.Contains(lower, word) }
		if slices.ContainsFunc([]string{"topic", "offsets", "metadata", ".start", ".end"}, mentions) {
			kept.WriteString(line)
		}
	}
	return kept.String()
}
