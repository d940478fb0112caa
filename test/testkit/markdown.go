package testkit

import (
	"regexp"
	"strings"
)

var shellFence = regexp.MustCompile("(?s)```sh\n(.*?)```")

// ShellLines returns the nonblank lines of a Markdown page's sh blocks, without trailing comments.
func ShellLines(markdown string) []string {
	var lines []string
	for _, block := range shellFence.FindAllStringSubmatch(markdown, -1) {
		for line := range strings.Lines(block[1]) {
			line, _, _ = strings.Cut(line, " #")
			line = strings.TrimSpace(line)
			if line != "" {
				lines = append(lines, line)
			}
		}
	}
	return lines
}
