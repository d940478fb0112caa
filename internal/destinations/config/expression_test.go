package config_test

import (
	"errors"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/parse/yamlfile"
)

// expressionFile completes a file that has only the keys under test.
func expressionFile(name, text string) []byte {
	for _, line := range []string{
		"destination: " + name, "on: OrderCreated", "base_url: http://h", "idempotent: true", "request: { url: /a }", "undo: none",
		"result: [ { succeeded: status == 200 } ]",
	} {
		if key, _, _ := strings.Cut(line, ":"); !strings.Contains("\n"+text, "\n"+key+":") {
			text += "\n" + line
		}
	}
	return []byte(text)
}

func TestParse_LocatesExpressionErrors(t *testing.T) {
	t.Parallel()
	// ^ marks the position of the error.
	for marked, want := range map[string]string{
		`when: event.a > 1 && ^evnt.b`:                            `did you mean "event"?`,
		`when: minr^(event.a, 'USD') > 1`:                         `did you mean "minor"?`,
		`when: 'event.a == ''é😀'' && ^nope'`:                      `variables: event, key, meta, from`,
		`when: "event.a == \"\u00e9\t\" && ^nope"`:                `"nope" is not defined`,
		"when: event.a &&\n    event.b &&\n  ^nope":               `"nope" is not defined`,
		"when:\n  event.a &&\n  ^nope":                            `"nope" is not defined`,
		"when: \"event.a && \\\n    event.b &&\n  ^nope\"":        `"nope" is not defined`,
		"when: |\n  event.a &&\n\n    ^nope\n":                    `"nope" is not defined`,
		"when: >- # comment\n  event.a &&\n  event.b ^= 1":        "syntax error",
		"when: |\r\n  event.a &&\r\n  ^nope\r":                    `"nope" is not defined`,
		`when: event.a >^`:                                        "syntax error",
		`when: ^size(event.a)`:                                    "must be true or false",
		`when: ^event.?a`:                                         "orValue(false)",
		`when: ^"{{ event.a }}"`:                                  "remove the {{ }}",
		`when: { ^path: $.a }`:                                    "must be a CEL expression",
		`when: ^response.ok`:                                      "response is not available here",
		`when: size(^from) > 0`:                                   "name of a destination",
		`when: ^from[event.a].ok`:                                 "name of a destination",
		`when: ^meta.eventID == ""`:                               `did you mean "eventId"?`,
		`headers: { X-A: "{{ ^from.b.id }}" }`:                    "from is not available here",
		`request: { body: { é: "é {{ event.a }} {{ ^nope }}" } }`: `"nope" is not defined`,
		"request:\n  body: |\n    a {{ event.a }}\n    b {{ event.b +\n      ^nope }}": `"nope" is not defined`,
		"request:\n  url: /a/{{ ^nope }}":                                              `"nope" is not defined`,
		`request: { url: "/a/^{{ event.a }" }`:                                         "{{ without }}",
		`request: { url: "/a/^{{ event.?a }}" }`:                                       "orValue",
		`request: { query: { a: "^{{ [1] }}" } }`:                                      "must be a string, number or boolean",
		"request:\n  body:\n    a: {^{ event.a }}":                                     "quote a value that starts with {{",
		`request: { body: { ^"{{ key }}": 1 } }`:                                       "values only",
		`request: { body: { ^$for: l in event.l, a: 1 } }`:                             "list item",
		`request: { body: [{ $for: ^event.l, a: 1 }] }`:                                "NAME in LIST",
		`request: { body: [{ $for: ^key in event.l, a: 1 }] }`:                         `cannot use the name "key"`,
		`request: { body: [{ $for: l in ^key, a: 1 }] }`:                               "requires a list",
		`request: { body: [{ ^$for: l in event.l }] }`:                                 "no keys to repeat",
		`request: { body: [{ $for: l in event.l, a: 1 }, "{{ ^l }}"] }`:                `"l" is not defined`,
		`request: { body: {}, form: { ^a: 1 } }`:                                       "cannot be combined with body",
		`request: { form: ^a=1 }`:                                                      "must be a mapping",
		`request: { form: { a: [^null] } }`:                                            "cannot contain null",
		`request: { form: { ^a: 1 }, content_type: application/json }`:                 "cannot be sent as application/json",
		`request: { form: { ^a: 1 }, method: GET }`:                                    "not allowed with GET",
		`request: { body: {}, form_lists: ^repeated }`:                                 "requires form",
		`request: { body: { ^a: 1 }, content_type: text/xml }`:                         "must be a string to be sent as text/xml",
		`request: { body: a, content_type: ^xml }`:                                     "not a media type",
		`request: { content_type: ^text/xml }`:                                         "requires body or form",
		`request: { ^method: DELETE }`:                                                 "url is required with DELETE",
	} {
		before, _, _ := strings.Cut(marked, "^")
		at := yamlfile.Pos{Line: 1 + strings.Count(before, "\n"), Column: 1 + utf8.RuneCountInString(before[strings.LastIndex(before, "\n")+1:])}
		_, err := config.Parse("t.yaml", expressionFile("a", strings.Replace(marked, "^", "", 1)))
		problems, ok := errors.AsType[*yamlfile.Problems](err)
		if assert.True(t, ok, marked) && assert.Len(t, problems.List, 1, marked) {
			p := problems.List[0]
			assert.Contains(t, p.String(), want, marked)
			assert.Equal(t, at, yamlfile.Pos{Line: p.Line, Column: p.Column}, marked)
		}
	}
}

func TestParse_UndoByKeyCannotReadResponse(t *testing.T) {
	t.Parallel()
	for _, variable := range []string{"response.id", "status", "header.etag", "body"} {
		_, err := config.Parse("t.yaml", expressionFile("a", `undo: { method: POST, by_key: true, query: { a: "{{ `+variable+` }}" } }`))
		require.ErrorContains(t, err, "must work without a response, but reads "+variable)
	}
}

func TestParse_LimitsExpressions(t *testing.T) {
	t.Parallel()
	_, err := config.Parse("t.yaml", expressionFile("a", `request: { body: "`+strings.Repeat("{{1}}", 2001)+`" }`))
	require.ErrorContains(t, err, "too many expressions")
}

func TestCheckSet_FollowsExpressions(t *testing.T) {
	t.Parallel()
	vault, err := config.Parse("vault.yaml", expressionFile("my-vault", "redact: { body: $.card.no }"))
	require.NoError(t, err)
	for source, redacted := range map[string]bool{
		`from["my-vault"].card.no == ""`: true, `json(from["my-vault"].?card) == ""`: true, `event.l.all(x, has(from["my-vault"].card.no))`: true,
		`from["my-vault"].card.brand == ""`: false, `has(from["my-vault"].card)`: false,
	} {
		s, err := config.Parse("a.yaml", expressionFile("a", "when: "+source))
		require.NoError(t, err)
		require.Equal(t, []string{"my-vault"}, s.Rules.After)
		err = config.CheckSet([]*config.Spec{vault, s})
		if redacted {
			require.ErrorContains(t, err, "vault.yaml redacts", source)
		} else {
			require.NoError(t, err, source)
		}
	}
}
