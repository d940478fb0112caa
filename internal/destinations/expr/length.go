package expr

import (
	"strings"
	"unicode/utf8"

	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
)

// These functions meet an API's limits on the length of a string. Unlike cut, they fail rather than drop text.

// fit returns a string if its number of code points is within a range.
func fit(c *call, _ *Evaluator, args []ref.Val) ref.Val {
	s, shortest, longest, ok := stringAndLimits(args)
	if !ok {
		return c.invalid(args)
	}
	switch length := int64(utf8.RuneCountInString(s)); {
	case length < shortest && length == 0:
		return fail("the string is empty")
	case length < shortest:
		return fail("the string has fewer than %d characters", shortest)
	case length > longest:
		return fail("the string has more than %d characters", longest)
	}
	return types.String(s)
}

// wrap breaks a string into a limited number of lines of a given width. It breaks at white space, and
// within a word only if that is wider than a line. It takes any run of white space for one space.
func wrap(c *call, ev *Evaluator, args []ref.Val) ref.Val {
	s, width, maxLines, ok := stringAndLimits(args)
	if !ok || width == 0 {
		return c.invalid(args)
	}
	if !ev.spend(len(s)) {
		return tooCostly()
	}
	rest := strings.Join(strings.Fields(s), " ")
	if rest == "" {
		return fail("the string is blank")
	}
	var lines []ref.Val
	for rest != "" {
		if int64(len(lines)) == maxLines {
			return fail("the string does not fit in %d lines of %d characters", maxLines, width)
		}
		end := lineEnd(rest, int(min(width, int64(len(rest)))))
		lines = append(lines, types.String(rest[:end]))
		rest = strings.TrimPrefix(rest[end:], " ")
	}
	return newList(lines)
}

// lineEnd returns the offset at which the first line of text ends. The text does not start with a space.
func lineEnd(text string, width int) int {
	end := byteOffset(text, width)
	if end == len(text) {
		return end
	}
	if space := strings.LastIndexByte(text[:end+1], ' '); space >= 0 {
		return space
	}
	return end
}

// stringAndLimits reads arguments that consist of a string and two counts.
func stringAndLimits(args []ref.Val) (s string, first, second int64, ok bool) {
	text, isText := args[0].(types.String)
	first, badFirst := toInt(args[1])
	second, badSecond := toInt(args[2])
	ok = isText && badFirst == nil && badSecond == nil && first >= 0 && second >= 0
	return string(text), first, second, ok
}
