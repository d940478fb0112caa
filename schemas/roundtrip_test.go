package schemas_test

import (
	"encoding/json"
	"fmt"
	"math/big"
	"testing"

	"github.com/stretchr/testify/require"
	twmb "github.com/twmb/avro"
	"pgregory.net/rapid"

	"github.com/ebbline/ebb/schemas"
)

// TestCodec_RoundTripsRandomValues checks that random values of every schema survive a round trip
// and lose no digits in JSON.
func TestCodec_RoundTripsRandomValues(t *testing.T) {
	t.Parallel()
	codec, _ := newCodec(t)
	for name, s := range samples(t) {
		sample, err := codec.Encode(t.Context(), s.value)
		require.NoError(t, err)
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ctx := t.Context()
			schema := twmb.MustParse(message(t, name).Schema)
			rapid.Check(t, func(t *rapid.T) {
				want := randomValue(t, schema.Root(), name)
				payload, err := schema.AppendEncode(sample[:5:5], want)
				require.NoError(t, err)
				event, err := codec.DecodeMessage(ctx, payload)
				require.NoError(t, err)
				again, err := codec.Encode(ctx, event)
				require.NoError(t, err)
				same, err := codec.DecodeMessage(ctx, again)
				require.NoError(t, err)
				require.Equal(t, event, same)
				requireSameDatum(t, schema, event, again[5:])

				decoded, err := codec.Decode(ctx, payload)
				require.NoError(t, err)
				var fields map[string]json.RawMessage
				require.NoError(t, json.Unmarshal(decoded.JSON, &fields))
				for field, v := range want.(map[string]any) {
					sameDigits(t, v, string(fields[field]), field)
				}
			})
		})
	}
}

// requireSameDatum checks body against an independent encoder. It compares generic values, which,
// unlike event structs, distinguish null from an empty string.
func requireSameDatum(t *rapid.T, schema *twmb.Schema, event schemas.Event, body []byte) {
	reference, err := schema.AppendEncode(nil, event)
	require.NoError(t, err)
	var want, got any
	_, err = schema.Decode(reference, &want)
	require.NoError(t, err)
	_, err = schema.Decode(body, &got)
	require.NoError(t, err)
	require.Equal(t, want, got)
}

func sameDigits(t *rapid.T, v any, text, field string) {
	switch v := v.(type) {
	case int32, int64:
		require.Equal(t, fmt.Sprint(v), text, field)
	case *big.Rat:
		r, ok := new(big.Rat).SetString(text)
		require.True(t, ok, field)
		require.Zero(t, v.Cmp(r), field)
	}
}

// TestDecode_CorruptPayloads checks that decoding a corrupted body of any event type returns either
// a value or a DecodeError.
func TestDecode_CorruptPayloads(t *testing.T) {
	t.Parallel()
	codec, _ := newCodec(t)
	ctx := t.Context()
	for name, s := range samples(t) {
		payload, err := codec.Encode(ctx, s.value)
		require.NoError(t, err)
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			rapid.Check(t, func(t *rapid.T) {
				broken := append([]byte(nil), payload[:rapid.IntRange(5, len(payload)).Draw(t, "cut")]...)
				for range rapid.IntRange(0, 4).Draw(t, "flips") {
					if len(broken) > 5 {
						broken[rapid.IntRange(5, len(broken)-1).Draw(t, "at")] = rapid.Byte().Draw(t, "byte")
					}
				}
				broken = append(broken, rapid.SliceOfN(rapid.Byte(), 0, 3).Draw(t, "tail")...)
				_, err := codec.Decode(ctx, broken)
				var decode *schemas.DecodeError
				if err != nil {
					require.ErrorAs(t, err, &decode)
				}
				_, err = codec.DecodeMessage(ctx, broken)
				if err != nil {
					require.ErrorAs(t, err, &decode)
				}
			})
		})
	}
}
