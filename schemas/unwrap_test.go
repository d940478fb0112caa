package schemas_test

import (
	"encoding/base64"
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/ebbline/ebb/schemas"
)

func TestStrictJSON(t *testing.T) {
	t.Parallel()
	codec, _ := newCodec(t)
	for name, text := range map[string]string{
		"empty":                     `{}`,
		"whitespace":                " \r\n\t{ \"a\" : 1 } \n",
		"exact numbers":             `{"id":9007199254740993,"amount":12.340,"e":1.5E+10,"z":-0,"n":1e-400}`,
		"long number":               `{"a":` + strings.Repeat("7", 256) + `}`,
		"same key in other objects": `{"a":{"a":{"a":1}},"b":[{"a":1},{"a":1}]}`,
		"keys that differ":          `{"a":1,"A":2,"a ":3,"":4}`,
		"surrogate pair":            `{"a":"\ud83d\ude00","\ud83d\ude00":1,"b":"\\ud83d"}`,
		"escapes":                   `{"a\"b":"\\","c":"\u0000\n","d\\":1}`,
		"depth":                     strings.Repeat(`{"a":`, 100) + "1" + strings.Repeat("}", 100),
		"text":                      "{\"a\":\"<b>\u2028é\"}",
		"values":                    `{"a":true,"b":false,"c":null,"d":[1,[2,"x",{}]]}`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			got, err := codec.Decode(t.Context(), []byte(text))
			require.NoError(t, err)
			require.Equal(t, text, string(got.JSON))
			require.Zero(t, got.SchemaID)
		})
	}
}

// Duplicate keys are detected regardless of depth and escaping, with no false positives.
func TestDecode_RejectsDuplicateKeys(t *testing.T) {
	t.Parallel()
	codec, _ := newCodec(t)
	ctx := t.Context()
	rapid.Check(t, func(t *rapid.T) {
		keys := rapid.SliceOfNDistinct(rapid.StringOfN(rapid.RuneFrom([]rune(`ab"\é😀`)), 0, 3, -1), 1, 5, rapid.ID[string]).Draw(t, "keys")
		twice := rapid.Bool().Draw(t, "twice")
		if twice {
			keys = append(keys, rapid.SampledFrom(keys).Draw(t, "again"))
		}
		var members []string
		for i, k := range keys {
			quoted, err := json.Marshal(k)
			require.NoError(t, err)
			if i == len(keys)-1 && rapid.Bool().Draw(t, "as escapes") {
				quoted = []byte(`"` + strings.ReplaceAll(strings.ReplaceAll(string(quoted[1:len(quoted)-1]), "a", `\u0061`), "b", `\u0062`) + `"`)
			}
			members = append(members, string(quoted)+":"+rapid.SampledFrom([]string{"1", `"a"`, "{}", `[{"a":1}]`, "null"}).Draw(t, "value"))
		}
		text := `{"outer":[{` + strings.Join(members, ",") + `}]}`
		_, err := codec.Decode(ctx, []byte(text))
		if !twice {
			require.NoError(t, err, text)
			return
		}
		var decode *schemas.DecodeError
		require.ErrorAs(t, err, &decode, text)
		require.Equal(t, schemas.ReasonDuplicate, decode.Reason, text)
	})
}

// Decode unwraps the output of every supported converter.
func TestDecode_UnwrapsConverterOutput(t *testing.T) {
	t.Parallel()
	codec, registry := newCodec(t)
	registry.seed(t, 320, `"string"`)
	registry.seed(t, 321, `["null", "string"]`)
	registry.seed(t, 322, `"bytes"`)
	avro, err := codec.Encode(t.Context(), orderCreated(t))
	require.NoError(t, err)
	const object = `{"orderId":9007199254740993,"total":12.30}`
	quoted := func(text string) string {
		b, err := json.Marshal(text)
		require.NoError(t, err)
		return string(b)
	}
	avroText := func(text string) string { return string(append(varint(int64(len(text))), text...)) }
	with := func(schema, payload string) string { return `{"schema":` + schema + `,"payload":` + payload + `}` }
	const text, bytes = `{"type":"string","optional":true,"name":"io.debezium.data.Json","version":1}`, `{"type":"bytes","optional":false}`
	base64 := base64.StdEncoding.EncodeToString
	for name, c := range map[string]struct{ payload, want string }{
		"an object":                        {object, object},
		"a text column":                    {quoted(object), object},
		"JSON text in a jsonb column":      {quoted(quoted(object)), object},
		"a text column with its schema":    {with(text, quoted(object)), object},
		"an expanded object":               {with(`{"type":"struct","fields":[]}`, object), object},
		"no schema":                        {with(`null`, object), object},
		"bytes":                            {quoted(base64([]byte(object))), object},
		"base64 text":                      {base64([]byte(object)), object},
		"bytes with their schema":          {with(bytes, quoted(base64([]byte(object)))), object},
		"Avro bytes in JSON":               {quoted(base64(avro)), samples(t)["OrderCreated"].json},
		"an Avro string":                   {string(wire(320, []byte(avroText(object)))), object},
		"an optional Avro string":          {string(wire(321, []byte("\x02"+avroText(object)))), object},
		"Avro bytes":                       {string(wire(322, []byte(avroText(object)))), object},
		"Avro in Avro":                     {string(wire(322, []byte(avroText(string(avro))))), samples(t)["OrderCreated"].json},
		"an event with schema and payload": {`{"schema":"v1","payload":{"a":1}}`, `{"schema":"v1","payload":{"a":1}}`},
		"an event with a payload and other fields": {`{"schema":null,"payload":{"a":1},"id":7}`, `{"schema":null,"payload":{"a":1},"id":7}`},
		"an event with only a payload":             {`{"payload":{"a":1}}`, `{"payload":{"a":1}}`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			got, err := codec.Decode(t.Context(), []byte(c.payload))
			require.NoError(t, err)
			require.Equal(t, c.want, string(got.JSON))
		})
	}
	deep := object
	for range 6 {
		deep = quoted(deep)
	}
	for name, c := range map[string]struct {
		payload string
		reason  schemas.Reason
	}{
		"empty text":         {`""`, schemas.ReasonEmpty},
		"array in a string":  {`"[]"`, schemas.ReasonNotObject},
		"truncated string":   {quoted(object)[:9], schemas.ReasonFormat},
		"unpaired surrogate": {`"{\"a\":\"\ud800\"}"`, schemas.ReasonNotObject},
		"null":               {with(text, "null"), schemas.ReasonNotObject},
		"not an Avro string": {string(wire(321, []byte{0})), schemas.ReasonNotObject},
		"too many envelopes": {deep, schemas.ReasonNotObject},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			_, err := codec.Decode(t.Context(), []byte(c.payload))
			var decode *schemas.DecodeError
			require.ErrorAs(t, err, &decode)
			require.Equal(t, c.reason, decode.Reason, err.Error())
		})
	}
}
