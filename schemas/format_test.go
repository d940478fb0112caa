package schemas_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	twmb "github.com/twmb/avro"
	"pgregory.net/rapid"

	"github.com/ebbline/ebb/schemas"
)

// Any of Ebb's events reads the same in both formats, as a Go value and as JSON.
func TestEncodeJSON_MatchesAvro(t *testing.T) {
	t.Parallel()
	codec, _ := newCodec(t)
	for _, m := range schemas.OwnEvents().Messages() {
		sample, err := codec.Encode(t.Context(), samples(t)[m.EventType].value)
		require.NoError(t, err)
		t.Run(m.EventType, func(t *testing.T) {
			t.Parallel()
			ctx := t.Context()
			schema := twmb.MustParse(m.Schema)
			rapid.Check(t, func(t *rapid.T) {
				random, err := schema.AppendEncode(sample[:5:5], randomValue(t, schema.Root(), m.EventType))
				require.NoError(t, err)
				want, err := codec.DecodeMessage(ctx, random)
				require.NoError(t, err)

				payload, err := schemas.EncodeJSON(want)
				require.NoError(t, err)
				got, err := schemas.NewCodec(nil).DecodeMessage(ctx, payload)
				require.NoError(t, err)

				wantAvro, err := codec.Encode(ctx, want)
				require.NoError(t, err)
				gotAvro, err := codec.Encode(ctx, got)
				require.NoError(t, err)
				require.Equal(t, wantAvro, gotAvro)
				decoded, err := codec.Decode(ctx, wantAvro)
				require.NoError(t, err)
				require.Equal(t, `{"type":"`+m.EventType+`",`+string(decoded.JSON[1:]), string(payload))
			})
		})
	}
}

// storedStep is a record as the first release with JSON events wrote it. Never change it.
const storedStep = `{"type":"StepSucceeded","sagaId":"01a22e1c-3734-7887-a86c-d05567f0a8f2","aggregateId":"42",` +
	`"destination":"payments","direction":"do","seq":9007199254740993,"attempt":1,"specHash":"0123456789ab","request":"AP8=",` +
	`"response":"","responseStatus":201,"undoRequest":null,"reason":null,"generation":0,"route":0,"redo":false,"aggregateType":"order"}`

func TestDecodeMessage_ReadsStoredJSON(t *testing.T) {
	t.Parallel()
	withLaterField := strings.Replace(storedStep, `"redo"`, `"later":[1],"redo"`, 1)
	for _, payload := range []string{storedStep, withLaterField} {
		event, err := schemas.NewCodec(nil).DecodeMessage(t.Context(), []byte(payload))
		require.NoError(t, err)
		step := event.(*schemas.StepEvent)
		require.Equal(t, schemas.EventStepSucceeded, step.Type)
		require.EqualValues(t, 1<<53+1, step.Seq)
		require.Equal(t, []byte{0, 0xff}, step.Request)
		require.Equal(t, []byte{}, step.Response, "an empty body is not a missing one")
		require.Nil(t, step.UndoRequest)
	}
}

func TestDecodeMessage_RejectsInvalidJSON(t *testing.T) {
	t.Parallel()
	const secret = "4242424242424242"
	edit := func(from, to string) string { return strings.Replace(storedStep, from, to, 1) }
	for name, test := range map[string]struct{ payload, want string }{
		"no type":         {`{}`, "field type"},
		"unknown type":    {edit("StepSucceeded", secret), "field type"},
		"a second type":   {edit(`"redo"`, `"Type":"StepUndone","redo"`), "field type"},
		"missing field":   {edit(`"destination":"payments",`, ""), "field destination"},
		"null field":      {edit(`"payments"`, "null"), "field destination"},
		"wrong kind":      {edit(`"payments"`, secret), "field destination"},
		"invalid ID":      {edit("01a22e1c", secret), "invalid value"},
		"duplicate field": {edit(`"redo"`, `"seq":1,"redo"`), "duplicate"},
		"not an object":   {`["` + secret + `"]`, "not an object"},
		"Avro":            {string(wire(1, []byte{0})), "no schema registry"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			_, err := schemas.NewCodec(nil).DecodeMessage(t.Context(), []byte(test.payload))
			require.ErrorAs(t, err, new(*schemas.DecodeError))
			require.ErrorContains(t, err, test.want)
			require.NotContains(t, err.Error(), secret)
		})
	}
}

func TestFormat_RejectsOtherValues(t *testing.T) {
	t.Parallel()
	var format schemas.Format
	require.NoError(t, json.Unmarshal([]byte(`"json"`), &format))
	require.Equal(t, schemas.JSON, format)
	require.EqualError(t, format.UnmarshalText([]byte("yaml")), "must be json or avro")
}
