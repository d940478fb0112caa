package expr_test

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/expr"
	"github.com/ebbline/ebb/internal/parse/jsondoc"
)

var variables = []string{expr.Event, expr.Header, expr.Status, expr.From}

func evaluator(event string) *expr.Evaluator {
	root := jsondoc.ParsePartial([]byte(event))
	return expr.NewEvaluator(func(name string) expr.Value {
		switch name {
		case expr.Header:
			return expr.Headers(http.Header{"Location": {"/a/7"}, "X-Token": {"***"}, "X-Echo": {"a *** b"}}, true)
		case expr.Status:
			return expr.Int(201)
		}
		return expr.Document(root, true)
	})
}

// evaluate returns the result as JSON, or "absent".
func evaluate(t require.TestingT, source, event string) (string, error) {
	e, err := expr.Compile(source, variables)
	require.NoError(t, err, source)
	out, present, err := evaluator(event).AppendJSON(nil, e)
	if err == nil && !present {
		return "absent", nil
	}
	return string(out), err
}

func assertResults(t *testing.T, event string, want map[string]string) {
	t.Helper()
	for source, result := range want {
		got, err := evaluate(t, source, event)
		if assert.NoError(t, err, source) {
			assert.Equal(t, result, got, source)
		}
	}
}

// assertErrors also checks that each error names the expression and leaks no value.
func assertErrors(t *testing.T, event string, want map[string]string) {
	t.Helper()
	for source, message := range want {
		got, err := evaluate(t, source, event)
		if assert.ErrorContains(t, err, message, "%s gave %s", source, got) {
			assert.True(t, strings.HasPrefix(err.Error(), source+": "), err)
			assert.NotContains(t, err.Error(), "canary")
			assert.NotContains(t, err.Error(), "7777")
		}
	}
}

const order = `{"id":9007199254740993,"total":99.90,"score":49,"text":"49","secret":"canary","pin":7777,"note":null,"name":"Zo\u00eb Ann",
	"flag":true,"empty":[],"at":"2026-05-01T10:00:00+02:00","huge":1e999999999,"big":123456789012345678901234567890,"lone":"\ud800",
	"tags":{"z":1, "a":2.0,"m":null},"lines":[{"sku":"A","price":19.99,"n":3},{"sku":"B","price":0.01,"n":1,"gift":true}]}`

func TestCopiesKeepTheirBytes(t *testing.T) {
	t.Parallel()
	assertResults(t, order, map[string]string{
		"event.id":                           "9007199254740993",
		"event.total":                        "99.90",
		"event.huge":                         "1e999999999",
		"event.big":                          "123456789012345678901234567890",
		"event.name":                         `"Zo\u00eb Ann"`,
		"event.lone":                         `"\ud800"`,
		"event.tags":                         `{"z":1, "a":2.0,"m":null}`,
		"event.?tags.orValue({})":            `{"z":1, "a":2.0,"m":null}`,
		"event.lines.map(l, l.price)":        "[19.99,0.01]",
		"[1.10, -2.50, .5, 007.0, 1e3, 0.0]": "[1.10,-2.50,0.5,7.0,1e3,0.0]",
		"['é😀', 0.1234567890123456789012]":   `["é😀",0.1234567890123456789012]`,
		"[1,\n - 2.50]":                      "[1,-2.50]",
	})
	assertResults(t, `{"v":-0,"d":1,"d":2}`, map[string]string{"event.v": "-0", "event.v == 0": "true", "event.d": "2", "size(event)": "2"})
}

