package config

import (
	"regexp/syntax"
	"strconv"
	"strings"
)

// maxPatternSize bounds a regular expression in a JSONPath, which is compiled again for every value
// that it is tested against.
const maxPatternSize = 256

// patternsBounded reports whether every match() and search() of a JSONPath in canonical form has a
// valid literal pattern within maxPatternSize. A pattern taken from the data could have any size.
func patternsBounded(canonical string) bool {
	var takesPattern []bool // for each open parenthesis
	literal := 0            // start of the latest string
	for i := 0; i < len(canonical); i++ {
		switch last := len(takesPattern) - 1; {
		case canonical[i] == '"':
			literal = i
			i = skipString(canonical, i)
		case canonical[i] == '(':
			takesPattern = append(takesPattern, strings.HasSuffix(canonical[:i], "match") || strings.HasSuffix(canonical[:i], "search"))
		case canonical[i] == ')' && last >= 0:
			if takesPattern[last] && !smallPattern(canonical[literal:i]) {
				return false
			}
			takesPattern = takesPattern[:last]
		}
	}
	return true
}

func smallPattern(quoted string) bool {
	pattern, err := strconv.Unquote(quoted)
	if err != nil {
		return false
	}
	re, err := syntax.Parse(pattern, syntax.Perl)
	return err == nil && patternSize(re) <= maxPatternSize
}

// patternSize estimates the size of re with its repetitions expanded.
func patternSize(re *syntax.Regexp) int {
	size := 0
	if re.Op == syntax.OpLiteral {
		size = len(re.Rune)
	}
	for _, sub := range re.Sub {
		size += patternSize(sub)
	}
	return max(size, 1) * max(re.Min, re.Max, 1)
}
