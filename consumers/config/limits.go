package config

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/goccy/go-yaml/token"
)

// Limits on a destination file, which the console accepts from its users. A real one has a few
// kilobytes and a few hundred tokens.
const (
	maxFileBytes   = 64 << 10
	maxTokens      = 4096
	maxDepth       = 32
	maxKeyBytes    = 256
	maxAliased     = 10_000 // see size
	maxExpression  = 512    // bytes of a JSONPath
	maxExpressions = 2000   // CEL expressions, counting each use of an alias or inherited key
	maxFilters     = 2      // per JSONPath
	maxBranches    = 8      // wildcards, descendant segments and commas per JSONPath
	maxProblems    = 100
)

// testScale multiplies the size limits for a test file, which is only read from the user's own disk.
const testScale = 32

// limit returns the size limit n as it applies to the file being read.
func (r *reader) limit(n int) int {
	if r.forTests {
		return n * testScale
	}
	return n
}

// blankLines matches more than 32 consecutive blank lines. The YAML lexer copies a block scalar
// once for each blank line at its end.
var blankLines = regexp.MustCompile(`(\n[ \t\r]*){34}|([\r\n][ \t]*){68}`)

// withinLimits checks the tokens before they are parsed. The YAML parser stores the full path with
// every node, so its memory grows with the product of node count, depth and key length.
func (r *reader) withinLimits(tokens token.Tokens) bool {
	var (
		count, flow int
		columns     []int // of the open block collections
		previous    = &token.Token{}
	)
	open := func(tk *token.Token) {
		if flow > 0 {
			return
		}
		column := position(tk).Column
		for len(columns) > 0 && columns[len(columns)-1] >= column {
			columns = columns[:len(columns)-1]
		}
		columns = append(columns, column)
	}
	for _, tk := range tokens {
		problem := ""
		switch tk.Type {
		case token.CommentType:
			continue
		case token.SequenceStartType, token.MappingStartType:
			flow++
		case token.SequenceEndType, token.MappingEndType:
			flow = max(0, flow-1)
		case token.SequenceEntryType:
			open(tk)
		case token.MappingKeyType:
			r.add(position(tk), "key must be a string", "quote it")
			return false
		case token.MappingValueType:
			open(previous)
			if len(previous.Value) > maxKeyBytes {
				problem = fmt.Sprintf("key is longer than %d bytes", maxKeyBytes)
			}
		}
		switch count++; {
		case count > r.limit(maxTokens):
			problem = fmt.Sprintf("file has more than %d YAML tokens", r.limit(maxTokens))
		case flow+len(columns) > maxDepth:
			problem = fmt.Sprintf("file is nested more than %d levels deep", maxDepth)
		}
		if problem != "" {
			r.add(position(tk), problem, "simplify the file")
			return false
		}
		previous = tk
	}
	return true
}

// tooComplex reports whether a JSONPath in canonical form exceeds the limits. Evaluation is
// exponential in the number of nested filters and of selectors that yield several values.
func tooComplex(canonical string) bool {
	var filters, branches int
	for i := 0; i < len(canonical); i++ {
		switch c := canonical[i]; {
		case c == '"':
			i = skipString(canonical, i)
		case c == '?':
			filters++
		case c == '*', c == ',', strings.HasPrefix(canonical[i:], ".."):
			branches++
		}
	}
	return filters > maxFilters || branches > maxBranches
}
