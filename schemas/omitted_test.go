package schemas_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/schemas"
)

func TestDecode_OmittedPayloadNamesRow(t *testing.T) {
	t.Parallel()
	codec, _ := newCodec(t)
	placeholder := schemas.OmittedPayload("shop.outbox", "a\n1", 2_200_000)
	for payload, detail := range map[string]string{
		string(placeholder):                       `outbox row "a\n1" of "shop.outbox" has 2200000 bytes`,
		string(placeholder[:len(placeholder)-20]): "",
	} {
		_, err := codec.Decode(t.Context(), []byte(payload))
		require.Equal(t, &schemas.DecodeError{Reason: schemas.ReasonTooLarge, Offset: -1, Detail: detail}, err)
	}
}
