package config_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ebbline/ebb/internal/destinations/config"
	"github.com/ebbline/ebb/internal/wording"
)

func TestParse_LabelsChangeNoRequest(t *testing.T) {
	t.Parallel()
	const file = "destination: pay\non: Placed\nbase_url: http://x\nrequest: {url: /x}\nresult: [{succeeded: status == 200}]\nundo: none\n"
	plain, err := config.Parse("pay.yaml", []byte(file))
	require.NoError(t, err)
	labeled, err := config.Parse("pay.yaml", []byte(file+"labels: {do: charge, undo: refund, effect: charged}\n"))
	require.NoError(t, err)
	require.Equal(t, wording.Labels{Do: "charge", Undo: "refund", Effect: "charged"}, labeled.Labels)
	require.Equal(t, plain.Rules, labeled.Rules)
	require.True(t, labeled.Routes[0].Call.SameRequest(&plain.Routes[0].Call))

	_, err = config.Parse("pay.yaml", []byte(file+"labels: {do: 'charge: {{ event.id }}'}\n"))
	require.ErrorContains(t, err, "labels.do must be")
}
