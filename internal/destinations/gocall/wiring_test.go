package gocall

import (
	"context"
	"encoding/json"
	"reflect"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/config"
)

type audit struct {
	Note string `json:"note,omitempty"`
}

type seat struct {
	Role string `json:"role"`
}

type account struct {
	audit
	Enabled bool
	Seats   []seat          `json:"seats,omitempty"`
	Teams   map[string]seat `json:"teams,omitempty"`
	Owner   *seat           `json:"owner"`
	Total   json.Number     `json:"total,omitempty"`
	Quota   int64           `json:"quota,string,omitempty"`
	Until   time.Time       `json:"until,omitzero"`
	Extra   any             `json:"extra,omitempty"`
	Cache   string          `json:"-"`
}

var accounts = Handler{In: reflect.TypeFor[account](), Out: reflect.TypeFor[account](), Undo: doNothing}

func doNothing(context.Context, Call) ([]byte, error) { return nil, nil }

func parseFile(t *testing.T, name, settings string) *config.Spec {
	file, err := config.Parse("a.yaml", []byte("destination: "+name+"\non: E\nhandler: go\n"+settings))
	require.NoError(t, err)
	return file
}

// assertProblem asserts that err contains want, or is nil if want is empty.
func assertProblem(t *testing.T, want string, err error, subject string) {
	t.Helper()
	if want == "" {
		assert.NoError(t, err, subject)
		return
	}
	assert.ErrorContains(t, err, want, subject)
}

func TestCheckFile_Input(t *testing.T) {
	t.Parallel()
	for input, want := range map[string]string{
		`"{{ event }}"`: "",
		`{ enabled: "{{ event.paid }}", note: "{{ event.?note }}", owner: null, extra: { any: [1] } }`: "",
		`{ enabled: true, total: "{{ event.a + 1 }}", quota: "7", until: "{{ meta.createdAt }}" }`:     "",

		`{ enable: true }`:                            `a.yaml:4:10: input.enable is not a field of gocall.account (did you mean "Enabled"?)`,
		`{ note: x }`:                                 "input.Enabled is missing",
		`{ enabled: true, notes: x }`:                 `did you mean "note"?`,
		`{ enabled: true, cache: x }`:                 "input.cache is not a field",
		`{ enabled: true, ENABLED: false }`:           "a second time",
		`{ enabled: "{{ event.?paid }}" }`:            "may be absent",
		`{ enabled: "true" }`:                         "is a string, which does not fit the Go type bool",
		`{ enabled: null }`:                           "is null",
		`{ enabled: "{{ size(event.lines) }}" }`:      "is a number",
		`{ enabled: true, quota: 7 }`:                 "input.quota is 7",
		`{ enabled: true, until: soon }`:              "time.Time",
		`{ enabled: true, owner: {} }`:                "input.owner.role is missing",
		`{ enabled: true, owner: [] }`:                "is a list",
		`{ enabled: true, seats: { role: x } }`:       "is a mapping",
		`{ enabled: true, teams: { a: { rol: x } } }`: "input.teams.a.rol is not a field",

		`{ enabled: true, seats: [{ $for: s in event.seats, rol: "{{ s }}" }] }`:     "input.seats[0].rol is not a field",
		`{ enabled: true, seats: "{{ event.seats.map(s, {'rol': s}) }}" }`:           "input.seats[*].rol is not a field",
		`{ enabled: true, seats: "{{ event.seats.map(s, s != '', {'role': s}) }}" }`: "",
		`"{{ event.a ? event.b : {'enabled': true, 'owner': {}} }}"`:                 "input.owner.role is missing",
		`{ enabled: "{{ {'paid': true}[event.state] }}" }`:                           "",
	} {
		assertProblem(t, want, accounts.CheckFile(parseFile(t, "a", "input: "+input)), input)
	}
}

func TestCheckFile_MethodsAndOutput(t *testing.T) {
	t.Parallel()
	poller := accounts
	poller.Poll = doNothing
	require.ErrorContains(t, poller.CheckFile(parseFile(t, "a", "")), "implements Poll, but the file does not declare it")
	require.NoError(t, poller.CheckFile(parseFile(t, "a", "poll: false")), "older steps may still need the method")
	for settings, want := range map[string]string{
		"input: { enabled: true }\nredact: { body: $.enabled }": "",
		"input: { ENABLED: true }\nredact: { body: $.enabled }": "neither the input nor the output",

		"abort: undo_later":               "",
		"redact: { body: $.note }":        "",
		"callback: { id: response.note }": "",
		"abort: true":                     "does not implement Abort",
		"find: true":                      "does not implement Find",
		"undo: { find: true }":            "does not implement FindUndo",
		"undo: { poll: true }":            "does not implement PollUndo",
		"undo: { by_key: true }":          "does not implement UndoByKey",
		"redact: { body: $.Enabled }":     "Poll does not receive it",
		"callback: { id: response.id }":   "response.id in callback.id is not a field",
	} {
		assertProblem(t, want, poller.CheckFile(parseFile(t, "a", "poll: true\n"+settings)), settings)
	}
}