func TestStandardCEL(t *testing.T) {
	t.Parallel()
	assertResults(t, order, map[string]string{
		"event.name.substring(0, event.lines[0].n)":              `"Zoë"`,
		"event.lines[size(event.lines) - 1].sku":                 `"B"`,
		"event.lines[event.lines[1].n].sku":                      `"B"`,
		"event['lines'][1.0]['sku']":                             `"B"`,
		"[size(event.name), event.tags.size(), size({'a': 1})]":  "[7,3,1]",
		"string(event.total) + string(event.score)":              `"99.9049"`,
		"[int(event.total), int(-1.9), int(event.text)]":         "[99,-1,49]",
		"event.score % 10":                                       "9",
		"event.lines.exists(l, l.gift)":                          "true",
		"event.lines.all(l, l.price > 0)":                        "true",
		"event.lines.exists_one(l, l.n == 1)":                    "true",
		"event.lines.filter(l, l.n > 1).first().sku":             `"A"`,
		"event.lines.last().value().sku":                         `"B"`,
		"event.empty.first()":                                    "absent",
		"event.lines.map(l, l.sku).join('+').lowerAscii()":       `"a+b"`,
		"event.empty + [1] + event.lines.map(l, l.n)":            "[1,3,1]",
		"event.name.split(' ')[1].replace('n', 'm')":             `"Amm"`,
		"event.name.matches('^Zo. A') && !matches('a', 'b')":     "true",
		"event.name.indexOf('A') == 4 && 'a' < event.secret":     "true",
		"event.name.startsWith('Z') && event.name.contains(' ')": "true",
		"event.missing || event.flag":                            "true",
		"event.flag ? 1.5 : 2":                                   "1.5",
		"[type(event.score) == int, type(event.total) == double, type(event.tags) == map, type(event.empty) == list]": "[true,true,true,true]",
		"timestamp(event.at) + duration('1h')":                                `"2026-05-01T09:00:00Z"`,
		"int(timestamp(event.at))":                                            "1777622400",
		"event.lines.map(event, event.n)":                                     "[3,1]",
		"[header['LOCATION'], header.location, 'Location' in header, status]": `["/a/7","/a/7",true,201]`,
	})
}

func TestComparison_RequiresSameType(t *testing.T) {
	t.Parallel()
	const event = `{"text":"false","flag":false,"none":null,"list":["false"],"map":{"a":"false"},"at":"2026-05-01T10:00:00Z"}`
	assertErrors(t, event, map[string]string{
		"event.text == false":             "cannot compare a string with a boolean",
		"event.text != false":             "cannot compare a string with a boolean",
		"event.flag == 'false'":           "cannot compare a boolean with a string",
		"event.flag in ['false', 'no']":   "cannot compare",
		"false in event.list":             "cannot compare",
		"event.flag in {'false': 1}":      "cannot compare",
		"event.list == [false]":           "cannot compare",
		"event.map != {'a': false}":       "cannot compare",
		"event.?text.hasValue(false)":     "cannot compare",
		"event.list == 'false'":           "cannot compare a list with a string",
		"event.map == event.list":         "cannot compare a map with a list",
		"event.at == timestamp(event.at)": "cannot compare a string with a timestamp",
		"event.text < event.flag":         "< failed",
	})
	assertResults(t, event, map[string]string{
		"[event.text == null, event.map != null, event.none == false, event.none in ['a']]": "[false,true,false,false]",
		"event.flag in ['false', false]": "true",
	})
}

func TestOrdering_Strings(t *testing.T) {
	t.Parallel()
	pair := func(a, b string) string { return fmt.Sprintf(`{"a":%q,"b":%q}`, a, b) }
	for _, p := range [][2]string{
		{"25.00", "100.00"}, {"25,00", "100,00"}, {"$25", "$100"}, {"1.9.0", "1.10.0"}, {"", "100"}, {"2026-05-01", "2026-05-01T00:00:00Z"},
	} {
		for _, operator := range []string{"<", "<=", ">", ">="} {
			assertErrors(t, pair(p[0], p[1]), map[string]string{"event.a " + operator + " event.b": "number() or timestamp()"})
		}
	}
	for _, p := range [][2]string{
		{"apple", "pear"}, {"2026-05-01", "2026-10-01"}, {"2026-05-01T10:00:00+02:00", "2026-05-01T09:00:00Z"},
		{"2026-05-01T09:00:00Z", "2026-05-01T09:00:00.5Z"},
	} {
		assertResults(t, pair(p[0], p[1]), map[string]string{"event.a < event.b && !(event.a >= event.b)": "true"})
	}
	assertResults(t, pair("2026-05-01", "25.00"), map[string]string{"event.a >= '2026-01-01' && number(event.b) < 100.00": "true"})
}

