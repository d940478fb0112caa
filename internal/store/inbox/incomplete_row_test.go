package inbox_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/sources"
	"github.com/ebbline/ebb/internal/store/inbox"
)

func TestMapping_RowWithoutIDAndPayloadIsNotATombstone(t *testing.T) {
	t.Parallel()
	spec, err := sources.Parse("booking.yaml", []byte("aggregate: booking\noutbox: {table: hotel.outbox}"))
	require.NoError(t, err)
	record := withHeaders("eventType=T")
	record.Value = nil
	_, err = inbox.NewMapping("", spec, nil).Meta(t.Context(), record)
	require.ErrorAs(t, err, new(inbox.InvalidError))
	_, err = topic(t, "").Meta(t.Context(), record)
	require.ErrorIs(t, err, inbox.ErrNoEvent)
}
