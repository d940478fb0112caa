package mapping

import (
	"bytes"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/ebbline/ebb/internal/sources"
)

// content is a payload without its volatile members, which a service or its outbox library may set anew each time it
// writes the same event: timestamps, message IDs, trace IDs and retry counts.
//
// Two rows with equal contents look like one event. They can also be two, such as the charges of two months.
type content struct {
	// text is equal for equal contents.
	text string
	// hasVolatile reports whether the payload has a volatile member.
	hasVolatile bool
}

func contentOf(r row) content {
	payload := decode(r.body)
	hasVolatile := removeVolatile(payload, r.EventID)
	text, _ := json.Marshal(sources.Canonical(payload)) // it was decoded from JSON
	return content{text: string(text), hasVolatile: hasVolatile}
}

// decode returns a JSON value with exact numbers, or nil if body is not JSON.
func decode(body []byte) any {
	decoder := json.NewDecoder(bytes.NewReader(body))
	decoder.UseNumber()
	var value any
	if err := decoder.Decode(&value); err != nil {
		return nil
	}
	return value
}

// removeVolatile removes the volatile members of a JSON value at any depth, and reports whether it had any.
func removeVolatile(value any, eventID string) (removed bool) {
	var children []any
	switch v := value.(type) {
	case []any:
		children = v
	case map[string]any:
		for name, member := range v {
			if isVolatile(name, member, eventID) {
				delete(v, name)
				removed = true
				continue
			}
			children = append(children, member)
		}
	}
	for _, child := range children {
		removedInChild := removeVolatile(child, eventID)
		removed = removed || removedInChild
	}
	return removed
}

var (
	// deliveryName matches the name of a member that describes the message, and not the event.
	deliveryName = regexp.MustCompile(`(?i)^((event|message|trace|span)[_-]?id|traceparent|tracestate|retries|retry[_-]?count)$`)
	// timeOfDay matches the formats of RFC 3339, SQL and RFC 1123. A date alone is usually a fact of the event.
	timeOfDay = regexp.MustCompile(`^(\d{4}-\d\d-\d\d[T ]|\w{3}, \d\d? \w{3} \d{4} )\d\d:\d\d`)
	// unixTime matches a time from 2017 to 2039, in seconds, milliseconds, microseconds or nanoseconds.
	unixTime = regexp.MustCompile(`^(1[5-9]|2[01])\d{8}(\d{3}){0,3}(\.\d+)?$`)
)

// These are the last words of the names of members, as in shippedAt, trackingNumber and net_amount.
var (
	timeWords   = []string{"at", "time", "timestamp", "ts"}
	idWords     = []string{"id", "uuid", "key", "number", "no", "ref", "reference"}
	amountWords = []string{"amount", "total", "price", "cents"}
)

func isVolatile(name string, value any, eventID string) bool {
	word := lastWordOf(name)
	text := fmt.Sprint(value)
	switch {
	case deliveryName.MatchString(name), slices.Contains(timeWords, word):
		return true
	case strings.EqualFold(name, "id"), strings.EqualFold(name, "uuid"):
		return text == eventID
	case slices.Contains(idWords, word), slices.Contains(amountWords, word):
		return false
	}
	return timeOfDay.MatchString(text) || unixTime.MatchString(text)
}
