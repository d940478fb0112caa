package flow

import (
	"regexp"
	"slices"
	"strings"

	"github.com/ebbline/ebb/internal/destinations/dryrun"
	"github.com/ebbline/ebb/internal/store/sagastore"
)

// aliases holds the names that a flow uses for the values of real handlers that it cannot know. An idempotency key is
// called test-key or test-undo-key. A generated ID is called by a placeholder, such as any-payment.
type aliases struct {
	// keys holds pairs of a real key and its name.
	keys []string
	// values holds the JSON value of each placeholder that an output has had.
	values map[string]string
}

func (a *aliases) addKey(c sagastore.Claimed) { a.keys = append(a.keys, c.Key, testKey(c.Dir)) }

// hideKeys returns text with names in place of the real keys.
func (a *aliases) hideKeys(text string) string { return strings.NewReplacer(a.keys...).Replace(text) }

// placeholder matches a placeholder, along with its quotes if it is a whole JSON string.
var placeholder = regexp.MustCompile(`"any-[\w-]+"|\bany-[\w-]+`)

// bind gives a new placeholder its value, if that is what a difference in an output is about. An empty value is more
// likely a field that the handler forgot than an ID, so it stays a difference.
func (a *aliases) bind(c dryrun.Change) {
	if c.New == nil || slices.Contains([]string{`""`, "0", "null"}, *c.New) {
		return
	}
	name := strings.Trim(*c.Old, `"`)
	if placeholder.FindString(*c.Old) == *c.Old && a.values[name] == "" {
		a.values[name] = *c.New
	}
}

// expand returns text with the values of its placeholders. If any-id is 7, then {"id":"any-id"} becomes {"id":7}, and
// /items/any-id becomes /items/7.
func (a *aliases) expand(text string) string {
	return placeholder.ReplaceAllStringFunc(text, func(match string) string {
		value, isBound := a.values[strings.Trim(match, `"`)]
		switch {
		case !isBound:
			return match
		case strings.HasPrefix(match, `"`):
			return value
		}
		return strings.Trim(value, `"`)
	})
}

// explains reports whether a difference is only that between placeholders and their values.
func (a *aliases) explains(c dryrun.Change) bool {
	return c.Old != nil && c.New != nil && a.expand(*c.Old) == *c.New
}