func TestRound(t *testing.T) {
	t.Parallel()
	const amounts = `{"all":[2.345,2.355,-2.345,2.341,-2.341,0.00001,-0.00001,9.999,7,1e2],"total":59.970000000000006,"text":"1.005"}`
	for mode, want := range map[string]string{
		"half_up":   "[2.35,2.36,-2.35,2.34,-2.34,0.00,0.00,10.00,7.00,100.00]",
		"half_even": "[2.34,2.36,-2.34,2.34,-2.34,0.00,0.00,10.00,7.00,100.00]",
		"half_down": "[2.34,2.35,-2.34,2.34,-2.34,0.00,0.00,10.00,7.00,100.00]",
		"up":        "[2.35,2.36,-2.35,2.35,-2.35,0.01,-0.01,10.00,7.00,100.00]",
		"down":      "[2.34,2.35,-2.34,2.34,-2.34,0.00,0.00,9.99,7.00,100.00]",
		"ceiling":   "[2.35,2.36,-2.34,2.35,-2.34,0.01,0.00,10.00,7.00,100.00]",
		"floor":     "[2.34,2.35,-2.35,2.34,-2.35,0.00,-0.01,9.99,7.00,100.00]",
	} {
		assertResults(t, amounts, map[string]string{"event.all.map(x, round(x, 2, '" + mode + "'))": want})
	}
	assertResults(t, amounts, map[string]string{
		"minor(round(event.total, 'USD', 'half_up'), 'USD')": "5997",
		"round(event.total, 'JPY', 'half_up')":               "60",
		"round(event.total, 'ISK', 'down', {'ISK': 1})":      "59.9",
		"round(event.text, 2, 'half_up')":                    "1.01",
	})
	assertErrors(t, amounts, map[string]string{
		"minor(event.total, 'USD')":    "use round(",
		"fixed(event.total, 2)":        "use round(",
		"round(event.all, 2, 'up')":    "expected a number",
		"round(event.total, -1, 'up')": "between 0 and",
		"round(1e300, 2, 'up')":        "out of range",
	})
}

func TestMapsKeepTheirOrder(t *testing.T) {
	t.Parallel()
	assertResults(t, order, map[string]string{
		"event.lines.map(l, {l.sku: l.n})":                                  `[{"A":3},{"B":1}]`,
		"event.tags.map(k, k)":                                              `["z","a","m"]`,
		"{'q': 1, 'z': 2, 'a': 3, 'k': 4, 'b': 5, 'y': 6}.map(k, k).join()": `"qzakby"`,
		"{'z': {}, 'a': {'y': event.total, 'b': []}}":                       `{"z":{},"a":{"y":99.90,"b":[]}}`,
	})
}

func TestOptionals_TreatNullAsAbsent(t *testing.T) {
	t.Parallel()
	assertResults(t, order, map[string]string{
		"event.note": "null",
		"event.note == null && event.score != null": "true",
		"event.?note":                     "absent",
		"event.?missing.deeper":           "absent",
		"event.?tags.m.orValue('x')":      `"x"`,
		"event.?note.orValue('x')":        `"x"`,
		"event[?'note'].or(event.?score)": "49",
		"event.lines[?2]":                 "absent",
		"event.secret.?code":              "absent",
		"[has(event.note), has(event.missing), has(event.score), has(event.?a.b), 'note' in event]": "[false,false,true,false,true]",
		"event.?total.optMap(t, t * 2)":             "199.80",
		"event.?note.optMap(t, t * 2)":              "absent",
		"event.?total.hasValue(99.9)":               "true",
		"event.?score == optional.of(49.0)":         "true",
		"[?event.?note, ?event.?score]":             "[49]",
		"size({?'a': event.?note})":                 "0",
		"{'a': event.?note, 'b': [event.?note, 1]}": `{"b":[1]}`,
		"[optional.ofNonZeroValue(0.00), optional.ofNonZeroValue(event.empty), optional.ofNonZeroValue(event.total)]": "[99.90]",
	})
}

