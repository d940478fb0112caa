package project

import (
	"errors"
	"os"
	"path"
	"slices"
	"strings"
)

const (
	gitignoreFile = ".gitignore"

	// copiesPattern is the template's pattern for copies of [SettingsFile], such as .env.bak. It does not match .envrc.
	copiesPattern = SettingsFile + `[.~_\-]*`
)

// completeGitignore appends the patterns of want that its existing file lacks, and reports whether there were any.
func completeGitignore(want File, existing []byte) (appended bool, err error) {
	var present []string
	for line := range strings.Lines(string(existing)) {
		pattern := strings.TrimRight(line, " \r\n")
		if admitsSettings(pattern) {
			present = nil // Git obeys the last pattern that matches
		}
		present = append(present, pattern)
		if pattern == SettingsFile+"*" {
			present = append(present, SettingsFile, copiesPattern)
		}
	}
	missing := slices.DeleteFunc(strings.Fields(string(want.Text)), func(pattern string) bool { return slices.Contains(present, pattern) })
	if len(missing) == 0 {
		return false, nil
	}
	if slices.Contains(missing, copiesPattern) {
		missing = append(missing, exceptionsForCopies(existing)...) // or the new pattern would override them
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
	return isException && matchesName(pattern, SettingsFile) && !strings.HasSuffix(pattern, "/")
}

// exceptionsForCopies returns the patterns such as !.env.example that no later pattern overrides.
func exceptionsForCopies(gitignore []byte) (exceptions []string) {
	for line := range strings.Lines(string(gitignore)) {
		pattern := strings.TrimRight(line, " \r\n")
		exceptions = slices.DeleteFunc(exceptions, func(exception string) bool { return matchesName(pattern, exception[1:]) })
		name, isException := strings.CutPrefix(pattern, "!")
		if isException && matchesName(copiesPattern, name) {
			exceptions = append(exceptions, pattern)
		}
	}
	return exceptions
}

// matchesName reports whether the last element of a pattern matches that of a path.
func matchesName(pattern, name string) bool {
	matches, _ := path.Match(path.Base(pattern), path.Base(name)) // an invalid pattern matches nothing in Git either
	return matches
}