func TestCheckFile_RequiresUndoOnlyIfItIsCalled(t *testing.T) {
	t.Parallel()
	require.NoError(t, accounts.CheckFile(parseFile(t, "a", "undo: none")), "older steps may still need the method")
	require.NoError(t, Handler{}.CheckFile(parseFile(t, "a", "undo: none")))
	require.NoError(t, Handler{UndoByKey: doNothing}.CheckFile(parseFile(t, "a", "undo: { by_key: true }")))
	require.ErrorContains(t, Handler{}.CheckFile(parseFile(t, "a", "")), "does not implement Undo")
}

func TestCheckReaders(t *testing.T) {
	t.Parallel()
	for read, want := range map[string]string{
		"from.a.seats[0].role": "",
		"from.a.teams.x.role":  "",
		"from.a.extra.x.y":     "",
		"from.other.x":         "",
		"from.a.enabled":       `did you mean "Enabled"?`,
		"has(from.a.owner.x)":  "is not a field of gocall.seat",
		"from.a.note.x":        "is not a field of string",
	} {
		reader := parseFile(t, "b", `input: "{{ `+read+` }}"`)
		assertProblem(t, want, accounts.CheckReaders(parseFile(t, "a", ""), []*config.Spec{reader}), read)
	}
}

func TestRequireFields(t *testing.T) {
	t.Parallel()
	for event, want := range map[string]string{
		`{"enabled":false,"other":1,"owner":null,"note":null}`: "",
		`{"enable":true}`:  "input.Enabled is missing",
		`{"enabled":null}`: "input.Enabled is missing",
		`{"enabled":true,"seats":[{"role":"a"},{}]}`:  "input.seats[*].role",
		`{"enabled":true,"teams":{"secret":{"a":1}}}`: "input.teams[*].role",
	} {
		assertProblem(t, want, RequireFields("input", []byte(event), accounts.In), event)
	}
}

func TestWithoutMasked(t *testing.T) {
	t.Parallel()
	got, err := WithoutMasked([]byte(`{"total":"***","note":"a"}`), accounts.Out)
	require.NoError(t, err)
	require.JSONEq(t, `{"total":null,"note":"a"}`, string(got))

	_, err = WithoutMasked([]byte(`{"owner":{"role":"***"}}`), accounts.Out)
	require.ErrorContains(t, err, "output.owner.role was redacted")
}

// explosive is a type whose methods panic.
type explosive struct{}

func (*explosive) UnmarshalJSON([]byte) error { panic("decoding") }
func (*explosive) Error() string              { panic("describing") }
func (*explosive) Unwrap() error              { panic("unwrapping") }

func TestCheckFile_SurvivesPanickingDecoder(t *testing.T) {
	t.Parallel()
	handler := Handler{In: reflect.TypeFor[struct{ Fuse explosive }](), Undo: doNothing}
	require.ErrorContains(t, handler.CheckFile(parseFile(t, "a", "input: { fuse: 1 }")), "input.fuse is 1, which does not fit")
}

func TestMisfit(t *testing.T) {
	t.Parallel()
	for input, want := range map[string]string{
		`[]`:                                 "input does not fit the Go type gocall.account",
		`{"enabled": "yes"}`:                 "input.Enabled does not fit the Go type bool",
		`{"quota": "7", "until": "soon"}`:    "input.until does not fit the Go type time.Time",
		`{"quota": 7}`:                       "input.quota does not fit the Go type int64",
		`{"seats": [{}, {"role": 1}]}`:       "input.seats[*].role does not fit the Go type string",
		`{"teams": {"secret": {"role": 1}}}`: "input.teams[*].role does not fit the Go type string",
		`{"note": "x", "owner": 1}`:          "input.owner does not fit the Go type *gocall.seat",
	} {
		assert.Equal(t, want, Misfit("input", []byte(input), accounts.In), input)
	}
}
