package project

import (
	"errors"
	"os"
	"path"
	"slices"
	"strings"
)

const gitignoreFile = ".gitignore"

// completeGitignore appends the patterns of want that its existing file lacks, and reports whether there were any.
func completeGitignore(want File, existing []byte) (appended bool, err error) {
	var present []string
	for line := range strings.Lines(string(existing)) {
		pattern := strings.TrimRight(line, " \r\n")
		if admitsSettings(pattern) {
			present = nil // Git obeys the last pattern that matches
		}
		present = append(present, pattern)
	}
	missing := slices.DeleteFunc(strings.Fields(string(want.Text)), func(pattern string) bool { return slices.Contains(present, pattern) })
	if len(missing) == 0 {
		return false, nil
	}

	out, err := os.OpenFile(want.Path, os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return false, err
	}
	// The first newline also ends a last line that has none.
	_, err = out.WriteString("\n# Ebb's secrets and local data.\n" + strings.Join(missing, "\n") + "\n")
	if err := errors.Join(err, out.Close()); err != nil {
		return false, err
	}
	return true, nil
}

// admitsSettings reports whether a pattern tells Git not to ignore [SettingsFile].
func admitsSettings(pattern string) bool {
	pattern, isException := strings.CutPrefix(pattern, "!")
	matches, _ := path.Match(path.Base(pattern), SettingsFile) // an invalid pattern matches nothing in Git either
	return isException && matches && !strings.HasSuffix(pattern, "/")
}
