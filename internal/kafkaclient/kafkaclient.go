// Package kafkaclient creates all of Ebb's Kafka clients.
package kafkaclient

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
)

// New returns a client for the brokers. It does not connect until the first request.
//
// configured holds the deployment's options, such as TLS and SASL. It is a required argument so
// that no caller omits them by accident, and it takes precedence over the caller's defaults.
func New(brokers []string, configured []kgo.Opt, defaults ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(slices.Concat([]kgo.Opt{kgo.SeedBrokers(brokers...)}, defaults, configured)...)
}
