package process_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ebbline/ebb/internal/process"
)

func TestDeploymentOptionsOverrideAClientsDefaults(t *testing.T) {
	kafka := process.Kafka{Brokers: []string{"kafka.invalid:9092"}, Options: []kgo.Opt{kgo.ClientID("deployment")}}

	client, err := kafka.NewClient(kgo.ClientID("component"), kgo.RequestRetries(7))
	require.NoError(t, err)
	defer client.Close()

	assert.Equal(t, "deployment", client.OptValue(kgo.ClientID))
	assert.EqualValues(t, 7, client.OptValue(kgo.RequestRetries))
	assert.Equal(t, kafka.Brokers, client.OptValue(kgo.SeedBrokers))
}
