package pgserver

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"sort"
	"strconv"
	"strings"
)

// installation is a directory with usable initdb and postgres binaries.
type installation struct {
	bin   string
	major int
}

func (i installation) tool(name string) string { return filepath.Join(i.bin, name) }

var versionLine = regexp.MustCompile(`PostgreSQL\) (\d+)`)

// inspect validates the installation in bin and determines its major version.
func inspect(ctx context.Context, bin string) (installation, error) {
	for _, name := range []string{"initdb", "postgres"} {
		if _, err := os.Stat(filepath.Join(bin, name)); err != nil {
			return installation{}, fmt.Errorf("%s not found", name)
		}
	}
	out, err := exec.CommandContext(ctx, filepath.Join(bin, "postgres"), "--version").CombinedOutput()
	if err != nil {
		return installation{}, fmt.Errorf("postgres --version failed: %w", err)
	}
	m := versionLine.FindSubmatch(out)
	if m == nil {
		return installation{}, fmt.Errorf("unexpected output from postgres --version: %q", strings.TrimSpace(string(out)))
	}
	major, err := strconv.Atoi(string(m[1]))
	if err != nil {
		return installation{}, fmt.Errorf("unexpected output from postgres --version: %q", strings.TrimSpace(string(out)))
	}
	if major < MinMajor {
		return installation{}, fmt.Errorf("version %d is older than %d", major, MinMajor)
	}
	return installation{bin: bin, major: major}, nil
}

// candidates returns the directories to search, in order of preference.
func candidates(ctx context.Context) []string {
	var dirs []string
	if p, err := exec.LookPath("postgres"); err == nil {
		// Distributions put symlinks in PATH, and initdb is next to the link's target.
		if real, err := filepath.EvalSymlinks(p); err == nil {
			p = real
		}
		dirs = append(dirs, filepath.Dir(p))
	}
	if out, err := exec.CommandContext(ctx, "pg_config", "--bindir").Output(); err == nil {
		dirs = append(dirs, strings.TrimSpace(string(out)))
	}
	for _, pattern := range []string{
		"/usr/lib/postgresql/*/bin",          // Debian, Ubuntu
		"/usr/pgsql-*/bin",                   // PostgreSQL's own RPMs
		"/usr/libexec/postgresql*",           // Alpine
		"/opt/homebrew/opt/postgresql@*/bin", // Homebrew, Apple silicon
		"/usr/local/opt/postgresql@*/bin",    // Homebrew, Intel
		"/home/linuxbrew/.linuxbrew/opt/postgresql@*/bin",
		"/Applications/Postgres.app/Contents/Versions/*/bin",
		"/Library/PostgreSQL/*/bin", // EDB installer
		"/usr/local/pgsql/bin",      // built from source
		"/usr/bin",
	} {
		found, _ := filepath.Glob(pattern) // only a malformed pattern is an error
		sort.Slice(found, func(i, j int) bool { return number(found[i]) > number(found[j]) })
		dirs = append(dirs, found...)
	}
	return dirs
}

var digits = regexp.MustCompile(`\d+`)

// number returns the first number in a path, which is the major version in all common layouts.
func number(path string) int {
	n, _ := strconv.Atoi(digits.FindString(path)) // paths without a number sort last
	return n
}

// find returns the first usable installation in dirs. major is the version of an existing data
// directory, or 0 for a new one.
func find(ctx context.Context, dirs []string, major int) (installation, *NotFoundError) {
	missing := &NotFoundError{Major: major}
	for _, dir := range dirs {
		inst, err := inspect(ctx, dir)
		switch {
		case err != nil:
			missing.Searched = append(missing.Searched, fmt.Sprintf("%s: %v", dir, err))
		case major != 0 && inst.major != major:
			missing.Searched = append(missing.Searched, fmt.Sprintf("%s: found version %d", dir, inst.major))
		default:
			return inst, nil
		}
	}
	return installation{}, missing
}
