package expr

import (
	"errors"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"

	"github.com/ebbline/ebb/internal/parse/timetext"
)

const (
	defaultDateFormat = "%Y-%m-%d"
	// maxDays limits the days that date adds or subtracts to a century.
	maxDays = 36_525
	// dateCost is the cost of parsing a time and converting it to a zone.
	dateCost = 20
)

// dateLayouts holds the Go layout of each supported directive of strftime. Those with - or : are GNU extensions.
var dateLayouts = map[string]string{
	"%Y": "2006", "%y": "06", "%m": "01", "%-m": "1", "%d": "02", "%-d": "2",
	"%B": "January", "%b": "Jan", "%A": "Monday", "%a": "Mon",
	"%H": "15", "%I": "03", "%-I": "3", "%p": "PM", "%M": "04", "%S": "05",
	"%z": "-0700", "%:z": "-07:00", "%Z": "MST",
	"%F": time.DateOnly, "%T": time.TimeOnly, "%%": "%",
}

// unixDirective is the only directive without a layout.
const unixDirective = "%s"

var directivePattern = regexp.MustCompile(`%[-:]?.?`)

var (
	errNoDirective      = errors.New("the format has no % directive")
	errUnknownDirective = errors.New("the format has an unknown % directive")
)

// date implements date(time, zone[, format[, days]]).
func date(c *call, ev *Evaluator, args []ref.Val) ref.Val {
	at, bad := toTime(args[0])
	if bad != nil {
		return bad
	}
	zone, bad := toZone(args[1])
	if bad != nil {
		return bad
	}
	at = at.In(zone)
	format := defaultDateFormat
	if len(args) > 2 {
		if args[2].Type() != types.StringType {
			return c.invalid(args)
		}
		format = stringAt(args, 2)
	}
	if len(args) > 3 {
		days, bad := toInt(args[3])
		if bad != nil || days < -maxDays || days > maxDays {
			return fail("the days must be an integer from -%d to %[1]d", maxDays)
		}
		at = addDays(at, int(days))
	}
	if !ev.spend(dateCost + len(format)) {
		return tooCostly()
	}
	formatted, err := formatTime(at, format)
	if err != nil {
		return fail("%s", err)
	}
	return types.String(formatted)
}

// toTime converts a timestamp, or a string with an offset from UTC. It refuses a number, whose unit would be a guess.
func toTime(v ref.Val) (_ time.Time, bad ref.Val) {
	switch v := v.(type) {
	case types.Timestamp:
		return v.Time, nil
	case types.String:
		at, err := timetext.ParseZoned(string(v))
		if err != nil {
			return time.Time{}, fail("the string %s", err)
		}
		return at, nil
	}
	if isNumber(v) {
		return time.Time{}, fail("expected a time, got a number; convert Unix seconds with timestamp()")
	}
	return time.Time{}, expected("a time", v)
}

// addDays returns the same local time on another day. A time that occurs twice on that day is the first, and one that
// is skipped moves forward, as in RFC 5545. [time.Time.AddDate] may move it backward, and thus to the day before.
func addDays(at time.Time, days int) time.Time {
	if days == 0 {
		return at
	}
	const day = 24 * time.Hour
	// In UTC, wall reads as the result does in its zone.
	wall := at.Add(offsetOf(at) + time.Duration(days)*day)
	before := offsetOf(wall.Add(-day))
	after := offsetOf(wall.Add(day))
	for _, offset := range []time.Duration{before, after} {
		candidate := wall.Add(-offset)
		if offsetOf(candidate) == offset {
			return candidate
		}
	}
	return wall.Add(-before)
}

func offsetOf(at time.Time) time.Duration {
	_, seconds := at.Zone()
	return time.Duration(seconds) * time.Second
}

// formatTime formats a time as strftime does. It requires a directive, so that YYYY-MM-DD is not sent as it stands.
func formatTime(at time.Time, format string) (string, error) {
	if !strings.Contains(format, "%") {
		return "", errNoDirective
	}
	for _, directive := range directivePattern.FindAllString(format, -1) {
		if directive != unixDirective && dateLayouts[directive] == "" {
			return "", errUnknownDirective
		}
	}
	return directivePattern.ReplaceAllStringFunc(format, func(directive string) string {
		if directive == unixDirective {
			return strconv.FormatInt(at.Unix(), 10)
		}
		return at.Format(dateLayouts[directive])
	}), nil
}

// checkDate rejects a call to date that would fail for every event.
func (c *compiler) checkDate(e ast.Expr, args []ast.Expr) {
	if len(args) < 2 {
		c.reject(e, "date requires a time and a time zone", "write date(event.paidAt, 'Europe/Berlin')")
		return
	}
	if literal, ok := args[0].AsLiteral().(types.String); ok {
		_, err := timetext.ParseZoned(string(literal))
		if err != nil {
			c.reject(args[0], "the string "+err.Error(), "")
		}
	}
	c.checkZone(args[1])
	if len(args) > 2 {
		c.checkDateFormat(args[2])
	}
}

func (c *compiler) checkDateFormat(e ast.Expr) {
	format, ok := e.AsLiteral().(types.String)
	if !ok {
		return
	}
	_, err := formatTime(time.Time{}, string(format))
	if err != nil {
		directives := append(slices.Sorted(maps.Keys(dateLayouts)), unixDirective)
		c.reject(e, err.Error(), "use a format such as '%d.%m.%Y %H:%M'; directives: "+strings.Join(directives, " "))
	}
}
