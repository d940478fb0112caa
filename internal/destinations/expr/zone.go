package expr

import (
	"fmt"
	"regexp"
	"strings"
	"sync"
	"time"
	_ "time/tzdata" // for hosts without a time zone database

	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/overloads"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
)

const zoneSuggestion = "use an IANA name such as Europe/Berlin or UTC"

// zoneName matches the form of an IANA name. It excludes the other files of a host's database, such as localtime.
var zoneName = regexp.MustCompile(`^[A-Z][\w+-]*(/[A-Z][\w+-]*)*$`)

// zones caches each *time.Location by name, because loading one reads a file.
var zones sync.Map

// toZone converts an IANA name. No name stands for the zone of the host.
func toZone(v ref.Val) (_ *time.Location, bad ref.Val) {
	name, ok := v.(types.String)
	if !ok {
		return nil, expected("the name of a time zone", v)
	}
	if cached, ok := zones.Load(name); ok {
		return cached.(*time.Location), nil
	}
	if name == "Local" || !zoneName.MatchString(string(name)) {
		return nil, unknownZone()
	}
	zone, err := time.LoadLocation(string(name))
	if err != nil {
		return nil, unknownZone()
	}
	zones.Store(name, zone)
	return zone, nil
}

func unknownZone() ref.Val { return fail("the time zone is unknown; %s", zoneSuggestion) }

// checkZone rejects a string literal that is not the name of a zone.
func (c *compiler) checkZone(e ast.Expr) {
	name, ok := e.AsLiteral().(types.String)
	if !ok {
		return
	}
	_, bad := toZone(name)
	if bad != nil {
		c.reject(e, fmt.Sprintf("unknown time zone %q", name), zoneSuggestion)
	}
}

// timeGetters are CEL's methods that return a part of a timestamp. Each takes an optional zone, as a name or an offset.
var timeGetters = []string{
	overloads.TimeGetFullYear, overloads.TimeGetMonth, overloads.TimeGetDate, overloads.TimeGetDayOfYear, overloads.TimeGetDayOfMonth,
	overloads.TimeGetDayOfWeek, overloads.TimeGetHours, overloads.TimeGetMinutes, overloads.TimeGetSeconds, overloads.TimeGetMilliseconds,
}

// isOffset reports whether the timeGetters take v for an offset, such as +01:00.
func isOffset(v ref.Val) bool {
	s, _ := v.(types.String)
	return strings.Contains(string(s), ":")
}

// getTimePart implements the timeGetters, which would otherwise accept the zone of the host.
func getTimePart(c *call, ev *Evaluator, args []ref.Val) ref.Val {
	if len(args) == 2 && !isOffset(args[1]) {
		_, bad := toZone(args[1])
		if bad != nil {
			return bad
		}
	}
	return callStandard(c, ev, args)
}

// toTimestamp implements timestamp. Go assigns the zone of the host to a time that has its offset, so without a fixed
// zone, adding a duration would apply the host's daylight saving time.
func toTimestamp(c *call, ev *Evaluator, args []ref.Val) ref.Val {
	result := callStandard(c, ev, args)
	at, ok := result.(types.Timestamp)
	if !ok {
		return result
	}
	_, offset := at.Zone()
	return types.Timestamp{Time: at.In(time.FixedZone("", offset))}
}
