package console

import (
	"cmp"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/ebbline/ebb/internal/ops/bulk"
	"github.com/ebbline/ebb/internal/ops/explain"
	"github.com/ebbline/ebb/internal/ops/inspect"
	"github.com/ebbline/ebb/internal/ops/resolve"
	"github.com/ebbline/ebb/internal/parse/timetext"
	"github.com/ebbline/ebb/internal/wording"
)

// chip is an applied filter in plain words.
type chip struct {
	Label, Value string
	Without      string // path of the same page without the filter, or "" if it is required
}

// chipsOf returns a chip for each parameter of a page that has a value, except the given ones. It works from
// the query rather than from a list of known filters, so that no filter can be in force unseen.
func chipsOf(page *url.URL, except ...string) []chip {
	query := page.Query()
	query.Del("after")
	query.Del(trailParameter)
	maps.DeleteFunc(query, func(_ string, values []string) bool { return values[0] == "" })
	var chips []chip
	for _, name := range slices.Sorted(maps.Keys(query)) {
		if slices.Contains(except, name) {
			continue
		}
		others := maps.Clone(query)
		others.Del(name)
		c := chip{Without: withQuery(page.EscapedPath(), others)}
		c.Label, c.Value = describeParameter(name, query[name])
		c.Label = cmp.Or(periodLabels(page)[name], c.Label)
		if ago, ok := timetext.ParseAgo(query.Get(name)); ok && inspect.TermNamed(name).IsTime() && isPreview(page) {
			c.Value += " (" + wording.UTC(time.Now().Add(-ago)) + " UTC)"
		}
		chips = append(chips, c)
	}
	return chips
}

// isPreview reports whether a page previews a change. Its period is fixed, while that of a list moves with each reload.
func isPreview(page *url.URL) bool {
	return page.Path == "/operations/new" || page.Path == "/deadletters/retry"
}

// periodLabels returns the labels of since and until, which name the time that they apply to on a page.
func periodLabels(page *url.URL) map[string]string {
	subject := "Created"
	action := bulk.Action(page.Query().Get("action"))
	switch {
	case strings.HasPrefix(page.Path, "/deadletters"):
		subject = "Stored"
	case action == bulk.Replay, action == bulk.Redo:
		subject = "Events"
	case action == bulk.Resend:
		subject = "Calls"
	}
	return map[string]string{"since": subject + " since", "until": subject + " before"}
}

// parameterLabels has the labels of the parameters that are not filters of sagas, unless the name will do.
var parameterLabels = map[string]string{
	"rate":       "Per second, at most",
	"resolution": "Record that each step", "withoutResponse": "Accept a manual undo",
}

func describeParameter(name string, values []string) (label, value string) {
	term := inspect.TermNamed(name)
	label = cmp.Or(term.Label, parameterLabels[name], wording.Capitalize(name))
	value = term.Words(values[0])
	if term.IsTime() {
		return label, describeTime(value)
	}
	if _, isBool := term.Value.(bool); isBool || name == "withoutResponse" {
		return label, cmp.Or(map[string]string{"true": "yes", "false": "no"}[value], value)
	}
	switch name {
	case "id":
		value = strings.Join(values, ", ")
	case "ids":
		value = explain.Count(len(values), sourcesOf(values))
	case "code":
		value = wording.Noun(value)
	case "direction":
		value = cmp.Or(map[string]string{"do": "calls", "undo": "undos"}[value], value)
	case "resolution":
		value = cmp.Or(resolve.Request{Action: explain.Action(value)}.Verdict(), value)
	}
	return label, value
}

// sourcesOf returns the source of each reference of the form SOURCE/ID, and "" for any other.
func sourcesOf(refs []string) []string {
	sources := make([]string, len(refs))
	for i, ref := range refs {
		if source, _, found := strings.Cut(ref, "/"); found {
			sources[i] = source
		}
	}
	return sources
}

// describeTime returns a time as precisely as the user entered it: "2h ago", or a time in UTC.
func describeTime(text string) string {
	text = strings.TrimSpace(text)
	if _, isAgo := timetext.ParseAgo(text); isAgo {
		return strings.TrimSuffix(text, " ago") + " ago"
	}
	at, err := timetext.ParseTime(text, time.Now())
	if err != nil {
		return text
	}
	return wording.UTC(at) + " UTC"
}

// maxNames is the number of items that a sentence names.
const maxNames = 3

// summarizeNames lists the first of total names, as in "a, b, c and 2 more".
func summarizeNames(names []string, total int) string {
	names = slices.Clone(names[:min(len(names), maxNames)])
	if more := total - len(names); more > 0 {
		names = append(names, wording.Number(more)+" more")
	}
	return wording.List(names)
}