func TestFunctions(t *testing.T) {
	t.Parallel()
	assertResults(t, order, map[string]string{
		"[text(event.total), text(event.id), text(event.flag), text(event.text)]": `["99.90","9007199254740993","true","49"]`,
		"[number(event.text), number('0.50'), number(event.total)]":               "[49,0.50,99.90]",
		"[sum(event.lines.map(l, l.price * l.n)), sum(event.empty)]":              "[59.98,0]",
		"json({'b': event.total, 'a': ['<\"']})":                                  `"{\"b\":99.90,\"a\":[\"<\\\"\"]}"`,
		"[cut(event.name, 3), cut(event.name, 99), cut(event.name, 0)]":           `["Zoë","Zoë Ann",""]`,
		"['/a/7', 'https://h/v2/7/?a=b/c#d', 'a%2Fb'].map(u, basename(u))":        `["7","7","a/b"]`,
	})
	assertErrors(t, order, map[string]string{
		"text(event.note)":              "got null",
		"text(event.tags)":              "got a map",
		"text(event.lone)":              "not valid Unicode",
		"number(event.secret)":          "not a number",
		"number(' 1')":                  "not a number",
		"number('NaN')":                 "not a number",
		"double('Infinity')":            "not a number",
		"sum([1, event.text])":          "number()",
		"cut(event.secret, -1)":         "cut failed",
		"json(event.?note)":             "empty",
		"basename('https://h/')":        "no path",
		"basename('%z' + event.secret)": "not a URL",
	})
}

func TestErrors_OmitData(t *testing.T) {
	t.Parallel()
	assertErrors(t, order, map[string]string{
		"event.customer.id":                          "no such key: customer",
		"event.tags[event.secret]":                   "no such key: the computed key",
		"{'a': 1}[event.secret]":                     "no such key: the computed key",
		"event.lines[event.pin]":                     "out of range",
		"event.lines[-1]":                            "out of range",
		"event.lines[0.5]":                           "expected an integer",
		"event.note.id":                              "cannot select id from null",
		"event.secret.substring(event.pin)":          "substring failed for a string and a number",
		"int(event.secret)":                          "int failed for a string",
		"timestamp(event.secret)":                    "timestamp failed",
		"timestamp(event.at).getHours(event.secret)": "the time zone is unknown",
		"event.secret && true":                       "wrong type",
		"event.secret ? 1 : 2":                       "wrong type",
		"[?event.secret]":                            "wrong type",
		"event.secret.map(x, x)":                     "expected a list, got a string",
		"event.tags < event.tags":                    "< failed for a map and a map",
		"event.tags + event.tags":                    "+ failed for a map and a map",
		"event.lines.join()":                         "expected a list of strings",
		"{event.secret: 1, event.secret: 2}":         "duplicate key",
		"{event.pin: 1}":                             "JSON key",
		"bytes(event.secret)":                        "expected a string",
	})
}

func TestUnavailableData(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		event       string
		readable    map[string]string
		unavailable []string
	}{
		{
			`{"id":"ch-1","a":{"b":1},"list":[1,{"c":2},12`,
			map[string]string{"event.id": `"ch-1"`, "has(event.a.x)": "false", "event.list[1].c": "2", "has(event.list)": "true", "event.a": `{"b":1}`},
			[]string{
				"event", "event.x", "event.?x", "has(event.x)", "'x' in event", "size(event)", "event.list", "event.list[2]", "event.list[?3]",
				"size(event.list)", "event.list.exists(x, x == 3)", "3 in event.list", "event.list.last()", "event.list == []", "json(event)",
				"event.all(k, k != 'x')", "event != {}", "event.list + [1]", "optional.ofNonZeroValue(event.list).hasValue()",
			},
		},
		{`{"a":1,"b":"cut`, map[string]string{"event.a": "1"}, []string{"event.b", "has(event.b)", "event.b == 'cut'"}},
		{
			`{"id":1,"card":{"no":"***","brand":"visa"},"note":"key *** used","l":["***",1],"m":{"***":1}}`,
			map[string]string{"event.card.brand": `"visa"`, "has(event.card)": "true", "size(event.l)": "2", "1 in event.l": "true"},
			[]string{
				"event", "event.card", "event.card.no", "event.card.?no", "has(event.card.no)", "event.card.no.x", "event.card.no != 'x'", "event.note",
				"event.l.map(x, x)", "2 in event.l", "event.l.first()", "json(event.card)", "event.card == {'no': 'x', 'brand': 'visa'}",
				"has(event.m.x)", "event.m.map(k, k)", "header['x-token']", "header[?'x-echo']", "header",
			},
		},
	} {
		assertResults(t, c.event, c.readable)
		for _, source := range c.unavailable {
			_, err := evaluate(t, source, c.event)
			assert.ErrorIs(t, err, expr.ErrUnavailable, source)
		}
	}
	_, err := evaluate(t, "event.x", "{}")
	require.Error(t, err)
	require.NotErrorIs(t, err, expr.ErrUnavailable)
}

