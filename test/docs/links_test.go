package docs

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/console/manual"
)

var (
	codeBlock   = regexp.MustCompile("(?ms)^ *```.*?^ *```$")
	codeSpan    = regexp.MustCompile("`[^`\n]*`")
	link        = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	headingLine = regexp.MustCompile(`(?m)^#+ (.+)$`)
	// pagePath also matches at the end of a URL, as in the runbook links of alerts.
	pagePath = regexp.MustCompile(`(?:^|[^\w/.-]|\.\./|/blob/\w+/)((?:docs|examples)/[\w/.-]+\.md(?:#[\w-]+)?)`)
)

// repositoryFiles returns the slash-separated paths of all files except build output and local
// data. It does not use Git, which a source archive lacks.
func repositoryFiles(t *testing.T) (names []string) {
	t.Helper()
	skipped := []string{".git", ".ebb", ".venv", "bin", "dist", "node_modules", "secrets"}
	require.NoError(t, fs.WalkDir(os.DirFS(root), ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && slices.Contains(skipped, d.Name()):
			return fs.SkipDir
		case d.Type().IsRegular():
			names = append(names, name)
		}
		return nil
	}))
	return names
}

// manualPages returns the paths of the Markdown pages in docs.
func manualPages(t *testing.T) (pages []string) {
	t.Helper()
	for _, name := range repositoryFiles(t) {
		if strings.HasPrefix(name, "docs/") && path.Ext(name) == ".md" {
			pages = append(pages, name)
		}
	}
	return pages
}

// anchors returns the fragment identifiers that GitHub generates for a page's headings.
func anchors(page string) (ids []string) {
	seen := map[string]int{}
	for _, m := range headingLine.FindAllStringSubmatch(codeBlock.ReplaceAllString(page, ""), -1) {
		title := link.ReplaceAllString(m[1], "")
		id := manual.Anchor(title)
		seen[id]++
		if seen[id] > 1 {
			id += "-" + strconv.Itoa(seen[id]-1)
		}
		ids = append(ids, id)
	}
	return ids
}

// checkTarget checks a path from the repository root, with an optional anchor.
func checkTarget(t *testing.T, from, target string) {
	t.Helper()
	name, anchor, _ := strings.Cut(target, "#")
	if _, err := os.Stat(path.Join(root, name)); err != nil {
		t.Errorf("%s refers to %s, which does not exist", from, name)
	} else if anchor != "" && path.Ext(name) == ".md" && !slices.Contains(anchors(read(t, name)), anchor) {
		t.Errorf("%s refers to %s, which has no heading #%s", from, name, anchor)
	}
}

// relativeLinks returns the targets of a page's links as paths from the repository root.
func relativeLinks(t *testing.T, page string) (targets []string) {
	t.Helper()
	prose := codeSpan.ReplaceAllString(codeBlock.ReplaceAllString(read(t, page), ""), "")
	for _, m := range link.FindAllStringSubmatch(prose, -1) {
		if strings.HasPrefix(m[1], "#") {
			targets = append(targets, page+m[1])
		} else if !strings.Contains(m[1], ":") {
			targets = append(targets, path.Join(path.Dir(page), m[1]))
		}
	}
	return targets
}

func TestLinks_Resolve(t *testing.T) {
	t.Parallel()
	for _, name := range repositoryFiles(t) {
		if path.Ext(name) == ".md" {
			for _, target := range relativeLinks(t, name) {
				checkTarget(t, name, target)
			}
		}
		for line := range strings.Lines(read(t, name)) {
			if !strings.Contains(line, ".md") { // much faster than the pattern
				continue
			}
			for _, m := range pagePath.FindAllStringSubmatch(line, -1) {
				checkTarget(t, name, m[1])
			}
		}
	}
}

func TestIndex_ListsEveryPage(t *testing.T) {
	t.Parallel()
	const index = "docs/README.md"
	listed := append(relativeLinks(t, index), index)
	for _, name := range manualPages(t) {
		assert.True(t, slices.Contains(listed, name), "%s does not link to %s", index, name)
	}
}

func TestIndex_DescribesEveryLink(t *testing.T) {
	t.Parallel()
	items := regexp.MustCompile(`(?m)^ *- \[.*(\n +[^ -].*)*`).FindAllString(read(t, "docs/README.md"), -1)
	require.NotEmpty(t, items)
	for _, item := range items {
		assert.Regexp(t, `(?s)\]\([^)]+\): \S.+\.$`, item, "write the link, a colon and a sentence")
	}
}
