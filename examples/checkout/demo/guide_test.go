package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const root = "../../.."

// guideBlocks returns the guide's code blocks in a language.
func guideBlocks(t *testing.T, language string) []string {
	t.Helper()
	guide, err := os.ReadFile(filepath.Join(root, "docs", "guides", "checkout.md"))
	require.NoError(t, err)
	var blocks []string
	for _, match := range regexp.MustCompile("(?s)```"+language+"\n(.*?)```").FindAllStringSubmatch(string(guide), -1) {
		blocks = append(blocks, match[1])
	}
	require.NotEmpty(t, blocks)
	return blocks
}

// shell runs commands in the repository's root, and returns their output.
func shell(t *testing.T, commands string, env ...string) string {
	t.Helper()
	command := exec.Command("sh", "-e", "-c", commands)
	command.Dir = root
	command.Env = append(os.Environ(), env...)
	output, err := command.CombinedOutput()
	require.NoError(t, err, "%s\n%s", commands, output)
	return string(output)
}

func TestGuide_Commands(t *testing.T) {
	t.Parallel()
	// Unlike t.TempDir, this is accessible to the user that runs the embedded PostgreSQL.
	temp, err := os.MkdirTemp("", "ebb-guide-")
	require.NoError(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(temp) })
	require.NoError(t, os.Chmod(temp, 0o755))

	output := shell(t, strings.Join(guideBlocks(t, "sh"), ""), "TMPDIR="+temp, "EBB_DSN=postgres://another-installation.invalid")

	for _, block := range guideBlocks(t, "text") {
		require.Contains(t, output, block)
	}
	require.Regexp(t, `\n[1-9]\d* passed, 0 failed\n`, output)
	left, err := os.ReadDir(temp)
	require.NoError(t, err)
	require.Empty(t, left, "the demo must delete its data")
}

// An excerpt names its file in a comment. It can omit lines, but not change or reorder them.
func TestGuide_ExcerptsMatchTheFiles(t *testing.T) {
	t.Parallel()
	for _, block := range guideBlocks(t, "yaml") {
		excerpt := strings.Split(strings.TrimSpace(block), "\n")
		name := strings.TrimPrefix(excerpt[0], "# ")
		file, err := os.ReadFile(filepath.Join("..", name))
		require.NoError(t, err)
		rest := strings.Split(string(file), "\n")
		for _, line := range excerpt[1:] {
			i := slices.Index(rest, line)
			require.NotEqual(t, -1, i, "%s lacks the line %q", name, line)
			rest = rest[i+1:]
		}
	}
}