func TestLimits(t *testing.T) {
	t.Parallel()
	event := fmt.Sprintf(`{"l":[%s0],"s":%q}`, strings.Repeat("0,", 4999), strings.Repeat("a", 100_000))
	const cost = "cost limit"
	assertErrors(t, event, map[string]string{
		"event.l.map(a, event.l.map(b, 1))":                cost,
		"event.l.all(a, event.l.all(b, true)) || true":     cost,
		"event.s.replace('', event.s)":                     cost,
		"event.l.map(a, '').join(event.s)":                 cost,
		"event.s.indexOf(event.s + 'b')":                   cost,
		"event.s.matches('(a?){200}b')":                    cost,
		"[event.s]" + strings.Repeat(".map(x, x + x)", 12): cost,
		"[event.s]" + strings.Repeat(".map(x, [x, x])", 7): "larger than 8 MiB",
	})
	tree := "[1]" + strings.Repeat(".map(x, [x, x])", 30)
	for _, source := range []string{tree, tree + " == " + tree} {
		_, err := evaluate(t, source, event)
		require.ErrorContains(t, err, cost)
	}
	_, err := evaluate(t, "[1]"+strings.Repeat(".map(x, {x: x})", 50), event)
	require.ErrorContains(t, err, "as a key", "type checking must not take exponential time")
	assertResults(t, event, map[string]string{"sum(event.l.map(n, minor(n * 1.5 + size(event.l), 'USD')))": "2500000000"})
}

func TestCompile_Errors(t *testing.T) {
	t.Parallel()
	// ^ marks the position of the error.
	for marked, want := range map[string]string{
		"^ ":                                       "empty",
		"event.a ^= 1":                             "syntax error",
		"'é😀' + ^evnt.a":                           `"evnt" is not defined`,
		"event.a &&\n  ^response.b":                "response is not available here",
		".^event.a":                                "cannot start with a dot",
		"now^()":                                   `"now" is not defined`,
		"status ^== '200'":                         "number() or text()",
		"1.5 ^< 'a'":                               "(number, string)",
		"event.?a ^== 1.5":                         "orValue",
		"event.a.orValue^(1)":                      "select with .?",
		"minor^(event.a, 2)":                       "cannot apply 'minor'",
		"event.a == ^1u":                           "unsigned",
		"uint^(event.a)":                           "unsigned",
		"'%.2f'.format^([event.a])":                "fixed()",
		"event.a >= ^'100.00'":                     "number() or timestamp()",
		"^'25.00' >= '100.00'":                     "cannot order strings",
		"'false' ^== false":                        "(string, bool)",
		"round^(event.a, 2)":                       "half_even",
		"round^(event.a, 2, 'nearest')":            "half_even",
		"round^(event.a, 2, event.mode)":           "literal mode",
		"event.a.matches(event^.b)":                "string literal",
		"event.a.matches(^'(')":                    "missing closing )",
		"event.a.matches(^'(abc){999}')":           "too large",
		"google.protobuf.DoubleValue^{value: 1.5}": "messages are not supported",
		"duration(^'soon')":                        "invalid duration",
		"date^(event.a)":                           "requires a time and a time zone",
		"date(event.a, ^'Europe/Berln')":           `unknown time zone "Europe/Berln"`,
		"date(event.a, ^'Local')":                  "IANA",
		"date(event.a, 'UTC', ^'YYYY-MM-DD')":      "no % directive",
		"date(event.a, 'UTC', ^'%Y-%Q')":           "unknown % directive",
		"date(^'2030-01-31 18:00', 'UTC')":         "has no time zone",
		"timestamp(event.a).getHours(^'Local')":    "unknown time zone",
		"^1e-999":                                  "out of range",
		"^" + strings.Repeat("1+", 1024) + "1":     "longer than 2048 bytes",
		"^" + strings.Repeat("(", 99) + "1" + strings.Repeat(")", 99): "recursion limit",
	} {
		_, err := expr.Compile(strings.Replace(marked, "^", "", 1), variables)
		bad, ok := errors.AsType[*expr.CompileError](err)
		if assert.True(t, ok, marked) {
			assert.Contains(t, bad.Message+" "+bad.Suggestion, want, marked)
			assert.Equal(t, strings.Index(marked, "^"), bad.Offset, marked)
		}
	}
}

