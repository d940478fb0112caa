package recovery

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestLossError_RepeatsTheTakeover(t *testing.T) {
	t.Parallel()
	err := (&Report{Losses: []Loss{{}}, takeover: "db:5432/ebb"}).Err()
	require.ErrorContains(t, err, "`ebb recover --accept-loss --takeover db:5432/ebb`")
	require.ErrorContains(t, err, "`ebb recover --nothing-lost --takeover db:5432/ebb`")
}

func TestForeign_ChoiceIsRejectedWithoutAForeignIdentity(t *testing.T) {
	t.Parallel()
	r := setup(t).openRecovery()
	r.cfg.ImportForeign = true
	_, err := r.Plan(t.Context())
	require.ErrorIs(t, err, ErrInvalid)
}

func TestForeignError_MentionsACopyFirstAndRepeatsTheTakeover(t *testing.T) {
	t.Parallel()
	require.Regexp(t, "^[^`]*empty Kafka[^`]*`ebb recover --foreign-results import --takeover db:5432/ebb`.*its services will stop",
		(&ForeignError{Takeover: "db:5432/ebb"}).Error())
	require.NotContains(t, (&ForeignError{}).Error(), "--takeover")
}
