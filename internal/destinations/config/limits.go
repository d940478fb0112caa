package config

import (
	"strings"
)

// Limits on the expressions of a destination file. Package yamlfile limits its size.
const (
	maxExpression  = 512  // bytes of a JSONPath
	maxExpressions = 2000 // CEL expressions, counting each use of an alias or inherited key
	maxFilters     = 2    // per JSONPath
	maxBranches    = 8    // wildcards, descendant segments and commas per JSONPath
	maxProblems    = 100
)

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