func TestCompile_SpellsOutHasForANameWithAHyphen(t *testing.T) {
	t.Parallel()
	for source, want := range map[string]string{
		`has(from["stripe-capture"])`:                 "has(from.`stripe-capture`)",
		`!has( from['stripe-capture'] )`:              "has(from.`stripe-capture`)",
		`has(from.stripe-capture-eu)`:                 "has(from.`stripe-capture-eu`)",
		`has(from.old) || has(from["new-one"])`:       "has(from.`new-one`)",
		`has(from["old-one"]) || has(from.new)`:       "has(from.`old-one`)",
		"'é' != '' &&\n  has(event.tags['gift-box'])": "has(event.tags.`gift-box`)",
		`has(event.items[0])`:                         "has(from.`my-name`)",
	} {
		_, err := expr.Compile(source, variables)
		bad, ok := errors.AsType[*expr.CompileError](err)
		if assert.True(t, ok, source) {
			assert.Contains(t, bad.Suggestion, want, source)
		}
		_, err = expr.Compile(want, variables)
		assert.NoError(t, err, want)
	}
}

func TestPaths(t *testing.T) {
	t.Parallel()
	for source, want := range map[string]string{
		"event.a[0]['b-c'] + status":             `event.a[0]["b-c"], status`,
		"event.?a.b.orValue(event.c)":            "event.a.b?, event.c",
		"has(event.a.b) ? size(event.c) : 0":     "event.a.b? shallow, event.c? shallow",
		"event.l.map(event, event.x + from.a.y)": "event.l shallow, from.a.y?",
		"has(from.`a-b`)":                        `from["a-b"]? shallow`,
		"from[event.name].id":                    "from, event.name",
		"{event.k: [event.v]}":                   "event.k, event.v",
	} {
		e, err := expr.Compile(source, variables)
		require.NoError(t, err)
		var got []string
		for _, read := range e.Paths() {
			got = append(got, read.String()+map[bool]string{true: "?"}[read.Optional]+map[bool]string{true: " shallow"}[read.Shallow])
		}
		assert.Equal(t, want, strings.Join(got, ", "))
		assert.Equal(t, strings.Contains(want, "status"), e.Reads(expr.Status), source)
	}
}

func TestExpr_IsSafeForConcurrentUse(t *testing.T) {
	t.Parallel()
	e, err := expr.Compile("event.l.map(x, x * 1.5).filter(x, x > 0) == [event.l[0] * 1.5] || event.missing", variables)
	require.NoError(t, err)
	var wg sync.WaitGroup
	for i := range 8 {
		wg.Go(func() {
			for range 50 {
				ok, err := evaluator(fmt.Sprintf(`{"l":[%d]}`, i)).Test(e)
				assert.Equal(t, i > 0, ok)
				assert.Equal(t, i == 0, err != nil)
			}
		})
	}
	wg.Wait()
}

// FuzzEvaluate checks that any expression either fails without quoting data or yields valid JSON.
func FuzzEvaluate(f *testing.F) {
	for _, seed := range []string{
		"event.lines.map(l, {l.sku: minor(l.price, 'usd')})", "event.?tags.optMap(t, t.z / 4.0)", "orValue()", "optional.unwrap([event.?a])",
		"event.secret.charAt(event.pin)", "-event.total % 2 in [1, 2.5]", "strings.quote(cut(event.secret, 2))", "size()", "event.a.size(1)",
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, source string) {
		e, err := expr.Compile(source, variables)
		if err != nil {
			return
		}
		if strings.Contains(source, "canary") {
			return
		}
		out, present, err := evaluator(order).AppendJSON(nil, e)
		if err != nil {
			require.NotContains(t, err.Error(), "canary")
		} else if present {
			require.NotNil(t, jsondoc.Parse(out), "%s", out)
		}
	})
}
